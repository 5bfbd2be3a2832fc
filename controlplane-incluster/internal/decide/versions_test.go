// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/states"
)

func TestDecide_RejectsDowngradeWithMissingInputs(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*states.Snapshot){
		"PodsAndRecord": func(s *states.Snapshot) {
			s.K0s.Pods = nil
			delete(s.IdentitySecret.Data, desired.ConstraintsRecord.Key)
		},
		"RevisionAndTag": func(s *states.Snapshot) {
			s.K0s.Deployment, s.K0s.Revision, s.K0s.RevisionSecrets = nil, nil, nil
			s.K0s.Pods[0].Spec.Containers[0].Image = "k0s@sha256:0"
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := states.Available(t, "")
			lose(s)
			s.SetSpec("version: v1.35.7")
			result := s.Decide().Expect(states.False(controlplanev1.ConfigurationAppliedCondition, "must be v1.36"))
			assert.Equal(t, "v1.36.3+k0s.2", result.Status.Version)
		})
	}
}
