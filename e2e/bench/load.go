// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

const (
	concurrentRequests = 16
	// pageSize is the page size of kubectl and client-go.
	pageSize = "500"
)

// load generates objects and requests in a workload cluster.
type load struct {
	core              rest.Interface
	objects, requests int
}

func (b *benchmark) newLoad(ctx context.Context, options memoryOptions) (load, error) {
	content, err := b.kubeconfig(ctx, memoryCluster)
	if err != nil {
		return load{}, err
	}
	config, err := clientcmd.RESTConfigFromKubeConfig(content)
	if err != nil {
		return load{}, fmt.Errorf("reading the kubeconfig: %w", err)
	}
	config.QPS, config.ContentType, config.DisableCompression = -1, runtime.ContentTypeProtobuf, true
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return load{}, fmt.Errorf("connecting to cluster %s: %w", memoryCluster, err)
	}
	return load{core: client.CoreV1().RESTClient(), objects: options.objects, requests: options.requests}, nil
}

// populate creates the objects, unless a previous run has created them.
func (l load) populate(ctx context.Context) error {
	if l.request(l.core.Get(), l.objects-1).Name(objectName(l.objects-1)).Do(ctx).Error() == nil {
		return nil
	}
	return concurrently(ctx, l.objects, func(ctx context.Context, i int) error {
		return l.request(l.core.Post(), i).Body(object(i)).Do(ctx).Error()
	})
}

// run sends the requests: 1% list a page, 33% patch an object, and 66% get an object.
func (l load) run(ctx context.Context) error {
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{"run":%q}}}`, rand.Text())
	return concurrently(ctx, l.requests, func(ctx context.Context, i int) error {
		const stride = 7919 // A prime, which spreads the requests over all objects.
		target := i * stride % l.objects
		switch {
		case i%100 == 0:
			return l.request(l.core.Get(), i/100).Param("limit", pageSize).Do(ctx).Error()
		case i%3 == 0:
			return l.request(l.core.Patch(types.MergePatchType), target).Name(objectName(target)).Body(patch).Do(ctx).Error()
		default:
			return l.request(l.core.Get(), target).Name(objectName(target)).Do(ctx).Error()
		}
	})
}

func (load) request(request *rest.Request, i int) *rest.Request {
	return request.Namespace(namespace).Resource(resourceOf(i))
}

func concurrently(ctx context.Context, count int, do func(context.Context, int) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrentRequests)
	for i := range count {
		group.Go(func() error { return do(ctx, i) })
	}
	if err := group.Wait(); err != nil {
		return fmt.Errorf("generating load: %w", err)
	}
	return nil
}

func objectName(i int) string { return "load-" + strconv.Itoa(i) }

func resourceOf(i int) string {
	resources := []string{"pods", "secrets", "secrets", "configmaps", "configmaps"}
	return resources[i%len(resources)]
}

// object returns a Pod that is never scheduled, or a Secret or ConfigMap with 1 KiB of data.
func object(i int) runtime.Object {
	meta := metav1.ObjectMeta{Name: objectName(i), Labels: map[string]string{"app": "load", "instance": strconv.Itoa(i)}}
	data := map[string]string{"value": strings.Repeat("x", 1<<10)}
	switch resourceOf(i) {
	case "pods":
		return &corev1.Pod{ObjectMeta: meta, Spec: corev1.PodSpec{
			SchedulerName: "none", Containers: []corev1.Container{{Name: "app", Image: "registry.example.org/app:v1"}},
		}}
	case "secrets":
		return &corev1.Secret{ObjectMeta: meta, StringData: data}
	default:
		return &corev1.ConfigMap{ObjectMeta: meta, Data: data}
	}
}
