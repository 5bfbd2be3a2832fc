// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"cmp"
	"context" //nolint:depguard // The webhook requires a context, but does not block without a client.
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/webhook"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

func (c *conversion) hosted(spec tree) {
	if groupOf(c.tree) == standaloneGroup {
		c.standalone()
	}
	if version := desired.VersionOfImage(spec.at("image").text()); version != "" {
		c.setDefault(spec.at("version"), version)
	}
	version := c.controlPlaneVersion(spec.at("version"))
	c.setDefault(spec.at("image"), "quay.io/k0sproject/k0s")
	c.service(spec)
	c.storage(spec)
	c.certificateRefs(spec.at("certificateRefs"))
	c.volumes(spec)
	c.hostedConfig(spec)
	c.flags(spec.at("controlPlaneFlags"), "--config=/etc/k0s/k0s.yaml")
	c.rejectFlags(spec.at("controlPlaneFlags"), "is not supported in a pod; remove it, and run workloads on Machines",
		"--data-dir", "--enable-worker", "--no-taints", "--profile", "--labels", "--taints", "--kubelet-extra-args",
		"--kubelet-root-dir", "--cri-socket", "--iptables-mode")
	c.requireSameNamespace(spec.at("remoteHostCluster.kubeconfigRef.namespace"), "copy the Secret to this namespace")
	spec.removeAll("monitoring.prometheusImage", "monitoring.proxyImage")
	if enabled := spec.at("monitoring.enabled"); enabled.text() == "true" {
		c.warn(
			enabled,
			"metrics move from port 8090 to one authenticated port per component; update your scrape configuration",
		)
	}
	for _, path := range []string{
		"certificateRefs", "controlPlaneFlags", "manifests", "mounts", "patches", "storage.etcd.args",
		"topologySpreadConstraints",
	} {
		if spec.at(path).isEmpty() { // These lists must not be empty.
			spec.at(path).remove()
		}
	}
	if !c.isTemplate() { // ClusterClass patches can still complete a template.
		c.admit(spec, version.String())
	}
}

// standalone adds the Cluster that a control plane requires.
func (c *conversion) standalone() {
	name := c.at("metadata.name").text()
	reference := object{"apiGroup": controlPlaneGroup, "kind": hostedKind, "name": name}
	c.addObject(name, object{
		"apiVersion": clusterv1.GroupVersion.String(), "kind": clusterv1.ClusterKind, "metadata": object{},
		"spec": object{"controlPlaneRef": reference, "infrastructureRef": reference},
	})
	inherited := slices.DeleteFunc(append(c.at("metadata.labels").fields(), c.at("metadata.annotations").fields()...),
		func(key string) bool {
			return strings.HasPrefix(key, standaloneGroup) || strings.HasPrefix(key, "kubectl.")
		})
	if len(inherited) > 0 {
		c.warn(c.at("metadata"), "the Service and the pods no longer inherit %s; use spec.service.annotations and "+
			"spec.podMetadata, especially for load balancer settings", strings.Join(inherited, ", "))
	}
}

// admit reports what the admission webhook would, as far as that is possible without the values of variables.
func (c *conversion) admit(spec tree, version string) {
	known := tree{root: expand(spec.node())}
	known.removeAll("replicas", "image", "remoteHostCluster")
	known.at("version").set(version)
	controlPlane := &controlplanev1.K0smotronControlPlane{}
	controlPlane.Name, controlPlane.Namespace = "cluster", "default"
	if err := json.Unmarshal([]byte(known.json()), &controlPlane.Spec); err != nil {
		c.warn(spec, "was not validated (%v); check it with kubectl apply --dry-run=server", err)
		return
	}
	ctx := context.Background() //nolint:forbidigo // Offline validation has nothing to cancel.
	// Whether unsafe patches are allowed depends on the installation.
	warnings, err := webhook.ControlPlane{AllowUnsafePatches: true}.ValidateCreate(ctx, controlPlane)
	for _, warning := range warnings {
		c.warn(c.tree, "%s", warning)
	}
	if status, invalid := errors.AsType[*apierrors.StatusError](err); invalid {
		for _, cause := range status.ErrStatus.Details.Causes {
			if !hasVariable(cause.Message + c.at(cause.Field).json()) {
				c.block(c.at(cause.Field), "%s", cause.Message)
			}
		}
	}
}

func (c *conversion) service(spec tree) {
	service := spec.at("service")
	c.setDefault(service.at("apiPort"), 30443)
	c.setDefault(service.at("konnectivityPort"), 30132)
	// Upstream's v1beta2 stores these fields of v1beta1 in annotations.
	for _, name := range []string{"annotations", "labels", "loadBalancerClass", "externalTrafficPolicy"} {
		annotation := c.at("metadata.annotations").child("k0smotron.io/conversion-dropped-service." + name)
		var value any
		if json.Unmarshal([]byte(annotation.text()), &value) != nil {
			value = annotation.text()
		}
		if annotation.remove() {
			c.setDefault(service.at(name), value)
		}
	}
	switch service.at("type").text() {
	case "", "ClusterIP":
		service.removeAll("loadBalancerClass", "externalTrafficPolicy")
	case "NodePort":
		service.removeAll("loadBalancerClass")
	}
	patch := tree{root: nodeOf(object{})}
	c.move(service.at("labels"), patch.at("metadata.labels"))
	c.move(service.at("externalTrafficPolicy"), patch.at("spec.externalTrafficPolicy"))
	if !patch.isEmpty() {
		spec.at("patches").add(object{
			"target": object{"kind": "Service", "component": "control-plane"},
			"patch":  object{"type": "merge", "content": patch.json() + "\n"},
		})
	}
}

func (c *conversion) storage(spec tree) {
	storage := spec.at("storage")
	switch kind := storage.at("type"); {
	case kind.text() == "nats":
		c.block(kind, "embedded NATS is not supported; create a cluster with etcd, or with kine and an external NATS server")
		return
	case kind.text() == "etcd" && storage.at("kine").exists():
		c.block(kind, "is etcd, but storage.kine is also set; keep only the settings of the datastore that is in use")
	case kind.text() == "kine" || storage.at("kine").exists():
		kind.set("kine")
		storage.removeAll("etcd")
		c.kine(storage.at("kine"))
	case kind.text() != "external":
		c.etcd(spec)
	}
	storage.removeAll("nats")
	if kind := spec.at("persistence.type").text(); kind != "" && kind != "emptyDir" {
		c.warn(spec.at("persistence"), "was removed because k0s pods are stateless; provide your own files in "+
			"/var/lib/k0s with spec.mounts or spec.manifests")
	}
	spec.removeAll("persistence")
}

func (c *conversion) kine(kine tree) {
	url, secret := kine.at("dataSourceURL"), kine.at("dataSourceSecretName")
	switch err := k0sconfig.CheckShared(url.text()); {
	case secret.exists():
		url.remove()
	case err != nil && (!hasVariable(url.text()) || strings.HasPrefix(url.text(), "sqlite")):
		c.block(url, "is not a valid URL of an external database; percent-encode special characters or, in place "+
			"of SQLite and embedded NATS, create a cluster with etcd")
	default:
		secret.set(c.extractDataSource(url))
	}
}

func (c *conversion) etcd(spec tree) {
	settings := spec.at("storage.etcd")
	c.setDefault(settings.at("autoDeletePVCs"), false)
	if replicas, _ := strconv.Atoi(spec.at("replicas").text()); replicas > 3 {
		c.setDefault(settings.at("replicas"), 5)
	}
	if settings.at("defragJob.enabled").text() == "true" {
		c.warn(settings.at("defragJob"), "was removed because defragmentation is automatic")
	}
	settings.removeAll("defragJob")
	if args := settings.at("args"); !args.isEmpty() {
		c.block(args, "is not supported; remove it. Compaction is automatic, persistence.size determines the quota, "+
			"and a JSON patch in spec.patches can add other flags to the etcd container")
	}
	size := settings.at("persistence.size")
	if size.text() == "0" { // Upstream stores an omitted size as 0.
		size.remove()
	}
	if quantity, err := resource.ParseQuantity(size.text()); err == nil && quantity.CmpInt64(1<<30) < 0 {
		c.warn(size, "was raised from %s to the minimum, 1Gi", size.text())
		size.set("1Gi")
	}
	image := settings.at("image")
	c.setDefault(image, "quay.io/k0sproject/etcd:v3.7.1")
	if etcd.CheckImage(image.text()) != nil && (!c.live || c.isTemplate()) { // A running etcd must be upgraded first.
		c.warn(image, "%s was replaced by %s because etcd 3.6 or later is required; change the registry if you use a "+
			"mirror", image.text(), etcd.Image)
		image.set(etcd.Image)
	}
}

func (c *conversion) clusterName() string {
	return cmp.Or(c.at("metadata.labels").child(clusterv1.ClusterNameLabel).text(), c.at("metadata.name").text())
}

// certificateRefs removes the references to the standard Secrets, and to leaf certificates, which the provider issues.
func (c *conversion) certificateRefs(refs tree) {
	refs.removeItems(func(ref tree) bool {
		purpose, name := ref.at("type").text(), ref.at("name").text()
		if name == "" || name == c.clusterName()+"-"+purpose ||
			!slices.Contains([]string{"ca", "sa", "proxy", "etcd"}, purpose) {
			return true
		}
		c.block(ref, "is not supported; copy Secret %s to <Cluster name>-%s, and remove certificateRefs", name, purpose)
		return false
	})
}

func (c *conversion) volumes(spec tree) {
	spec.at("manifests").removeItems(func(volume tree) bool { // Upstream adds its own manifests to the spec.
		const truncatedLength = 57 // A longer name ends with a hash.
		name := volume.at("configMap.name").text()
		return slices.ContainsFunc([]string{"-endpoint", "-ingress", "-ingress-konnectivity"}, func(suffix string) bool {
			generated := "kmc-" + c.clusterName() + suffix
			return name == generated ||
				len(generated) > contract.NameLimit && strings.HasPrefix(name, generated[:truncatedLength])
		})
	})
	for _, volume := range append(spec.at("manifests").items(), spec.at("mounts").items()...) {
		if !volume.at("secret").exists() && !volume.at("configMap").exists() && !volume.at("persistentVolumeClaim").exists() {
			c.block(volume, "has an unsupported volume type; use secret, configMap or persistentVolumeClaim, or add the "+
				"volume with spec.patches")
		}
	}
}

// hostedConfig removes the k0s settings that upstream overwrites and then stores in the spec.
func (c *conversion) hostedConfig(spec tree) {
	config := spec.at("k0sConfig.spec")
	generated := []string{"api.externalAddress", "api.port", "konnectivity.agentPort"}
	if spec.at("storage.kine").exists() {
		generated = append(generated, "storage.kine.dataSource")
	}
	if strings.Contains(config.at("storage.etcd.externalCluster.endpoints").json(), "https://kmc-") {
		generated = append(generated, "storage.etcd.externalCluster")
	}
	for _, path := range generated {
		if config.at(path).remove() && !c.live {
			c.warn(config.at(path), "was removed because externalAddress, service and storage determine it")
		}
	}
}
