// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"testing"

	"github.com/k0smotron/k0smotron/shared/testenv"
)

// Manifests for k0sproject's k0smotron must be accepted, or rejected with a single error that lists all required changes.
func TestUpstreamManifests(t *testing.T) {
	t.Parallel()
	env.Upstream(t, map[string]testenv.Manifest{
		"openstack": { // The version comes from the tag of the image.
			Rejection: []string{"spec.version", "v1.35.5", "spec.storage.etcd.image", "remove the field"},
			Fix: func(spec map[string]any) {
				spec["image"] = "ghcr.io/k0sproject/k0s:v1.36.3-k0s.2"
				delete(spec["storage"].(map[string]any)["etcd"].(map[string]any), "image")
			},
		},
		"sqlite": {
			Rejection: []string{"spec.persistence", "cannot store the SQLite database"},
			Fix:       func(spec map[string]any) { delete(spec, "storage") },
		},
		"named-claim": {Warnings: []string{"spec.persistence has no effect"}},
		"patches":     {Warnings: []string{"spec.patches[2] has no effect"}},
		"monitoring": {
			Warnings: []string{"spec.monitoring.prometheusImage has no effect", "spec.monitoring.proxyImage has no effect"},
		},
		"newer-fields": {
			Warnings: []string{"spec.certificates has no effect", "spec.remoteHostCluster.syncReferencedObjects has no effect"},
		},
		"encryption": {},
		"ingress":    {},
		"placement":  {},
		"private-ca": {},
		"template": {
			Warnings: []string{"spec.template.spec.persistence has no effect", "spec.template.spec.version has no effect"},
		},
		"types": {
			Rejection: []string{
				"spec.replicas in body must be of type integer", "spec.service in body must be of type object",
				"spec.controlPlaneFlags in body must be of type array",
			},
			Fix: func(spec map[string]any) {
				spec["replicas"], spec["service"] = int64(1), map[string]any{"type": "LoadBalancer"}
				spec["controlPlaneFlags"] = []any{"--debug=true"}
			},
		},
	})
}
