// SPDX-License-Identifier: Apache-2.0

package state

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/shared/encryption"
)

// EncryptionInput returns the input for the decisions about encryption keys, without their Secret. recovery may be nil.
func (o Objects) EncryptionInput(recovery *corev1.Secret) encryption.Input {
	recorded := Identity(o.ControlPlane, o.Cluster)
	in := encryption.Input{
		Cluster: o.Cluster.Name, Generation: o.ControlPlane.Spec.SecretsEncryption.KeyGeneration,
		Required: recorded.EncryptionKeys, K0sConfig: o.ControlPlane.Spec.K0sConfigSpec.K0s.Raw,
	}
	if recovery != nil {
		in.Spare = recovery.Data
	}
	for _, config := range o.Configs {
		in.Servers = append(in.Servers,
			encryption.Server{Name: "Machine " + config.Name, Setup: encryption.Setup(config.Spec.SecretsEncryption)})
	}
	for _, machine := range o.Machines {
		if o.config(machine.Name) == nil {
			in.Servers = append(in.Servers, encryption.Server{
				Name: "Machine " + machine.Name + " (restore its K0sControllerConfig, or replace it)", Unknown: true,
			})
		}
	}
	// After a restore of the management cluster, controllers can be running without any objects.
	switch {
	case len(in.Servers) == 0:
		in.Incomplete = recorded.Initialized() || o.Workload != nil
	case o.Workload == nil:
		in.Incomplete = true
	default:
		in.Incomplete = slices.ContainsFunc(o.Workload.Members, func(m k0snode.EtcdMember) bool {
			return m.Joined == k0snode.JoinedTrue && o.config(m.Name) == nil
		})
	}
	return in
}

// encryptionOutdated returns the reason why a controller needs other encryption keys, or nil.
func (o Objects) encryptionOutdated(name string) []string {
	config := o.config(name)
	if config == nil {
		return nil
	}
	if reason := o.Encryption.Outdated(encryption.Setup(config.Spec.SecretsEncryption)); reason != "" {
		return []string{reason}
	}
	return nil
}
