// SPDX-License-Identifier: Apache-2.0

package state_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
)

func TestEndpoint_ToleratesUnknownNodesOfRemoteHost(t *testing.T) {
	s := &state.State{ControlPlane: &controlplanev1.K0smotronControlPlane{}, Host: &state.Host{}}
	s.Service = &corev1.Service{}
	s.Identity.Endpoint = desired.Endpoint{Host: "192.0.2.1", Port: 30443, Source: desired.SourceNode}
	assert.Empty(t, s.Endpoint().Problem+s.Endpoint().Hint)

	s.Nodes = []corev1.Node{{}}
	assert.Contains(t, s.Endpoint().Problem+s.Endpoint().Hint, "no Ready node")
}
