// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	jsonpatch "github.com/evanphx/json-patch/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/demo/progress"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
)

// Cluster is a workload cluster created by a scenario.
type Cluster struct {
	lab       *Lab
	manifests string
	goals     []progress.Goal
	// Name is the name of the Cluster object and the name prefix of its related objects.
	Name string
}

// Change edits a cluster's manifests before they are applied. See [Patch].
type Change func(manifests string) (string, error)

// Create creates a cluster with a hosted control plane from testdata/demo. When the test ends, the cluster is deleted
// unless KEEP is set. If the test failed, diagnostics are logged first.
func (l *Lab) Create(t *testing.T, name string, changes ...Change) Cluster {
	t.Helper()
	return l.create(t, Cluster{
		lab: l, Name: name, manifests: l.manifests(t, "demo", name, changes...), goals: progress.Goals(),
	})
}

// CreateOnMachines is like [Lab.Create], but the control plane runs on Machines.
func (l *Lab) CreateOnMachines(t *testing.T, name string, changes ...Change) Cluster {
	t.Helper()
	return l.create(t, Cluster{
		lab: l, Name: name, manifests: l.manifests(t, "machines", name, changes...), goals: progress.MachineGoals(),
	})
}

// CreateFromClass is like [Lab.Create], but uses a ClusterClass, which is deleted with the cluster.
func (l *Lab) CreateFromClass(t *testing.T, name string, changes ...Change) Cluster {
	t.Helper()
	return l.create(t, Cluster{
		lab: l, Name: name, manifests: l.manifests(t, "class", name, changes...), goals: progress.Goals(),
	})
}

// CreateOnMachinesFromClass is like [Lab.CreateOnMachines], but uses a ClusterClass and creates no workers.
func (l *Lab) CreateOnMachinesFromClass(t *testing.T, name string, changes ...Change) Cluster {
	t.Helper()
	return l.create(t, Cluster{
		lab: l, Name: name, manifests: l.manifests(t, "machines-class", name, changes...), goals: progress.MachineGoals(),
	})
}

func (l *Lab) create(t *testing.T, cluster Cluster) Cluster {
	t.Helper()
	l.register(t, cluster) // A failed apply can leave some objects behind.
	require.NoError(t, mgmt.Apply(t.Context(), l.Paths, cluster.manifests))
	return cluster
}

// Prepare is like [Lab.Create], but leaves it to the caller to apply [Cluster.Manifests].
func (l *Lab) Prepare(t *testing.T, name string) Cluster {
	t.Helper()
	return l.register(t, Cluster{lab: l, Name: name, manifests: l.manifests(t, "demo", name), goals: progress.Goals()})
}

// PrepareOnMachines is like [Lab.Prepare], but the control plane runs on Machines.
func (l *Lab) PrepareOnMachines(t *testing.T, name string) Cluster {
	t.Helper()
	return l.register(t, Cluster{
		lab: l, Name: name, manifests: l.manifests(t, "machines", name), goals: progress.MachineGoals(),
	})
}

// register schedules the cluster's deletion at the end of the test.
func (l *Lab) register(t *testing.T, cluster Cluster) Cluster {
	t.Helper()
	TrackInputs(t, l.providers...)
	t.Cleanup(func() { cluster.cleanUp(t) })
	return cluster
}

// Manifests returns the cluster's original manifests with the changes applied.
func (c Cluster) Manifests(t *testing.T, changes ...Change) string {
	t.Helper()
	manifests := c.manifests
	for _, change := range changes {
		var err error
		manifests, err = change(manifests)
		require.NoError(t, err)
	}
	return manifests
}

// Delete deletes the cluster and waits until it is gone.
func (c Cluster) Delete(t *testing.T) {
	t.Helper()
	Eventually(t, 6*time.Minute, func() error { // A webhook may be briefly unavailable.
		_, err := c.lab.kubectl(context.WithoutCancel(t.Context()),
			"delete", "cluster", c.Name, "--ignore-not-found", "--timeout=5m")
		return err
	})
}

// cleanUp deletes the Cluster and any objects in its manifests that the Cluster never adopted.
func (c Cluster) cleanUp(t *testing.T) {
	t.Helper()
	if t.Failed() {
		c.lab.diagnose(t, c.Name)
	}
	if KeepClusters() {
		c.logKeptCluster(t)
		return
	}
	ctx := context.WithoutCancel(t.Context())
	_, err := c.lab.kubectlWithRetry(ctx, "delete", "cluster", c.Name, "--ignore-not-found", "--timeout=5m")
	err = errors.Join(err, c.lab.kubectlWithInput(ctx, c.manifests, "delete", "--ignore-not-found", "--timeout=2m"))
	if !assert.NoError(t, err, "cluster %s cannot be deleted", c.Name) {
		c.lab.diagnose(t, c.Name)
	}
}

// WaitForAvailable waits until the cluster and its workers are available, and prints condition changes meanwhile.
func (c Cluster) WaitForAvailable(t *testing.T, timeout time.Duration) {
	t.Helper()
	cause := fmt.Errorf("cluster %s was not ready within %s", c.Name, timeout)
	ctx, cancel := context.WithTimeoutCause(t.Context(), timeout, cause)
	defer cancel()
	reader := clusterReader{c.lab.Client, c.Name}
	err := progress.New(os.Stdout, clock.RealClock{}).Follow(ctx, reader, Namespace, c.goals)
	require.NoError(t, err)
}

// Get reads one object of the cluster.
func (c Cluster) Get(t *testing.T, kind, name string) *unstructured.Unstructured {
	t.Helper()
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(Kind(t, kind))
	require.NoError(t, c.lab.Client.Get(t.Context(), client.ObjectKey{Namespace: Namespace, Name: name}, object))
	return object
}

// List reads all objects of a kind that belong to the cluster.
func (c Cluster) List(t *testing.T, kind string) []unstructured.Unstructured {
	t.Helper()
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(Kind(t, kind))
	require.NoError(t, clusterReader{c.lab.Client, c.Name}.List(t.Context(), list, client.InNamespace(Namespace)))
	return list.Items
}

// Copy creates a copy of an object under a new name, with a merge patch applied. Use it to rotate immutable templates.
func (c Cluster) Copy(t *testing.T, kind, from, to, patch string) {
	t.Helper()
	var original map[string]any
	require.NoError(t, json.Unmarshal([]byte(c.lab.Kubectl(t, "get", kind, from, "-o", "json")), &original))
	original["metadata"] = map[string]any{"name": to, "namespace": Namespace}
	document, err := json.Marshal(original)
	require.NoError(t, err)
	document, err = jsonpatch.MergePatch(document, []byte(patch))
	require.NoError(t, err)
	require.NoError(t, c.lab.kubectlWithInput(t.Context(), string(document), "apply"))
}

// Contains reports whether an object belongs to the cluster.
func (c Cluster) Contains(object unstructured.Unstructured) bool {
	return object.GetNamespace() == Namespace && belongsToCluster(&object, c.Name)
}

// Unpause sets the Cluster's spec.paused to false.
func (c Cluster) Unpause(t *testing.T) {
	t.Helper()
	require.NoError(t, c.lab.unpause(context.WithoutCancel(t.Context()), "cluster/"+c.Name))
}

// Machine returns the name of the cluster's Machine. It fails the test unless there is exactly one.
func (c Cluster) Machine(t *testing.T) string {
	t.Helper()
	machines := c.List(t, "Machine")
	require.Len(t, machines, 1, "Machines of %s", c.Name)
	return machines[0].GetName()
}

// clusterReader lists only the objects of one cluster, which isolates scenarios that run in parallel.
type clusterReader struct {
	client.Reader

	cluster string
}

// List omits the objects of other clusters from unstructured lists.
func (n clusterReader) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	if err := n.Reader.List(ctx, list, options...); err != nil {
		return err
	}
	if objects, ok := list.(*unstructured.UnstructuredList); ok {
		own := objects.Items[:0]
		for _, object := range objects.Items {
			if namedAfter(object.GetName(), n.cluster) {
				own = append(own, object)
			}
		}
		objects.Items = own
	}
	return nil
}

// namedAfter reports whether name is the cluster's name or starts with "<cluster>-".
func namedAfter(name, cluster string) bool {
	return name == cluster || strings.HasPrefix(name, cluster+"-")
}
