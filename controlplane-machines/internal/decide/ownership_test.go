// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/identity"
)

func TestAuthorize_QuarantinesCopyWithUnreadableRecord(t *testing.T) {
	t.Parallel()
	original := identity.For(&metav1.ObjectMeta{Namespace: "zoo", Name: "tiger", UID: "1"})
	authority := decide.Authorize(state.Ownership{
		ControlPlane: &controlplanev1.K0sControlPlane{},
		Cluster:      &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: "park", Name: "tiger", UID: "2"}},
		Machines: []*clusterv1.Machine{
			{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{identity.Annotation: "{"}}},
		},
		Recovery: &corev1.Secret{Data: map[string][]byte{identity.SecretKey: []byte(original.String())}},
	})
	assert.Equal(t, decide.Quarantine, authority.Mode)
}
