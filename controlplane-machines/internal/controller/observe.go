// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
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
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/restore"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// machinePoolPollInterval is the requeue delay while MachinePools exist, because they are not watched.
const machinePoolPollInterval = 10 * time.Second

// observation contains everything that one reconcile has read, and its outcome for the status.
type observation struct {
	report.Input

	now time.Time
	// requeueDelay is the maximum time until the next reconcile, or zero for no requeue.
	requeueDelay time.Duration
	// triggeredReconcile is true if a write of this reconcile immediately triggers another one.
	triggeredReconcile bool

	// ownership contains the objects from which mode was selected.
	ownership state.Ownership
	mode      decide.Mode

	// restores and restoresErr are the content of restoreSecret, which is empty if it does not exist.
	restoreSecret *corev1.Secret
	restores      restore.Record
	restoresErr   error

	// machines are sorted oldest first. infrastructure and configs include objects that have no Machine.
	machines       []*clusterv1.Machine
	infrastructure []*unstructured.Unstructured
	configs        []*bootstrapv1.K0sControllerConfig
	// template is the infrastructure machine template. It is nil if it is missing or not needed.
	template *unstructured.Unstructured
	// workers is the number of workers that block the deletion of the control plane.
	workers int
	// configuration is the k0s configuration. It is empty if the spec is invalid.
	configuration desired.Configuration
	// fingerprint is a hash of the cluster-wide configuration and the cluster UID.
	fingerprint string
	// database is the hash of the external storage location, if it needs to be recorded.
	database string
	// pairSecrets are the Secrets of the key pairs. They are only read during maintenance.
	pairSecrets map[pki.Purpose]*corev1.Secret
	// encryptionSecret contains the keys that encrypt Secrets.
	encryptionSecret *corev1.Secret
	// missingContent describes the referenced Secrets and ConfigMaps that cannot be read.
	missingContent []string
	// rejections are the API server's errors for in-place updates of Machines.
	rejections []string
	// versions are the resource versions of the maintenance inputs. maintenanceCurrent is true if maintenance recently
	// succeeded with the same versions.
	versions           []string
	maintenanceCurrent bool

	// access and connection are the credentials and clients for the workload cluster. They are empty if unavailable.
	access     workloadclient.Access
	connection workloadclient.Connection
	// k0s contains the k0s objects of the workload cluster. It is nil if the cluster is unreachable.
	k0s *k0snode.Objects
	// checksums verify the binaries of pending in-place updates, by architecture.
	checksums map[string]state.Checksum
	// assumeReleases is set in a preview; see [state.Objects].
	assumeReleases bool
	// usedKubeconfig is the kubeconfig with which the k0s objects were read.
	usedKubeconfig []byte
	// history is the health history from the previous reconcile.
	history state.History
}

// shouldReconcile reports whether the control plane manages its cluster and is not paused.
func (o *observation) shouldReconcile() bool { return o.mode == decide.Manage && len(o.Paused) == 0 }

func (o *observation) deleting() bool { return !o.ControlPlane.DeletionTimestamp.IsZero() }

func (o *observation) identity() identity.Record { return state.Identity(o.ControlPlane, o.Cluster) }

// accepts reports whether the user has accepted a new value for a part of the identity.
func (o *observation) accepts(value string) bool {
	return o.ControlPlane.Annotations[controlplanev1.AcceptChangeAnnotation] == value
}

func (o *observation) clusterKey() client.ObjectKey { return client.ObjectKeyFromObject(o.Cluster) }

func (o *observation) objectKey(name string) client.ObjectKey {
	return client.ObjectKey{Namespace: o.ControlPlane.Namespace, Name: name}
}

// requeueAfter schedules another reconcile. The shortest positive delay wins.
func (o *observation) requeueAfter(after time.Duration) {
	if after > 0 && (o.requeueDelay == 0 || after < o.requeueDelay) {
		o.requeueDelay = after
	}
}

// recordFailure stores an error for the status. Conflicts are omitted, because they are retried immediately.
func (o *observation) recordFailure(ctx context.Context, err error) {
	if err != nil && !apierrors.IsConflict(err) && ctx.Err() == nil {
		o.Failure = conditions.Stable(err.Error())
	}
}

// everInitialized reports whether the cluster's certificates may be in use. The status is not sufficient: it is lost
// in a move, and bootstrap data contains the certificates before the cluster starts.
func (o *observation) everInitialized() bool {
	return o.ControlPlane.Initialized() || contract.ControlPlaneInitialized(o.Cluster) ||
		state.RecordedClusterUID(o.ControlPlane, o.Cluster) != "" ||
		state.IsRestored(o.Cluster, o.ControlPlane) || state.IsRestored(o.Cluster, o.machines...) ||
		slices.ContainsFunc(o.machines, hasBootstrapData)
}

func hasBootstrapData(machine *clusterv1.Machine) bool {
	return machine.Spec.Bootstrap.DataSecretName != nil
}

// readTimeout limits the reads of one reconcile. If a kind cannot be listed, for example because its conversion
// webhook is down, its cache never syncs and would block the worker forever.
const readTimeout = 20 * time.Second

// observe performs all reads. Missing or invalid inputs are recorded in o instead of being returned as errors.
func (r *Reconciler) observe(ctx context.Context, o *observation) error {
	bounded, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	if err := r.readOwnership(bounded, o); err != nil {
		return err
	}
	if err := r.readBackups(bounded, o); err != nil || !o.shouldReconcile() {
		return err
	}
	if err := r.readInputs(bounded, o); err != nil {
		return err
	}
	r.observeWorkload(ctx, o)
	return r.checkMaintenance(ctx, o)
}

// readInputs performs the reads from the management cluster that follow readOwnership.
func (r *Reconciler) readInputs(ctx context.Context, o *observation) error {
	for _, read := range []func(context.Context, *observation) error{
		r.readInfrastructure, r.readBootstrap, r.readWorkers, r.readTemplate, r.readKubeconfig,
		r.readContent, r.readEncryption,
	} {
		if err := read(ctx, o); err != nil {
			return err
		}
	}
	o.readEndpoint()
	o.readConfiguration()
	return r.readDatabase(ctx, o)
}

func compareAge(a, b *clusterv1.Machine) int {
	return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), strings.Compare(a.Name, b.Name))
}

// byName returns the object with the given name, or nil.
func byName[T client.Object](objects []T, name string) (found T) {
	if i := slices.IndexFunc(objects, func(object T) bool { return object.GetName() == name }); i >= 0 {
		return objects[i]
	}
	return found
}

// readWorkers counts the workers that block the deletion of the control plane, because draining them requires the API
// server. An empty result from the cache is confirmed with a live read, because the deletion cannot be undone.
func (r *Reconciler) readWorkers(ctx context.Context, o *observation) error {
	if !o.deleting() {
		return nil
	}
	for _, reader := range []client.Reader{r.Client, r.Live} {
		machines := &clusterv1.MachineList{}
		if err := listForCluster(ctx, reader, machines, o); err != nil {
			return fmt.Errorf("listing Machines: %w", err)
		}
		for i := range machines.Items {
			if !state.IsController(&machines.Items[i]) {
				o.workers++
			}
		}
		if o.workers > 0 {
			return nil
		}
	}
	return r.readPools(ctx, o)
}

// readPools counts the MachinePools. Their CRD is optional, so they are not watched.
func (r *Reconciler) readPools(ctx context.Context, o *observation) error {
	pools := &metav1.PartialObjectMetadataList{}
	pools.SetGroupVersionKind(clusterv1.GroupVersion.WithKind("MachinePoolList"))
	err := listForCluster(ctx, r.Live, pools, o)
	if meta.IsNoMatchError(err) || apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("listing MachinePools: %w", err)
	}
	if o.workers = len(pools.Items); o.workers > 0 {
		o.requeueAfter(machinePoolPollInterval)
	}
	return nil
}

// listForCluster lists the objects that have the Cluster's name label.
func listForCluster(
	ctx context.Context, reader client.Reader, list client.ObjectList, o *observation, options ...client.ListOption,
) error {
	return reader.List(ctx, list, append(options, client.InNamespace(o.ControlPlane.Namespace),
		client.MatchingLabels(contract.ClusterLabels(o.Cluster.Name)))...)
}

// readKubeconfig reads the kubeconfig Secret, if it exists.
func (r *Reconciler) readKubeconfig(ctx context.Context, o *observation) error {
	secret := &corev1.Secret{}
	_, err := lookup(ctx, r.Client, o.objectKey(contract.KubeconfigName(o.Cluster.Name)), secret)
	o.access = workloadclient.Access{Cluster: o.clusterKey(), Kubeconfig: secret.Data[kubeconfig.SecretKey]}
	return err
}

// lookup reads an object and reports whether it exists.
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
