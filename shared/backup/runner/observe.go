// SPDX-License-Identifier: Apache-2.0

package runner

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/backup/runs"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/podstatus"
)

// stuckAfter is how long a startup stage may take before Events are searched for the cause.
const stuckAfter = 10 * time.Second

// StartedJobs returns the Jobs that a previous manager has recorded. live must bypass the cache, which may lack that
// manager's last writes.
func StartedJobs(ctx context.Context, live client.Reader, clusters []client.ObjectKey) (started []queue.Job, _ error) {
	for _, key := range clusters {
		// An invalid owner reference must not make the request fail, which would stop the backups of all clusters.
		if len(validation.IsDNS1123Subdomain(key.Name)) > 0 {
			continue
		}
		secret, err := FindCatalog(ctx, live, key)
		if err != nil {
			return nil, err
		}
		if c, err := catalog.Read(secret); err == nil && c.Unfinished().ID != "" {
			started = append(started, c.Slot(key, c.Unfinished()))
		}
	}
	return started, nil
}

// FindCatalog returns the catalog Secret, or nil. It ignores an unrelated Secret with that name, so that it is never
// overwritten.
func FindCatalog(ctx context.Context, reader client.Reader, cluster client.ObjectKey) (*corev1.Secret, error) {
	secret, err := find(ctx, reader, cluster.Namespace, runs.CatalogName(cluster.Name), &corev1.Secret{})
	if secret != nil && secret.Labels[contract.RoleLabel] != runs.Role {
		secret = nil
	}
	return secret, err
}

func (r *Runner) ownCatalog(ctx context.Context, reader client.Reader) (secret *corev1.Secret, err error) {
	if r.Cluster == nil || r.Cluster.Spec.ControlPlaneRef.Kind == r.ControlPlaneKind {
		secret, err = FindCatalog(ctx, reader, r.State.Cluster)
	}
	return secret, err
}

// ReadObjects reads the cluster's backup requests and its catalog Secret from the cache. list is an empty list.
func (r *Runner) ReadObjects(ctx context.Context, list client.ObjectList) error {
	b := r.State
	err := r.Cache.List(ctx, list, client.InNamespace(b.Cluster.Namespace), client.UnsafeDisableDeepCopy)
	items, extractErr := meta.ExtractList(list)
	if err := cmp.Or(err, extractErr); err != nil {
		return fmt.Errorf("listing %ss: %w", b.Kind, err)
	}
	for _, item := range items {
		if object, _ := item.(runs.Object); object.ClusterName() == b.Cluster.Name && object.GetDeletionTimestamp().IsZero() {
			object, _ = object.DeepCopyObject().(runs.Object)
			b.Objects = append(b.Objects, object)
		}
	}
	slices.SortFunc(b.Objects, func(x, y runs.Object) int { return ByAge(x, y) })
	b.CatalogSecret, err = r.ownCatalog(ctx, r.Cache)
	return err
}

// ReadCatalog reads the current catalog, and sets Inactive for the causes that apply to all providers. controlPlane has
// no name if the Cluster has no control plane of this provider.
func (r *Runner) ReadCatalog(ctx context.Context, controlPlane client.Object) (err error) {
	b := r.State
	// A stale catalog could repeat a finished backup or recreate the object of an expired one.
	if b.CatalogSecret, err = r.ownCatalog(ctx, r.Live); err != nil {
		return err
	}
	switch b.Stored, b.CatalogErr = catalog.Read(b.CatalogSecret); {
	case b.CatalogErr != nil:
		b.Inactive = b.CatalogErr.Error()
	case r.Cluster == nil || !r.Cluster.DeletionTimestamp.IsZero():
		b.Inactive = "Cluster " + b.Cluster.Name + " does not exist or is being deleted"
	case controlPlane.GetName() == "":
		b.Inactive = "Cluster " + b.Cluster.Name + " has no " + r.ControlPlaneKind
	case len(contract.PauseCauses(r.Cluster, controlPlane)) > 0:
		b.Inactive = "reconciliation is paused"
	}
	return nil
}

// ReadLocation reads the claim or the Secret that spec.backup references. live reads the cluster in which the Jobs run.
func (r *Runner) ReadLocation(ctx context.Context, live client.Reader) (err error) {
	b, location := r.State, r.State.ControlPlane.Settings
	if location.ClaimName != "" {
		if b.Claim, err = find(
			ctx,
			live,
			b.Cluster.Namespace,
			location.ClaimName,
			&corev1.PersistentVolumeClaim{},
		); b.Claim != nil {
			b.RestorePods, err = r.listPods(ctx, r.Cache, client.MatchingLabels{contract.RoleLabel: runs.RestoreRole})
		}
	}
	if err == nil && location.AgeSecretName() != "" {
		b.Credentials, err = find(ctx, live, b.Cluster.Namespace, location.AgeSecretName(), &corev1.Secret{})
	}
	return err
}

// ReadRun reads the unfinished Job and its pods. An inactive cluster also needs it, to release its slot.
func (r *Runner) ReadRun(ctx context.Context) (err error) {
	b, id := r.State, r.State.Stored.Unfinished().ID
	if id == "" {
		return r.readOrphanedJob(ctx)
	}
	b.Job, err = find(ctx, r.Live, b.Cluster.Namespace, r.JobName(id), &batchv1.Job{})
	if b.Job == nil || b.Stored.Run.ID == "" || b.ControlPlane == nil {
		return err
	}
	reader := r.Cache
	if b.Job.Status.Succeeded+b.Job.Status.Failed > 0 {
		reader = r.Live // The cached pod may not show the result yet.
	}
	pods, err := r.listPods(ctx, reader, r.labels())
	for _, pod := range pods {
		if pod.Labels[batchv1.JobNameLabel] == b.Job.Name {
			pod.Status.Message = cmp.Or(Diagnose(ctx, r.Live, &pod, b.Now), pod.Status.Message)
			b.Pods = append(b.Pods, pod)
		}
	}
	if len(b.Pods) == 0 && b.Now.Sub(b.Job.CreationTimestamp.Time) >= stuckAfter {
		b.JobWarning = Warning(ctx, r.Live, b.Job)
	}
	return err
}

// readOrphanedJob finds the Job of a run that was lost with the catalog.
func (r *Runner) readOrphanedJob(ctx context.Context) error {
	b := r.State
	if b.Stored.Runs > 0 || b.ControlPlane == nil || b.ControlPlane.Idle {
		return nil
	}
	pods, err := r.listPods(ctx, r.Cache, r.labels())
	for _, pod := range pods {
		if name := pod.Labels[batchv1.JobNameLabel]; name != "" && err == nil && b.Job == nil {
			b.Job, err = find(ctx, r.Live, b.Cluster.Namespace, name, &batchv1.Job{})
		}
	}
	if b.Job != nil && !labels.SelectorFromSet(r.labels()).Matches(labels.Set(b.Job.Labels)) {
		b.Job = nil
	}
	return err
}

// listPods returns the matching pods in the namespace, oldest first.
func (r *Runner) listPods(ctx context.Context, from client.Reader, match client.MatchingLabels) ([]corev1.Pod, error) {
	pods := &corev1.PodList{}
	if err := from.List(ctx, pods, client.InNamespace(r.State.Cluster.Namespace), match); err != nil {
		return nil, fmt.Errorf("listing %s pods: %w", match[contract.RoleLabel], err)
	}
	slices.SortFunc(pods.Items, func(a, b corev1.Pod) int { return ByAge(&a, &b) })
	return pods.Items, nil
}

// Diagnose explains why the pod of a Job is waiting for its volumes or an injected container, or returns "".
func Diagnose(ctx context.Context, live client.Reader, pod *corev1.Pod, now time.Time) string {
	sandbox := podstatus.Condition(pod, corev1.PodReadyToStartContainers)
	switch since := sandbox.LastTransitionTime; {
	case pod.Status.Phase != corev1.PodPending || !pod.DeletionTimestamp.IsZero():
		return ""
	case sandbox.Status == corev1.ConditionFalse && !since.IsZero() && now.Sub(since.Time) >= stuckAfter:
		return Warning(ctx, live, pod)
	}
	return steps.InitProblem(pod, now)
}

// Warning returns the message of a pod's most frequent warning Event, which is more stable than the latest one. For a
// workload it returns the latest, because the user may have satisfied the policy that rejected the earlier pods.
func Warning(ctx context.Context, live client.Reader, object client.Object) string {
	const maxEvents = 20 // A namespace user can create any number of large Events.
	warnings := &corev1.EventList{}
	err := live.List(ctx, warnings, client.InNamespace(object.GetNamespace()), client.Limit(maxEvents),
		client.MatchingFields{"involvedObject.uid": string(object.GetUID()), "type": corev1.EventTypeWarning})
	if err != nil || len(warnings.Items) == 0 {
		return ""
	}
	return conditions.Stable(slices.MaxFunc(warnings.Items, func(a, b corev1.Event) int {
		frequency, age := cmp.Compare(a.Count, b.Count), a.LastTimestamp.Compare(b.LastTimestamp.Time)
		if _, isPod := object.(*corev1.Pod); isPod {
			return cmp.Or(frequency, age)
		}
		return cmp.Or(age, frequency)
	}).Message)
}

// ByAge orders objects oldest first.
func ByAge(a, b metav1.Object) int {
	return cmp.Or(a.GetCreationTimestamp().Compare(b.GetCreationTimestamp().Time), cmp.Compare(a.GetName(), b.GetName()))
}

// find returns nil if the object does not exist or cannot be read.
func find[T client.Object](
	ctx context.Context,
	from client.Reader,
	namespace, name string,
	object T,
) (none T, _ error) {
	if err := from.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, object); err != nil {
		return none, client.IgnoreNotFound(fmt.Errorf("getting %s %s: %w", reflect.TypeFor[T]().Elem().Name(), name, err))
	}
	return object, nil
}
