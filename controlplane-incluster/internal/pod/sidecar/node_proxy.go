// SPDX-License-Identifier: Apache-2.0

package sidecar

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"syscall"
	"time"

	"github.com/spf13/pflag"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
	"k8s.io/klog/v2"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/shared/listener"
)

const (
	// addressCheckInterval is how often the address is added again, in case a network manager has removed it.
	addressCheckInterval = 10 * time.Second
	// scopeHost and flagNoDAD are RT_SCOPE_HOST and IFA_F_NODAD; see rtnetlink(7). They keep the node from using an IPv4
	// address as its own, and make an IPv6 address usable immediately.
	scopeHost, flagNoDAD = 254, 2
	// maxNodeConnections keeps the node proxy within its memory limit.
	maxNodeConnections = 2048
)

func nodeProxyCommand(flags *pflag.FlagSet) func(context.Context) error {
	listen := flags.String("listen", "", "Listen address. The IP address is added to the loopback interface.")
	gateway := flags.String("gateway", "", "Konnectivity host name and port of the gateway.")
	ca := flags.BytesBase64("ca", nil, "Certificate of the cluster CA, as base64-encoded PEM.")
	return func(ctx context.Context) error {
		address, err := netip.ParseAddrPort(*listen)
		if err != nil {
			return fmt.Errorf("--listen: %w", err)
		}
		if err := addLoopbackAddress(address.Addr()); err != nil {
			return err
		}
		incoming, err := (&net.ListenConfig{Control: reusePort}).Listen(ctx, "tcp", *listen)
		if err != nil {
			return fmt.Errorf("%w; choose another port in spec.ingress.nodeProxy.address of the control plane", err)
		}
		klog.FromContext(ctx).Info("Forwarding connections", "address", *listen, "gateway", *gateway)
		limited := listener.Limit(incoming, maxNodeConnections)
		return runAll(nil,
			func() error { return keepLoopbackAddress(ctx, address.Addr()) },
			func() error { return NodeProxy{Gateway: *gateway, CA: *ca}.Serve(ctx, limited) },
		)
	}
}

// NodeProxy serves the "kubernetes" Service on a worker. The TLS handshake of a pod has no host name by which a gateway
// could route it, so the proxy wraps the pod's encrypted stream in a second TLS connection to the [Tunnel].
type NodeProxy struct {
	// Gateway is the konnectivity host name and the port of the gateway.
	Gateway string
	// CA is the PEM certificate of the cluster CA.
	CA []byte
}

// Serve forwards the connections of incoming. It returns nil when ctx is canceled.
func (p NodeProxy) Serve(ctx context.Context, incoming net.Listener) error {
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM(p.CA) {
		return errors.New("--ca contains no certificate")
	}
	dialer := &tls.Dialer{NetDialer: &net.Dialer{Timeout: handshakeTimeout}, Config: &tls.Config{
		MinVersion: tls.VersionTLS13, RootCAs: authorities, NextProtos: []string{instance.TunnelProtocol},
	}}
	context.AfterFunc(ctx, func() { _ = incoming.Close() })
	err := accept(incoming, func(conn net.Conn) {
		tunnel, err := dialer.DialContext(ctx, "tcp", p.Gateway)
		if err != nil {
			klog.FromContext(ctx).Error(errors.Join(err, conn.Close()), "Failed to connect", "gateway", p.Gateway)
			return
		}
		proxy(conn, tunnel)
	})
	if ctx.Err() == nil {
		return fmt.Errorf("accepting connections from pods: %w", err)
	}
	return nil
}

// keepLoopbackAddress does not remove the address when ctx is canceled, because the next proxy may already be using it.
func keepLoopbackAddress(ctx context.Context, address netip.Addr) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(addressCheckInterval):
		}
		if err := addLoopbackAddress(address); err != nil {
			return err
		}
	}
}

func addLoopbackAddress(address netip.Addr) error {
	loopback, err := netlink.LinkByName("lo")
	if err == nil {
		err = netlink.AddrAdd(loopback,
			&netlink.Addr{IPNet: netlink.NewIPNet(address.AsSlice()), Scope: scopeHost, Flags: flagNoDAD})
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("adding %s to the loopback interface: %w", address, err)
	}
	return nil
}

// reusePort lets a new proxy start before the old one on the same node stops.
func reusePort(_, _ string, socket syscall.RawConn) (err error) {
	controlErr := socket.Control(func(fd uintptr) {
		err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1)
	})
	return errors.Join(controlErr, err)
}
