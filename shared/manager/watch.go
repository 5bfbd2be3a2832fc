// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"
)

// Header is the part of an object that a watch on a packed kind can use. The cache compresses the rest, or omits it if
// the object exceeds the memory budget. A client.Object is also a Header.
type Header interface {
	GetNamespace() string
	GetName() string
	GetLabels() map[string]string
	GetOwnerReferences() []metav1.OwnerReference
}

// MapFunc returns the requests for an object that was created, changed or deleted.
type MapFunc func(context.Context, Header) []reconcile.Request

// ForObjects adapts f to the watches of controller-runtime.
func (f MapFunc) ForObjects(ctx context.Context, object client.Object) []reconcile.Request {
	return f(ctx, struct{ Header }{object}) // The wrapper prevents a type assertion to the incomplete object.
}

// Watch returns a source for the builder's WatchesRawSource. It is the only way to watch Secrets, ConfigMaps and the kinds
// in Provider.Packed.
func Watch(objects cache.Cache, kind client.Object, requests MapFunc) source.Source {
	return source.Kind(packedCache(objects), kind, handler.EnqueueRequestsFromMapFunc(requests.ForObjects))
}

// WatchChanges is like [Watch], but ignores the periodic resyncs of the cache.
func WatchChanges(objects cache.Cache, kind client.Object, requests MapFunc) source.Source {
	return source.Kind(packedCache(objects), kind, handler.EnqueueRequestsFromMapFunc(requests.ForObjects),
		predicate.ResourceVersionChangedPredicate{})
}

// ControllerOf returns the controller reference of an object, or nil.
func ControllerOf(object Header) *metav1.OwnerReference {
	return metav1.GetControllerOfNoCopy(&metav1.ObjectMeta{OwnerReferences: object.GetOwnerReferences()})
}

func packedCache(objects cache.Cache) cache.Cache {
	if unpacking, ok := objects.(unpackingCache); ok {
		return unpacking.Cache
	}
	return objects
}

// GetInformer implements cache.Informers. It rejects packed kinds, for which an ordinary predicate would never match.
func (u unpackingCache) GetInformer(
	ctx context.Context, kind client.Object, options ...cache.InformerGetOption,
) (cache.Informer, error) {
	if u.packer.packs(kind) {
		return nil, fmt.Errorf("the cache packs %T; use manager.Watch instead of For, Owns or Watches", kind)
	}
	return u.Cache.GetInformer(ctx, kind, options...)
}

// IndexField implements client.FieldIndexer. It rejects packed kinds, whose fields an indexer cannot see.
func (u unpackingCache) IndexField(ctx context.Context, kind client.Object, name string, f client.IndexerFunc) error {
	if u.packer.packs(kind) {
		return fmt.Errorf("the cache packs %T, so %s cannot be indexed; select by label", kind, name)
	}
	return u.Cache.IndexField(ctx, kind, name, f)
}
