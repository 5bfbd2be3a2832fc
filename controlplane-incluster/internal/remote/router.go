// SPDX-License-Identifier: Apache-2.0

package remote

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Router is a client that sends the requests for some kinds to a host cluster. The embedded client handles all other
// kinds, and the methods that the controller never calls for child objects.
type Router struct {
	client.Client

	// Reader reads the management cluster.
	Reader client.Reader
	Host   client.Client
	// Kinds are the names of the kinds on the host.
	Kinds []string
}

// OnHost reports whether an object or list belongs to the host cluster.
func (r Router) OnHost(object runtime.Object) bool {
	kind, _ := r.GroupVersionKindFor(object) // The request reports an unknown type.
	return slices.Contains(r.Kinds, strings.TrimSuffix(kind.Kind, "List"))
}

func (r Router) writer(object runtime.Object) client.Writer {
	if r.OnHost(object) {
		return r.Host
	}
	return r.Client
}

// Get implements client.Reader. Cluster-wide permissions on the host are optional, so a cluster-scoped object that
// cannot be read is reported as not found.
func (r Router) Get(ctx context.Context, key client.ObjectKey, into client.Object, options ...client.GetOption) error {
	if !r.OnHost(into) {
		return r.Reader.Get(ctx, key, into, options...)
	}
	err := r.Host.Get(ctx, key, into, options...)
	if key.Namespace == "" && apierrors.IsForbidden(err) {
		return apierrors.NewNotFound(schema.GroupResource{}, key.Name)
	}
	return err
}

// List implements client.Reader. A forbidden cluster-wide list on the host is empty.
func (r Router) List(ctx context.Context, into client.ObjectList, options ...client.ListOption) error {
	if !r.OnHost(into) {
		return r.Reader.List(ctx, into, options...)
	}
	err := r.Host.List(ctx, into, options...)
	if (&client.ListOptions{}).ApplyOptions(options).Namespace == "" && apierrors.IsForbidden(err) {
		return nil
	}
	return err
}

// Apply implements client.Writer for unstructured apply configurations.
func (r Router) Apply(ctx context.Context, config runtime.ApplyConfiguration, options ...client.ApplyOption) error {
	object, ok := config.(runtime.Object)
	if !ok {
		return fmt.Errorf("cannot determine the kind of %T", config)
	}
	return r.writer(object).Apply(ctx, config, options...)
}

// Create implements client.Writer.
func (r Router) Create(ctx context.Context, object client.Object, options ...client.CreateOption) error {
	return r.writer(object).Create(ctx, object, options...)
}

// Patch implements client.Writer.
func (r Router) Patch(
	ctx context.Context,
	object client.Object,
	patch client.Patch,
	options ...client.PatchOption,
) error {
	return r.writer(object).Patch(ctx, object, patch, options...)
}

// Delete implements client.Writer.
func (r Router) Delete(ctx context.Context, object client.Object, options ...client.DeleteOption) error {
	return r.writer(object).Delete(ctx, object, options...)
}
