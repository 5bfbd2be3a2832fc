// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"net/http"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// ServeDefaulter registers a defaulting webhook at path. An object that cannot be decoded is admitted unchanged. Schema
// validation runs next and reports every value with the wrong type, while the decoder reports only the first.
//
// The webhook changes only the fields that defaulter sets. Encoding the object would also rewrite values such as the
// quantity 0.5, which GitOps tools would report as permanent drift.
func ServeDefaulter[T runtime.Object](mgr ctrl.Manager, path string, defaulter admission.Defaulter[T]) {
	handler := admission.WithDefaulter(mgr.GetScheme(), defaulter).Handler
	// Without the option, the handler does not encode an unchanged object.
	encoder := admission.WithDefaulter(
		mgr.GetScheme(),
		noDefaults[T]{},
		admission.DefaulterRemoveUnknownOrOmitableFields,
	).Handler
	mgr.GetWebhookServer().Register(path, &admission.Webhook{Handler: admission.HandlerFunc(
		func(ctx context.Context, request admission.Request) admission.Response {
			response := handler.Handle(ctx, request)
			if !response.Allowed && response.Result.Code == http.StatusBadRequest {
				return admission.Allowed("")
			}
			if response.Patches = without(response.Patches, encoder.Handle(ctx, request).Patches); len(response.Patches) == 0 {
				response.PatchType = nil
			}
			return response
		})})
}

type noDefaults[T runtime.Object] struct{}

func (noDefaults[T]) Default(context.Context, T) error { return nil }

func without[T any](all, excluded []T) []T {
	return slices.DeleteFunc(all, func(a T) bool {
		return slices.ContainsFunc(excluded, func(b T) bool { return reflect.DeepEqual(a, b) })
	})
}
