// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate/planner"
)

// ErrBlocked reports that the printed plan has blockers.
var ErrBlocked = errors.New(
	"the migration has not started; resolve all blockers first, because the clusters share the CRDs",
)

// Plan prints the plan. It only reads from the management cluster.
func (m *Migration) Plan(ctx context.Context, components planner.Objects) error {
	err := m.replan(ctx, components)
	if err == nil {
		m.printPlan()
	}
	return err
}

// replan plans from the current objects. It prints the plan only if it is blocked.
func (m *Migration) replan(ctx context.Context, components planner.Objects) error {
	if len(components) == 0 {
		return errors.New("--components is required; create the files with clusterctl generate provider")
	}
	installation, err := m.observeInstallation(ctx)
	if err != nil {
		return err
	}
	clusters, err := m.observeClusters(ctx)
	if err != nil {
		return err
	}
	objects := slices.Concat(installation, clusters)
	for _, object := range objects {
		object.SetManagedFields(nil)
	}
	m.plan = planner.New(planner.Input{Objects: objects, Components: components})
	if m.plan.Validate(ctx); m.plan.Blocked() {
		m.printPlan()
		return ErrBlocked
	}
	return nil
}

func (m *Migration) observeInstallation(ctx context.Context) (planner.Objects, error) {
	objects, err := m.list(ctx, []planner.Kind{
		planner.MutatingWebhooks, planner.ValidatingWebhooks, planner.Provider, planner.ExtensionConfig,
	})
	add := func(kind planner.Kind, options ...client.ListOption) {
		if err == nil {
			var found planner.Objects
			found, err = m.list(ctx, []planner.Kind{kind}, options...)
			objects = append(objects, found.Where(func(o planner.Object) bool { return objects.Like(o) == nil })...)
		}
	}
	for _, name := range planner.CRDNames() {
		add(planner.CRD, client.MatchingFields{"metadata.name": name})
	}
	services := planner.WebhookServices(objects)
	for _, service := range services {
		namespace := client.InNamespace(service.GetNamespace())
		add(planner.Service, namespace, client.MatchingFields{"metadata.name": service.GetName()})
		add(planner.Deployment, namespace)
	}
	if err == nil && len(services) == 0 {
		err = errors.New("this management cluster does not run v2 of k0sproject's k0smotron; check --context, or upgrade " +
			"it first. To resume a migration, run apply with its --dir")
	}
	return objects, err
}

func (m *Migration) observeClusters(ctx context.Context) (planner.Objects, error) {
	objects, err := m.list(ctx,
		append(planner.UpstreamKinds(), planner.CAPICluster, planner.ClusterClass, planner.Machine, planner.HealthCheck))
	if err != nil {
		return nil, err
	}
	seen, clusters := map[string]bool{}, objects.Of(planner.CAPICluster, planner.UpstreamCluster)
	for _, object := range objects.Where(planner.IsUpstreamKind) {
		namespace := object.GetNamespace()
		if seen[namespace] {
			continue
		}
		seen[namespace] = true
		children, err := m.list(ctx, []planner.Kind{
			planner.Secret, planner.ConfigMap, planner.Service, planner.StatefulSet, planner.CronJob, planner.Claim,
		}, client.InNamespace(namespace))
		if err != nil {
			return nil, err
		}
		owners := clusters.Where(func(o planner.Object) bool { return o.GetNamespace() == namespace })
		objects = append(objects, children.Where(func(o planner.Object) bool { return planner.Relevant(o, owners) })...)
	}
	return objects, nil
}

func (m *Migration) printPlan() {
	number := 0
	printSteps := func(steps []step, findings planner.Findings) {
		for _, s := range steps {
			number++
			m.printf("  %2d. %s", number, s.title)
		}
		for _, finding := range findings {
			m.printf("  %s", withSeverity(finding))
		}
		m.printf("")
	}
	m.printf("Management cluster\n  Backup: apply saves the objects and keys in --dir")
	printSteps(m.sharedSteps(), m.plan.Findings)
	for _, c := range m.plan.Clusters {
		kind, downtime, backup := summarize(c)
		m.printf("Cluster %s (%s)\n  API downtime: %s\n  Backup: %s", c, kind, downtime, backup)
		printSteps(m.clusterSteps(c), c.Findings)
	}
}

func summarize(c *planner.Cluster) (kind, downtime, backup string) {
	switch {
	case c.HasEtcd():
		return "hosted, etcd", "about one minute, plus the time to attach volumes and copy the database twice",
			fmt.Sprintf("apply saves an etcd snapshot in a new PersistentVolumeClaim %s of %s", c.SnapshotName(),
				c.SnapshotClaim().Spec.Resources.Requests.Storage())
	case c.Hosted != nil && c.Hosted.K0s != nil:
		return "hosted, kine", "about one minute",
			"the data stays in its database; back it up first, for example with pg_dump or mysqldump"
	case c.ControlPlane == nil:
		return "workers only", "none", "not needed, because another provider manages the control plane"
	case planner.KindOf(c.ControlPlane) == planner.MachinesControlPlane:
		return "on Machines", "none", "the data stays in place; first run `k0s backup --save-path DIR` on a controller and " +
			"copy the archive. Back up an external datastore with its own tools"
	}
	return "hosted", "unknown until the blockers are resolved", "unknown until the blockers are resolved"
}
