// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Objects is a snapshot of API objects, keyed by "<plural>.<group>/<name>".
type Objects map[string]unstructured.Unstructured

// Objects reads all objects in [Namespace] except Leases and Events.
func (l *Lab) Objects(t *testing.T) Objects {
	t.Helper()
	objects, err := l.objects(context.WithoutCancel(t.Context()))
	require.NoError(t, err)
	return objects
}

func (l *Lab) objects(ctx context.Context) (Objects, error) {
	config := rest.CopyConfig(l.Config)
	config.WarningHandler = rest.NoWarnings{} // Deprecated kinds are listed too.
	discoverer, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("discovering kinds: %w", err)
	}
	reader, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("reading objects: %w", err)
	}
	lists, err := discoverer.ServerPreferredNamespacedResources()
	if err != nil {
		return nil, fmt.Errorf("discovering kinds: %w", err)
	}
	listed := discovery.SupportsAllVerbs{Verbs: []string{"list"}}
	kinds, err := discovery.GroupVersionResources(discovery.FilteredBy(listed, lists))
	if err != nil {
		return nil, fmt.Errorf("discovering kinds: %w", err)
	}
	// List concurrently: each request can wait up to 100 ms for the API server's watch cache to catch up.
	var (
		group errgroup.Group
		parts []Objects
	)
	for kind := range kinds {
		if kind.Resource != "leases" && kind.Resource != "events" {
			part := Objects{}
			parts = append(parts, part)
			group.Go(func() error { return part.read(ctx, reader, kind) })
		}
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	objects := Objects{}
	for _, part := range parts {
		maps.Copy(objects, part)
	}
	return objects, nil
}

func (o Objects) read(ctx context.Context, reader dynamic.Interface, gvr schema.GroupVersionResource) error {
	list, err := reader.Resource(gvr).Namespace(Namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("listing %s: %w", gvr.Resource, err)
	}
	for _, object := range list.Items {
		o[gvr.Resource+"."+gvr.Group+"/"+object.GetName()] = object
	}
	return nil
}

// ForCluster returns the objects that have the cluster's name label or are named after the cluster.
func (o Objects) ForCluster(cluster string) Objects {
	own := maps.Clone(o)
	maps.DeleteFunc(
		own,
		func(_ string, object unstructured.Unstructured) bool { return !belongsToCluster(&object, cluster) },
	)
	return own
}

func belongsToCluster(object metav1.Object, cluster string) bool {
	return object.GetLabels()[clusterv1.ClusterNameLabel] == cluster || namedAfter(object.GetName(), cluster)
}

// Metadata returns the metadata of the cluster's objects of one kind. It is much cheaper than [Lab.Objects].
func (c Cluster) Metadata(t *testing.T, kind schema.GroupVersionKind) []metav1.PartialObjectMetadata {
	t.Helper()
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(kind)
	require.NoError(t, c.lab.Client.List(context.WithoutCancel(t.Context()), list, client.InNamespace(Namespace)))
	return slices.DeleteFunc(
		list.Items,
		func(object metav1.PartialObjectMetadata) bool { return !belongsToCluster(&object, c.Name) },
	)
}

// Kinds returns the sorted resource types in the snapshot, as "<plural>.<group>".
func (o Objects) Kinds() []string {
	kinds := map[string]bool{}
	for key := range o {
		kind, _, _ := strings.Cut(key, "/")
		kinds[kind] = true
	}
	return slices.Sorted(maps.Keys(kinds))
}

// Versions returns each object's UID and resourceVersion. Compare two results with [ChangedKeys] to detect writes.
func (o Objects) Versions() map[string]string {
	versions := make(map[string]string, len(o))
	for key, object := range o {
		versions[key] = string(object.GetUID()) + " " + object.GetResourceVersion()
	}
	return versions
}

// WithoutStatus returns the objects without status, resourceVersion and managedFields. Pods keep their container IDs, so that
// restarts are detected. Secret data is hashed because a failed assertion prints the result.
func (o Objects) WithoutStatus() map[string]any {
	stripped := make(map[string]any, len(o))
	for key, object := range o {
		content := object.DeepCopy()
		content.SetResourceVersion("")
		content.SetManagedFields(nil)
		switch content.GetKind() {
		case "Pod":
			content.Object["running"] = containerIDs(content.Object)
		case "Secret":
			content.Object["data"] = sha256.Sum256(fmt.Append(nil, content.Object["data"]))
		}
		delete(content.Object, "status")
		stripped[key] = content.Object
	}
	return stripped
}

// containerIDs returns the name and ID of each container in a pod.
func containerIDs(pod map[string]any) []string {
	statuses, _, _ := unstructured.NestedSlice(pod, "status", "containerStatuses")
	ids := make([]string, 0, len(statuses))
	for _, status := range statuses {
		if fields, ok := status.(map[string]any); ok {
			ids = append(ids, fmt.Sprint(fields["name"], " ", fields["containerID"]))
		}
	}
	return ids
}

// WaitForNoWrites waits until none of the cluster's objects has changed for the quiet period, and returns the objects.
func (c Cluster) WaitForNoWrites(t *testing.T, quiet, timeout time.Duration) Objects {
	t.Helper()
	var objects Objects
	since := time.Now()
	poll(t, intervalRange{max(2*time.Second, quiet/6), maxPollInterval}, timeout, func() error {
		current := c.lab.Objects(t).ForCluster(c.Name)
		written := ChangedKeys(objects.Versions(), current.Versions())
		objects = current
		if len(written) > 0 {
			since = time.Now()
			return fmt.Errorf("recently changed: %s", strings.Join(written, ", "))
		}
		if elapsed := time.Since(since); elapsed < quiet {
			return fmt.Errorf("no writes for %s of the required %s", elapsed, quiet)
		}
		return nil
	})
	return objects
}

// ChangedKeys returns the sorted keys of the objects created, updated or deleted between two [Objects.Versions] results.
func ChangedKeys(before, after map[string]string) []string {
	var written []string
	for key, version := range after {
		if before[key] != version {
			written = append(written, key)
		}
	}
	for key := range before {
		if _, exists := after[key]; !exists {
			written = append(written, key+" (gone)")
		}
	}
	slices.Sort(written)
	return written
}
