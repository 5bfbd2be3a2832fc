// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/cert"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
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
