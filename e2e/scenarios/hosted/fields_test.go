// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/image"
	"github.com/k0smotron/k0smotron/e2e/lab/download"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

const everyField = "testdata/every-field.yaml"

// TestEveryField joins a worker that sets all compatible fields and checks the effect of each.
func TestEveryField(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.Parallel(t, time.Minute)
	images, k0s := filepath.Join(t.TempDir(), "images.tar"), lab.K0s()
	require.NoError(t, image.Write(images, image.Image{
		Name: "lab.k0smotron.io/every-field:v1", Files: []image.File{{Path: "/note", Content: []byte("a note")}},
	}))
	name := download.FileName(k0s.Version, layout.Arch())
	mirror := newMirror(t, map[string]string{
		"/" + name: k0s.Path, "/images" + strings.TrimPrefix(name, "k0s") + ".tar": images, "/every-field.yaml": everyField,
	})
	values := []string{
		"${MIRROR}", mirror.address, "${HOST}", layout.HostIP, "${ARCH}", layout.Arch(),
		"${K0S_SHA256}", sumOf(t, k0s.Path), "${IMAGES_SHA256}", sumOf(t, images),
		"${AUTHORITY}", strconv.Quote(mirror.authority),
	}
	manifests, err := os.ReadFile(everyField)
	require.NoError(t, err)

	cluster := lab.Create(
		t,
		"fields",
		fastStart(),
		withManifests(strings.NewReplacer(values...).Replace(string(manifests))),
		framework.Patch("MachineDeployment",
			`{spec: {template: {spec: {bootstrap: {configRef: {name: fields-every}}}}}}`),
		framework.Patch("K0smotronControlPlane", `[{op: add, path: /spec/k0sConfig/spec/workerProfiles/-, value: {
			name: fields, values: {failCgroupV1: false, localStorageCapacityIsolation: false, maxPods: 42,
			evictionHard: {memory.available: 100Mi}, imageGCHighThresholdPercent: 100}}}]`),
	)
	cluster.WaitForAvailable(t, 8*time.Minute)

	machine := cluster.Machine(t)
	filled := strings.NewReplacer(append(values, "${MACHINE}", machine)...)
	for _, effect := range effects {
		t.Run(effect.fields, func(t *testing.T) {
			want := filled.Replace(effect.want)
			framework.Eventually(t, time.Minute, func() error { // Commands and imports may finish after the Node is ready.
				got, err := effect.observe(t, cluster, machine, mirror)
				if err == nil && !strings.Contains(got, want) {
					err = fmt.Errorf("%s returned %q, want %q", effect.query, got, want)
				}
				return err
			})
		})
	}
}

// observe returns the output of the effect's query.
func (e effect) observe(t *testing.T, cluster framework.Cluster, machine string, mirror *mirror) (string, error) {
	t.Helper()
	switch e.source {
	case onMachine:
		return lab.Exec(t, machine, "sh", "-c", e.query)
	case onNode:
		return workload(t, cluster.Name, "get", "node", machine, "-o", "jsonpath="+e.query), nil
	case onSecret:
		secret := lab.Kubectl(t, "get", "machine", machine, "-o", "jsonpath={.spec.bootstrap.dataSecretName}")
		return lab.Kubectl(t, "get", "secret", secret, "-o", "jsonpath="+e.query), nil
	case byMirror:
		return mirror.requestLog(), nil
	}
	return "", fmt.Errorf("unknown source %d", e.source)
}
