// SPDX-License-Identifier: Apache-2.0

package controller

import (
	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/bootstrap/internal/userdata"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

// render makes the user data, or says what is wrong with the spec.
func (s *state) render(joinToken string) ([]byte, error) {
	if s.document.err != nil {
		return nil, conditions.Waiting(bootstrapv1.SpecInvalidReason, "spec.k0s: "+s.document.err.Error(), 0)
	}
	version, err := bootstrapdata.ResolveVersion(s.version, s.owner.value.version, *s.install)
	if err != nil {
		return nil, conditions.Waiting(bootstrapv1.VersionInvalidReason, err.Error(), 0)
	}
	if s.controller != nil && version.IsZero() {
		return nil, conditions.Waiting(bootstrapv1.VersionInvalidReason,
			"no k0s version is specified; set spec.version, also where k0s is part of the machine image, "+
				"because the configuration depends on it", 0)
	}
	var data bootstrapdata.Data
	if s.worker != nil {
		data, err = bootstrapdata.BuildWorker(bootstrapdata.Worker{
			MachineName: s.owner.value.machineName(), Version: version, Spec: *s.worker, Inputs: s.inputs.value,
			Join: s.join.value, JoinToken: joinToken,
		})
	} else {
		data, err = bootstrapdata.BuildController(bootstrapdata.Controller{
			MachineName: s.owner.value.machineName(), Version: version, Spec: *s.controller, Inputs: s.inputs.value,
			K0s: s.document.value, Pairs: s.pairs.value, JoinToken: joinToken,
			APIServer: s.cluster.value.Spec.ControlPlaneEndpoint.String(),
		})
	}
	if err != nil {
		return nil, conditions.Waiting(bootstrapv1.SpecInvalidReason, err.Error(), 0)
	}
	userData, err := userdata.Encode(data)
	if err != nil {
		return nil, conditions.Waiting(bootstrapv1.SpecInvalidReason, err.Error(), 0)
	}
	return userData, checkSize(userData, data.Files, s.owner.value.infrastructure)
}
