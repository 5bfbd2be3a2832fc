// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"fmt"
	"strings"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/bootstrap/internal/userdata"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// maxTokenLength is the length of the placeholder join token, in bytes. It is chosen to exceed the length of a real token.
const maxTokenLength = 4096

// UserData renders the user data. If the machine needs a join token, the state must contain one. For an invalid spec, it
// returns a *conditions.WaitError.
func UserData(s *state.State) ([]byte, error) {
	if !s.NeedsToken() {
		return render(s, "")
	}
	join := jointoken.Join{
		Role: jointoken.Worker, URL: s.JoinInfo.Value.WorkerURL, CA: s.JoinInfo.Value.CA, Token: s.Token.Value.Token,
	}
	if s.Controller != nil {
		join.Role, join.URL, join.CA = jointoken.Controller, s.JoinURL(), s.Certificates.Value[pki.KubernetesCA].Cert
	}
	encoded, err := join.Encode()
	if err != nil {
		return nil, fmt.Errorf("encoding join token: %w", err)
	}
	return render(s, encoded)
}

// ValidateUserData renders the user data with a placeholder token, to detect an invalid spec before a token is created.
func ValidateUserData(s *state.State) error {
	placeholder := ""
	if s.NeedsToken() {
		placeholder = strings.Repeat("x", maxTokenLength)
	}
	_, err := render(s, placeholder)
	return err
}

func render(s *state.State, joinToken string) ([]byte, error) {
	if s.ClusterConfig.Err != nil {
		return nil, conditions.Waiting(bootstrapv1.SpecInvalidReason, "spec.k0s: "+s.ClusterConfig.Err.Error(), 0)
	}
	owner := s.Owner.Value
	version, err := bootstrapdata.ResolveVersion(s.Version, owner.Version, *s.Install)
	if err != nil {
		return nil, conditions.Waiting(bootstrapv1.VersionInvalidReason, err.Error(), 0)
	}
	if s.Controller != nil && version.IsZero() {
		return nil, conditions.Waiting(bootstrapv1.VersionInvalidReason,
			"no k0s version is specified; set spec.version even if k0s is preinstalled, "+
				"because the controller configuration depends on the version", 0)
	}
	var data bootstrapdata.Data
	if s.Worker != nil {
		data, err = bootstrapdata.BuildWorker(bootstrapdata.Worker{
			MachineName: owner.MachineName(), Version: version, Spec: *s.Worker, Inputs: s.Inputs.Value,
			Join: s.JoinInfo.Value, JoinToken: joinToken,
		})
	} else {
		data, err = bootstrapdata.BuildController(bootstrapdata.Controller{
			MachineName: owner.MachineName(), Version: version, Spec: *s.Controller, Inputs: s.Inputs.Value,
			K0s: s.ClusterConfig.Value, Pairs: s.Certificates.Value, JoinToken: joinToken,
			APIServer: s.Cluster.Value.Spec.ControlPlaneEndpoint.String(),
		})
	}
	if err != nil {
		return nil, conditions.Waiting(bootstrapv1.SpecInvalidReason, err.Error(), 0)
	}
	userData, err := userdata.Encode(data)
	if err != nil {
		return nil, conditions.Waiting(bootstrapv1.SpecInvalidReason, err.Error(), 0)
	}
	return userData, checkSize(userData, data.Files, owner.InfrastructureKind)
}
