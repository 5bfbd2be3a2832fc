// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"errors"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/discovery"

	"github.com/k0smotron/k0smotron/e2e/lab/download"
	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// Release is a k0s release that the lab serves as a download and as an image.
type Release struct {
	// Version has the form "v1.36.3+k0s.2".
	Version string
	// Checksum is the SHA-256 of the binary.
	Checksum string
}

// Kubernetes returns the version that the release's Kubernetes components report, such as "v1.36.3+k0s".
func (r Release) Kubernetes() string { return k0s.KubeletVersion(r.Version) }

// Image returns the release's image for hosted control planes.
func (r Release) Image() string { return k0s.ImageName + ":" + k0s.ImageTag(r.Version) }

func (r Release) downloadOptions() string {
	return fmt.Sprintf(`"downloadOptions":{"checksums":[{"arch":%q,"sha256":%q}]}`, layout.Arch(), r.Checksum)
}

func releaseOf(t *testing.T, binary k0s.Binary) Release {
	t.Helper()
	sum, err := download.Sum(binary.Path)
	require.NoError(t, err)
	return Release{Version: binary.Version, Checksum: sum}
}

// UpgradeTarget returns the version and checksum of the lab's second k0s build, or of the default release if there is
// no second one.
func (l *Lab) UpgradeTarget(t *testing.T) (version, sum string) {
	t.Helper()
	binary, found := l.OtherK0s(k0s.NextBinaryEnvVar)
	if !found {
		t.Logf("%s provides no second k0s release; keeping the current version", k0s.NextBinaryEnvVar)
		binary = l.K0s()
	}
	return binary.Version, releaseOf(t, binary).Checksum
}

// MinorUpgrade returns the release of the previous minor version and the default release. It skips the test unless the
// lab has both.
func (l *Lab) MinorUpgrade(t *testing.T) (from, to Release) {
	t.Helper()
	l.RequireRealK0s(t)
	previous, found := l.OtherK0s(k0s.PreviousBinaryEnvVar)
	if !found {
		t.Skipf("skipped: set %s to a k0s release of the previous minor version", k0s.PreviousBinaryEnvVar)
	}
	return releaseOf(t, previous), releaseOf(t, l.K0s())
}

var checksumPattern = regexp.MustCompile(`sha256: "?[0-9a-f]{64}"?`)

// WithRelease returns a [Change] that replaces all k0s versions, image tags and checksums.
func WithRelease(release Release) Change {
	return func(manifests string) (string, error) {
		manifests = checksumPattern.ReplaceAllString(manifests, `sha256: "`+release.Checksum+`"`)
		return k0s.ReplaceVersions(manifests, release.Version), nil
	}
}

// SetHostedRelease changes the version and image of the K0smotronControlPlane.
func (c Cluster) SetHostedRelease(t *testing.T, release Release) {
	t.Helper()
	c.lab.Kubectl(t, "patch", "k0smotroncontrolplane", c.Name, "--type=merge", "--patch",
		fmt.Sprintf(`{"spec":{"version":%q,"image":%q}}`, release.Kubernetes(), release.Image()))
}

// SetControllerRelease changes the version and checksum of the K0sControlPlane.
func (c Cluster) SetControllerRelease(t *testing.T, release Release) {
	t.Helper()
	c.PatchControlPlane(t,
		fmt.Sprintf(`{"spec":{"version":%q,"k0sConfigSpec":{%s}}}`, release.Version, release.downloadOptions()))
}

// SetWorkerRelease switches the MachineDeployment to the release and to a matching copy of its original template.
func (c Cluster) SetWorkerRelease(t *testing.T, release Release) {
	t.Helper()
	workers := c.Name + "-workers"
	template := workers + "-" + release.Checksum[:8]
	c.Copy(t, "k0sworkerconfigtemplate", workers, template,
		fmt.Sprintf(`{"spec":{"template":{"spec":{"version":%q,%s}}}}`, release.Version, release.downloadOptions()))
	c.lab.Kubectl(t, "patch", "machinedeployment", workers, "--type=merge", "--patch", fmt.Sprintf(
		`{"spec":{"template":{"spec":{"version":%q,"bootstrap":{"configRef":{"name":%q}}}}}}`,
		release.Kubernetes(), template))
}

// WaitForRelease waits until the API server and the given number of Nodes run the release, every Machine reports it,
// and the Cluster is available with no rollout in progress.
func (c Cluster) WaitForRelease(t *testing.T, release Release, nodes int, timeout time.Duration) time.Duration {
	t.Helper()
	config, err := c.workloadConfig(t.Context())
	require.NoError(t, err)
	server, err := discovery.NewDiscoveryClientForConfig(config)
	require.NoError(t, err)
	workload := c.Workload(t)
	return poll(t, intervalRange{2 * time.Second, maxPollInterval}, timeout, func() error {
		running, err := server.ServerVersion()
		list := &corev1.NodeList{}
		if err := errors.Join(err, workload.List(t.Context(), list)); err != nil {
			return err
		}
		if len(list.Items) != nodes {
			return fmt.Errorf("found %d Nodes, want %d", len(list.Items), nodes)
		}
		versions := map[string]string{"the API server": running.GitVersion}
		for _, node := range list.Items {
			versions["Node "+node.Name] = node.Status.NodeInfo.KubeletVersion
		}
		for _, machine := range c.List(t, "Machine") {
			versions["Machine "+machine.GetName()], _, _ = unstructured.NestedString(machine.Object, "spec", "version")
		}
		for source, version := range versions {
			if version != release.Kubernetes() && version != release.Version {
				return fmt.Errorf("%s reports %s, want %s", source, version, release.Kubernetes())
			}
		}
		return errors.Join(
			c.CheckCondition(t, Condition{Kind: "Cluster", Name: c.Name, Type: "Available", Status: "True"}),
			c.CheckCondition(t, Condition{Kind: "Cluster", Name: c.Name, Type: "RollingOut", Status: "False"}),
		)
	})
}
