// SPDX-License-Identifier: Apache-2.0

package state

import (
	"cmp"
	"slices"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/encryption"
)

// Encryption returns the input for the decisions about encryption keys.
func (s *State) Encryption() encryption.Input {
	in := encryption.Input{
		Cluster: s.Cluster.Name, Generation: s.ControlPlane.Spec.SecretsEncryption.KeyGeneration,
		Secret: s.EncryptionSecret, Required: s.Identity.EncryptionKeys, Servers: s.K0s.servers(),
		K0sConfig: s.ControlPlane.Spec.K0sConfig.Raw, Incomplete: !s.IsNew() && s.K0s.Deployment == nil,
	}
	if s.K0s.Revision != nil {
		in.Spare = s.K0s.Revision.Files
	}
	for i := range s.K0s.RevisionSecrets { // The Deployment may have been reverted to an older revision.
		in.Restored = encryption.KeysIn(in.Restored, s.K0s.RevisionSecrets[i].Data)
	}
	if record := s.Backup.KeyRecord; record != nil {
		in.Restored, in.Required = encryption.KeysIn(in.Restored, record.Keys), slices.Concat(in.Required, record.KeyNames)
	}
	return in
}

// servers returns an entry for each revision that has pods, including terminating pods, or from which a ReplicaSet can
// still create one.
func (k *K0s) servers() []encryption.Server {
	var servers []encryption.Server
	add := func(revision string, files map[string][]byte) {
		name := "the pods of revision " + revision
		if !slices.ContainsFunc(servers, func(s encryption.Server) bool { return s.Name == name }) {
			servers = append(
				servers,
				encryption.Server{Name: name, Setup: encryption.Read(files).Setup(), Unknown: files == nil},
			)
		}
	}
	for i := range k.RevisionSecrets {
		add(k.RevisionSecrets[i].Name, k.RevisionSecrets[i].Data)
	}
	if k.Deployment != nil {
		add(desired.RevisionName(k.Deployment.Spec.Template.Spec), cmp.Or(k.Revision, &desired.Revision{}).Files)
	}
	for i := range k.Pods {
		add(desired.RevisionName(k.Pods[i].Spec), nil)
	}
	return servers
}

// EncryptionProgress returns what the probe has read about the rewriting of Secrets.
func (s *State) EncryptionProgress() encryption.Workload {
	return encryption.Workload{
		Reachable: s.Initialized() && s.K0sReplicas() > 0 && s.Probe.OK() && s.Probe.Storage == s.Identity.Storage,
		Progress:  s.Probe.Encryption,
	}
}
