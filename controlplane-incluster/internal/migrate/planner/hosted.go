// SPDX-License-Identifier: Apache-2.0

package planner

import (
	"cmp"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate/convert"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

const etcdServerSuffix = "-etcd-server"

// Hosted contains upstream's objects for a hosted control plane.
type Hosted struct {
	Service Object
	// K0s and Etcd are StatefulSets. Etcd is nil with kine.
	K0s, Etcd Object
	// Claims are the volumes of Etcd.
	Claims Objects
	// EtcdServer contains the Secret whose name the provider uses for other content, if it exists.
	EtcdServer Objects

	// dataSource is the URL of the kine database.
	dataSource string
	// etcdPod is the pod that the provider will run for etcd.
	etcdPod corev1.PodTemplateSpec
}

func (p *Plan) planStandalone(source Object) {
	c := &Cluster{Namespace: source.GetNamespace(), Name: source.GetName()}
	p.Clusters = append(p.Clusters, c)
	p.edit(source)
	converted, findings := convert.Live(source.DeepCopy())
	c.Findings = findings
	for _, object := range converted {
		if p.Objects.Like(object) != nil {
			c.Findings.blockf(object, "the k0smotron.io Cluster needs this name; delete one of the two clusters, after "+
				"moving its workloads")
		}
		object.SetFinalizers(nil)
		if KindOf(object) == CAPICluster {
			Set(object, true, "spec", "paused")
		}
	}
	p.create(&c.Findings, converted...)
	c.ControlPlane = converted[0]
	p.checkLeftovers(c)
	p.planHosted(c, source)
}

func (p *Plan) planHosted(c *Cluster, source Object) {
	c.Hosted = &Hosted{}
	delete(c.ControlPlane.Object, "status")
	// The provider must not take over the Service early, even if a user or a tool unpauses the Cluster.
	Set(c.ControlPlane, Command, "metadata", "annotations", clusterv1.PausedAnnotation)
	// Without its manager, the k0smotron.io Cluster would block the deletion of its owner and its namespace.
	removeFinalizers(p.edit(source))
	p.edit(source).SetOwnerReferences(nil)
	if !checkSupported(c, source) || !p.planWorkloads(c, source) {
		return
	}
	for _, secret := range p.keys(c) {
		p.planKey(c, p.edit(secret))
	}
	p.planService(c, source)
	if c.Hosted.Etcd != nil {
		p.planEtcd(c)
	} else if !c.Findings.Blocked() {
		p.planDatabase(c)
	}
	if !c.Findings.Blocked() {
		p.checkRendering(c)
	}
}

// planKey adds the Cluster as an owner, because the paused provider cannot protect a Secret from the deletion of the
// control plane object.
func (p *Plan) planKey(c *Cluster, secret Object) {
	Set(secret, c.Name, "metadata", "labels", clusterv1.ClusterNameLabel)
	cluster := p.Objects.Find(CAPICluster, c.Namespace, c.Name)
	if cluster != nil && hasUpstreamOwner(secret) && len(Objects{secret}.OwnedBy(cluster)) == 0 {
		secret.SetOwnerReferences(append(secret.GetOwnerReferences(), metav1.OwnerReference{
			APIVersion: cluster.GetAPIVersion(), Kind: cluster.GetKind(), Name: c.Name, UID: cluster.GetUID(),
		}))
	}
}

func checkSupported(c *Cluster, source Object) bool {
	const fix = "; create a new cluster and move the workloads, or delete this one"
	switch {
	case source.GetDeletionTimestamp() != nil:
		c.Findings.blockf(source, "it is being deleted; wait for the deletion to finish")
	case Text(source, "spec", "ingress", "apiHost") != "":
		c.Findings.blockf(source, "spec.ingress cannot be migrated, because the workers run another proxy"+fix)
	case Text(source, "spec", "remoteHostCluster", "kubeconfigRef", "name") != "":
		c.Findings.blockf(source, "spec.remoteHostCluster cannot be migrated, because the keys are on the remote host"+fix)
	case Text(source, "spec", "storage", "type") == "nats":
		c.Findings.blockf(source, "spec.storage.type nats cannot be migrated, because the data is in the k0s pods"+fix)
	default:
		return true
	}
	return false
}

// planWorkloads finds upstream's workloads by their owner, because long names are hashed.
func (p *Plan) planWorkloads(c *Cluster, source Object) bool {
	h, children := c.Hosted, p.Objects.OwnedBy(source)
	kine := Text(c.ControlPlane, "spec", "storage", "type") == string(controlplanev1.StorageTypeKine)
	for _, set := range children.Of(StatefulSet) {
		checkReady(c, set)
		Set(p.edit(set), map[string]any{"whenDeleted": "Retain", "whenScaled": "Retain"},
			"spec", "persistentVolumeClaimRetentionPolicy")
		if Text(set, "spec", "selector", "matchLabels", "component") != "etcd" {
			h.K0s = set
		} else if !kine {
			h.Etcd = set
		}
	}
	for _, defragmentation := range children.Of(CronJob) {
		Set(p.edit(defragmentation), true, "spec", "suspend")
	}
	// Upstream does not delete the Service of a previous type.
	kind := cmp.Or(Text(source, "spec", "service", "type"), string(corev1.ServiceTypeClusterIP))
	for _, service := range children.Of(Service) {
		if Text(service, "spec", "type") == kind &&
			desired.PortNamed(As[corev1.Service](service), desired.PortAPI).Port != 0 {
			h.Service = service
		}
	}
	complete := h.K0s != nil && h.Service != nil && (kine || h.Etcd != nil)
	if !complete {
		c.Findings.blockf(source, "its Service or a StatefulSet is missing; wait until the cluster is available")
	}
	return complete
}

func checkReady(c *Cluster, set Object) {
	ready, updated := Number(set, "status", "readyReplicas"), Number(set, "status", "updatedReplicas")
	if replicas := Number(set, "spec", "replicas"); replicas == 0 || ready != replicas || updated != replicas {
		c.Findings.blockf(set, "%d of %d pods are ready and %d are up to date; wait for the rollout, or repair the pods",
			ready, replicas, updated)
	}
}

// planService prepares the Service for adoption. It selects upstream's pods until the Cluster is unpaused.
func (p *Plan) planService(c *Cluster, source Object) {
	service := p.edit(c.Hosted.Service)
	service.SetLabels(labels.Merge(service.GetLabels(), desired.Names{Cluster: c.Name}.Selector(desired.RoleAPI)))
	// Clear the field managers, or the provider could never remove a port.
	Set(service, []any{map[string]any{}}, "metadata", "managedFields")
	Set(c.ControlPlane, service.GetName(), "spec", "service", "name")

	// Upstream copies the address of the Service into the spec. The provider only protects it if the field is unset.
	address, own := Text(source, "spec", "externalAddress"), desired.ServiceAddresses(As[corev1.Service](service))
	unstructured.RemoveNestedField(c.ControlPlane.Object, "spec", "externalAddress")
	if address != "" && slices.Index(own, address) != 0 {
		Set(c.ControlPlane, address, "spec", "externalAddress")
	}

	// Kubeconfigs in the management cluster may use these names, which upstream adds to the serving certificate.
	path := []string{"spec", "k0sConfig", "spec", "api", "sans"}
	sans, _, _ := unstructured.NestedStringSlice(c.ControlPlane.Object, path...)
	qualified := service.GetName() + "." + c.Namespace + ".svc.cluster.local"
	for _, name := range append(As[corev1.Service](service).Spec.ClusterIPs, qualified) {
		if !slices.Contains(sans, name) {
			sans = append(sans, name)
		}
	}
	_ = unstructured.SetNestedStringSlice(c.ControlPlane.Object, sans, path...)
}

func (p *Plan) planEtcd(c *Cluster) {
	h := c.Hosted
	if secret := p.Objects.Find(Secret, c.Namespace, c.Name+etcdServerSuffix); secret != nil {
		h.EtcdServer = Objects{secret}
	}
	for ordinal := range Number(h.Etcd, "spec", "replicas") {
		name := Claim.New(c.Namespace, fmt.Sprintf("etcd-data-%s-%d", h.Etcd.GetName(), ordinal))
		if claim := p.Objects.Like(name); claim != nil && claim.GetDeletionTimestamp() == nil {
			h.Claims = append(h.Claims, claim)
		} else {
			c.Findings.blockf(name, "it is missing or being deleted, so stopping etcd would lose its data; replace the member")
		}
	}
	// An older etcd could not read the snapshot.
	for _, container := range As[appsv1.StatefulSet](h.Etcd).Spec.Template.Spec.Containers {
		if container.Name == "etcd" {
			Set(c.ControlPlane, container.Image, "spec", "storage", "etcd", "image")
		}
	}
	if members := Number(h.Etcd, "spec", "replicas"); members > 1 {
		Set(c.ControlPlane, members, "spec", "storage", "etcd", "replicas")
	}
	Set(c.ControlPlane, map[string]any{
		"claimName": c.SnapshotName(), "snapshot": FinalSnapshot,
		"newerSnapshots": string(controlplanev1.NewerSnapshotsIgnore),
	}, "spec", "restoreFrom")
}

// planDatabase permits the provider to take over the database, unless another cluster has claimed it.
func (p *Plan) planDatabase(c *Cluster) {
	name := Secret.New(c.Namespace, Text(c.ControlPlane, "spec", "storage", "kine", "dataSourceSecretName"))
	secret := cmp.Or(p.Created.Like(name), p.Objects.Like(name), name)
	url := dataSource(secret)
	if url == "" {
		c.Findings.blockf(secret, "the key %s is missing; set it to the URL of the cluster's database",
			controlplanev1.KineDataSourceKey)
	} else if err := k0sconfig.CheckShared(url); err != nil {
		c.Findings.blockf(secret, "%v", err)
	}
	c.Hosted.dataSource = url
	token := instance.AdoptionToken(instance.Hash(k0sconfig.Database(url)), "")
	Set(c.ControlPlane, token, "metadata", "annotations", controlplanev1.AdoptDatabaseAnnotation)
}

func dataSource(object Object) string {
	const key = controlplanev1.KineDataSourceKey
	secret := As[corev1.Secret](object)
	return cmp.Or(secret.StringData[key], string(secret.Data[key]))
}
