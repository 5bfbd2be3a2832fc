// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"
)

// budget accounts for the size of cached objects, in bytes. One namespace can use half of the limit.
type budget struct {
	limit int

	mutex       sync.Mutex
	total       int
	byNamespace map[string]int
	byObject    map[types.UID]int
	// logged contains the namespaces for which exceeding the limit has been logged.
	logged map[string]bool
}

func newBudget(limit int) *budget {
	return &budget{limit: limit, byNamespace: map[string]int{}, byObject: map[types.UID]int{}, logged: map[string]bool{}}
}

// reserve replaces the recorded size of an object. It returns false and records nothing if the new size does not fit.
func (b *budget) reserve(object metav1.Object, size int) bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	namespace, growth := object.GetNamespace(), size-b.byObject[object.GetUID()]
	if growth > 0 && (b.total+growth > b.limit || b.byNamespace[namespace]+growth > b.limit/2) {
		if !b.logged[namespace] {
			klog.InfoS("Cache limit reached; reading further objects from the API server", "namespace", namespace)
		}
		b.logged[namespace] = true
		return false
	}
	b.total += growth
	b.byNamespace[namespace] += growth
	b.byObject[object.GetUID()] = size
	if size == 0 {
		delete(b.byObject, object.GetUID())
	}
	if b.byNamespace[namespace] == 0 {
		delete(b.byNamespace, namespace)
	}
	return true
}

func (b *budget) release(object metav1.Object) { b.reserve(object, 0) }

// handler releases deleted objects. After an interrupted watch, a recreated object appears as an update.
func (b *budget) handler() toolscache.ResourceEventHandler {
	return toolscache.ResourceEventHandlerFuncs{
		UpdateFunc: func(oldObject, newObject any) {
			before, okBefore := oldObject.(metav1.Object)
			after, okAfter := newObject.(metav1.Object)
			if okBefore && okAfter && before.GetUID() != after.GetUID() {
				b.release(before)
			}
		},
		DeleteFunc: func(deleted any) {
			if tombstone, ok := deleted.(toolscache.DeletedFinalStateUnknown); ok {
				deleted = tombstone.Obj
			}
			if object, ok := deleted.(metav1.Object); ok {
				b.release(object)
			}
		},
	}
}
