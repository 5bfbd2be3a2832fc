// SPDX-License-Identifier: Apache-2.0

package gateway_test

import (
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/gateway"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// Other releases of the provider must find the same Leases.
func TestPlan_KeepsLeaseFormat(t *testing.T) {
	t.Parallel()
	s := &state.State{ControlPlane: &controlplanev1.K0smotronControlPlane{}, Cluster: &state.Cluster{Name: "tiger"}}
	s.ControlPlane.Namespace, s.ControlPlane.Spec.Ingress.Deploy = "zoo", new(false)
	s.Ingress.Reservations = []state.Reservation{{Host: "api.example.org"}, {Host: strings.Repeat("long.", 50) + "org"}}
	p := plan.New()
	gateway.Plan(s, p)
	leases := make([]client.Object, 0, len(p.Steps))
	for _, step := range p.Steps {
		leases = append(leases, step.Actions[0].(plan.Create).Object)
	}
	testenv.GoldenObjects(t, testenv.MustScheme(), "testdata/leases.yaml", leases...)
}
