// SPDX-License-Identifier: Apache-2.0

package state

import corev1 "k8s.io/api/core/v1"

// Monitoring is the state of the credentials for component metrics.
type Monitoring struct {
	// Clients contains the PEM certificates of the accepted clients. It is read only if monitoring is enabled.
	Clients []byte
	// ClientsErr is the error from reading Clients.
	ClientsErr error
	// Secret passes Clients to the pods. It is nil if it does not exist.
	Secret *corev1.Secret
}
