// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// The user data itself is covered by the golden files of package userdata.
func TestDataSecret_Golden(t *testing.T) {
	t.Parallel()
	config := &bootstrapv1.K0sWorkerConfig{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "workers-x7k2p"},
		Spec: bootstrapv1.K0sWorkerConfigSpec{InstallSpec: bootstrapv1.InstallSpec{SecretMetadata: bootstrapv1.SecretMetadata{
			Labels:      map[string]bootstrapv1.LabelValue{"team": "blue", "clusterctl.cluster.x-k8s.io/move": ""},
			Annotations: map[string]bootstrapv1.AnnotationValue{"note": "hello"},
		}}},
	}
	s := &state.State{Spec: state.SpecOf(config), Config: config, Cluster: state.Observe(testenv.Cluster("default"), nil)}
	secret := DataSecret(s, []byte("#cloud-config\n"))
	testenv.GoldenObjects(t, testenv.MustScheme(), "testdata/secret.yaml", secret)
	assert.NotContains(
		t,
		config.Spec.SecretMetadata.Labels,
		"cluster.x-k8s.io/cluster-name",
		"the spec must not be modified",
	)
}

func TestIssuance_Golden(t *testing.T) {
	t.Parallel()
	testenv.GoldenRecord(t, state.IssuanceRecord,
		state.Issuance{ID: "abc123", Request: "default/tiger/edge", Expires: testenv.Now, SpecHash: "1-0a1b"})
}

func TestInitLock_Golden(t *testing.T) {
	t.Parallel()
	machine := testenv.Machine("default", "tiger-a")
	machine.UID = "machine-uid"
	s := &state.State{}
	s.Owner.Value, s.Cluster.Value = state.MachineOwner(machine), testenv.Cluster("default")
	testenv.GoldenObjects(t, testenv.MustScheme(), "testdata/init-lock.yaml", InitLock(s))
}
