// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/staged"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestRestoringController_RequiresSnapshotForItsMachine(t *testing.T) {
	t.Parallel()
	for download, want := range map[string]string{
		`{"v":1,"machine":"` + name + `","url":"url","sha256":"sum","key":"key"}`: "True Available",
		`{"v":1,"machine":"` + other + `"}`:                                       "False WaitingForControlPlane",
		"":                                                                        "False WaitingForControlPlane",
		`{"v":99}`:                                                                "False UnreadableRecord",
	} {
		f := newServerFixture(t, state.Controller)
		f.clusters.connected = nil
		f.setUpFirst(func(config *bootstrapv1.K0sControllerConfig) { config.Spec.Role = bootstrapv1.ControllerRoleRestoring })
		f.initialize()
		f.create(&corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: staged.SecretName(testenv.ClusterName)},
			Data:       map[string][]byte{staged.DownloadFormat().Key: []byte(download)},
		})
		for range 3 {
			_, _ = f.reconcile(name) // The condition reports errors.
		}
		assert.Contains(t, f.condition(dataCondition), want)
		if want != "True Available" {
			assert.Nil(t, f.secret(name))
			continue
		}
		assert.Equal(t, "url\nsum\nkey\n/etc/k0s/k0s.yaml\n", f.files()["/etc/k0smotron/snapshot"])
		assert.Equal(t, string(f.secret("tiger-ca").Data["tls.key"]), f.files()["/var/lib/k0s/pki/ca.key"])
	}
}
