// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/klauspost/compress/s2"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Packable is a built-in Kubernetes kind that can be cached as compressed protobuf. In that form, an object with a pod
// spec uses about a fifth of the memory and has few pointers for the garbage collector to scan.
type Packable interface {
	client.Object
	Marshal() ([]byte, error)
	Unmarshal(data []byte) error
	Reset()
}

// packedType marks the managedFields entry that contains the compressed object. The cache strips all other entries.
const packedType = "Packed"

// packTransform extends a transform so that it also compresses objects of the given kinds. The metadata that selectors
// and owner lookups need remains uncompressed.
func packTransform(kinds []Packable, first toolscache.TransformFunc) toolscache.TransformFunc {
	return func(in any) (any, error) {
		if !slices.ContainsFunc(kinds, func(kind Packable) bool { return reflect.TypeOf(kind) == reflect.TypeOf(in) }) {
			return first(in)
		}
		object, _ := in.(Packable)
		if packedData(object) != "" {
			return object, nil
		}
		if _, err := first(object); err != nil { // The transforms in this package modify the object in place.
			return nil, err
		}
		data, err := object.Marshal()
		if err != nil {
			return nil, fmt.Errorf("packing %T %s: %w", object, object.GetName(), err)
		}
		kept := meta.AsPartialObjectMetadata(object)
		object.Reset()
		object.SetNamespace(kept.Namespace)
		object.SetName(kept.Name)
		object.SetResourceVersion(kept.ResourceVersion)
		object.SetLabels(kept.Labels)
		object.SetOwnerReferences(kept.OwnerReferences)
		object.SetManagedFields([]metav1.ManagedFieldsEntry{{FieldsType: packedType, Manager: string(s2.Encode(nil, data))}})
		return object, nil
	}
}

// packedData returns the compressed object, or "" if the object is not packed.
func packedData(object Packable) string {
	if entries := object.GetManagedFields(); len(entries) == 1 && entries[0].FieldsType == packedType {
		return entries[0].Manager
	}
	return ""
}

func unpack(read runtime.Object) error {
	object, ok := read.(Packable)
	if !ok || packedData(object) == "" {
		return nil
	}
	data, err := s2.Decode(nil, []byte(packedData(object)))
	if err != nil {
		return fmt.Errorf("unpacking %T %s: %w", object, object.GetName(), err)
	}
	kind := object.GetObjectKind().GroupVersionKind()
	object.Reset()
	object.GetObjectKind().SetGroupVersionKind(kind)
	return object.Unmarshal(data)
}

// unpackingCache decompresses objects when they are read.
type unpackingCache struct{ cache.Cache }

func newUnpackingCache(config *rest.Config, options cache.Options) (cache.Cache, error) {
	packed, err := cache.New(config, options)
	return unpackingCache{packed}, err
}

// Get implements client.Reader.
func (u unpackingCache) Get(
	ctx context.Context,
	key client.ObjectKey,
	into client.Object,
	opts ...client.GetOption,
) error {
	if err := u.Cache.Get(ctx, key, into, opts...); err != nil {
		return err
	}
	return unpack(into)
}

// List implements client.Reader.
func (u unpackingCache) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	if err := u.Cache.List(ctx, list, options...); err != nil {
		return err
	}
	return meta.EachListItem(list, unpack)
}
