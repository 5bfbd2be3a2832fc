// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate/planner"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// stepRollback is the first step of a rollback.
const stepRollback = "rollback/pause"

// Rollback returns all clusters to upstream. discardWrites lists the clusters, as namespace/name, whose new etcd may be
// deleted.
func (m *Migration) Rollback(ctx context.Context, discardWrites []string) error {
	lock, err := m.lock()
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := m.load(ctx); err != nil {
		return err
	}
	if m.plan == nil {
		m.printf("No migration has started in %s, so nothing was reverted.", m.Dir)
		return nil
	}
	if err := m.checkRollback(ctx, discardWrites); err != nil {
		return err
	}
	if err := m.run(ctx, m.rollbackSteps()); err != nil {
		return fmt.Errorf("%w\nRun rollback with the same --dir to resume", err)
	}
	m.printf("The rollback is complete. Replace the hosted kubeconfigs that you fetched after the migration.")
	for _, name := range m.divergedClusters() {
		m.printf("Reboot the workers of %s, because their caches are newer than the old etcd.", name)
	}
	return nil
}

// divergedClusters returns the clusters whose new etcd may have accepted writes.
func (m *Migration) divergedClusters() []string {
	var names []string
	for _, c := range m.plan.Clusters {
		if c.HasEtcd() && m.hasStarted(stepStart(c)) {
			names = append(names, c.String())
		}
	}
	return names
}

func (m *Migration) checkRollback(ctx context.Context, discardWrites []string) error {
	if m.hasStarted(stepConvert) {
		if err := m.each(ctx, m.plan.OldData(), m.checkOldData); err != nil {
			return fmt.Errorf("cannot roll back: %w", err)
		}
	}
	if m.progress.Steps[stepRollback] == done || !m.hasStarted(stepInstall) {
		return nil
	}
	live, err := m.list(ctx, append(planner.UpstreamKinds(), planner.Machine))
	if err != nil {
		return err
	}
	if err := m.plan.CheckRevertible(live); err != nil {
		return fmt.Errorf("cannot roll back: %w", err)
	}
	if err := m.noteEarlyStarts(ctx); err != nil {
		return err
	}
	diverged := m.divergedClusters()
	if slices.ContainsFunc(diverged, func(name string) bool { return !slices.Contains(discardWrites, name) }) {
		return fmt.Errorf("a rollback deletes the new etcd volumes of %[1]s and loses every write since the migration; "+
			"to accept that, back up these clusters and add --discard-writes=%[1]s", strings.Join(diverged, ","))
	}
	return nil
}

func (m *Migration) checkOldData(ctx context.Context, saved planner.Object) error {
	live, err := m.get(ctx, saved)
	if apierrors.IsNotFound(err) {
		live = nil
	} else if err != nil {
		return err
	}
	if err := planner.CheckOldData(saved, live); err != nil {
		return permanentError{err}
	}
	return nil
}

// noteEarlyStarts treats a control plane that a user has unpaused like one that the migration has started.
func (m *Migration) noteEarlyStarts(ctx context.Context) error {
	for _, c := range m.plan.Clusters {
		running, err := m.providerStarted(ctx, c)
		if err != nil {
			return err
		}
		if running {
			m.progress.Steps[stepStart(c)] = started
		}
	}
	return nil
}

// rollbackSteps reverts only the steps that have started.
func (m *Migration) rollbackSteps() []step {
	var steps []step
	add := func(after string, s step) {
		if m.hasStarted(after) {
			steps = append(steps, s)
		}
	}
	add(stepPause, step{stepRollback, "Pause the Clusters", m.setPaused("true", m.plan.Clusters...)})
	add(stepInstall, step{"rollback/uninstall", "Uninstall the new providers", m.uninstall})
	add(stepInstall, step{"rollback/relax-crds", "Remove the schemas from the CRDs", m.relaxCRDs})
	for _, c := range m.plan.Clusters {
		add(stepStart(c), step{
			"rollback/stop/" + c.String(), "Delete the new objects of " + c.String(),
			func(ctx context.Context) error { return m.deleteChildren(ctx, c) },
		})
	}
	add(stepConvert, step{"rollback/objects", "Restore the objects and start the old control planes", m.restoreObjects})
	add(stepRelax, step{"rollback/crds", "Restore the CRDs", func(ctx context.Context) error {
		return m.each(ctx, m.plan.Upstream.CRDs, m.put)
	}})
	// Upstream does not notice that a Cluster is unpaused, so its managers start last.
	add(stepPause, step{"rollback/unpause", "Unpause the Clusters", m.setPaused("null", m.plan.Clusters...)})
	add(stepStopUpstream, step{"rollback/start-upstream", "Start k0sproject's managers", m.startUpstream})
	return steps
}

// uninstall keeps the namespaces, which may contain the user's objects.
func (m *Migration) uninstall(ctx context.Context) error {
	objects := m.plan.Providers().Where(func(o planner.Object) bool { return planner.KindOf(o) != planner.Namespace })
	if err := m.each(ctx, objects.Of(planner.Deployment), m.remove, m.checkStopped); err != nil {
		return err
	}
	return m.each(ctx, objects, m.remove)
}

// deleteChildren deletes the objects that the providers have created for a control plane. A later migration would
// prefer a remaining volume or identity to its snapshot.
func (m *Migration) deleteChildren(ctx context.Context, c *planner.Cluster) error {
	isChild := func(object planner.Object) bool {
		name := object.GetName()
		saved := m.plan.Objects.Like(object)
		return (saved == nil || c.Hosted != nil && slices.Contains(c.Hosted.EtcdServer, saved)) &&
			(object.GetLabels()[contract.RoleLabel] != "" ||
				name == contract.JoinInfoName(c.Name) || name == contract.RecoverySecretName(c.Name))
	}
	for _, kind := range []planner.Kind{
		planner.Deployment, "ReplicaSet.v1.apps", planner.StatefulSet, planner.Job, planner.Pod, planner.Service,
		"PodDisruptionBudget.v1.policy", "NetworkPolicy.v1.networking.k8s.io", planner.Secret, planner.Claim,
	} {
		objects, err := m.list(ctx, []planner.Kind{kind}, client.InNamespace(c.Namespace),
			client.MatchingLabels(contract.ClusterLabels(c.Name)))
		if err != nil {
			return err
		}
		if err := m.each(ctx, objects.Where(isChild), m.remove, m.removeFinalizers, m.checkDeleted); err != nil {
			return err
		}
	}
	return nil
}

func (m *Migration) restoreObjects(ctx context.Context) error {
	var deleted planner.Objects
	for _, c := range m.plan.Clusters {
		if c.HasEtcd() {
			deleted = append(deleted, c.Hosted.EtcdServer...)
		}
	}
	if err := m.each(ctx, deleted, m.put); err != nil {
		return err
	}
	if err := m.each(ctx, originals(m.plan.Changes), m.restore); err != nil {
		return err
	}
	live, err := m.list(ctx, planner.UpstreamKinds())
	if err != nil {
		return err
	}
	newer := live.Where(func(object planner.Object) bool { return m.plan.Objects.Like(object) == nil })
	if err := m.each(ctx, newer, m.removeFinalizers); err != nil {
		return err
	}
	// The Cluster of a standalone control plane no longer owns the keys and the Service.
	if err := m.each(ctx, m.plan.Created, m.removeCreated); err != nil {
		return err
	}
	return m.each(ctx, originals(m.plan.Changes).Of(planner.StatefulSet), m.checkReady)
}

// restore skips objects that were deleted after the migration, such as the configs of replaced workers.
func (m *Migration) restore(ctx context.Context, object planner.Object) error {
	live, err := m.get(ctx, object)
	if err != nil || planner.IsUpstreamKind(object) && live.GetUID() != object.GetUID() {
		return client.IgnoreNotFound(err)
	}
	return m.replace(ctx, object)
}

func (m *Migration) startUpstream(ctx context.Context) error {
	if err := m.each(ctx, m.plan.Upstream.Registrations, m.put); err != nil {
		return err
	}
	return m.each(ctx, originals(m.plan.Upstream.Managers), m.put, m.checkReady)
}
