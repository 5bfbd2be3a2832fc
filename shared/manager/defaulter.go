// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"net/http"

	"k8s.io/apimachinery/pkg/runtime"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// ServeDefaulter registers a defaulting webhook at path. An object that cannot be decoded is admitted unchanged. Schema
// validation runs next and reports every value with the wrong type, while the decoder reports only the first.
func ServeDefaulter[T runtime.Object](mgr ctrl.Manager, path string, defaulter admission.Defaulter[T]) {
	handler := admission.WithDefaulter(mgr.GetScheme(), defaulter).Handler
	mgr.GetWebhookServer().Register(path, &admission.Webhook{Handler: admission.HandlerFunc(
		func(ctx context.Context, request admission.Request) admission.Response {
			response := handler.Handle(ctx, request)
			if !response.Allowed && response.Result.Code == http.StatusBadRequest {
				return admission.Allowed("")
			}
			return response
		})})
}
