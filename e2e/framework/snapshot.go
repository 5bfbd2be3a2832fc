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

// Objects are objects by "<plural>.<group>/<name>".
type Objects map[string]unstructured.Unstructured

// Objects reads all objects of the scenarios' namespace, of every kind that the API server knows, but for leases and
// events.
func (l *Lab) Objects(t *testing.T) Objects {
	t.Helper()
	objects, err := l.objects(context.WithoutCancel(t.Context()))
	require.NoError(t, err)
	return objects
}

func (l *Lab) objects(ctx context.Context) (Objects, error) {
	config := rest.CopyConfig(l.Config)
	config.WarningHandler = rest.NoWarnings{} // Old kinds are read, too.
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
	// All at once: for each the API server waits up to a tenth of a second until it knows that its cache is up to date.
	var (
		reading errgroup.Group
		parts   []Objects
	)
	for kind := range kinds {
		if kind.Resource != "leases" && kind.Resource != "events" {
			part := Objects{}
			parts = append(parts, part)
			reading.Go(func() error { return part.read(ctx, reader, kind) })
		}
	}
	if err := reading.Wait(); err != nil {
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

// Of are the objects that belong to a cluster: by their label, as volumes do, or by their name.
func (o Objects) ForCluster(cluster string) Objects {
	own := maps.Clone(o)
	maps.DeleteFunc(own, func(_ string, object unstructured.Unstructured) bool { return !isOf(&object, cluster) })
	return own
}

func isOf(object metav1.Object, cluster string) bool {
	return object.GetLabels()[clusterv1.ClusterNameLabel] == cluster || belongs(object.GetName(), cluster)
}

// Metadata are those of the cluster's objects of one kind, which are much cheaper to read than [Lab.Objects].
func (c Cluster) Metadata(t *testing.T, kind schema.GroupVersionKind) []metav1.PartialObjectMetadata {
	t.Helper()
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(kind)
	require.NoError(t, c.lab.Client.List(context.WithoutCancel(t.Context()), list, client.InNamespace(Namespace)))
	return slices.DeleteFunc(list.Items, func(object metav1.PartialObjectMetadata) bool { return !isOf(&object, c.Name) })
}

// Kinds are the kinds that occur, as "<plural>.<group>", sorted.
func (o Objects) Kinds() []string {
	kinds := map[string]bool{}
	for key := range o {
		kind, _, _ := strings.Cut(key, "/")
		kinds[kind] = true
	}
	return slices.Sorted(maps.Keys(kinds))
}

// Versions are uid and resourceVersion: two that are equal say that nothing was written in between.
func (o Objects) Versions() map[string]string {
	versions := make(map[string]string, len(o))
	for key, object := range o {
		versions[key] = string(object.GetUID()) + " " + object.GetResourceVersion()
	}
	return versions
}

// Lasting is what is wished and who the objects are, without what is observed: everything but status, resourceVersion and
// managedFields; of a pod also which containers run, and of a Secret's data only the hash, since it may be printed.
func (o Objects) WithoutStatus() map[string]any {
	lasting := make(map[string]any, len(o))
	for key, object := range o {
		content := object.DeepCopy()
		content.SetResourceVersion("")
		content.SetManagedFields(nil)
		switch content.GetKind() {
		case "Pod":
			content.Object["running"] = containers(content.Object)
		case "Secret":
			content.Object["data"] = sha256.Sum256(fmt.Append(nil, content.Object["data"]))
		}
		delete(content.Object, "status")
		lasting[key] = content.Object
	}
	return lasting
}

// containers are the ids of a pod's containers.
func containers(pod map[string]any) []string {
	statuses, _, _ := unstructured.NestedSlice(pod, "status", "containerStatuses")
	ids := make([]string, 0, len(statuses))
	for _, status := range statuses {
		if fields, ok := status.(map[string]any); ok {
			ids = append(ids, fmt.Sprint(fields["name"], " ", fields["containerID"]))
		}
	}
	return ids
}

// Settled waits until nothing of the cluster has been written for a time, and returns what there is then.
func (c Cluster) WaitForNoWrites(t *testing.T, quiet, within time.Duration) Objects {
	t.Helper()
	var objects Objects
	since := time.Now()
	every(t, pauses{max(2*time.Second, quiet/6), slowPolling}, within, func() error {
		now := c.lab.Objects(t).ForCluster(c.Name)
		written := ChangedKeys(objects.Versions(), now.Versions())
		objects = now
		if len(written) > 0 {
			since = time.Now()
			return fmt.Errorf("just written: %s", strings.Join(written, ", "))
		}
		if calm := time.Since(since); calm < quiet {
			return fmt.Errorf("nothing was written for %s, not for %s yet", calm, quiet)
		}
		return nil
	})
	return objects
}

// Written names what has come, gone or changed between two looks at versions.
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
