// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/quorum"
)

// ControlPlane is either kind of control plane.
type ControlPlane interface {
	client.Object
	GetConditions() []metav1.Condition
	Initialized() bool
	// CertificatesExpire returns the earliest expiry time, or the zero time if it is unknown.
	CertificatesExpire() time.Time
}

// Summary contains the values that each kind of control plane stores in its own way.
type Summary struct {
	Version, DesiredVersion  string
	Desired, Ready, UpToDate *int32
	// Stopped is the state of a control plane that is intentionally not running, and otherwise empty.
	Stopped string
	// Etcd is zero if the provider does not manage etcd.
	Etcd quorum.Votes
}

// ControlPlanes exports the metrics that both kinds of control plane have. Series belong to the Cluster and describe
// the control plane that it references. They therefore survive a rename, and report a control plane that was pruned.
type ControlPlanes[T ControlPlane] struct {
	Cache       client.Reader
	Kind        string
	New         func() T
	WatchFilter string
	// Shards lists the label values that a manager without WatchFilter leaves to other managers.
	Shards []string
}

func (c ControlPlanes[T]) watches(object metav1.Object) bool {
	label := object.GetLabels()[clusterv1.WatchLabel]
	return label == c.WatchFilter || c.WatchFilter == "" && !slices.Contains(c.Shards, label)
}

// Export writes the common gauges. It calls summarize for each control plane, which must not be modified.
func (c ControlPlanes[T]) Export(
	ctx context.Context, scrape Scrape, summarize func(Scrape, *clusterv1.Cluster, T) Summary,
) error {
	clusters := &clusterv1.ClusterList{}
	if err := c.Cache.List(ctx, clusters, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("listing Clusters: %w", err)
	}
	for i := range clusters.Items {
		cluster, controlPlane := &clusters.Items[i], c.New()
		if cluster.Spec.ControlPlaneRef.Kind != c.Kind {
			continue
		}
		key := client.ObjectKey{Namespace: cluster.Namespace, Name: cluster.Spec.ControlPlaneRef.Name}
		series := scrape.For(client.ObjectKeyFromObject(cluster))
		switch err := c.Cache.Get(ctx, key, controlPlane, client.UnsafeDisableDeepCopy); {
		case client.IgnoreNotFound(err) != nil:
			return fmt.Errorf("getting %s %s: %w", c.Kind, key, err)
		case err != nil && c.watches(cluster):
			series.controlPlane(cluster, controlPlane, Summary{})
		case err == nil && c.watches(controlPlane):
			series.controlPlane(cluster, controlPlane, summarize(series, cluster, controlPlane))
		}
	}
	return nil
}

func (s Scrape) controlPlane(cluster *clusterv1.Cluster, controlPlane ControlPlane, summary Summary) {
	reference := cluster.Spec.ControlPlaneRef
	s.Gauge(Info, 1, reference.Kind, reference.Name, summary.Version, summary.DesiredVersion)
	state := "Active"
	switch {
	case !cluster.DeletionTimestamp.IsZero():
		state = "Deleting"
	case len(contract.PauseCauses(cluster, controlPlane)) > 0 || summary.Stopped != "":
		state = cmp.Or(summary.Stopped, "Paused")
	case !controlPlane.Initialized() && !contract.ControlPlaneInitialized(cluster):
		state = "Provisioning"
		s.Timestamp(ProvisioningStart, cluster.CreationTimestamp.Time)
	}
	s.Gauge(CurrentState, 1, state)
	s.conditions(controlPlane.GetConditions())
	s.Gauge(DesiredReplicas, float64(ptr.Deref(summary.Desired, 0)))
	s.Gauge(ReadyReplicas, float64(ptr.Deref(summary.Ready, 0)))
	s.Gauge(UpToDateReplicas, float64(ptr.Deref(summary.UpToDate, 0)))
	s.Timestamp(CertificatesExpiry, controlPlane.CertificatesExpire())
	if summary.Etcd.Voting > 0 {
		s.Gauge(EtcdMembers, float64(summary.Etcd.Voting))
		s.Gauge(EtcdHealthyMembers, float64(summary.Etcd.Healthy))
	}
}

// conditions relies on the CRD to limit the number of conditions and to make their types unique.
func (s Scrape) conditions(all []metav1.Condition) {
	if meta.FindStatusCondition(all, clusterv1.AvailableCondition) == nil {
		s.Gauge(Condition, 1, clusterv1.AvailableCondition, string(metav1.ConditionUnknown), conditions.NotYetReported)
	}
	var start time.Time
	for _, c := range all {
		s.Gauge(Condition, 1, c.Type, string(c.Status), c.Reason)
		switch c.Type {
		case clusterv1.RollingOutCondition, clusterv1.ScalingUpCondition, clusterv1.ScalingDownCondition:
			if c.Status == metav1.ConditionTrue && (start.IsZero() || start.After(c.LastTransitionTime.Time)) {
				start = c.LastTransitionTime.Time
			}
		}
	}
	s.Timestamp(RolloutStart, start)
}

// Watch implements [Source].
func (c ControlPlanes[T]) Watch(
	histogram func(Name) prometheus.Observer,
) (client.Object, toolscache.ResourceEventHandler) {
	d := &durations{
		watches: c.watches, provisioning: sets.Set[string]{},
		available: histogram(TimeToAvailable), rollout: histogram(RolloutDuration),
	}
	return c.New(), toolscache.ResourceEventHandlerFuncs{UpdateFunc: d.update, DeleteFunc: d.forget}
}

// durations needs no lock, because an informer calls a handler sequentially.
type durations struct {
	watches            func(metav1.Object) bool
	available, rollout prometheus.Observer
	// provisioning contains the keys of the control planes that have never been Available.
	provisioning sets.Set[string]
}

func (d *durations) update(oldObject, newObject any) {
	before, okBefore := oldObject.(ControlPlane)
	after, okAfter := newObject.(ControlPlane)
	if !okBefore || !okAfter || before.GetUID() != after.GetUID() || !d.watches(after) {
		return
	}
	key := toolscache.MetaObjectToName(after).String()
	if !before.Initialized() {
		d.provisioning.Insert(key)
	}
	if at := since(after, clusterv1.AvailableCondition, metav1.ConditionTrue); !at.IsZero() && d.provisioning.Has(key) {
		d.provisioning.Delete(key)
		d.available.Observe(max(0, at.Sub(after.GetCreationTimestamp().Time).Seconds()))
	}
	start := since(before, clusterv1.RollingOutCondition, metav1.ConditionTrue)
	if end := since(after, clusterv1.RollingOutCondition, metav1.ConditionFalse); !start.IsZero() && !end.IsZero() {
		d.rollout.Observe(max(0, end.Sub(start).Seconds()))
	}
}

func (d *durations) forget(object any) {
	if key, err := toolscache.DeletionHandlingMetaNamespaceKeyFunc(object); err == nil {
		d.provisioning.Delete(key)
	}
}

// since returns when a condition changed to the given status, or the zero time if it has another status.
func since(controlPlane ControlPlane, conditionType string, status metav1.ConditionStatus) time.Time {
	if c := meta.FindStatusCondition(controlPlane.GetConditions(), conditionType); c != nil && c.Status == status {
		return c.LastTransitionTime.Time
	}
	return time.Time{}
}
