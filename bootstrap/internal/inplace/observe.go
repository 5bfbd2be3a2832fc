// SPDX-License-Identifier: Apache-2.0

package inplace

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/workload"
)

const maxListedPods, maxNamedPods = 100, 5

// Connector returns an uncached client for a workload cluster and a function that closes the connection.
type Connector func(ctx context.Context, cluster *clusterv1.Cluster) (client.Client, func(), error)

// NewConnector returns a Connector that reads <cluster>-kubeconfig. Idle clusters therefore have no connection.
func NewConnector(live client.Reader, options workload.DirectOptions) Connector {
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Node"), meta.RESTScopeRoot)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Pod"), meta.RESTScopeNamespace)
	autopilot.AddKinds(mapper)
	options.Mapper = mapper
	return func(ctx context.Context, cluster *clusterv1.Cluster) (client.Client, func(), error) {
		secret := &corev1.Secret{}
		if err := get(ctx, live, cluster.Namespace, contract.KubeconfigName(cluster.Name), secret); err != nil {
			return nil, nil, err
		}
		direct, err := workload.NewDirect(secret.Data[kubeconfig.SecretKey], options)
		if err != nil {
			return nil, nil, err
		}
		c, err := direct.Client()
		return c, direct.Close, err
	}
}

func get(ctx context.Context, reader client.Reader, namespace, name string, into client.Object) error {
	if err := reader.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, into); err != nil {
		return fmt.Errorf("getting %s: %w", name, err)
	}
	return nil
}

func listMachines(ctx context.Context, cache client.Reader, namespace, cluster string) ([]clusterv1.Machine, error) {
	list := &clusterv1.MachineList{}
	err := cache.List(ctx, list, client.InNamespace(namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: cluster})
	if err != nil {
		return nil, fmt.Errorf("listing Machines: %w", err)
	}
	return list.Items, nil
}

// observeAttempt reads the Plan and the Node. A deleted Node is represented by a Node that is not ready.
func observeAttempt(ctx context.Context, remote client.Reader, machine *clusterv1.Machine) (*state, error) {
	plan, err := autopilot.ReadPlan(ctx, remote)
	if err != nil {
		return nil, err
	}
	node := &corev1.Node{}
	if err := get(ctx, remote, "", machine.Status.NodeRef.Name, node); client.IgnoreNotFound(err) != nil {
		return nil, err
	}
	node.Name = machine.Status.NodeRef.Name
	return &state{record: readRecord(machine), plan: plan, node: node, signal: autopilot.ParseSignal(node)}, nil
}

func (r *Reconciler) observe(
	ctx context.Context, remote client.Reader, cluster *clusterv1.Cluster, machine *clusterv1.Machine,
) (*state, error) {
	s, err := observeAttempt(ctx, remote, machine)
	if err != nil {
		return nil, err
	}
	s.now, s.downloadTimeout = r.Clock.Now().UTC().Truncate(time.Second), r.DownloadTimeout
	s.drainTimeout = time.Duration(ptr.Deref(machine.Spec.Deletion.NodeDrainTimeoutSeconds, 0)) * time.Second
	if err := r.observeRelease(ctx, machine, s); err != nil {
		return nil, err
	}
	switch id, stage := s.attempt(); {
	case id == "" && s.record.Phase == "":
		err = r.observePreflight(ctx, remote, cluster, s)
	case stage == autopilot.Cordoning && s.overdue():
		s.remainingPods, err = remainingPods(ctx, remote, s.node.Name)
	}
	return s, err
}

// observeRelease prefers the current release of the MachineDeployment. Cluster API does not change a Machine until its
// update is complete, so a corrected checksum or a revert would otherwise never reach a worker whose update has failed.
func (r *Reconciler) observeRelease(ctx context.Context, machine *clusterv1.Machine, s *state) error {
	config := &bootstrapv1.K0sWorkerConfig{}
	if err := get(ctx, r.Live, machine.Namespace, machine.Spec.Bootstrap.ConfigRef.Name, config); err != nil {
		return err
	}
	kubelet := s.node.Status.NodeInfo.KubeletVersion
	own, err := newRelease(machine.Spec.Version, config.Spec)
	s.target, s.eligibilityErr = own, cmp.Or(err, own.checkStep(kubelet))

	name, deployment := machine.Labels[clusterv1.MachineDeploymentNameLabel], &clusterv1.MachineDeployment{}
	if name == "" {
		return nil
	}
	if err := get(ctx, r.Live, machine.Namespace, name, deployment); err != nil {
		return client.IgnoreNotFound(err)
	}
	spec, template := deployment.Spec.Template.Spec, &bootstrapv1.K0sWorkerConfigTemplate{}
	if ptr.Deref(deployment.Spec.Paused, false) || !isBootstrapKind(spec.Bootstrap.ConfigRef, templateKind) {
		return nil
	}
	if err := get(ctx, r.Live, machine.Namespace, spec.Bootstrap.ConfigRef.Name, template); err != nil {
		return client.IgnoreNotFound(err)
	}
	latest, err := newRelease(spec.Version, template.Spec.Template.Spec)
	if cmp.Or(err, latest.checkConfig(config.Spec), latest.checkStep(kubelet)) == nil {
		s.target, s.eligibilityErr = latest, nil
		s.diverges, s.converges = latest.digest() != own.digest(), latest.digest() == own.digest()
	}
	return nil
}

// observePreflight reads the information that is needed only to start an attempt.
func (r *Reconciler) observePreflight(
	ctx context.Context, remote client.Reader, cluster *clusterv1.Cluster, s *state,
) error {
	machines, err := listMachines(ctx, r.Cache, cluster.Namespace, cluster.Name)
	if err != nil {
		return err
	}
	s.orphanedPlan = s.plan.Target.Role == autopilot.Workers && !slices.ContainsFunc(machines,
		func(m clusterv1.Machine) bool { return isActive(&m) && m.Status.NodeRef.Name == s.plan.Target.Name })
	if s.controlPlane, err = readControlPlane(ctx, r.Live, cluster); err != nil || s.eligibilityErr != nil {
		return err
	}
	version, arch := s.target.version, autopilot.Arch(s.node)
	s.binary = autopilot.Binary{Version: version, Arch: arch, URL: s.target.spec.BinaryURL(version.Release(), arch)}
	if s.binary.SHA256, s.checksumErr = s.target.spec.BinaryChecksum(arch); s.binary.SHA256 == "" && s.checksumErr == nil {
		s.binary.SHA256, s.checksumErr = r.Checksums.Lookup(ctx, version, arch)
	}
	s.updateConfig, err = autopilot.FindUpdateConfig(ctx, remote)
	return err
}

// remainingPods returns some of the pods that a drain must evict.
func remainingPods(ctx context.Context, remote client.Reader, node string) ([]string, error) {
	pods := &corev1.PodList{}
	err := remote.List(ctx, pods, client.MatchingFields{"spec.nodeName": node}, client.Limit(maxListedPods))
	if err != nil {
		return nil, fmt.Errorf("listing the pods that block the drain: %w", err)
	}
	var names []string
	for _, pod := range pods.Items {
		if owner := metav1.GetControllerOf(&pod); owner == nil || owner.Kind != "DaemonSet" && owner.Kind != "Node" {
			names = append(names, pod.Namespace+"/"+pod.Name)
		}
	}
	return names[:min(len(names), maxNamedPods)], nil
}
