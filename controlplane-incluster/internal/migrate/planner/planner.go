// SPDX-License-Identifier: Apache-2.0

// Package planner computes a migration from the objects of a management cluster that runs k0sproject's k0smotron
// ("upstream"). It performs no I/O and is deterministic, so a resumed migration computes the same plan from its backup.
package planner

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate/convert"
	"github.com/k0smotron/k0smotron/shared/contract"
)

const (
	// Command is the name of the command and of its field manager.
	Command = "k0smotron-migrate"
	// CreatedByLabel has the value [Command] on the objects that a migration adds to a cluster's namespace.
	CreatedByLabel = "app.kubernetes.io/created-by"
)

// Input is the input of [New].
type Input struct {
	// Objects are the objects of the management cluster before the migration.
	Objects Objects `json:"objects"`
	// Components are the objects of the providers to install.
	Components Objects `json:"components"`
}

// Change is an edit that is written while no manager runs.
type Change struct{ Before, After Object }

// Findings are the blockers and notes for one part of a plan.
type Findings []convert.Finding

func (f *Findings) blockf(object Object, format string, args ...any) {
	*f = append(*f, convert.Finding{Object: Describe(object), Message: fmt.Sprintf(format, args...), Blocker: true})
}

// Blocked reports whether any finding is a blocker.
func (f *Findings) Blocked() bool {
	return slices.ContainsFunc(*f, func(finding convert.Finding) bool { return finding.Blocker })
}

// Cluster is the part of a plan that concerns one workload cluster.
type Cluster struct {
	Namespace, Name string
	// ControlPlane is the converted control plane. It is nil if the cluster only uses the bootstrap provider.
	ControlPlane Object
	// Hosted is nil unless the control plane is hosted.
	Hosted *Hosted
	// Storage is the UID of the kube-system namespace, if upstream has recorded it.
	Storage  string
	Findings Findings
}

// String returns the namespace and name.
func (c *Cluster) String() string { return c.Namespace + "/" + c.Name }

// Contains reports whether an object has the namespace and the label of the cluster.
func (c *Cluster) Contains(object Object) bool {
	return object.GetNamespace() == c.Namespace && object.GetLabels()[clusterv1.ClusterNameLabel] == c.Name
}

// ManifestAdditions returns the values of the control plane that come from the running cluster, so that converting a
// manifest cannot add them.
func (c *Cluster) ManifestAdditions() map[string]any {
	additions := map[string]any{}
	if c.ControlPlane == nil {
		return additions
	}
	for _, path := range []string{
		"spec.service.name", "spec.externalAddress", "spec.k0sConfig.spec.api.sans", "spec.storage.etcd.image",
		"spec.storage.etcd.replicas", "spec.k0sConfigSpec.k0s.spec.storage.etcd.extraArgs.max-learners",
	} {
		fields := strings.Split(path, ".")
		if value, found, _ := unstructured.NestedFieldNoCopy(c.ControlPlane.Object, fields...); found {
			_ = unstructured.SetNestedField(additions, value, fields...)
		}
	}
	return additions
}

// Plan describes a migration. Only its findings are complete if it is blocked.
type Plan struct {
	Input

	Upstream Installation
	Clusters []*Cluster
	Changes  []Change
	// Created are the objects that have no counterpart under upstream.
	Created Objects
	// Findings concern the management cluster and the objects that belong to no single cluster.
	Findings Findings

	edited  map[Object]Object
	schemas map[Kind]*validator
}

// New plans a migration. Call [Plan.Validate] before starting it.
func New(in Input) *Plan {
	p := &Plan{Input: in, edited: map[Object]Object{}, schemas: map[Kind]*validator{}}
	p.planInstallation()
	for _, cluster := range in.Objects.Of(CAPICluster) {
		p.planCluster(cluster)
	}
	for _, source := range in.Objects.Of(UpstreamCluster) {
		if p.edited[source] == nil {
			p.planStandalone(source)
		}
	}
	for _, object := range in.Objects {
		switch kind := KindOf(object); {
		case p.edited[object] != nil:
		case kind == HostedControlPlane || kind == MachinesControlPlane:
			p.Findings.blockf(object, "no Cluster refers to this control plane; create its Cluster, or delete it")
		case kind == ClusterClass || kind == HealthCheck:
			p.convertReferences(object)
		case IsUpstreamKind(object):
			p.convert(p.findingsFor(object), object)
		case kind == Secret && hasUpstreamOwner(object) && !ownedByUpstreamCluster(object):
			p.edit(object)
		}
	}
	for _, change := range p.Changes {
		updateOwners(change.After)
	}
	return p
}

// Blocked reports whether the plan or any of its clusters has a blocker.
func (p *Plan) Blocked() bool {
	return p.Findings.Blocked() || slices.ContainsFunc(p.Clusters, func(c *Cluster) bool { return c.Findings.Blocked() })
}

func (p *Plan) findingsFor(object Object) *Findings {
	for _, c := range p.Clusters {
		if c.Contains(object) {
			return &c.Findings
		}
	}
	return &p.Findings
}

// edit returns the copy of an object that the migration writes. A rollback restores the original.
func (p *Plan) edit(object Object) Object {
	if p.edited[object] == nil {
		p.edited[object] = object.DeepCopy()
		p.Changes = append(p.Changes, Change{Before: object, After: p.edited[object]})
	}
	return p.edited[object]
}

func (p *Plan) convert(findings *Findings, object Object) Object {
	if object.GetDeletionTimestamp() != nil {
		findings.blockf(object, "it is being deleted; wait for the deletion to finish")
	}
	converted, found := convert.Live(object.DeepCopy())
	*findings = append(*findings, found...)
	after := p.edit(object)
	after.Object = converted[0].Object
	p.create(findings, converted[1:]...)
	removeFinalizers(after)
	return after
}

// convertReferences converts an object of Cluster API if it refers to upstream's versions or labels.
func (p *Plan) convertReferences(object Object) {
	converted, found := convert.Live(object)
	p.Findings = append(p.Findings, found...)
	if !reflect.DeepEqual(converted[0], object) {
		p.edit(object).Object = converted[0].Object
	}
}

func (p *Plan) create(findings *Findings, objects ...Object) {
	for _, object := range objects {
		Set(object, Command, "metadata", "labels", CreatedByLabel)
		if other := p.Created.Like(object); other == nil {
			p.Created = append(p.Created, object)
		} else if !reflect.DeepEqual(other, object) {
			findings.blockf(object, "different database URLs would be moved to it; use storage.kine.dataSourceSecretName")
		}
	}
}

func (p *Plan) planCluster(cluster Object) {
	c := &Cluster{Namespace: cluster.GetNamespace(), Name: cluster.GetName()}
	c.Storage = strings.TrimPrefix(cluster.GetAnnotations()["k0sproject.io/cluster-id"], "kube-system:")
	spec, members := As[clusterv1.Cluster](cluster).Spec, p.Objects.Where(c.Contains)
	kind := Kind(spec.ControlPlaneRef.Kind + "." + Version + "." + spec.ControlPlaneRef.APIGroup)
	controlPlane := p.Objects.Find(kind, c.Namespace, spec.ControlPlaneRef.Name)
	if controlPlane == nil && len(members.Of(WorkerConfig, ControllerConfig)) == 0 {
		return
	}
	p.Clusters = append(p.Clusters, c)
	checkStable(c, cluster, members.Of(Machine))
	if controlPlane == nil {
		return
	}
	if _, paused := controlPlane.GetAnnotations()[clusterv1.PausedAnnotation]; paused {
		c.Findings.blockf(controlPlane, "it is paused; remove the annotation %s", clusterv1.PausedAnnotation)
	}
	c.ControlPlane = p.convert(&c.Findings, controlPlane)
	p.checkLeftovers(c)
	if kind == MachinesControlPlane {
		p.planMachines(c, controlPlane, members)
	} else if sources := p.Objects.Of(UpstreamCluster).OwnedBy(controlPlane); len(sources) == 1 {
		p.planHosted(c, sources[0])
	} else {
		c.Findings.blockf(controlPlane, "it has no k0smotron.io Cluster; wait until it is available, or delete it")
	}
}

func checkStable(c *Cluster, cluster Object, machines Objects) {
	if paused, _, _ := unstructured.NestedBool(cluster.Object, "spec", "paused"); paused {
		c.Findings.blockf(cluster, "it is paused; set spec.paused to false. If an interrupted migration paused it, run "+
			"apply with the --dir of that migration instead")
	}
	if cluster.GetDeletionTimestamp() != nil {
		c.Findings.blockf(cluster, "it is being deleted; wait for the deletion to finish")
	}
	for _, machine := range machines {
		// A controller without a Node remains Provisioned.
		if phase := Text(machine, "status", "phase"); phase != "Running" && phase != "Provisioned" {
			c.Findings.blockf(machine, "its phase is %q; wait until it is running or deleted", phase)
		}
	}
}

// checkLeftovers keeps the providers from preferring the data of an earlier cluster to the migrated data.
func (p *Plan) checkLeftovers(c *Cluster) {
	for _, object := range p.Objects.Where(c.Contains) {
		if object.GetLabels()[contract.RoleLabel] != "" && !hasUpstreamOwner(object) {
			c.Findings.blockf(object, "an earlier installation of these providers left it; delete it unless you need its data")
		}
	}
}

func (p *Plan) planMachines(c *Cluster, controlPlane Object, members Objects) {
	unstructured.RemoveNestedField(c.ControlPlane.Object, "status", "conditions")
	changed, findings := convert.AdoptMachines(convert.MachinesInput{
		Cluster:      p.Objects.Find(CAPICluster, c.Namespace, c.Name),
		ControlPlane: controlPlane, Machines: members.Of(Machine).Where(IsController),
		Configs: members.Of(ControllerConfig), Secrets: p.keys(c),
	})
	c.Findings = append(c.Findings, findings...)
	for _, object := range changed {
		p.edit(p.Objects.Like(object)).Object = object.Object
	}
}

// IsController reports whether a Machine belongs to a control plane.
func IsController(machine Object) bool {
	_, found := machine.GetLabels()[clusterv1.MachineControlPlaneLabel]
	return found
}

func keySuffixes() []string { return []string{"-ca", "-etcd", "-sa", "-proxy", "-kubeconfig"} }

// keys returns the Secrets that both projects use under the same names. The providers change their metadata, so they are
// always part of the changes that a rollback reverts.
func (p *Plan) keys(c *Cluster) Objects {
	var secrets Objects
	for _, suffix := range keySuffixes() {
		secret := p.Objects.Find(Secret, c.Namespace, c.Name+suffix)
		if secret == nil {
			c.Findings.blockf(Secret.New(c.Namespace, c.Name+suffix),
				"it does not exist; wait until the cluster is available, or copy the Secret that it uses to this name")
			continue
		}
		p.edit(secret)
		secrets = append(secrets, secret)
	}
	return secrets
}

// Relevant reports whether a plan needs a built-in object. owners are the custom resources in the same namespace.
func Relevant(object Object, owners Objects) bool {
	return KindOf(object) == Claim || hasUpstreamOwner(object) || object.GetLabels()[contract.RoleLabel] != "" ||
		slices.ContainsFunc(owners, func(owner Object) bool { return mounts(owner, object) }) ||
		KindOf(object) == Secret && slices.ContainsFunc(owners, func(owner Object) bool {
			suffix, found := strings.CutPrefix(object.GetName(), owner.GetName())
			return found && slices.Contains(append(keySuffixes(), etcdServerSuffix), suffix) ||
				object.GetName() == Text(owner, "spec", "storage", "kine", "dataSourceSecretName")
		})
}

func hasUpstreamOwner(object Object) bool {
	return slices.ContainsFunc(object.GetOwnerReferences(), func(ref metav1.OwnerReference) bool {
		return slices.Contains(UpstreamKinds(), ownerKind(ref))
	})
}

func isUpstreamCluster(ref metav1.OwnerReference) bool { return ownerKind(ref) == UpstreamCluster }

func ownedByUpstreamCluster(object Object) bool {
	return slices.ContainsFunc(object.GetOwnerReferences(), isUpstreamCluster)
}

// updateOwners replaces v1beta1, which the garbage collector could no longer resolve. It also detaches the objects that
// remain in use from the k0smotron.io Cluster, so that deleting that Cluster only removes upstream's workloads.
func updateOwners(object Object) {
	owners := object.GetOwnerReferences()
	if kind := KindOf(object); kind != StatefulSet && kind != CronJob {
		owners = slices.DeleteFunc(owners, isUpstreamCluster)
	}
	for i, ref := range owners {
		if kind := ownerKind(ref); slices.Contains(UpstreamKinds(), kind) {
			owners[i].APIVersion = kind.GVK().GroupVersion().String()
		}
	}
	object.SetOwnerReferences(owners)
}

func removeFinalizers(object Object) {
	object.SetFinalizers(slices.DeleteFunc(object.GetFinalizers(), func(finalizer string) bool {
		return slices.Contains([]string{
			"k0smotron.controlplane.cluster.x-k8s.io", "k0s.controlplane.cluster.x-k8s.io",
			"k0smotron.io/finalizer", "jointokenrequests.k0smotron.io/finalizer",
		}, finalizer)
	}))
}
