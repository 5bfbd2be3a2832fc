// SPDX-License-Identifier: Apache-2.0

package report_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/pki"
)

func TestAvailable_ListsOnlyCauses(t *testing.T) {
	t.Parallel()
	const (
		config       = controlplanev1.ConfigurationAppliedCondition
		certificates = controlplanev1.CertificatesAvailableCondition
		endpoint     = controlplanev1.EndpointReadyCondition
		etcd         = controlplanev1.EtcdClusterHealthyCondition
		pods         = controlplanev1.ControlPlaneComponentsHealthyCondition
	)
	for name, tc := range map[string]struct {
		isNew         bool
		change        func(*state.State)
		blocked, want []string
	}{
		"InvalidConfig":        {isNew: true, blocked: []string{config}, want: []string{config}},
		"NoAddress":            {isNew: true, blocked: []string{endpoint}, want: []string{endpoint}},
		"NoAddressAndNoVolume": {isNew: true, blocked: []string{endpoint, etcd}, want: []string{endpoint, etcd}},
		"Restoring": {
			isNew: true, change: func(s *state.State) { s.ControlPlane.Spec.RestoreFrom.Snapshot = "latest" },
			blocked: []string{certificates, etcd}, want: []string{etcd},
		},
		"InvalidEtcdCA": {
			isNew: true, change: func(s *state.State) { s.PairSecrets = map[pki.Purpose]*corev1.Secret{pki.EtcdCA: nil} },
			blocked: []string{certificates, etcd}, want: []string{certificates},
		},
		"EtcdFailsProbe": {
			change:  func(s *state.State) { s.Probe.StatusCode, s.Probe.Message = 500, "etcd failed" },
			blocked: []string{etcd}, want: []string{etcd},
		},
		"EtcdStopsPods": {blocked: []string{etcd, pods}, want: []string{etcd}},
		"Independent":   {blocked: []string{certificates, pods}, want: []string{certificates, pods}},
		"UnknownDatastore": {
			change: func(s *state.State) {
				s.ControlPlane.Spec.Storage.Type, s.K0s.Pods = controlplanev1.StorageTypeKine, nil
			},
			want: []string{pods},
		},
		"Hibernated": {change: func(s *state.State) { s.ControlPlane.Spec.Replicas = new(int32(0)) }, want: []string{etcd}},
	} {
		s, p := healthy()
		if tc.isNew {
			s.Identity, s.K0s.Pods, p.Deployment, p.Config = desired.Identity{}, nil, nil, nil
		}
		if tc.change != nil {
			tc.change(s)
		}
		for _, condition := range tc.blocked {
			p.Block(condition, condition, "blocked")
		}
		target := s.ControlPlane.DeepCopy()
		report.Status(target, s, p)
		want := make([]string, 0, len(tc.want))
		for _, cause := range tc.want {
			want = append(want, cause+": "+conditions.Get(target, cause).Message)
		}
		available := conditions.Get(target, controlplanev1.AvailableCondition)
		assert.Equal(t, metav1.ConditionFalse, available.Status, name)
		assert.Equal(t, conditions.Get(target, tc.want[0]).Reason, available.Reason, name)
		assert.Equal(t, strings.Join(want, "; "), available.Message, name)
	}
}
