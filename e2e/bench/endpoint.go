// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// probeTimeout limits a single readiness probe.
const probeTimeout = time.Second

// endpoint probes the readiness of an API server.
type endpoint struct {
	// kubeconfig returns the credentials, or an error if they do not exist yet. It is called before the first probe and
	// after certificate or authentication errors.
	kubeconfig func(context.Context) ([]byte, error)
	// host, if set, overrides the host in the kubeconfig.
	host string

	client *http.Client
	url    string
}

// wait polls until /readyz returns 200.
func (e *endpoint) wait(ctx context.Context) error {
	if err := retry(ctx, e.probe); err != nil {
		return fmt.Errorf("waiting for the API server at %s: %w", e.url, err)
	}
	return nil
}

func (e *endpoint) probe(ctx context.Context) error {
	if e.client == nil {
		if err := e.connect(ctx); err != nil {
			return err
		}
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, e.url, nil)
	if err != nil {
		return err
	}
	response, err := e.client.Do(request)
	if err != nil {
		if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
			e.disconnect()
		}
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		if response.StatusCode == http.StatusUnauthorized {
			e.disconnect()
		}
		return fmt.Errorf("unexpected HTTP status %s", response.Status)
	}
	return nil
}

// disconnect discards the client, so that the next probe reloads the kubeconfig.
func (e *endpoint) disconnect() {
	e.client.CloseIdleConnections()
	e.client = nil
}

// connect creates an HTTP client from the current kubeconfig. It avoids client-go's transport cache, which is keyed by
// file name and would return stale credentials.
func (e *endpoint) connect(ctx context.Context) error {
	content, err := e.kubeconfig(ctx)
	if err != nil {
		return err
	}
	config, err := clientcmd.RESTConfigFromKubeConfig(bytes.Clone(content))
	if err != nil {
		return fmt.Errorf("reading the kubeconfig: %w", err)
	}
	if err := rest.LoadTLSFiles(config); err != nil {
		return fmt.Errorf("reading the kubeconfig: %w", err)
	}
	server, err := url.Parse(config.Host)
	if err != nil {
		return fmt.Errorf("reading the kubeconfig: %w", err)
	}
	if e.host != "" {
		server.Host = e.host
	}
	settings, err := rest.TLSConfigFor(config)
	if err != nil {
		return fmt.Errorf("reading the kubeconfig: %w", err)
	}
	e.url = server.JoinPath("readyz").String()
	e.client = &http.Client{Timeout: probeTimeout, Transport: &http.Transport{TLSClientConfig: settings}}
	return nil
}
