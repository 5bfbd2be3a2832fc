// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/host"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/faults"
)

var controlPlaneKey = client.ObjectKey{Namespace: "faults", Name: testenv.ClusterName}

// site is a management cluster.
type site struct {
	client.Client

	name string
}

func sitesOf(environment faults.Environment) []site {
	sites := []site{{environment.Management, "source"}}
	if environment.Workload != nil {
		sites = append(sites, site{environment.Workload, "target"})
	}
	return sites
}

func controlPlaneIn(ctx context.Context, at site) (*controlplanev1.K0smotronControlPlane, error) {
	controlPlane := &controlplanev1.K0smotronControlPlane{}
	return controlPlane, at.Get(ctx, controlPlaneKey, controlPlane)
}

// ledger tracks the writes of a simulated client. The content of a volume or snapshot is its number of writes.
type ledger struct {
	// acknowledged is the number of writes that must not be lost.
	acknowledged int
	// volumes is keyed by site and claim name, and snapshots by snapshot name.
	volumes, snapshots map[string]int
	// members is etcd's member list at each site.
	members map[string][]etcd.Member
	// servingSite is the site that received the last write.
	servingSite string
}

func newLedger() ledger {
	return ledger{volumes: map[string]int{}, snapshots: map[string]int{}, members: map[string][]etcd.Member{}}
}

// run simulates the pods and the backup and restore Jobs of one site.
func (l *ledger) run(ctx context.Context, at site) error {
	names := desired.Names{Namespace: controlPlaneKey.Namespace, Cluster: controlPlaneKey.Name}
	claims := &corev1.PersistentVolumeClaimList{}
	if err := at.List(ctx, claims); err != nil {
		return err
	}
	maps.DeleteFunc(l.volumes, func(volume string, _ int) bool { // A recreated claim is empty.
		claim, local := strings.CutPrefix(volume, at.name+"/")
		return local && !slices.ContainsFunc(claims.Items, func(c corev1.PersistentVolumeClaim) bool {
			return c.Name == claim
		})
	})
	canStart := func(pod *corev1.Pod) bool { return l.canStart(ctx, at, pod) }
	if err := (host.Host{Client: at, Names: names, Address: address, CanStart: canStart}).Sync(ctx); err != nil {
		return err
	}
	pods, err := readyPods(ctx, at, desired.RoleEtcd)
	l.members[at.name] = nil
	for _, pod := range pods {
		if _, hasData := l.volumes[volumeOf(at, pod)]; !hasData {
			continue // The fake client does not garbage collect pods.
		}
		ordinal, _ := names.EtcdOrdinal(pod)
		l.members[at.name] = append(l.members[at.name], etcd.Member{
			ID: uint64(ordinal) + 1, Name: pod, PeerURL: etcd.URL(names.EtcdMemberHost(pod), etcd.PeerPort), Leader: true,
		})
	}
	if err != nil {
		return err
	}
	return l.runJobs(ctx, at)
}

// canStart reports whether an etcd pod has data or may start empty, and whether a k0s pod can reach etcd.
func (l *ledger) canStart(ctx context.Context, at site, pod *corev1.Pod) bool {
	if pod.Labels[contract.RoleLabel] != string(desired.RoleEtcd) {
		return len(l.members[at.name]) > 0
	}
	volume, identity := volumeOf(at, pod.Name), &corev1.Secret{}
	if _, hasData := l.volumes[volume]; hasData {
		return true
	}
	name := desired.Names{Cluster: controlPlaneKey.Name}.Identity()
	err := at.Get(ctx, client.ObjectKey{Namespace: pod.Namespace, Name: name}, identity)
	if err != nil || len(identity.Data[desired.KeyStorage]) > 0 {
		return false
	}
	l.volumes[volume] = 0
	return true
}

func volumeOf(at site, pod string) string { return at.name + "/data-" + pod }

func readyPods(ctx context.Context, at site, role desired.Role) ([]string, error) {
	pods := &corev1.PodList{}
	err := at.List(ctx, pods, client.MatchingLabels{contract.RoleLabel: string(role)})
	var ready []string
	for i := range pods.Items {
		conditions := pods.Items[i].Status.Conditions
		if len(conditions) > 0 && conditions[0].Status == corev1.ConditionTrue {
			ready = append(ready, pods.Items[i].Name)
		}
	}
	return ready, err
}

// write verifies that at most one site is serving and that it has all acknowledged writes, and then adds one write.
func (l *ledger) write(ctx context.Context, sites []site) error {
	var serving []site
	for _, at := range sites {
		pods, err := readyPods(ctx, at, desired.RoleControlPlane)
		if err != nil {
			return err
		}
		if len(pods) > 0 && len(l.members[at.name]) > 0 {
			serving = append(serving, at)
		}
	}
	if len(serving) > 1 {
		return errors.New("both sites are serving")
	}
	for _, at := range serving {
		for _, member := range l.members[at.name] {
			volume := volumeOf(at, member.Name)
			if writes := l.volumes[volume]; writes != l.acknowledged {
				return fmt.Errorf("%s has %d of %d writes", volume, writes, l.acknowledged)
			}
			l.volumes[volume]++
		}
		l.servingSite = at.name
		l.acknowledged++
	}
	return nil
}

func (l *ledger) runJobs(ctx context.Context, at site) error {
	list := &batchv1.JobList{}
	if err := at.List(ctx, list); err != nil {
		return err
	}
	for i := range list.Items {
		job, run := &list.Items[i], l.restore
		if job.Labels[contract.RoleLabel] == string(desired.RoleBackup) {
			run = l.backUp
		}
		if job.Status.Succeeded > 0 {
			continue
		}
		if done, err := run(ctx, at, job); err != nil || !done {
			return err
		}
		job.Status.Succeeded = 1
		if err := at.Status().Update(ctx, job); err != nil {
			return err
		}
	}
	return nil
}

func (l *ledger) backUp(ctx context.Context, at site, job *batchv1.Job) (bool, error) {
	if len(l.members[at.name]) == 0 {
		return false, nil
	}
	pod := listingPod(job, slices.Sorted(maps.Keys(l.snapshots)))
	if !isCheck(job) {
		name := snapshotDir(job) + "/" + snapshots.Name(testenv.Now, int64(len(l.snapshots)))
		l.snapshots[name] = l.volumes[volumeOf(at, l.members[at.name][0].Name)]
		pod = verifiedPod(job, name)
	}
	status := pod.Status
	if err := at.Create(ctx, pod); err != nil {
		return false, err
	}
	pod.Status = status
	return true, at.Status().Update(ctx, pod)
}

// verifiedPod returns the pod of a successful backup Job.
func verifiedPod(job *batchv1.Job, snapshot string) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: job.Namespace, Name: job.Name, Labels: maps.Clone(job.Spec.Template.Labels),
		Annotations: job.Spec.Template.Annotations,
	}, Spec: *job.Spec.Template.Spec.DeepCopy()}
	pod.Labels[batchv1.JobNameLabel] = job.Name
	for _, name := range []string{steps.ContainerSnapshot, steps.ContainerUpload, steps.ContainerVerify, steps.ContainerMarkVerified} {
		pod.Status.InitContainerStatuses = append(pod.Status.InitContainerStatuses, corev1.ContainerStatus{
			Name: name, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
				Message: `{"v":1,"name":"` + snapshot + `","size":1}`, FinishedAt: metav1.NewTime(testenv.Now),
			}},
		})
	}
	return pod
}

// restore simulates a restore Job. It fails if the target volume already has data.
func (l *ledger) restore(_ context.Context, at site, job *batchv1.Job) (bool, error) {
	pod, snapshot := job.Spec.Template.Spec, ""
	for _, arg := range pod.Containers[0].Args {
		if name, found := strings.CutPrefix(arg, "--snapshot="); found {
			snapshot = name
		}
	}
	writes, exists := l.snapshots[snapshot]
	if !exists {
		return false, fmt.Errorf("snapshot %q does not exist", snapshot)
	}
	for _, volume := range pod.Volumes {
		if volume.Name != "data" {
			continue
		}
		name := at.name + "/" + volume.PersistentVolumeClaim.ClaimName
		if _, hasData := l.volumes[name]; hasData {
			return false, fmt.Errorf("volume %s has data already", name)
		}
		l.volumes[name] = writes
	}
	return true, nil
}
