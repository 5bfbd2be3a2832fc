// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/contact"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
)

// machinePoolDelay is the pause between two looks for MachinePools, which are not watched.
const machinePoolDelay = 10 * time.Second

// observation is all that a pass has read, and, for the report, what it has come to.
type observation struct {
	report.Pass

	now time.Time
	// again is when to look again at the latest; zero when only events matter.
	again time.Duration
	// followed tells that the pass has ended early or has written a Machine: the next one follows at once.
	followed bool

	// machines are ours, oldest first; infrastructure and configs are what bears their names or is half-made.
	machines       []*clusterv1.Machine
	infrastructure []*unstructured.Unstructured
	configs        []*bootstrapv1.K0sControllerConfig
	// template is what infrastructure is cloned from; nil when it is missing, or not needed.
	template *unstructured.Unstructured
	// workers counts who still needs a control plane that is being deleted.
	workers int
	// configuration is the k0s configuration of the cluster; empty while the spec has none that can be used.
	configuration desired.Configuration
	// fingerprint is that of its part that is applied to the running cluster, and of which cluster that is.
	fingerprint string
	// database is a fingerprint of the storage outside of the controllers, if that is to be recorded.
	database string
	// refusals are what API servers have said to wishes for the Machines that exist.
	refusals []string
	// versions are those of what upkeep goes by; inOrder tells that it has just been done with the same.
	versions []string
	inOrder  bool

	// access leads to the workload cluster, connection into it; each is empty when there is no way.
	access     contact.Access
	connection contact.Connection
	// k0s is what k0s has written; nil when the workload cluster did not answer.
	k0s *k0snode.Objects
	// asked is the kubeconfig that it was asked with.
	asked []byte
	// before is what the last look has left.
	before state.Memory
}

// isServed tells that the control plane belongs to a Cluster, to nobody else's, and is not paused.
func (o *observation) isServed() bool {
	return o.Cluster != nil && o.Unserved.IsZero() && len(o.Paused) == 0
}

func (o *observation) deleting() bool { return !o.ControlPlane.DeletionTimestamp.IsZero() }

func (o *observation) clusterKey() client.ObjectKey { return client.ObjectKeyFromObject(o.Cluster) }

func (o *observation) object(name string) client.ObjectKey {
	return client.ObjectKey{Namespace: o.ControlPlane.Namespace, Name: name}
}

// lookAfter asks for another pass, in addition to what events start.
func (o *observation) lookAfter(after time.Duration) {
	if after > 0 && (o.again == 0 || after < o.again) {
		o.again = after
	}
}

// failed notes what has ended a pass. A conflict says nothing: it is repeated at once.
func (o *observation) failed(ctx context.Context, err error) {
	if err != nil && !apierrors.IsConflict(err) && ctx.Err() == nil {
		o.Failure = conditions.Stable(err.Error())
	}
}

// everInitialized tells whether the cluster has ever been up. The status alone does not decide: it is lost when objects
// are moved to another management cluster. A Machine that has its bootstrap data has the certificates by heart.
func (o *observation) everInitialized() bool {
	return o.ControlPlane.Initialized() || contract.ControlPlaneInitialized(o.Cluster) ||
		state.KnownCluster(o.ControlPlane, o.Cluster) != "" ||
		slices.ContainsFunc(o.machines, hasData)
}

func hasData(machine *clusterv1.Machine) bool { return machine.Spec.Bootstrap.DataSecretName != nil }

// readTime bounds the reads of a pass. A kind that the API server cannot list, as when the conversion webhook of its provider is
// down, fills no cache, and would keep a worker for ever.
const readTime = 20 * time.Second

// observe reads everything that a pass judges by. What is missing of a wish is a fact like any other.
func (r *Reconciler) observe(ctx context.Context, o *observation) error {
	if err := r.findCluster(ctx, o); err != nil || o.Cluster == nil {
		return err
	}
	o.Paused = contract.PauseCauses(o.Cluster, o.ControlPlane)
	if len(o.Paused) > 0 {
		return nil
	}
	bounded, cancel := context.WithTimeout(ctx, readTime)
	defer cancel()
	for _, read := range []func(context.Context, *observation) error{
		r.readMachines, r.readInfrastructure, r.readBootstrap, r.readWorkers, r.readTemplate, r.readKubeconfig,
	} {
		if err := read(bounded, o); err != nil || !o.Unserved.IsZero() {
			return err
		}
	}
	o.readEndpoint()
	o.readConfiguration()
	if err := r.readDatabase(ctx, o); err != nil {
		return err
	}
	r.look(ctx, o)
	return r.readUpkeep(ctx, o)
}

// findCluster waits for the owner. Without its Cluster a control plane can only be deleted.
func (r *Reconciler) findCluster(ctx context.Context, o *observation) error {
	cluster, err := contract.OwnerCluster(ctx, r.Client, o.ControlPlane)
	wait, missing := errors.AsType[*conditions.WaitError](err)
	switch {
	case missing && o.deleting():
		o.Cluster = lostCluster(o.ControlPlane)
	case missing:
		o.Unserved = report.Problem{Reason: wait.Reason, Message: wait.Message}
	case err != nil:
		return err
	default:
		o.Cluster = cluster
	}
	return nil
}

// lostCluster stands for a Cluster that is gone: its name is all that is needed to clean up behind it.
func lostCluster(controlPlane *controlplanev1.K0sControlPlane) *clusterv1.Cluster {
	cluster := &clusterv1.Cluster{}
	cluster.Namespace = controlPlane.Namespace
	cluster.Name = controlPlane.Labels[clusterv1.ClusterNameLabel]
	for _, owner := range controlPlane.OwnerReferences {
		if owner.Kind == clusterv1.ClusterKind {
			cluster.Name = cmp.Or(cluster.Name, owner.Name)
		}
	}
	return cluster
}

func (r *Reconciler) readMachines(ctx context.Context, o *observation) error {
	machines, foreign, err := machinesOf(ctx, r.Client, o)
	o.machines = machines
	if len(foreign) > 0 && !o.deleting() {
		o.Unserved = report.Problem{
			Reason: controlplanev1.WaitingReason,
			Message: "the Cluster has Machines of controllers that belong to somebody else, and one cluster cannot have two " +
				"owners: remove " + strings.Join(foreign, ", "),
		}
	}
	return err
}

// machinesOf are the Machines of the control plane, oldest first, and the names of controllers of somebody else's. A cluster
// that has such is left alone: nobody could tell which of them count.
func machinesOf(
	ctx context.Context, reader client.Reader, o *observation,
) (machines []*clusterv1.Machine, foreign []string, err error) {
	list := &clusterv1.MachineList{}
	if err := listOf(ctx, reader, list, o, client.UnsafeDisableDeepCopy); err != nil { // Most are workers.
		return nil, nil, fmt.Errorf("listing Machines: %w", err)
	}
	for i := range list.Items {
		switch machine := &list.Items[i]; {
		case state.IsOurs(machine, o.ControlPlane):
			machines = append(machines, machine.DeepCopy())
		case contract.IsControlPlaneMachine(machine):
			foreign = append(foreign, machine.Name)
		}
	}
	slices.Sort(foreign)
	slices.SortFunc(machines, older)
	return machines, foreign, nil
}

func older(a, b *clusterv1.Machine) int {
	return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), strings.Compare(a.Name, b.Name))
}

// byName is the object of that name; nil when there is none.
func byName[T client.Object](objects []T, name string) (found T) {
	if i := slices.IndexFunc(objects, func(object T) bool { return object.GetName() == name }); i >= 0 {
		return objects[i]
	}
	return found
}

// readWorkers counts who still needs a control plane that is being deleted: nodes are drained and deleted through its API
// server. Machines are read from the cache, and when that has none, from the API server, because what follows cannot be
// undone.
func (r *Reconciler) readWorkers(ctx context.Context, o *observation) error {
	if !o.deleting() {
		return nil
	}
	for _, reader := range []client.Reader{r.Client, r.Live} {
		machines := &clusterv1.MachineList{}
		if err := listOf(ctx, reader, machines, o); err != nil {
			return fmt.Errorf("listing Machines: %w", err)
		}
		for i := range machines.Items {
			if m := &machines.Items[i]; !contract.IsControlPlaneMachine(m) && !state.IsOurs(m, o.ControlPlane) {
				o.workers++
			}
		}
		if o.workers > 0 {
			return nil
		}
	}
	return r.readPools(ctx, o)
}

// readPools counts MachinePools. A core without them has none; so they are not watched either.
func (r *Reconciler) readPools(ctx context.Context, o *observation) error {
	pools := &metav1.PartialObjectMetadataList{}
	pools.SetGroupVersionKind(clusterv1.GroupVersion.WithKind("MachinePoolList"))
	err := listOf(ctx, r.Live, pools, o)
	if meta.IsNoMatchError(err) || apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("listing MachinePools: %w", err)
	}
	if o.workers = len(pools.Items); o.workers > 0 {
		o.lookAfter(machinePoolDelay)
	}
	return nil
}

// listOf lists the objects of the Cluster.
func listOf(
	ctx context.Context, reader client.Reader, list client.ObjectList, o *observation, options ...client.ListOption,
) error {
	return reader.List(ctx, list, append(options, client.InNamespace(o.ControlPlane.Namespace),
		client.MatchingLabels(contract.ClusterLabels(o.Cluster.Name)))...)
}

// readKubeconfig takes the kubeconfig that is there, if there is one.
func (r *Reconciler) readKubeconfig(ctx context.Context, o *observation) error {
	secret := &corev1.Secret{}
	_, err := lookup(ctx, r.Client, o.object(contract.KubeconfigName(o.Cluster.Name)), secret)
	o.access = contact.Access{Cluster: o.clusterKey(), Kubeconfig: secret.Data[kubeconfig.SecretKey]}
	return err
}

// lookup reads an object and says whether there is one.
func lookup(ctx context.Context, reader client.Reader, key client.ObjectKey, object client.Object) (bool, error) {
	err := reader.Get(ctx, key, object)
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("getting %T %s: %w", object, key.Name, err)
	}
	return true, nil
}
