// SPDX-License-Identifier: Apache-2.0

package endpoint_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/endpoint"
)

func TestCheckServiceLB(t *testing.T) {
	t.Parallel()
	type spec = controlplanev1.ServiceSpec
	const balancer, server = "LoadBalancer", `["server"]`
	standard := spec{Type: balancer, APIPort: 6443}
	for name, tc := range map[string]struct {
		service  spec
		args     string
		rejected bool
	}{
		"Defaults":          {spec{Type: balancer}, server, false},
		"APIPort":           {standard, server, true},
		"KonnectivityPort":  {spec{Type: balancer, KonnectivityPort: 6443}, server, true},
		"ClusterIP":         {spec{}, server, false},
		"OtherClass":        {spec{Type: balancer, APIPort: 6443, LoadBalancerClass: "example.org/lb"}, server, false},
		"TooLarge":          {standard, `["server"` + strings.Repeat(`,""`, 30_000) + "]", false},
		"NotK3s":            {standard, "", false},
		"ServiceLBDisabled": {standard, `["server","--disable","traefik,servicelb"]`, false},
		"TraefikDisabled":   {standard, `["server","--disable","traefik"]`, true},
		"OtherListenPort":   {standard, `["server","--https-listen-port","7443"]`, false},
		"SameListenPort":    {spec{Type: balancer}, `["server","--https-listen-port","30443"]`, true},
	} {
		servers := make([]metav1.PartialObjectMetadata, 1)
		servers[0].Annotations = map[string]string{"k3s.io/node-args": tc.args}
		err := endpoint.CheckServiceLB(endpoint.AddedLoadBalancerPorts(service(tc.service), nil), servers)
		assert.Equal(t, tc.rejected, err != nil, "%s: %v", name, err)
	}
}
