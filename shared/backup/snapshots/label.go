// SPDX-License-Identifier: Apache-2.0

package snapshots

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Purpose is the operation before which the provider took a snapshot. It is empty for all other snapshots.
type Purpose string

// The operations that wait for a backup.
const (
	BeforeRollback Purpose = "rollback"
	BeforeUpgrade  Purpose = "upgrade"
)

// keepPerPurpose is the number of snapshots that are retained for each [Purpose].
const keepPerPurpose = 3

var labelPattern = regexp.MustCompile(`(?:-v1\.(\d{1,3}))?(?:-(rollback|upgrade))?\.db$`)

// Label is the end of a snapshot's file name, so retention and version checks need neither the catalog nor a key.
type Label struct {
	// Minor is the lowest Kubernetes minor version that served the data, or 0 if it is unknown.
	Minor   int     `json:"minor,omitempty"`
	Purpose Purpose `json:"purpose,omitempty"`
}

// String returns the label as it appears in a name, such as "-v1.35-upgrade".
func (l Label) String() string {
	text := ""
	if l.Minor > 0 {
		text = fmt.Sprint("-v1.", l.Minor)
	}
	if l.Purpose != "" {
		text += "-" + string(l.Purpose)
	}
	return text
}

// WithLabel adds the text of a [Label] to a result of [Name].
func WithLabel(name, label string) string { return strings.TrimSuffix(name, suffix) + label + suffix }

// LabelOf returns the label of a snapshot, or the zero value.
func LabelOf(file string) Label {
	match := labelPattern.FindStringSubmatch(strings.TrimSuffix(file, ".age"))
	if match == nil {
		return Label{}
	}
	minor, _ := strconv.Atoi(match[1]) // The version is optional.
	return Label{Minor: minor, Purpose: Purpose(match[2])}
}
