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
	m := &memory{answers: map[string]map[string]runtime.Object{}}
	funcs := management.writing(func(_ context.Context, write call) error {
		return m.write(write.object.gvk.Kind, write.do)
	})
	funcs.DeleteAllOf = func(
		ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteAllOfOption,
	) error {
		return m.write(management.identify(c, o).gvk.Kind, func() error { return c.DeleteAllOf(ctx, o, opts...) })
	}
	funcs.SubResourceCreate = func(
		ctx context.Context, c client.Client, sub string, o, made client.Object, opts ...client.SubResourceCreateOption,
	) error {
		create := func() error { return c.SubResource(sub).Create(ctx, o, made, opts...) }
		return m.write(management.identify(c, o).gvk.Kind, create)
	}
	funcs.Get = func(
		ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption,
	) error {
		return m.read(c, o, key.String(), func() error { return c.Get(ctx, key, o, opts...) })
	}
	funcs.List = func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
		options := (&client.ListOptions{}).ApplyOptions(opts)
		question := fmt.Sprint(options.Namespace, options.AsListOptions())
		return m.read(c, list, question, func() error { return c.List(ctx, list, opts...) })
	}
	return interceptor.NewClient(c, funcs)
}

// readCache stores responses by kind and request.
type memory struct {
	mutex   sync.Mutex
	answers map[string]map[string]runtime.Object
}

func (m *memory) write(kind string, do func() error) error {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	delete(m.answers, kind)
	return do()
}

func (m *memory) read(c client.Client, into runtime.Object, question string, do func() error) error {
	gvk, err := apiutil.GVKForObject(into, c.Scheme())
	if err != nil {
		return do()
	}
	kind := strings.TrimSuffix(gvk.Kind, "List")
	question = fmt.Sprintf("%T %s %s", into, gvk, question)
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if answer, known := m.answers[kind][question]; known {
		reflect.ValueOf(into).Elem().Set(reflect.ValueOf(answer.DeepCopyObject()).Elem())
		return nil
	}
	if err := do(); err != nil {
		return err
	}
	if m.answers[kind] == nil {
		m.answers[kind] = map[string]runtime.Object{}
	}
	m.answers[kind][question] = into.DeepCopyObject()
	return nil
}
