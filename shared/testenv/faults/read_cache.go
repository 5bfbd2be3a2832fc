// SPDX-License-Identifier: Apache-2.0

package faults

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// CacheReads caches each read until an object of the same kind is written. It speeds up a fake client, which encodes
// and decodes every response. All writes must go through the returned client.
func CacheReads(c client.WithWatch) client.WithWatch {
	m := &readCache{responses: map[string]map[string]runtime.Object{}}
	funcs := management.interceptWrites(func(_ context.Context, write call) error {
		return m.write(write.object.gvk.Kind, write.do)
	})
	funcs.DeleteAllOf = func(
		ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteAllOfOption,
	) error {
		return m.write(management.identify(c, o).gvk.Kind, func() error { return c.DeleteAllOf(ctx, o, opts...) })
	}
	funcs.SubResourceCreate = func(
		ctx context.Context, c client.Client, sub string, o, body client.Object, opts ...client.SubResourceCreateOption,
	) error {
		create := func() error { return c.SubResource(sub).Create(ctx, o, body, opts...) }
		return m.write(management.identify(c, o).gvk.Kind, create)
	}
	funcs.Get = func(
		ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption,
	) error {
		return m.read(c, o, key.String(), func() error { return c.Get(ctx, key, o, opts...) })
	}
	funcs.List = func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
		options := (&client.ListOptions{}).ApplyOptions(opts)
		request := fmt.Sprint(options.Namespace, options.AsListOptions())
		return m.read(c, list, request, func() error { return c.List(ctx, list, opts...) })
	}
	return interceptor.NewClient(c, funcs)
}

// readCache stores responses by kind and request.
type readCache struct {
	mutex     sync.Mutex
	responses map[string]map[string]runtime.Object
}

func (m *readCache) write(kind string, do func() error) error {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	delete(m.responses, kind)
	return do()
}

func (m *readCache) read(c client.Client, into runtime.Object, request string, do func() error) error {
	gvk, err := apiutil.GVKForObject(into, c.Scheme())
	if err != nil {
		return do()
	}
	kind := strings.TrimSuffix(gvk.Kind, "List")
	request = fmt.Sprintf("%T %s %s", into, gvk, request)
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if response, known := m.responses[kind][request]; known {
		reflect.ValueOf(into).Elem().Set(reflect.ValueOf(response.DeepCopyObject()).Elem())
		return nil
	}
	if err := do(); err != nil {
		return err
	}
	if m.responses[kind] == nil {
		m.responses[kind] = map[string]runtime.Object{}
	}
	m.responses[kind][request] = into.DeepCopyObject()
	return nil
}
