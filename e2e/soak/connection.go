// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/connrotation"
)

const (
	requestTimeout = 5 * time.Second
	// watchTimeout is short so that watches often resume on another API server.
	watchTimeout = 20 * time.Second
	// runLabel marks the ConfigMaps that are the keys of one history.
	runLabel = "lab.k0smotron.io/soak"
	valueKey = "value"
)

// connection is an API client with its own TCP connection.
type connection struct {
	api    rest.Interface
	dialer *connrotation.Dialer
	run    string
}

func connect(config *rest.Config, run string) (connection, error) {
	dialer := connrotation.NewDialer((&net.Dialer{Timeout: requestTimeout}).DialContext)
	own := rest.CopyConfig(config)
	own.Dial, own.Timeout, own.QPS = dialer.DialContext, 0, -1
	core, err := typedcorev1.NewForConfig(own)
	if err != nil {
		return connection{}, fmt.Errorf("creating a client: %w", err)
	}
	return connection{api: core.RESTClient(), dialer: dialer, run: run}, nil
}

// request disables retries, which would hide failures and could report a committed update as a conflict.
func (c connection) request(method string) *rest.Request {
	return c.api.Verb(method).Namespace(metav1.NamespaceDefault).Resource("configmaps").MaxRetries(0)
}

func (c connection) allKeys() *rest.Request {
	return c.request("GET").Param("labelSelector", runLabel+"="+c.run)
}

func (c connection) object(key, value string) *corev1.ConfigMap {
	return &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Name: key, Labels: map[string]string{runLabel: c.run}},
		Data:       map[string]string{valueKey: value},
	}
}

func versionOf(key string, object *corev1.ConfigMap) Version {
	revision, _ := strconv.ParseInt(object.ResourceVersion, 10, 64) // The checker rejects revision 0.
	return Version{Key: key, Value: object.Data[valueKey], Revision: revision}
}

// send executes an operation and returns it with its result.
func (c connection) send(ctx context.Context, o Operation) Operation {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var err error
	result := &corev1.ConfigMap{}
	switch o.Verb {
	case Get:
		err = c.request("GET").Name(o.Key).Do(ctx).Into(result)
	case List:
		list := &corev1.ConfigMapList{}
		err = c.allKeys().Param("fieldSelector", "metadata.name="+o.Key).Do(ctx).Into(list)
		if len(list.Items) > 0 {
			result = &list.Items[0]
		}
	case Update:
		object := c.object(o.Key, o.Value)
		object.ResourceVersion = strconv.FormatInt(o.Expected, 10)
		err = c.request("PUT").Name(o.Key).Body(object).Do(ctx).Into(result)
	}
	switch {
	case err == nil, apierrors.IsNotFound(err): // No client deletes keys, so the checker must see a missing one.
		o.Version = versionOf(o.Key, result)
	case apierrors.IsConflict(err):
		o.Conflict = true
	default:
		o.Error = err.Error()
		c.dialer.CloseAll() // Let the load balancer select another API server.
	}
	return o
}

// currentRevision returns the revision of a consistent list.
func (c connection) currentRevision(ctx context.Context) (int64, error) {
	list := &corev1.ConfigMapList{}
	if err := c.allKeys().Timeout(requestTimeout).Do(ctx).Into(list); err != nil {
		return 0, err
	}
	return strconv.ParseInt(list.ResourceVersion, 10, 64)
}

// resume extends w with the events of one watch request.
func (c connection) resume(ctx context.Context, w *Watch) error {
	ctx, cancel := context.WithTimeout(ctx, watchTimeout+requestTimeout)
	defer cancel()
	stream, err := c.allKeys().Param("watch", "true").Param("allowWatchBookmarks", "true").
		Param("timeoutSeconds", strconv.Itoa(int(watchTimeout.Seconds()))).
		Param("resourceVersion", strconv.FormatInt(w.Through, 10)).Watch(ctx)
	if err != nil {
		return err
	}
	defer stream.Stop()
	for event := range stream.ResultChan() {
		object, ok := event.Object.(*corev1.ConfigMap)
		if !ok {
			return apierrors.FromObject(event.Object)
		}
		version := versionOf(object.Name, object)
		w.Through = max(w.Through, version.Revision)
		if event.Type != watch.Bookmark {
			w.Events = append(w.Events, version)
		}
	}
	return nil
}
