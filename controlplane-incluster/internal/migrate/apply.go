// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate/planner"
	"github.com/k0smotron/k0smotron/shared/identity"
)

// The IDs of the steps on which a rollback depends.
const (
	stepPause        = "pause"
	stepStopUpstream = "stop-upstream"
	stepRelax        = "relax-crds"
	stepConvert      = "convert"
	stepInstall      = "install"
)

func stepStart(c *planner.Cluster) string { return "start/" + c.String() }

// Apply starts or resumes a migration. A resumed migration uses the components in its backup.
func (m *Migration) Apply(ctx context.Context, components planner.Objects) error {
	if err := os.MkdirAll(m.Dir, 0o700); err != nil {
		return err
	}
	lock, err := m.lock()
	if err != nil {
		return err
	}
	defer lock.Close()
	if err = m.load(ctx); err == nil && m.plan == nil {
		err = m.backUp(ctx, components)
	}
	if err != nil {
		return err
	}
	if m.hasStarted(stepRollback) {
		return fmt.Errorf("%s contains a rollback; run rollback to complete it, then apply with a new --dir", m.Dir)
	}
	steps, selected := m.sharedSteps(), m.selectedClusters()
	if len(selected)+len(m.Skip) != len(m.plan.Clusters) {
		return fmt.Errorf("--skip is %v, but must list some of the clusters %v", m.Skip, m.plan.Clusters)
	}
	for _, c := range selected {
		steps = append(steps, m.clusterSteps(c)...)
	}
	if err := m.run(ctx, steps); err != nil {
		return fmt.Errorf("%w\nRun apply with the same --dir to resume, or rollback to revert", err)
	}
	return m.printResult()
}

func (m *Migration) selectedClusters() []*planner.Cluster {
	return slices.DeleteFunc(slices.Clone(m.plan.Clusters), func(c *planner.Cluster) bool {
		return slices.Contains(m.Skip, c.String())
	})
}

func (m *Migration) printResult() error {
	if len(m.Skip) > 0 {
		m.printf("Skipped %s. Before the cleanup, run apply without --skip.", strings.Join(m.Skip, ", "))
	} else {
		m.printf("The migration is complete. The old volumes and the snapshots are retained.")
	}
	m.printf("Before you resume GitOps, make sure that it neither applies nor prunes the old providers.")
	for _, c := range m.selectedClusters() {
		if additions := c.ManifestAdditions(); len(additions) > 0 {
			text, err := yaml.Marshal(additions)
			if err != nil {
				return err
			}
			m.printf("\nAdd to the converted manifest or a ClusterClass patch of %s:\n%s",
				planner.Describe(c.ControlPlane), strings.TrimSpace(string(text)))
		}
	}
	return nil
}

func (m *Migration) backUp(ctx context.Context, components planner.Objects) error {
	if err := m.Plan(ctx, components); err != nil {
		return err
	}
	for _, c := range m.plan.Clusters {
		if !c.HasEtcd() {
			continue
		}
		m.printf("Saving a snapshot of %s", c)
		size, err := m.snapshot(ctx, c, planner.FirstSnapshot)
		if err := errors.Join(err, c.CheckSize(size)); err != nil {
			return fmt.Errorf("the migration has not started: snapshot of %s: %w", c, err)
		}
	}
	// The objects may have changed during the snapshots.
	if err := m.replan(ctx, components); err != nil {
		return err
	}
	m.printf("Saving %d objects, including private keys, in %s", len(m.plan.Objects), m.Dir)
	return write(m.Dir, backupFormat, m.plan.Input)
}

// sharedSteps replace the providers. The workload clusters keep running.
func (m *Migration) sharedSteps() []step {
	return []step{
		{stepPause, "Pause the Clusters", m.setPaused("true", m.plan.Clusters...)},
		{"storage-version", "Store all objects as " + planner.Version, m.migrateStorage},
		{stepStopUpstream, "Stop k0sproject's managers and remove their webhooks", m.stopUpstream},
		{stepRelax, "Remove the schemas from the CRDs", m.ifUnchanged(m.relaxCRDs)},
		{stepConvert, "Convert the objects in place", m.ifUnchanged(m.convertObjects)},
		{stepInstall, "Install the new CRDs and providers", m.install},
		{"admission", "Check that the providers accept the control planes", m.checkAdmission},
	}
}

func (m *Migration) clusterSteps(c *planner.Cluster) []step {
	name := c.String()
	bind := func(run func(context.Context, *planner.Cluster) error) func(context.Context) error {
		return func(ctx context.Context) error { return run(ctx, c) }
	}
	var steps []step
	start := step{stepStart(c), "Unpause " + name, m.setPaused("null", c)}
	if c.Hosted != nil {
		steps = append(steps, step{"stop/" + name, "Stop the old API servers of " + name, bind(m.stopK0s)})
		start.title, start.run = "Start the new control plane of "+name, bind(m.startHosted)
	}
	if c.HasEtcd() {
		steps = append(steps,
			step{"snapshot/" + name, "Save the final snapshot of " + name, bind(m.saveFinalSnapshot)},
			step{"stop-etcd/" + name, "Stop the old etcd of " + name, bind(m.stopEtcd)})
		start.title += "; from here on, a rollback loses writes"
	}
	if steps = append(steps, start); c.ControlPlane != nil {
		steps = append(steps, step{"verify/" + name, "Wait until " + name + " is available", bind(m.verify)})
	}
	return steps
}

// setPaused sets spec.paused to a JSON value.
func (m *Migration) setPaused(value string, clusters ...*planner.Cluster) func(context.Context) error {
	var objects planner.Objects
	for _, c := range clusters {
		objects = append(objects, planner.CAPICluster.New(c.Namespace, c.Name))
	}
	return func(ctx context.Context) error { return m.each(ctx, objects, m.patch(`{"spec":{"paused":`+value+`}}`)) }
}

// migrateStorage rewrites the objects that are stored as v1beta1, while upstream's webhook can still convert them.
func (m *Migration) migrateStorage(ctx context.Context) error {
	return m.each(ctx, m.plan.Upstream.CRDs, func(ctx context.Context, crd planner.Object) error {
		if len(planner.As[apiextensionsv1.CustomResourceDefinition](crd).Status.StoredVersions) == 1 {
			return nil
		}
		if err := m.each(ctx, m.plan.Objects.Of(planner.DefinedBy(crd)), m.patch("{}")); err != nil {
			return err
		}
		const stored = `{"status":{"storedVersions":["` + planner.Version + `"]}}`
		return m.Client.Status().Patch(ctx, reference(crd), client.RawPatch(types.MergePatchType, []byte(stored)))
	})
}

func originals(changes []planner.Change) planner.Objects {
	var objects planner.Objects
	for _, change := range changes {
		objects = append(objects, change.Before)
	}
	return objects
}

func (m *Migration) stopUpstream(ctx context.Context) error {
	upstream := m.plan.Upstream
	if err := m.change(ctx, upstream.Managers); err != nil {
		return err
	}
	if err := m.each(ctx, originals(upstream.Managers), m.checkReady, m.checkStopped); err != nil {
		return err
	}
	return m.each(ctx, upstream.Registrations, m.remove)
}

// checkUpstreamStopped detects a manager that a GitOps tool has restarted.
func (m *Migration) checkUpstreamStopped(ctx context.Context) error {
	for _, manager := range originals(m.plan.Upstream.Managers) {
		if err := m.checkStopped(ctx, manager); err != nil {
			return fmt.Errorf(
				"%s: %w; if a tool has restarted it, suspend that tool and run rollback",
				planner.Describe(manager),
				err,
			)
		}
	}
	return nil
}

func (m *Migration) ifUnchanged(run func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		var live planner.Objects
		err := m.until(ctx, func() (err error) {
			live, err = m.list(ctx, planner.UpstreamKinds())
			return err
		})
		if err := errors.Join(err, m.checkUpstreamStopped(ctx)); err != nil {
			return err
		}
		if err := m.plan.CheckUnchanged(live); err != nil {
			return fmt.Errorf("%w; run rollback, and start again with a new --dir", err)
		}
		return run(ctx)
	}
}

func (m *Migration) relaxCRDs(ctx context.Context) error {
	return m.each(ctx, m.plan.SharedCRDs(), func(ctx context.Context, crd planner.Object) error {
		return m.put(ctx, planner.Relaxed(crd))
	})
}

func (m *Migration) convertObjects(ctx context.Context) error {
	if err := m.change(ctx, m.plan.Changes); err != nil {
		return err
	}
	return m.each(ctx, m.plan.Created, func(ctx context.Context, object planner.Object) error {
		return m.create(ctx, asNew(object))
	})
}

func (m *Migration) install(ctx context.Context) error {
	if err := m.each(ctx, m.plan.Components.Of(planner.CRD), m.put); err != nil {
		return err
	}
	err := m.each(ctx, m.plan.Providers(), func(ctx context.Context, object planner.Object) error {
		return m.Client.Apply(ctx, client.ApplyConfigurationFromUnstructured(object.DeepCopy()),
			client.FieldOwner(planner.Command), client.ForceOwnership)
	})
	if err != nil {
		return err
	}
	return m.each(ctx, m.plan.Components.Of(planner.Deployment), m.checkReady)
}

// checkAdmission sends each control plane through the webhooks as if it were new, before any downtime. It reads the
// current object, so that the user can fix a rejected field and resume.
func (m *Migration) checkAdmission(ctx context.Context) error {
	var controlPlanes planner.Objects
	for _, c := range m.selectedClusters() {
		if c.ControlPlane != nil {
			controlPlanes = append(controlPlanes, c.ControlPlane)
		}
	}
	return m.each(ctx, controlPlanes, func(ctx context.Context, controlPlane planner.Object) error {
		live, err := m.get(ctx, controlPlane)
		if err != nil {
			return err
		}
		if err = m.Client.Create(ctx, asNew(live), client.DryRunAll); apierrors.IsInvalid(err) {
			return permanentError{err}
		}
		return client.IgnoreAlreadyExists(err) // Admission precedes this error.
	})
}

// verify waits until the provider has identified the cluster and reports it as available.
func (m *Migration) verify(ctx context.Context, c *planner.Cluster) error {
	operations := []operation{func(ctx context.Context, controlPlane planner.Object) error {
		live, err := m.get(ctx, controlPlane)
		if err != nil {
			return err
		}
		available := meta.FindStatusCondition(
			planner.As[withConditions](live).Status.Conditions,
			clusterv1.AvailableCondition,
		)
		switch storage := identity.Annotated(live).Storage; {
		case storage != "" && c.Storage != "" && storage != c.Storage:
			return permanentError{
				fmt.Errorf("it serves other data: kube-system has the UID %s instead of %s", storage, c.Storage),
			}
		case available != nil && available.Status != metav1.ConditionTrue:
			return fmt.Errorf("not available: %s", available.Message)
		case available == nil || storage == "":
			return errors.New("the provider has not reached the cluster yet")
		}
		return nil
	}}
	if c.HasEtcd() { // The snapshot is outdated from now on.
		operations = append(operations, m.patch(`{"spec":{"restoreFrom":null}}`))
	} else if c.Hosted != nil {
		operations = append(operations,
			m.patch(`{"metadata":{"annotations":{"`+controlplanev1.AdoptDatabaseAnnotation+`":null}}}`))
	}
	return m.each(ctx, planner.Objects{c.ControlPlane}, operations...)
}

type withConditions struct {
	Status struct {
		Conditions []metav1.Condition `json:"conditions"`
	} `json:"status"`
}
