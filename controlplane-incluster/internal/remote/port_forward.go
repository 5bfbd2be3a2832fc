// SPDX-License-Identifier: Apache-2.0

package remote

import (
	"context"
	"net"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/portforward"
)

// DialPod connects to a port of a pod through the host's API server. At most 1 MiB can be read from the connection.
func (h *Host) DialPod(ctx context.Context, pod client.ObjectKey, port string) (net.Conn, error) {
	dialer := portforward.Dialer{TLS: h.tls, Header: h.header, Limit: maxStreamSize}
	return dialer.Dial(ctx, *h.podURL(pod, "portforward", nil), port)
}
