// SPDX-License-Identifier: Apache-2.0

package dist_test

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The cloud SDKs add to the memory and the attack surface of every process that links them.
func TestOnlyBucketBinaryLinksCloudSDKs(t *testing.T) {
	t.Parallel()
	const module = "github.com/k0smotron/k0smotron/"
	sdk := regexp.MustCompile(` (gocloud\.dev|cloud\.google\.com|google\.golang\.org/api|github\.com/(aws|Azure))/`)
	const prefix = "github.com/k0smotron/k0smotron/"
	list := exec.CommandContext(t.Context(), "go", "list", "-f",
		`{{if eq .Name "main"}}{{.ImportPath}} {{join .Deps " "}}{{end}}`,
		prefix+"bootstrap/...", prefix+"controlplane-incluster/...", prefix+"controlplane-machines/...")
	output, err := list.CombinedOutput()
	require.NoError(t, err, string(output))
	var linked []string
	for line := range strings.Lines(string(output)) {
		if sdk.MatchString(line) {
			linked = append(linked, strings.Fields(line)[0])
		}
	}
	assert.Equal(
		t,
		[]string{module + "controlplane-incluster/cmd/bucket", module + "controlplane-machines/cmd/bucket"},
		linked,
	)
}
