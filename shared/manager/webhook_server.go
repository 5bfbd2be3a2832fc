// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"sync/atomic"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/certwatcher"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/webhook"

	"github.com/k0smotron/k0smotron/shared/limits"
)

const (
	// maxReviewSize limits the decoded size of an AdmissionReview, which contains the old and the new object.
	maxReviewSize = 8 << 20
	// Requests above largeReview bytes are read maxLargeReviews at a time. Smaller ones are read without waiting, so
	// slow clients cannot block them.
	largeReview     = 128 << 10
	maxLargeReviews = 2
	// maxActiveReviews limits the number of requests that are decoded and validated concurrently.
	maxActiveReviews = 4
)

// webhookServer serves the webhooks that are registered with the embedded server, which is never started. Any pod can
// connect to the port, so requests are untrusted.
type webhookServer struct {
	webhook.Server

	mux           *http.ServeMux
	options       *Options
	started       atomic.Bool
	large, active chan struct{}
}

func newWebhookServer(options *Options) *webhookServer {
	mux := http.NewServeMux()
	return &webhookServer{
		Server: webhook.NewServer(webhook.Options{WebhookMux: mux}), mux: mux, options: options,
		large: make(chan struct{}, maxLargeReviews), active: make(chan struct{}, maxActiveReviews),
	}
}

// Start implements webhook.Server.
func (s *webhookServer) Start(ctx context.Context) error {
	dir := s.options.WebhookCertDir
	certificates, err := certwatcher.New(filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"))
	if err != nil {
		return fmt.Errorf("reading the webhook certificate: %w", err)
	}
	go func() {
		if err := certificates.Start(ctx); err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Cannot watch the webhook certificate")
		}
	}()
	config := &tls.Config{GetCertificate: certificates.GetCertificate}
	server, err := newServer(ctx, "webhook", fmt.Sprintf(":%d", s.options.WebhookPort), config, s)
	if err != nil {
		return err
	}
	s.started.Store(true)
	defer s.started.Store(false)
	return server.Start(ctx)
}

// StartedChecker implements webhook.Server.
func (s *webhookServer) StartedChecker() healthz.Checker {
	return func(*http.Request) error {
		if !s.started.Load() {
			return errors.New("the webhook server is not running")
		}
		return nil
	}
}

// ServeHTTP enforces the limits and calls the registered webhook.
func (s *webhookServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength < 0 || r.ContentLength > largeReview {
		// Reject instead of waiting: net/http does not detect a closed connection until the body has been read.
		select {
		case s.large <- struct{}{}:
			defer func() { <-s.large }()
		default:
			w.Header().Set("Retry-After", "1")
			http.Error(w, "too many large requests", http.StatusTooManyRequests)
			return
		}
	}
	body, err := io.ReadAll(limits.JSONReader(r.Body, maxReviewSize))
	if err == nil && !json.Valid(body) { // controller-runtime would decode YAML and expand its aliases.
		err = errors.New("the request body is not JSON")
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	select {
	case s.active <- struct{}{}:
		defer func() { <-s.active }()
		r.Body = io.NopCloser(bytes.NewReader(body))
		s.mux.ServeHTTP(w, r)
	case <-r.Context().Done():
	}
}
