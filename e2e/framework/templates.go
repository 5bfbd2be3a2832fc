// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/dist"
	"github.com/k0smotron/k0smotron/e2e/lab/machines"
)

const (
	offlineDownload = `downloadURL: "http://` + machines.DownloadAddress + `/k0s-{version}-{arch}"`
	offlineConfig   = `{spec: {network: {provider: custom}}}`
	// withProfile is for templates without a worker profile. The machines share the host's disk.
	withProfile = `{spec: {network: {provider: custom}, workerProfiles: [{name: default, values: {
		failCgroupV1: false, evictionHard: {memory.available: 100Mi}, imageGCHighThresholdPercent: 100}}]}}`
)

// offlineSpecs are merge patches for the spec of each kind. Keep "What is tested" in docs/quick-start.md in sync.
var offlineSpecs = map[string]string{
	"K0sWorkerConfig": `{` + offlineDownload + `, args: [--ignore-pre-flight-checks]}`,
	"K0smotronControlPlane": `{k0sConfig: ` + offlineConfig + `,
		controlPlaneFlags: [--disable-components=metrics-server]}`,
	"K0sControlPlane": `{k0sConfigSpec: {` + offlineDownload + `, k0s: ` + offlineConfig + `,
		args: [--ignore-pre-flight-checks, --disable-components=metrics-server]}}`,
}

var workerProfile = regexp.MustCompile(`(?m)^( *)evictionHard:`)

// OfflineTemplate concatenates clusterctl cluster templates and replaces the settings that require internet access or
// cgroup v2. Template variables are preserved.
func OfflineTemplate(files ...string) (string, error) {
	var documents []byte
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			return "", fmt.Errorf("reading cluster template: %w", err)
		}
		documents = fmt.Appendf(documents, "---\n%s", content)
	}
	// A merge patch would replace the template's worker profile instead of extending it.
	objects, err := dist.Parse(workerProfile.ReplaceAll(documents, []byte("${1}failCgroupV1: false\n$0")))
	if err != nil {
		return "", err
	}
	for _, object := range objects {
		kind, isTemplate := strings.CutSuffix(object.GetKind(), "Template")
		spec, found := offlineSpecs[kind]
		if !found {
			continue
		}
		if !workerProfile.Match(documents) {
			spec = strings.ReplaceAll(spec, offlineConfig, withProfile)
		}
		if isTemplate {
			spec = "{template: {spec: " + spec + "}}"
		}
		if err := patchObject(object, "{spec: "+spec+"}"); err != nil {
			return "", fmt.Errorf("patching %s: %w", object.GetKind(), err)
		}
	}
	return marshalObjects(objects)
}
