// SPDX-License-Identifier: Apache-2.0

// Package convert translates the objects of k0sproject's k0smotron ("upstream"). It performs no I/O.
//
// [Stream] and [Live] share their rules. Applying a converted manifest to a migrated cluster must not change it, so
// Live keeps every field that Stream keeps. Converting a result again changes nothing.
package convert

import (
	"cmp"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

const (
	bootstrapGroup    = "bootstrap.cluster.x-k8s.io"
	controlPlaneGroup = "controlplane.cluster.x-k8s.io"
	standaloneGroup   = "k0smotron.io"

	hostedKind     = "K0smotronControlPlane"
	machinesKind   = "K0sControlPlane"
	workerKind     = "K0sWorkerConfig"
	controllerKind = "K0sControllerConfig"
	tokenKind      = "JoinTokenRequest"
)

// Finding is a setting that could not be translated, or whose behavior changes.
type Finding struct {
	// Object is the kind and the name of the object. Field is a path in the converted object, or "".
	Object, Field string
	// Message includes the fix.
	Message string
	// Blocker is true if the result must not be applied.
	Blocker bool
}

// String returns the finding without its severity.
func (f Finding) String() string {
	return strings.TrimSuffix(f.Object+": "+f.Field, ": ") + ": " + f.Message
}

// Live converts an object of a running management cluster. The first result is a converted copy. Further results are new
// objects that it requires: a Secret with a database URL, or the Cluster of a standalone control plane.
func Live(live *unstructured.Unstructured) ([]*unstructured.Unstructured, []Finding) {
	c := conversionOf(live)
	c.run()
	results := make([]*unstructured.Unstructured, 0, 1+len(c.added))
	for _, node := range append([]*yaml.Node{c.root}, c.added...) {
		result := &unstructured.Unstructured{}
		if err := result.UnmarshalJSON([]byte(tree{root: node}.json())); err != nil {
			c.block(c.tree, "is not a Kubernetes object with a kind")
		}
		results = append(results, result)
	}
	return results, c.findings
}

// conversion is the state of the conversion of one object.
type conversion struct {
	tree

	name string
	// live is true for an object that upstream has reconciled.
	live bool
	// partial is true for an overlay, in which defaults would override the base.
	partial  bool
	added    []*yaml.Node
	findings []Finding
}

func newConversion(root *yaml.Node) *conversion {
	t := tree{root: root}
	name := strings.TrimPrefix(t.at("metadata.namespace").text()+"/"+t.at("metadata.name").text(), "/")
	return &conversion{tree: t, name: t.at("kind").text() + " " + name}
}

func conversionOf(live *unstructured.Unstructured) *conversion {
	c := newConversion(nodeOf(live.Object))
	c.live = true
	return c
}

func groupOf(reference tree) string {
	group, _, _ := strings.Cut(reference.at("apiVersion").text(), "/")
	return group
}

// kindOf returns the kind that an object or a reference has in this project, without the suffix Template. It returns ""
// for kinds that are not converted.
func kindOf(reference tree) string {
	kind := strings.TrimSuffix(reference.at("kind").text(), clusterv1.TemplateSuffix)
	switch group := groupOf(reference); {
	case group == standaloneGroup && kind == clusterv1.ClusterKind:
		return hostedKind
	case group == standaloneGroup && kind == tokenKind,
		group == bootstrapGroup && (kind == workerKind || kind == controllerKind),
		group == controlPlaneGroup && (kind == hostedKind || kind == machinesKind):
		return kind
	default:
		return ""
	}
}

// retarget sets the API version and the kind of an object or a reference.
func retarget(node *yaml.Node) {
	switch reference := (tree{root: node}); {
	case kindOf(reference) == "":
	case reference.at("kind").text() == clusterv1.ClusterKind:
		reference.at("apiVersion").set(controlPlaneGroup + "/v1beta2")
		reference.at("kind").set(hostedKind)
	default:
		reference.at("apiVersion").set(groupOf(reference) + "/v1beta2")
	}
}

func (c *conversion) isTemplate() bool {
	return strings.HasSuffix(c.at("kind").text(), clusterv1.TemplateSuffix)
}

func (c *conversion) run() {
	kind, spec := kindOf(c.tree), c.at("spec")
	if kind == "" {
		c.otherKind()
		return
	}
	if c.isTemplate() {
		spec = c.at("spec.template.spec")
		c.at("spec.template.metadata").removeAll("name", "namespace", "finalizers", "creationTimestamp")
	}
	c.partial = kind == machinesKind && !c.isTemplate() && !spec.at("machineTemplate").exists()
	if c.partial {
		c.warn(spec, "has no machineTemplate, so it is treated as an overlay and gets no defaults; convert its base too")
	}
	c.at("spec").prune()
	for _, rename := range renames(kind) {
		c.move(spec.at(rename.from), spec.at(rename.to))
	}
	map[string]func(tree){
		hostedKind: c.hosted, machinesKind: c.machines, workerKind: c.worker, controllerKind: c.controllerConfig,
		tokenKind: c.joinToken,
	}[kind](spec)
	c.at("spec").prune()
	retarget(c.root)
}

type rename struct{ from, to string }

// renames lists the fields that moved after v1beta1. They are translated in any version, because upstream's examples
// mix them.
func renames(kind string) []rename {
	prefix := ""
	switch kind {
	case tokenKind:
		return []rename{{"clusterRef.name", "clusterName"}}
	case hostedKind:
		return []rename{
			{"controllerPlaneFlags", "controlPlaneFlags"},
			{"etcd", "storage.etcd"},
			{"kineDataSourceURL", "storage.kine.dataSourceURL"},
			{"kineDataSourceSecretName", "storage.kine.dataSourceSecretName"},
			{"kubeconfigRef", "remoteHostCluster.kubeconfigRef"},
		}
	case machinesKind:
		prefix = "k0sConfigSpec."
	}
	return []rename{
		{prefix + "preStartCommands", prefix + "preK0sCommands"},
		{prefix + "postStartCommands", prefix + "postK0sCommands"},
		{prefix + "ignition", prefix + "provisioner.ignition"},
		{prefix + "customUserDataRef", prefix + "provisioner.customUserDataRef"},
	}
}

func (c *conversion) warn(at tree, format string, args ...any) {
	c.findings = append(c.findings, Finding{c.name, at.path(), fmt.Sprintf(format, args...), false})
}

func (c *conversion) block(at tree, format string, args ...any) {
	c.findings = append(c.findings, Finding{c.name, at.path(), fmt.Sprintf(format, args...), true})
}

// reject reports validation errors, except those that depend on the value of a variable.
func (c *conversion) reject(errs field.ErrorList) {
	for _, err := range errs {
		if !hasVariable(err.Error() + c.at(err.Field).text()) {
			c.block(c.at(err.Field), "%s", err.ErrorBody())
		}
	}
}

func (c *conversion) move(from, to tree) {
	if from.exists() && !from.moveTo(to) {
		c.block(from, "cannot be moved to %s; merge the two fields", to.path())
	}
}

// setDefault writes out a default of upstream.
func (c *conversion) setDefault(at tree, value any) {
	if c.partial || at.exists() {
		return
	}
	if at.set(value); !at.exists() {
		c.block(at, "cannot be set because its parent is not a map; set it to %v to keep the previous default", value)
	}
}

// requireSameNamespace removes the namespace of a reference, unless it is known to be another one.
func (c *conversion) requireSameNamespace(at tree, fix string) {
	switch own, other := c.at("metadata.namespace").text(), at.text(); {
	case other == "" || other == own:
	case own == "":
		c.warn(at, "was removed because references cannot cross namespaces; apply this object in namespace %s", other)
	default:
		c.block(at, "refers to namespace %s, but references cannot cross namespaces; %s", other, fix)
		return
	}
	at.remove()
}

// referenceVersion validates the settings of an object whose version is unknown or unsupported.
const referenceVersion = "v1.36.1"

// checkVersion returns the version with which to validate other fields.
func (c *conversion) checkVersion(at tree) k0sversion.Version {
	version, err := k0sversion.Parse("v" + strings.TrimPrefix(at.text(), "v"))
	if err == nil {
		err = k0sversion.CheckSupported(version)
	}
	if err == nil {
		return version
	}
	if at.exists() && !hasVariable(at.text()) {
		c.block(at, "%v; upgrade a running cluster before you migrate it", err)
	}
	version, _ = k0sversion.Parse(referenceVersion)
	return version
}

// controlPlaneVersion is checkVersion for control planes and their templates.
func (c *conversion) controlPlaneVersion(at tree) k0sversion.Version {
	switch {
	case c.isTemplate():
		at.remove() // Cluster API overrides it with the version of the topology.
	case !at.exists() && !c.partial:
		c.block(at, "is required, because the previous default, v1.27, is not supported; set the k0s version")
	}
	return c.checkVersion(at)
}

func (c *conversion) addObject(name string, content object) {
	added := tree{root: nodeOf(content)}
	added.at("metadata.name").set(name)
	if namespace := c.at("metadata.namespace").text(); namespace != "" {
		added.at("metadata.namespace").set(namespace)
	}
	c.added = append(c.added, added.root)
}

const dataSourceKey = "K0SMOTRON_KINE_DATASOURCE_URL"

// extractDataSource moves a database URL to a new Secret and returns its name. A control plane from a ClusterClass gets
// the name in its template, so that Cluster API does not change it.
func (c *conversion) extractDataSource(at tree) string {
	template := c.at("metadata.annotations").child(clusterv1.TemplateClonedFromNameAnnotation).text()
	name := cmp.Or(template, c.at("metadata.name").text()) + "-kine-datasource"
	c.addObject(name, object{
		"apiVersion": "v1", "kind": "Secret", "metadata": object{}, "stringData": object{dataSourceKey: at.node()},
	})
	at.remove()
	c.warn(at, "was moved to the new Secret %s; store that Secret like your other credentials", name)
	return name
}
