// SPDX-License-Identifier: Apache-2.0

package limits

import (
	"strings"
	"unicode"
)

const (
	maxLine = 1 << 10
	// maxMessage is well below the API server's limit of 32 KiB because Cluster API concatenates messages.
	maxMessage = 8 << 10
	truncated  = "... (truncated)"
)

// Line reduces text from a workload cluster to one printable line of at most 1 KiB.
func Line(text string) string {
	return strings.ReplaceAll(sanitize(text, maxLine), "\n", " ")
}

// Message reduces a condition message to at most 8 KiB of printable characters and line breaks.
func Message(text string) string { return sanitize(text, maxMessage) }

func sanitize(text string, limit int) string {
	if len(text) > limit {
		text = text[:limit-len(truncated)] + truncated
	}
	return strings.Map(func(r rune) rune {
		if r == '\n' || unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, strings.ToValidUTF8(text, ""))
}
