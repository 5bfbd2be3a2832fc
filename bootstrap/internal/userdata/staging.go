// SPDX-License-Identifier: Apache-2.0

package userdata

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
)

const (
	installerPath = "/etc/k0smotron/install.sh"
	stagingDir    = "/etc/k0smotron/staging/"
	// maxPlainSize is the size in bytes above which a file is packed. Even when YAML escapes it into a single line, a smaller
	// file is below the Docker provider's limit of 64 KiB per line.
	maxPlainSize = 8 << 10
	// packedLineLength is the length of a base64 line. Long lines compress better.
	packedLineLength = 1024
)

//go:embed install.sh
var installerSource []byte

//nolint:gochecknoglobals // Identical for all machines.
var (
	installer = bootstrapdata.StripComments(installerSource)
	// Each writer allocates about 1 MiB.
	writers = sync.Pool{New: func() any { return gzip.NewWriter(nil) }}
)

// stage returns the text files that user data writes in place of the given files: install.sh, one numbered file per
// input, and a manifest. The first line of the manifest contains the ID of the user data and the k0s data directory.
// Each other line describes one file:
//
//	<number> generated|write|append plain|packed <permissions> <owner or -> <path>
//
// Packed content is gzip in base64.
func stage(files []bootstrapdata.File, dataDir string) ([]bootstrapdata.File, error) {
	staged := []bootstrapdata.File{{Path: installerPath, Content: installer, Permissions: "0700"}}
	var manifest strings.Builder
	id := sha256.New()
	for i, file := range files {
		format, content, err := stagedContent(file)
		if err != nil {
			return nil, err
		}
		name := strconv.Itoa(i + 1)
		staged = append(staged, textFile(stagingDir+name, "0600", content))
		fmt.Fprintln(&manifest, name, actionOf(file), format, file.Permissions, cmp.Or(file.Owner, "-"), file.Path)
		// A newer script does not change the identity of a machine.
		if file.Path != bootstrapdata.Script {
			_, _ = fmt.Fprintf(id, "%s %d %s", file.Path, len(file.Content), file.Content)
		}
	}
	text := fmt.Sprintf("%x %s\n%s", id.Sum(nil)[:8], dataDir, manifest.String())
	return append(staged, textFile(stagingDir+"manifest", "0600", text)), nil
}

func actionOf(file bootstrapdata.File) string {
	switch {
	case file.Generated:
		return "generated"
	case file.Append:
		return "append"
	default:
		return "write"
	}
}

func stagedContent(file bootstrapdata.File) (format, content string, err error) {
	text := string(file.Content)
	switch template := hasInstanceData(text); {
	case file.Gzipped:
		return "packed", base64Lines(file.Content), nil
	case template && !utf8.ValidString(text):
		return "", "", fmt.Errorf("spec.files: %s: a file with instance data must be UTF-8 text", file.Path)
	case template, len(text) <= maxPlainSize && isPlain(file.Content):
		return "plain", text, nil
	default:
		return "packed", base64Lines(compress(file.Content)), nil
	}
}

func compress(content []byte) []byte {
	var packed bytes.Buffer
	writer, _ := writers.Get().(*gzip.Writer)
	defer writers.Put(writer)
	writer.Reset(&packed)
	// Writes to a bytes.Buffer cannot fail.
	_, _ = writer.Write(content)
	_ = writer.Close()
	return packed.Bytes()
}

func base64Lines(content []byte) string {
	var text strings.Builder
	for line := range slices.Chunk(base64.StdEncoding.AppendEncode(nil, content), packedLineLength) {
		text.Write(line)
		text.WriteByte('\n')
	}
	return text.String()
}
