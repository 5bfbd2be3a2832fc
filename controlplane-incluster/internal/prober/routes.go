// SPDX-License-Identifier: Apache-2.0

package prober

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
)

// probeRoutes diagnoses the API server's host name if it did not respond, and otherwise the konnectivity host name.
func probeRoutes(ctx context.Context, target Target, api state.Probe) state.RouteProblem {
	if target.Tunnel == "" {
		return state.RouteProblem{}
	}
	content, err := kubeconfig.Parse(target.Kubeconfig)
	if err != nil {
		return state.RouteProblem{}
	}
	route := Route{Address: target.Tunnel, Tunnel: api.Reached(), CA: content.CA, Pods: target.Pods}
	if !route.Tunnel {
		route.Address = strings.TrimPrefix(target.Server, "https://")
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return route.Diagnose(ctx)
}

// maxStatusLine limits how much of a gateway's response is read, in bytes.
const maxStatusLine = 64

// Route is a host name of a control plane.
type Route struct {
	// Address is the host name and the port of the gateway.
	Address string
	// Tunnel is true for the konnectivity host name, and false for that of the API server.
	Tunnel bool
	// CA is the PEM certificate of the cluster CA, and Pods are the UIDs of the k0s pods.
	CA   []byte
	Pods []string
}

// Diagnose connects to the gateway and identifies the server that responds. It sends no credentials, and the result
// contains no text from the server. ctx must have a deadline.
func (r Route) Diagnose(ctx context.Context) state.RouteProblem {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", r.Address)
	if _, isDNS := errors.AsType[*net.DNSError](err); isDNS {
		return r.problem(controlplanev1.EndpointUnreachableReason, "the host name cannot be resolved")
	} else if err != nil {
		return r.problem(controlplanev1.EndpointUnreachableReason, "the connection was refused or timed out")
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	host, _, _ := net.SplitHostPort(r.Address)
	session := tls.Client(conn, &tls.Config{
		ServerName: host, NextProtos: []string{instance.TunnelProtocol, "http/1.1"}, MinVersion: tls.VersionTLS12,
		InsecureSkipVerify: true, //nolint:gosec // identify verifies the certificate, and needs to see an untrusted one.
	})
	switch err := session.HandshakeContext(ctx); {
	case err == nil:
		return r.identify(session, host)
	case ctx.Err() != nil:
		return r.problem(controlplanev1.EndpointUnreachableReason, "the TLS handshake timed out")
	}
	return r.problem(controlplanev1.RouteMissingReason, "it rejected the TLS handshake")
}

func (r Route) problem(reason, detail string) state.RouteProblem {
	return state.RouteProblem{Reason: reason, Address: r.Address, Detail: detail}
}

func (r Route) identify(session *tls.Conn, host string) state.RouteProblem {
	connection := session.ConnectionState()
	serving, isTunnel := connection.PeerCertificates[0], connection.NegotiatedProtocol == instance.TunnelProtocol
	switch trusted := r.trusts(connection.PeerCertificates); {
	case trusted && instance.ServedByOtherPod(serving, r.Pods):
		return r.problem(controlplanev1.RouteToOtherClusterReason, "a control plane with the same CA responded")
	case trusted && isTunnel != r.Tunnel:
		return r.problem(controlplanev1.RouteMissingReason, "it forwards to the wrong port of the control plane")
	case trusted:
		return state.RouteProblem{}
	case isTunnel || slices.Contains(serving.DNSNames, "kubernetes.default.svc"):
		return r.problem(controlplanev1.RouteToOtherClusterReason, "a control plane with another CA responded")
	case servesDefaultBackend(session, host):
		return r.problem(controlplanev1.RouteMissingReason, "its default backend responded")
	}
	return r.problem(controlplanev1.TLSTerminatedReason, "it presented its own certificate")
}

// trusts ignores the validity period. An expired certificate is not a routing problem, and the API probe reports it.
func (r Route) trusts(chain []*x509.Certificate) bool {
	options := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool()}
	options.Roots.AppendCertsFromPEM(r.CA)
	for _, certificate := range chain[1:] {
		options.Intermediates.AddCert(certificate)
	}
	_, err := chain[0].Verify(options)
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	if isInvalid && invalid.Reason == x509.Expired { // Verify has not checked the issuer, so the pod's name must match.
		return slices.ContainsFunc(
			r.Pods,
			func(uid string) bool { return slices.Contains(chain[0].DNSNames, instance.PodSAN(uid)) },
		)
	}
	return err == nil
}

// servesDefaultBackend distinguishes an unknown host name from a route without passthrough. Many gateways terminate TLS
// in both cases, but only the route forwards the request, and a control plane never responds to it with 404 or 421.
func servesDefaultBackend(session io.ReadWriter, host string) bool {
	var protocol string
	var status int
	_, err := fmt.Fprintf(session, "GET /readyz HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n", host)
	if err == nil {
		_, err = fmt.Fscan(io.LimitReader(session, maxStatusLine), &protocol, &status)
	}
	return err == nil && (status == http.StatusNotFound || status == http.StatusMisdirectedRequest)
}
