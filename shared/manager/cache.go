// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/klauspost/compress/s2"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/limits"
)

// Packable is a built-in Kubernetes kind that can be cached as compressed protobuf. In that form, an object with a pod
// spec uses about a fifth of the memory and has few pointers for the garbage collector to scan.
type Packable interface {
	client.Object
	Marshal() ([]byte, error)
	Unmarshal(data []byte) error
	Size() int
	Reset()
}

const (
	// packedType marks the managedFields entry that contains the compressed object. The cache strips all other entries.
	packedType = "Packed"
	// maxStubHeader limits the size of the labels and owner references of an object whose content is not cached.
	maxStubHeader = 2 << 10
	// headerEntryCost is the memory that a label or an owner reference uses in addition to its text, in bytes.
	headerEntryCost = 64
	// maxListSize limits the total size of the packed objects that one List returns, in bytes.
	maxListSize = 16 << 20
	// pageSize limits the number of complete objects in memory if the API server cannot stream the initial list.
	pageSize = 50
)

// packer bounds the memory that the cache uses for built-in kinds. A label selector cannot do that, because any user can
// set labels. Objects within the budget are stored compressed. Of all other objects the cache keeps a stub, which
// triggers watches, and reads them from the API server on demand.
type packer struct {
	kinds             []Packable
	keepBootstrapData bool
	budget            *budget
}

func (p *packer) packs(object any) bool {
	return slices.ContainsFunc(p.kinds, func(kind Packable) bool { return reflect.TypeOf(kind) == reflect.TypeOf(object) })
}

// transform packs an object in place. It strips managedFields from all kinds, because the controllers do not read them
// from the cache and they can be half of an object's size.
func (p *packer) transform(in any) (any, error) {
	if !p.packs(in) {
		return cache.TransformStripManagedFields()(in)
	}
	object, _ := in.(Packable)
	if _, packed := packedData(object); packed {
		return object, nil
	}
	object.SetManagedFields(nil)
	// The key "format" identifies bootstrap data in the Cluster API contract.
	if secret, ok := in.(*corev1.Secret); ok && !p.keepBootstrapData && secret.Data["format"] != nil {
		secret.Data = nil
	}
	data, err := object.Marshal()
	if err != nil {
		return nil, fmt.Errorf("packing %T %s: %w", object, object.GetName(), err)
	}
	data = s2.Encode(nil, data)
	kept := meta.AsPartialObjectMetadata(object).ObjectMeta
	if !metav1.HasLabel(kept, clusterv1.ClusterNameLabel) || !p.budget.reserve(object, len(data)+headerSize(kept)) {
		p.budget.release(object)
		data, kept = nil, stubHeader(kept)
	}
	object.Reset()
	object.SetNamespace(kept.Namespace)
	object.SetName(kept.Name)
	object.SetUID(kept.UID)
	object.SetResourceVersion(kept.ResourceVersion)
	object.SetLabels(kept.Labels)
	object.SetOwnerReferences(kept.OwnerReferences)
	object.SetManagedFields([]metav1.ManagedFieldsEntry{{FieldsType: packedType, Manager: string(data)}})
	return object, nil
}

func headerSize(object metav1.ObjectMeta) int {
	header := metav1.ObjectMeta{Labels: object.Labels, OwnerReferences: object.OwnerReferences}
	return header.Size() + headerEntryCost*(len(header.Labels)+len(header.OwnerReferences))
}

// stubHeader reduces oversized metadata to the labels that the controllers select by.
func stubHeader(object metav1.ObjectMeta) metav1.ObjectMeta {
	if headerSize(object) > maxStubHeader {
		selected := map[string]string{}
		for _, key := range []string{clusterv1.ClusterNameLabel, contract.RoleLabel} {
			if value, found := object.Labels[key]; found {
				selected[key] = value
			}
		}
		object.Labels = selected
	}
	if headerSize(object) > maxStubHeader {
		object.OwnerReferences = nil
	}
	return object
}

// newInformer returns an informer that packs each page of a list and returns the size of deleted objects to the budget.
func (p *packer) newInformer(
	source toolscache.ListerWatcher, kind runtime.Object, resync time.Duration, indexers toolscache.Indexers,
) toolscache.SharedIndexInformer {
	if !p.packs(kind) {
		return toolscache.NewSharedIndexInformer(source, kind, resync, indexers)
	}
	api := toolscache.ToListerWatcherWithContext(source)
	list := func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		// The resource version is omitted because the API server ignores the limit for resource version 0.
		page, err := api.ListWithContext(ctx, metav1.ListOptions{Limit: pageSize, Continue: options.Continue})
		if err != nil {
			return nil, err
		}
		return page, meta.EachListItem(page, func(item runtime.Object) error {
			_, err := p.transform(item)
			return err
		})
	}
	informer := toolscache.NewSharedIndexInformer(
		&toolscache.ListWatch{ListWithContextFunc: list, WatchFuncWithContext: api.WatchWithContext}, kind, resync, indexers)
	_, _ = informer.AddEventHandlerWithResyncPeriod(p.budget.handler(), 0) // It fails only for a stopped informer.
	return informer
}

// packedData reports whether an object is packed and returns its compressed content, which is empty for a stub.
func packedData(object Packable) (string, bool) {
	if entries := object.GetManagedFields(); len(entries) == 1 && entries[0].FieldsType == packedType {
		return entries[0].Manager, true
	}
	return "", false
}

// unpackingCache returns complete objects in place of packed objects and stubs.
type unpackingCache struct {
	cache.Cache

	live   client.Reader
	packer *packer
}

func (p *packer) newCache(config *rest.Config, options cache.Options) (cache.Cache, error) {
	live, err := client.New(config,
		client.Options{HTTPClient: options.HTTPClient, Scheme: options.Scheme, Mapper: options.Mapper})
	if err != nil {
		return nil, fmt.Errorf("creating the client for uncached objects: %w", err)
	}
	packed, err := cache.New(config, options)
	return unpackingCache{Cache: packed, live: live, packer: p}, err
}

// unpack restores an object in place and returns its size in bytes, or 0 if the object was not packed.
func (u unpackingCache) unpack(ctx context.Context, read runtime.Object) (int, error) {
	object, ok := read.(Packable)
	if !ok {
		return 0, nil
	}
	compressed, packed := packedData(object)
	if !packed {
		return 0, nil
	}
	key, kind := client.ObjectKeyFromObject(object), object.GetObjectKind().GroupVersionKind()
	object.Reset()
	defer object.GetObjectKind().SetGroupVersionKind(kind)
	if compressed == "" {
		err := u.live.Get(ctx, key, object)
		object.SetManagedFields(nil)
		return object.Size(), err
	}
	data, err := s2.Decode(nil, []byte(compressed))
	if err != nil {
		return 0, fmt.Errorf("unpacking %T %s: %w", object, key.Name, err)
	}
	return len(data), object.Unmarshal(data)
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
	_, err := u.unpack(ctx, into)
	return err
}

// List implements client.Reader. It returns [limits.ErrTooLarge] if the packed objects exceed maxListSize, and an error
// other than NotFound if an object is deleted while it is read from the API server.
func (u unpackingCache) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	if err := u.Cache.List(ctx, list, options...); err != nil {
		return err
	}
	total := 0
	return meta.EachListItem(list, func(item runtime.Object) error {
		size, err := u.unpack(ctx, item)
		switch total += size; {
		case total > maxListSize:
			return fmt.Errorf("%w: the matching objects need more than %d MiB", limits.ErrTooLarge, maxListSize>>20)
		case apierrors.IsNotFound(err):
			return errors.New("the cache is outdated: " + err.Error())
		}
		return err
	})
}
