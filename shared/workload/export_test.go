// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// ListAndWatchNodes performs one round of an informer, without retries, and returns the number of modified Nodes.
func (d *Direct) ListAndWatchNodes(ctx context.Context) (int, error) {
	c, err := client.NewWithWatch(d.config, client.Options{Scheme: d.scheme, HTTPClient: d.http})
	if err != nil {
		return 0, err
	}
	source := &limitedSource{stop: func(error) {}, sizes: map[client.ObjectKey]int{}, source: &toolscache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, _ metav1.ListOptions) (runtime.Object, error) {
			nodes := &corev1.NodeList{}
			return nodes, c.List(ctx, nodes)
		},
		WatchFuncWithContext: func(ctx context.Context, _ metav1.ListOptions) (watch.Interface, error) {
			return c.Watch(ctx, &corev1.NodeList{})
		},
	}}
	if _, err := source.list(ctx, metav1.ListOptions{}); err != nil {
		return 0, err
	}
	watcher, err := source.watch(ctx, metav1.ListOptions{})
	if err != nil {
		return 0, err
	}
	defer watcher.Stop()
	modified := 0
	for event := range watcher.ResultChan() {
		if event.Type == watch.Modified {
			modified++
		}
	}
	return modified, nil
}
