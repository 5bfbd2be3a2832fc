// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/bootstrap/internal/controller/filesource"
	"github.com/k0smotron/k0smotron/bootstrap/internal/decide"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/staged"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/record"
)

// observe reads the objects that the config needs in its current phase. It also returns the workload cluster client, if one
// was needed and available.
func (r *Reconciler) observe(
	ctx context.Context,
	reader client.Reader,
	config state.Config,
) (*state.State, client.Client) {
	s := &state.State{Spec: state.SpecOf(config), Now: r.Clock.Now(), Config: config, JoinTimeout: r.JoinTimeout}
	if s.Controller != nil {
		s.ClusterConfig = state.Observe(k0sconfig.Parse(s.Controller.K0s.Raw))
	}
	s.Secret = state.Observe(getIfExists(ctx, reader, client.ObjectKeyFromObject(config), &corev1.Secret{}))
	s.Owner = state.Observe(getOwner(ctx, reader, config))
	if s.Owner.Err == nil && !s.OwnerUsesConfig() {
		// Any user who can create a config can write its owner references, and would otherwise obtain a join token.
		s.Owner = state.Observe(state.Owner{}, conditions.Waiting(bootstrapv1.UnsupportedOwnerReason, s.Owner.Value.String()+
			" owns this config but does not use it; name the config in its bootstrap.configRef, or delete the config", 0))
	}
	if s.Owner.Err != nil {
		return s, nil
	}
	s.Cluster = state.Observe(contract.GetCluster(ctx, reader, s.ClusterKey()))
	if s.Cluster.Err != nil || s.PausedBy() != "" {
		return s, nil
	}
	s.Token = state.Observe(r.getToken(ctx, reader, s))
	if s.Controller != nil {
		observeInitLock(ctx, reader, s)
	}
	var workloadClient client.Client
	if s.Token.Value != nil || !s.JoinedOrDeleting() || s.TracksJoinStatus() {
		workloadClient, s.WorkloadErr = r.Workload.Client(ctx, s.ClusterKey())
	}
	if s.TracksJoinStatus() && s.WorkloadErr == nil {
		s.WorkloadErr = r.watchNodes(ctx, s.ClusterKey())
	}
	if s.TracksJoinStatus() && s.WorkloadErr == nil {
		s.JoinStatus = state.Observe(r.getJoinStatus(ctx, workloadClient, s))
	}
	if !s.JoinedOrDeleting() && decide.PrerequisitesMet(s) {
		r.observeInputs(ctx, reader, workloadClient, s)
	}
	return s, workloadClient
}

// getOwner returns the config's Machine or MachinePool, or a *conditions.WaitError if it has no usable owner.
func getOwner(ctx context.Context, reader client.Reader, config state.Config) (state.Owner, error) {
	for _, ref := range config.GetOwnerReferences() {
		if ref.Kind != state.MachinePoolKind ||
			schema.FromAPIVersionAndKind(ref.APIVersion, "").Group != clusterv1.GroupVersion.Group {
			continue
		}
		if state.SpecOf(config).Controller != nil {
			return state.Owner{}, conditions.Waiting(bootstrapv1.UnsupportedOwnerReason, "MachinePool "+ref.Name+
				" owns this config, but controllers cannot run in a MachinePool; use a K0sControlPlane", 0)
		}
		pool := &clusterv1.MachinePool{}
		err := reader.Get(ctx, client.ObjectKey{Namespace: config.GetNamespace(), Name: ref.Name}, pool)
		if apierrors.IsNotFound(err) {
			err = conditions.Waiting(contract.WaitingForMachine, "waiting for MachinePool "+ref.Name+" to exist", 0)
		} else if err != nil {
			err = fmt.Errorf("getting MachinePool %s: %w", ref.Name, err)
		}
		return state.PoolOwner(pool), err
	}
	machine, err := contract.OwnerMachine(ctx, reader, config)
	if err != nil {
		return state.Owner{}, err
	}
	return state.MachineOwner(machine), nil
}

func (r *Reconciler) getToken(
	ctx context.Context,
	reader client.Reader,
	s *state.State,
) (*jointoken.Record, error) {
	store := r.Tokens
	store.Reader = reader
	token, found, err := store.Find(ctx, s.Config)
	if errors.Is(err, jointoken.ErrNotOwned) || found && token.Role != s.TokenRole() {
		return nil, decide.NameConflict(s, jointoken.RecordName(s.Config.GetName()))
	}
	if err != nil || !found {
		return nil, err
	}
	return &token, nil
}

func observeInitLock(ctx context.Context, reader client.Reader, s *state.State) {
	key := client.ObjectKey{Namespace: s.Config.GetNamespace(), Name: state.InitLockName(s.Owner.Value.ClusterName)}
	s.InitLock = state.Observe(getIfExists(ctx, reader, key, &corev1.ConfigMap{}))
	if lock := s.InitLock.Value; lock != nil && lock.Data[state.InitLockMachineKey] != "" {
		key.Name = lock.Data[state.InitLockMachineKey]
		s.InitLockHolder = state.Observe(getIfExists(ctx, reader, key, &clusterv1.Machine{}))
	}
}

// observeInputs reads the inputs of the bootstrap data.
func (r *Reconciler) observeInputs(ctx context.Context, reader, workloadReader client.Reader, s *state.State) {
	// The data of a MachinePool is rendered on every reconcile to detect changes.
	needsRendering := s.Owner.Value.IsPool() || !s.HasData()
	if s.Worker != nil {
		s.JoinInfo = state.Observe(contract.GetJoinInfo(ctx, reader, s.Cluster.Value))
		if s.WorkloadErr == nil && needsRendering {
			s.WorkerConfigMaps = state.Observe(listWorkerConfigMaps(ctx, workloadReader))
		}
	} else {
		purposes := requiredCertificates(s.ClusterConfig.Value)
		s.Certificates = state.Observe(pki.Load(ctx, reader, s.ClusterKey(), r.Clock.Now(), purposes...))
		if !s.IsFirstController() {
			s.Peers = state.Observe(listPeers(ctx, reader, s.Owner.Value))
		}
	}
	if needsRendering {
		s.Inputs = state.Observe(r.resolveReferences(ctx, s))
	}
}

// resolveReferences reads the Secrets and ConfigMaps that the spec references. They are usually unlabeled and so not cached.
func (r *Reconciler) resolveReferences(ctx context.Context, s *state.State) (bootstrapdata.Inputs, error) {
	inputs, err := filesource.Resolve(ctx, r.Live, s.Config.GetNamespace(), *s.Install)
	if err == nil && s.Controller != nil && s.Controller.KineDataSourceSecret.Name != "" {
		inputs.DataSource, err = filesource.Secret(ctx, r.Live, s.Config.GetNamespace(),
			"spec.kineDataSourceSecret", s.Controller.KineDataSourceSecret)
	}
	if err == nil && s.IsRestoringController() {
		inputs.Snapshot, err = readSnapshot(ctx, r.Live, s)
	}
	if err == nil && s.Controller != nil && len(s.Controller.SecretsEncryption.Keys) > 0 {
		inputs.EncryptionConfig, err = filesource.EncryptionConfig(
			ctx,
			r.Live,
			s.ClusterKey(),
			s.Controller.SecretsEncryption,
		)
	}
	return inputs, err
}

// readSnapshot returns the snapshot that was prepared for the Machine. At most one Machine has one, so a restore needs no
// init lock, and a config from an earlier restore receives no bootstrap data.
func readSnapshot(ctx context.Context, reader client.Reader, s *state.State) (staged.Download, error) {
	key, secret := s.ClusterKey(), &corev1.Secret{}
	key.Name = staged.SecretName(key.Name)
	if _, err := getIfExists(ctx, reader, key, secret); err != nil {
		return staged.Download{}, err
	}
	download, err := staged.DownloadFormat().Decode(string(secret.Data[staged.DownloadFormat().Key]))
	if err == nil && (download.Machine == "" || download.Machine != s.Owner.Value.MachineName()) {
		return staged.Download{}, conditions.Waiting(contract.WaitingForControlPlane, "Secret "+key.Name+
			" contains no snapshot for this Machine; if the cluster is not running, create another K0sRestore", 0)
	}
	return download, conditions.Failure(record.UnreadableReason, err)
}

func requiredCertificates(clusterConfig map[string]any) []pki.Purpose {
	if k0sconfig.ManagesEtcd(clusterConfig) {
		return pki.Purposes()
	}
	return []pki.Purpose{pki.KubernetesCA, pki.FrontProxyCA, pki.ServiceAccount}
}

// listPeers returns the cluster's other control plane Machines, oldest first.
func listPeers(ctx context.Context, reader client.Reader, owner state.Owner) ([]clusterv1.Machine, error) {
	list := &clusterv1.MachineList{}
	err := reader.List(ctx, list, client.InNamespace(owner.GetNamespace()),
		client.MatchingLabels{clusterv1.ClusterNameLabel: owner.ClusterName},
		client.HasLabels{clusterv1.MachineControlPlaneLabel})
	if err != nil {
		return nil, fmt.Errorf("listing control plane Machines: %w", err)
	}
	peers := slices.DeleteFunc(list.Items, func(peer clusterv1.Machine) bool { return peer.UID == owner.GetUID() })
	slices.SortFunc(peers, func(a, b clusterv1.Machine) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
	return peers, nil
}

// listWorkerConfigMaps returns the sorted names of the ConfigMaps that k0s publishes per worker profile and minor version.
func listWorkerConfigMaps(ctx context.Context, reader client.Reader) ([]string, error) {
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("ConfigMapList"))
	err := reader.List(ctx, list, client.InNamespace(metav1.NamespaceSystem),
		client.MatchingLabels{"app.kubernetes.io/component": "worker-config", "app.kubernetes.io/managed-by": "k0s"})
	if err != nil {
		return nil, fmt.Errorf("listing worker profile ConfigMaps: %w", err)
	}
	names := make([]string, 0, len(list.Items))
	for i := range list.Items {
		names = append(names, list.Items[i].Name)
	}
	slices.Sort(names)
	return names, nil
}

// getIfExists reads an object. It returns nil without an error if the object does not exist.
func getIfExists[T client.Object](
	ctx context.Context,
	reader client.Reader,
	key client.ObjectKey,
	object T,
) (T, error) {
	var none T
	err := reader.Get(ctx, key, object)
	if apierrors.IsNotFound(err) {
		return none, nil
	}
	if err != nil {
		return none, fmt.Errorf("getting %T %s: %w", object, key.Name, err)
	}
	return object, nil
}
