// SPDX-License-Identifier: Apache-2.0

package fuzzing

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/k0smotron/k0smotron/shared/limits"
)

// Admission fuzzes every webhook that setup registers, with all operations and without schema validation, because any pod
// can call a webhook. The webhooks read from management, and requests are for the object default/tiger. The manifests
// in testdata/upstream are added to the seeds.
func Admission(f *testing.F, management client.Client, setup func(ctrl.Manager) error, seeds ...string) {
	f.Helper()
	server := &recordingServer{Server: webhook.NewServer(webhook.Options{})}
	mgr, err := ctrl.NewManager(&rest.Config{}, ctrl.Options{Scheme: management.Scheme(), WebhookServer: server})
	require.NoError(f, err)
	require.NoError(f, setup(offlineManager{Manager: mgr, client: management}))
	require.NotEmpty(f, server.hooks)

	Documents(f, append(upstreamManifests(f), seeds...), func(t *testing.T, in Input) {
		t.Helper()
		const maxObject = 4 << 20
		if !json.Valid(in.Original) || limits.CheckJSON(in.Original, maxObject) != nil || limits.CheckJSON(in.Edited, maxObject) != nil {
			return // The manager's server rejects the request before it reaches a webhook.
		}
		original, edited := runtime.RawExtension{Raw: in.Original}, runtime.RawExtension{Raw: in.Edited}
		for _, review := range []admissionv1.AdmissionRequest{
			{Operation: admissionv1.Create, Object: edited},
			{Operation: admissionv1.Update, OldObject: original, Object: edited},
			{Operation: admissionv1.Update, OldObject: edited, Object: original},
			{Operation: admissionv1.Delete, OldObject: edited},
		} {
			review.Namespace, review.Name = "default", "tiger"
			for _, handler := range server.hooks {
				hook, ok := handler.(*admission.Webhook)
				require.True(t, ok, "%T is not an admission webhook", handler)
				// Unlike hook.Handle, this does not recover from a panic.
				hook.Handler.Handle(t.Context(), admission.Request{AdmissionRequest: review})
			}
		}
	})
}

func upstreamManifests(t testing.TB) []string {
	t.Helper()
	files, err := filepath.Glob("testdata/upstream/*.yaml")
	require.NoError(t, err)
	manifests := make([]string, 0, len(files))
	for _, file := range files {
		content, err := os.ReadFile(file)
		require.NoError(t, err)
		manifests = append(manifests, string(content))
	}
	return manifests
}

type recordingServer struct {
	webhook.Server

	hooks []http.Handler
}

// Register implements webhook.Server.
func (s *recordingServer) Register(_ string, hook http.Handler) { s.hooks = append(s.hooks, hook) }

type offlineManager struct {
	ctrl.Manager

	client client.Client
}

// GetClient implements ctrl.Manager.
func (m offlineManager) GetClient() client.Client { return m.client }

// GetAPIReader implements ctrl.Manager.
func (m offlineManager) GetAPIReader() client.Reader { return m.client }
