// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/datastore"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcdclient"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/runner"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// readDatastore reads the inputs that the datastore requires.
func (r *Reconciler) readDatastore(ctx context.Context, s *state.State) (err error) {
	required := datastore.For(s).Requirements()
	if required.ManagedEtcd {
		if err := r.readEtcd(ctx, s); err != nil {
			return err
		}
		readZones(ctx, r.Live, s)
		return errors.Join(r.readCanary(ctx, s), r.readRestore(ctx, s))
	}
	s.DatastoreSecret, err = find[corev1.Secret](ctx, named(s, required.SecretName), r.Client, r.Live)
	return err
}

func (r *Reconciler) readDatabaseOwner(ctx context.Context, s *state.State) error {
	if s.DatastoreSecret == nil || !datastore.For(s).Requirements().ExclusiveDatabase || !datastore.DatabaseChanging(s) {
		return nil
	}
	all := &controlplanev1.K0smotronControlPlaneList{}
	if err := r.Client.List(ctx, all, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("listing K0smotronControlPlanes: %w", err)
	}
	for i := range all.Items {
		other := &all.Items[i]
		if !datastore.HasDatabasePriority(other, s.ControlPlane) {
			continue
		}
		key := client.ObjectKey{Namespace: other.Namespace, Name: other.Spec.Storage.Kine.DataSourceSecretName}
		secret, err := find[corev1.Secret](ctx, key, r.Client, r.Live)
		if err != nil {
			return err
		}
		if datastore.SameDatabase(s.DatastoreSecret, secret) {
			s.DatabaseOwner = other.Namespace + "/" + other.Name
		}
	}
	return nil
}

func (r *Reconciler) readEtcd(ctx context.Context, s *state.State) error {
	if r.EtcdStatus != nil {
		_, usage := r.EtcdStatus(client.ObjectKeyFromObject(s.ControlPlane))
		s.Backup.DatabaseSize = usage.File
	}
	sets := &appsv1.StatefulSetList{}
	err := listByRole(ctx, r.Client, s, desired.RoleEtcd, sets)
	if err == nil && len(sets.Items) == 0 {
		// If the cache lacks a member that was just created, a second member would start its own cluster.
		err = listByRole(ctx, r.Live, s, desired.RoleEtcd, sets)
	}
	if err != nil {
		return err
	}
	for i := range sets.Items {
		memberFor(s, sets.Items[i].Name).StatefulSet = &sets.Items[i]
	}
	if err := r.readVolumes(ctx, s); err != nil {
		return err
	}
	if s.Etcd.Pods, err = listPods(ctx, r.Client, s, desired.RoleEtcd); err != nil {
		return err
	}
	for i := range s.Etcd.Pods {
		memberFor(s, s.Etcd.Pods[i].Name).Pod = &s.Etcd.Pods[i]
	}
	if s.ReinitializeBlocked() {
		// Keep protecting the data. The annotation contains the storage ID that RecordedIdentity has cleared.
		s.Identity.Storage = s.Annotation(controlplanev1.ReinitializeAnnotation)
	}
	s.Etcd.DisruptionBudget, err = findChild[policyv1.PodDisruptionBudget](ctx, s, s.Names().Etcd(), r.Client)
	if err != nil {
		return err
	}
	s.Etcd.ServerSecret, err = findChild[corev1.Secret](ctx, s, s.Names().EtcdServer(), r.Client)
	return err
}

func (r *Reconciler) readVolumes(ctx context.Context, s *state.State) error {
	claims := &corev1.PersistentVolumeClaimList{}
	if err := listByRole(ctx, r.Client, s, desired.RoleEtcd, claims); err != nil {
		return err
	}
	for i := range claims.Items {
		memberFor(s, claims.Items[i].Name).Volume = state.VolumeOf(&claims.Items[i])
	}
	if len(s.Etcd.Members) == 0 && s.IsNew() {
		claim, err := find[corev1.PersistentVolumeClaim](ctx, named(s, s.Names().EtcdClaim(0)), r.Live)
		s.Etcd.UnrelatedClaim = claim != nil && !isChild(s, claim)
		return err
	}
	// A claim that the user created to recover data may lack the labels that the list and the cache select.
	for _, m := range s.MembersWhere(func(m *state.Member) bool { return m.Volume.State == state.VolumeMissing }) {
		claim, err := find[corev1.PersistentVolumeClaim](ctx, named(s, s.Names().EtcdClaim(m.Ordinal)), r.Client, r.Live)
		if err != nil {
			return err
		}
		m.Volume = state.VolumeOf(claim)
	}
	return nil
}

// readAllVolumes lists from the API server, because a deletion must not miss a claim that was just created.
func (r *Reconciler) readAllVolumes(ctx context.Context, s *state.State) error {
	if !s.Deleting() {
		return nil
	}
	claims := &corev1.PersistentVolumeClaimList{}
	err := listByRole(ctx, r.Live, s, desired.RoleEtcd, claims)
	for i := range claims.Items {
		s.AllVolumes = append(s.AllVolumes, state.VolumeOf(&claims.Items[i]))
	}
	return err
}

// memberFor returns the member for an object name or peer URL, and adds it to the snapshot if necessary. For a name
// that belongs to no member, it returns a placeholder that is not part of the snapshot.
func memberFor(s *state.State, name string) *state.Member {
	ordinal, ok := s.Names().EtcdOrdinal(name)
	if !ok {
		return &state.Member{}
	}
	i, found := slices.BinarySearchFunc(s.Etcd.Members, ordinal, func(m *state.Member, n int) int { return m.Ordinal - n })
	if !found {
		s.Etcd.Members = slices.Insert(s.Etcd.Members, i, &state.Member{Ordinal: ordinal})
	}
	return s.Etcd.Members[i]
}

func (r *Reconciler) readCanary(ctx context.Context, s *state.State) (err error) {
	s.Etcd.Canary, err = findChild[appsv1.Deployment](ctx, s, s.Names().EtcdCanary(), r.Client)
	if s.Etcd.Canary != nil {
		s.Etcd.CanaryPods, err = listPods(ctx, r.Client, s, desired.RoleEtcdCanary)
	}
	changing := s.Etcd.Canary != nil || s.ControlPlane.Generation != s.ControlPlane.Status.ObservedGeneration
	members := s.MembersWhere(func(m *state.Member) bool { return m.StatefulSet != nil })
	if err != nil || !changing || len(members) != 1 {
		return err
	}
	if claim := members[0].Volume.Claim; claim != nil && claim.Spec.VolumeName != "" {
		key := client.ObjectKey{Name: claim.Spec.VolumeName}
		s.Etcd.PersistentVolume, err = find[corev1.PersistentVolume](ctx, key, r.Live)
	}
	return err
}

func (r *Reconciler) readRestore(ctx context.Context, s *state.State) (err error) {
	if s.AnyMember(func(m *state.Member) bool { return m.Volume.Snapshot != "" }) {
		if s.Backup.RestorePods, err = listPods(ctx, r.Client, s, desired.RoleRestore); err != nil {
			return err
		}
	}
	s.Backup.BucketSecrets = map[string]*corev1.Secret{}
	for _, name := range backup.BucketSecretNames(s) {
		if s.Backup.BucketSecrets[name], err = r.findBucketSecret(ctx, s, name); err != nil {
			return err
		}
	}
	switch restore := backup.RequestedRestore(s); {
	case restore != nil && restore.Target != nil:
		s.Backup.RestoreJob, err = find[batchv1.Job](ctx, named(s, restore.JobName(s)), r.Live)
	case restore == nil && backup.StartsWithData(s) && state.CountReady(s.Etcd.Pods) > 0:
		r.readRecord(ctx, s)
	}
	return err
}

// findBucketSecret returns the Secret that a Job would mount, or nil. On a remote host, that Secret is the copy.
func (r *Reconciler) findBucketSecret(ctx context.Context, s *state.State, name string) (*corev1.Secret, error) {
	if r.host != nil {
		return find[corev1.Secret](ctx, named(s, name), r.host.Live)
	}
	return find[corev1.Secret](ctx, named(s, name), r.Live)
}

func (r *Reconciler) readRecord(ctx context.Context, s *state.State) {
	ca, err := pki.ParseCA(s.StoredPair(pki.EtcdCA))
	if err != nil {
		return // Reported by CertificatesAvailable.
	}
	if s.Backup.Record, s.Backup.RecordErr = r.Members.Record(ctx, r.etcdAccess(s, ca)); s.Backup.RecordErr != nil {
		poll(s, etcdclient.PollInterval)
	}
}

// readCatalog reads the record of backups. A paused control plane also needs it, to report missed backups.
func (r *Reconciler) readCatalog(ctx context.Context, s *state.State) error {
	secret, err := runner.FindCatalog(ctx, r.Client, s.ClusterKey())
	s.Backup.Catalog, s.Backup.CatalogErr = catalog.Read(secret)
	return err
}

// readRestoreRequests reads the K0smotronRestores and their records. A stale record could repeat or cancel a restore,
// so the cache is only used while every request is finished and both copies of the record agree.
func (r *Reconciler) readRestoreRequests(ctx context.Context, s *state.State) (err error) {
	b := &s.Backup
	if b.RestoreRequests, err = listRestores(ctx, r.Client, s.Names()); err != nil {
		return err
	}
	if b.Restores, err = state.RecordedRestores(s.IdentitySecret, s.ControlPlane); err != nil || s.IdentitySecret == nil {
		return err
	}
	unfinished := func(request controlplanev1.K0smotronRestore) bool {
		restore, _ := b.Restores.Find(&request, request.Spec.Snapshot)
		return !slices.Contains(b.Restores, restore)
	}
	if b.Restores.Active().Active() || slices.ContainsFunc(b.RestoreRequests, unfinished) ||
		s.IdentitySecret.Annotations[catalog.ResultAnnotation] != s.Annotation(catalog.ResultAnnotation) {
		var live *corev1.Secret
		live, b.Restores, err = liveRestores(ctx, r.Live, s.Names(), s.ControlPlane)
		s.IdentitySecret = cmp.Or(live, s.IdentitySecret)
	}
	return err
}

func (r *Reconciler) readBackups(ctx context.Context, s *state.State) (err error) {
	if s.IsMoveSource() {
		s.Backup.Pods, err = listPods(ctx, r.Client, s, desired.RoleBackup)
	}
	if err == nil && s.IsMoveSource() && s.K0s.Deployment != nil {
		s.Backup.MoveJob, err = find[batchv1.Job](ctx, named(s, backup.MoveJobName(s)), r.Live)
	}
	return err
}

func (r *Reconciler) etcdAccess(s *state.State, ca pki.CA) etcdclient.Access {
	access := etcdclient.Access{Addresses: map[string]string{}, CA: ca, Dial: r.host.etcdDialer(s)}
	port := strconv.Itoa(etcd.ClientPort)
	for _, pod := range s.Etcd.Pods {
		// The pod of a leader whose kubelet has failed is not ready, but only the leader can transfer the leadership.
		isLeader := func(m etcd.Member) bool { return m.Leader && m.Name == pod.Name }
		if state.PodReady(&pod) || pod.Status.PodIP != "" && slices.ContainsFunc(s.Probe.Etcd.Members, isLeader) {
			host := net.JoinHostPort(s.Names().EtcdMemberHost(pod.Name), port)
			access.Addresses[host] = net.JoinHostPort(pod.Status.PodIP, port)
		}
	}
	return access
}
