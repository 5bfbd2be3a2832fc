// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"k8s.io/client-go/util/cert"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	ctrlmanager "sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics"
	"sigs.k8s.io/controller-runtime/pkg/metrics/filters"

	"github.com/k0smotron/k0smotron/shared/listener"
)

// The health, metrics and webhook servers of controller-runtime accept an unlimited number of connections and cannot be
// given a listener. The managers therefore serve controller-runtime's handlers on their own listeners.
const (
	maxConnections  = 256
	maxScrapes      = 8
	shutdownTimeout = 10 * time.Second
	disabledAddress = "0"
)

// newServer binds an address. The server uses plain HTTP if config is nil.
func newServer(
	ctx context.Context, name, address string, config *tls.Config, handler http.Handler,
) (*ctrlmanager.Server, error) {
	limited, err := listener.Listen(ctx, address, maxConnections)
	if err != nil {
		return nil, fmt.Errorf("creating the %s server: %w", name, err)
	}
	server := &ctrlmanager.Server{
		Name: name, Server: listener.HTTPServer(handler), Listener: limited, ShutdownTimeout: new(shutdownTimeout),
	}
	if config != nil {
		server.Listener = tls.NewListener(limited, config)
	}
	return server, nil
}

// probedManager registers health checks with our own health server. Checks must be added before the manager starts.
type probedManager struct {
	ctrl.Manager

	options             *Options
	liveness, readiness map[string]healthz.Checker
}

// AddHealthzCheck implements ctrl.Manager.
func (m *probedManager) AddHealthzCheck(name string, check healthz.Checker) error {
	m.liveness[name] = check
	return nil
}

// AddReadyzCheck implements ctrl.Manager.
func (m *probedManager) AddReadyzCheck(name string, check healthz.Checker) error {
	m.readiness[name] = check
	return nil
}

// Start runs the manager with the health and metrics servers.
func (m *probedManager) Start(ctx context.Context) error {
	if err := m.addHealthServer(ctx); err != nil {
		return err
	}
	if err := m.addMetricsServer(ctx); err != nil {
		return err
	}
	return m.Manager.Start(ctx)
}

func (m *probedManager) addHealthServer(ctx context.Context) error {
	address := m.options.HealthAddress
	if address == "" || address == disabledAddress {
		return nil
	}
	mux := http.NewServeMux()
	for path, checks := range map[string]map[string]healthz.Checker{"/healthz": m.liveness, "/readyz": m.readiness} {
		handler := http.StripPrefix(path, &healthz.Handler{Checks: checks})
		mux.Handle(path, handler)
		mux.Handle(path+"/", handler)
	}
	server, err := newServer(ctx, "health", address, nil, mux)
	if err != nil {
		return err
	}
	return m.Add(server)
}

func (m *probedManager) addMetricsServer(ctx context.Context) error {
	address := m.options.DiagnosticsAddress
	if address == "" || address == disabledAddress {
		return nil
	}
	handler := promhttp.HandlerFor(metrics.Registry, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes})
	var config *tls.Config
	if !m.options.InsecureDiagnostics {
		var err error
		if handler, config, err = m.secure(handler); err != nil {
			return fmt.Errorf("securing the metrics server: %w", err)
		}
	}
	mux := http.NewServeMux()
	mux.Handle("/metrics", handler)
	server, err := newServer(ctx, "metrics", address, config, mux)
	if err != nil {
		return err
	}
	return m.Add(server)
}

// secure adds authentication and authorization to a handler and creates a self-signed serving certificate.
func (m *probedManager) secure(handler http.Handler) (http.Handler, *tls.Config, error) {
	filter, err := filters.WithAuthenticationAndAuthorization(m.GetConfig(), m.GetHTTPClient())
	if err != nil {
		return nil, nil, err
	}
	protected, err := filter(m.GetLogger().WithName("metrics"), handler)
	if err != nil {
		return nil, nil, err
	}
	certificate, key, err := cert.GenerateSelfSignedCertKey("localhost", []net.IP{net.IPv4(127, 0, 0, 1)}, nil)
	if err != nil {
		return nil, nil, err
	}
	pair, err := tls.X509KeyPair(certificate, key)
	return protected, &tls.Config{Certificates: []tls.Certificate{pair}}, err
}
