// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/quorum"
)

func (r *Reconciler) readMonitoring(ctx context.Context, s *state.State) (err error) {
	if s.ControlPlane.Spec.Monitoring.IsEnabled() {
		s.Monitoring.Clients, s.Monitoring.ClientsErr = readCertificateFile(r.MetricsClientsFile)
	}
	s.Monitoring.Secret, err = findChild[corev1.Secret](ctx, s, s.Names().MetricsClients(), r.Client)
	return err
}

// readCertificateFile omits everything except certificates, so that a private key never reaches a tenant's namespace.
func readCertificateFile(path string) ([]byte, error) {
	certificates, err := cert.CertsFromFile(path)
	if err != nil {
		return nil, err
	}
	return cert.EncodeCertificates(certificates...)
}

// RecordQuorum stores the etcd members that a reconcile has counted, for [Prober.EtcdStatus].
func (p *Prober) RecordQuorum(controlPlane client.ObjectKey, votes quorum.Votes) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if probed, found := p.clusters[controlPlane]; found {
		probed.votes = votes
	}
}

// EtcdStatus returns the last known members and database usage of a managed etcd. Unknown values are zero.
func (p *Prober) EtcdStatus(controlPlane client.ObjectKey) (quorum.Votes, etcd.Usage) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if probed, found := p.clusters[controlPlane]; found {
		return probed.votes, probed.usage
	}
	return quorum.Votes{}, etcd.Usage{}
}
