// SPDX-License-Identifier: Apache-2.0

package double

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// dataSecret returns the bootstrap data Secret of a config.
func dataSecret(config *bootstrapv1.K0sControllerConfig) *corev1.Secret {
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: config.Namespace, Name: config.Name},
		Type:       clusterv1.ClusterSecretType,
		Data:       map[string][]byte{"value": []byte("#cloud-config\n")},
	}
}

// createBootstrapData simulates the bootstrap provider.
func (c machineReconciler) createBootstrapData(ctx context.Context, config *bootstrapv1.K0sControllerConfig) error {
	if config.UID == "" || config.Status.DataSecretName != "" || c.paused[Bootstrap] || !c.mayStart(config.Spec.Role) {
		return nil
	}
	secret := dataSecret(config)
	secret.Labels = contract.ClusterLabels(c.cluster.Name)
	secret.OwnerReferences = []metav1.OwnerReference{
		*metav1.NewControllerRef(config, bootstrapv1.GroupVersion.WithKind("K0sControllerConfig")),
	}
	if err := client.IgnoreAlreadyExists(c.options.Management.Create(ctx, secret)); err != nil {
		return fmt.Errorf("creating bootstrap data: %w", err)
	}
	return patchStatus(ctx, c.options.Management, config, func() {
		config.Status.DataSecretName = secret.Name
		config.Status.Initialization.DataSecretCreated = new(true)
	})
}

// mayStart reports whether a controller with the given role may receive bootstrap data.
func (c machineReconciler) mayStart(role bootstrapv1.ControllerRole) bool {
	if role == bootstrapv1.ControllerRoleFirst {
		provisioned := c.cluster.Status.Initialization.InfrastructureProvisioned
		return provisioned != nil && *provisioned
	}
	for _, other := range c.all {
		if other.Name != c.machine.Name && (contract.IsHealthyMember(other) || contract.IsLeavingMember(other)) {
			return true
		}
	}
	return false
}

// provision simulates the infrastructure provider. The machine boots immediately.
func (c machineReconciler) provision(
	ctx context.Context, config *bootstrapv1.K0sControllerConfig, infra *unstructured.Unstructured,
) error {
	if config.Status.DataSecretName == "" || infra.GetUID() == "" || c.paused[Infrastructure] {
		return nil
	}
	host, known := c.controllers[c.machine.Name]
	if !known {
		booted, err := c.boot(c.machine, config)
		if err != nil {
			return err
		}
		host = booted
	}
	return c.updateInfraMachine(ctx, infra, host)
}

// updateInfraMachine sets the provider ID and the status of the infrastructure machine.
func (c machineReconciler) updateInfraMachine(
	ctx context.Context,
	infra *unstructured.Unstructured,
	host *controller,
) error {
	if err := patch(ctx, c.options.Management, infra, func() error {
		return unstructured.SetNestedField(infra.Object, host.providerID(), "spec", "providerID")
	}); err != nil {
		return err
	}
	return patchStatus(ctx, c.options.Management, infra, func() {
		infra.Object["status"] = map[string]any{
			"initialization": map[string]any{"provisioned": true},
			"addresses":      []any{map[string]any{"type": "InternalIP", "address": host.address}},
		}
	})
}

// Clusters implements workload.Clusters for Doubles. It reads without a cache, so a reconcile sees the result of the
// previous step.
type Clusters struct {
	mutex   sync.Mutex
	doubles map[client.ObjectKey]*Double
	watches map[client.ObjectKey][]string
}

var _ workload.Clusters = (*Clusters)(nil)

// NewClusters returns a Clusters for the given Doubles.
func NewClusters(doubles ...*Double) *Clusters {
	clusters := &Clusters{doubles: map[client.ObjectKey]*Double{}, watches: map[client.ObjectKey][]string{}}
	for _, d := range doubles {
		clusters.Add(d)
	}
	return clusters
}

// Add registers a Double.
func (c *Clusters) Add(d *Double) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.doubles[d.options.Cluster] = d
}

// Get returns the Double of a cluster, or nil.
func (c *Clusters) Get(cluster client.ObjectKey) *Double {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.doubles[cluster]
}

// Client returns the client of a workload cluster, or a wait error if the cluster is unreachable.
func (c *Clusters) Client(_ context.Context, cluster client.ObjectKey) (client.Client, error) {
	d := c.Get(cluster)
	if d == nil || !d.Reachable() {
		return nil, conditions.Waiting(
			workload.NotConnected, "waiting for the connection to workload cluster "+cluster.Name, time.Second)
	}
	return d.options.Workload, nil
}

// Live is the same as Client.
func (c *Clusters) Live(ctx context.Context, cluster client.ObjectKey) (client.Client, error) {
	return c.Client(ctx, cluster)
}

// Watch records the watch without starting it.
func (c *Clusters) Watch(ctx context.Context, cluster client.ObjectKey, watcher clustercache.Watcher) error {
	if _, err := c.Client(ctx, cluster); err != nil {
		return err
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.watches[cluster] = append(c.watches[cluster], watcher.Name())
	return nil
}

// Watches returns the names passed to Watch, in call order.
func (c *Clusters) Watches(cluster client.ObjectKey) []string {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return slices.Clone(c.watches[cluster])
}
