// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

func TestStrict_FiltersClusterEgressWithoutKonnectivity(t *testing.T) {
	t.Parallel()
	in := readInput(t, "strict")
	in.ControlPlane.Spec.ControlPlaneFlags = []string{"--disable-components=konnectivity-server"}
	revision, _ := in.revision(t)
	assert.Contains(t, string(revision.Files["k0s.yaml"]), "egress-selector-config-file")
	assert.Equal(t, 2, strings.Count(string(revision.Files["egress.conf"]), "HTTPConnect"))
}

func TestStrict_DefaultsMemoryLimit(t *testing.T) {
	t.Parallel()
	memory := corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("3Gi")}
	for want, resources := range map[string]corev1.ResourceRequirements{
		"2Gi": {}, "6Gi": {Requests: memory}, "3Gi": {Limits: memory},
	} {
		settings := readInput(t, "strict").ControlPlane.Spec.ControlPlaneSettings
		settings.Storage.Etcd.Resources = resources
		limits := desired.EtcdSettings(settings).Resources.Limits
		assert.Equal(t, want, limits.Memory().String())
	}
}
