// SPDX-License-Identifier: Apache-2.0

package fuzzing

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/shared/limits"
)

// Admission fuzzes every webhook that setup registers, with all operations and without schema validation, because any pod
// can call a webhook. The webhooks read from management, and requests are for the object default/tiger. The manifests
// in testdata/upstream are added to the seeds.
func Admission(f *testing.F, management client.Client, setup func(ctrl.Manager) error, seeds ...string) {
	f.Helper()
	server := &recordingServer{Server: webhook.NewServer(webhook.Options{}), hooks: map[string]http.Handler{}}
	mgr, err := ctrl.NewManager(&rest.Config{}, ctrl.Options{Scheme: management.Scheme(), WebhookServer: server})
	require.NoError(f, err)
	require.NoError(f, setup(offlineManager{Manager: mgr, client: management}))
	require.NotEmpty(f, server.hooks)

	all := append(upstreamManifests(f), seeds...)
	for path, hook := range server.hooks {
		require.True(f, slices.ContainsFunc(all, func(seed string) bool {
			raw, err := yaml.YAMLToJSON([]byte(seed))
			require.NoError(f, err)
			review := admissionv1.AdmissionRequest{Operation: admissionv1.Create, Object: runtime.RawExtension{Raw: raw}}
			response := call(f, hook, review)
			return response.Allowed || response.Result.Code != http.StatusBadRequest
		}), "%s cannot decode any seed", path)
	}

	Documents(f, all, func(t *testing.T, in Input) {
		t.Helper()
		const maxObject = 4 << 20
		if !json.Valid(in.Original) || limits.CheckJSON(in.Original, maxObject) != nil ||
			limits.CheckJSON(in.Edited, maxObject) != nil {
			return // The manager's server rejects the request before it reaches a webhook.
		}
		original, edited := runtime.RawExtension{Raw: in.Original}, runtime.RawExtension{Raw: in.Edited}
		for _, review := range []admissionv1.AdmissionRequest{
			{Operation: admissionv1.Create, Object: edited},
			{Operation: admissionv1.Update, OldObject: original, Object: edited},
			{Operation: admissionv1.Update, OldObject: edited, Object: original},
			{Operation: admissionv1.Delete, OldObject: edited},
		} {
			for _, hook := range server.hooks {
				call(t, hook, review)
			}
		}
	})
}

// call is like Webhook.Handle, but does not recover from a panic.
func call(t testing.TB, handler http.Handler, review admissionv1.AdmissionRequest) admission.Response {
	t.Helper()
	hook, ok := handler.(*admission.Webhook)
	require.True(t, ok, "%T is not an admission webhook", handler)
	request := admission.Request{AdmissionRequest: review}
	request.Namespace, request.Name = "default", "tiger"
	return hook.Handler.Handle(t.Context(), request)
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

	hooks map[string]http.Handler
}

// Register implements webhook.Server.
func (s *recordingServer) Register(path string, hook http.Handler) { s.hooks[path] = hook }

type offlineManager struct {
	ctrl.Manager

	client client.Client
}

// GetClient implements ctrl.Manager.
func (m offlineManager) GetClient() client.Client { return m.client }

// GetAPIReader implements ctrl.Manager.
func (m offlineManager) GetAPIReader() client.Reader { return m.client }
