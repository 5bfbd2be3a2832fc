// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/limits"
)

const (
	// maxInformerSize limits the estimated size of the cached objects of one kind in one cluster.
	maxInformerSize = 32 << 20
	// objectOverhead is the memory that an empty object uses in an informer, in bytes.
	objectOverhead = 1 << 10
	// pageSize keeps a page of Nodes below maxResponseSize.
	pageSize = 100
)

// Informers returns a cache that is not started yet. It calls stop when the objects of one kind exceed 32 MiB, because
// dropping objects would make controllers act on an incomplete list. account is optional. It receives every change of
// the estimated size in bytes, and its error is also passed to stop.
func (d *Direct) Informers(
	options cache.Options, stop context.CancelCauseFunc, account func(bytes int) error,
) (cache.Cache, error) {
	longRunning := *d.http
	longRunning.Timeout = informerTimeout
	options.Scheme, options.HTTPClient = d.scheme, &longRunning
	options.NewInformer = func(
		source toolscache.ListerWatcher, kind runtime.Object, resync time.Duration, indexers toolscache.Indexers,
	) toolscache.SharedIndexInformer {
		limited := &limitedSource{
			source: toolscache.ToListerWatcherWithContext(
				source,
			),
			stop:    stop,
			account: account,
			sizes:   map[client.ObjectKey]int{},
		}
		return toolscache.NewSharedIndexInformer(
			&toolscache.ListWatch{
				ListWithContextFunc:  limited.list,
				WatchFuncWithContext: limited.watch,
			},
			kind,
			resync,
			indexers,
		)
	}
	informers, err := cache.New(d.config, options)
	if err != nil {
		return nil, fmt.Errorf("creating informers: %w", err)
	}
	return informers, nil
}

// limitedSource tracks the size of the objects that an informer receives.
type limitedSource struct {
	source  toolscache.ListerWatcherWithContext
	stop    context.CancelCauseFunc
	account func(bytes int) error

	mutex sync.Mutex
	sizes map[client.ObjectKey]int
	// accounted is the value of total that was last passed to account.
	total, accounted int
}

func (s *limitedSource) list(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
	if options.Continue == "" {
		s.reset()
	}
	// The resource version is omitted because the API server ignores the limit for resource version 0.
	page, err := s.source.ListWithContext(ctx, metav1.ListOptions{Limit: pageSize, Continue: options.Continue})
	if err != nil {
		return nil, err
	}
	return page, meta.EachListItem(page, func(item runtime.Object) error {
		return s.record(watch.Event{Type: watch.Added, Object: item})
	})
}

func (s *limitedSource) watch(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
	if options.SendInitialEvents != nil && *options.SendInitialEvents {
		s.reset()
	}
	incoming, err := s.source.WatchWithContext(ctx, options)
	if err != nil {
		return nil, err
	}
	// watch.Filter would leak its goroutine when the informer stops reading.
	events := make(chan watch.Event)
	outgoing := watch.NewProxyWatcher(events)
	go func() {
		<-outgoing.StopChan()
		incoming.Stop()
	}()
	go func() {
		defer close(events)
		for event := range incoming.ResultChan() {
			if s.record(event) != nil {
				return
			}
			select {
			case events <- event:
			case <-outgoing.StopChan():
				return
			}
		}
	}()
	return outgoing, nil
}

func (s *limitedSource) reset() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	clear(s.sizes)
	s.total = 0
}

// record removes unused fields from the event's object and accounts for the rest.
func (s *limitedSource) record(event watch.Event) error {
	object, ok := event.Object.(client.Object)
	if !ok || event.Type == watch.Bookmark || event.Type == watch.Error {
		return nil
	}
	object.SetManagedFields(nil)
	if node, isNode := object.(*corev1.Node); isNode {
		node.Status = corev1.NodeStatus{}
	}
	encoded, err := json.Marshal(object)
	if err != nil {
		return fmt.Errorf("measuring %T: %w", object, err)
	}
	key := client.ObjectKeyFromObject(object)
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if event.Type != watch.Added { // Duplicates in a list are all retained until the last page, so each one counts.
		s.total -= s.sizes[key]
		delete(s.sizes, key)
	}
	if event.Type != watch.Deleted {
		s.sizes[key] = objectOverhead + limits.JSONSize(encoded)
		s.total += s.sizes[key]
	}
	if s.account != nil {
		err, s.accounted = s.account(s.total-s.accounted), s.total
	}
	if s.total > maxInformerSize {
		err = fmt.Errorf("%w: cached %T objects need more than %d MiB", limits.ErrTooLarge, object, maxInformerSize>>20)
	}
	if err != nil {
		s.stop(err)
	}
	return err
}
