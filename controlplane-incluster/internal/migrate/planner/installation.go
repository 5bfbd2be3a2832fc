// SPDX-License-Identifier: Apache-2.0

package planner

import (
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate/convert"
)

const (
	controllerFlag = "--enable-controller="
	// InfrastructureOnly is the argument with which upstream's manager runs only its SSH provider.
	InfrastructureOnly = controllerFlag + "infrastructure"

	clusterCRD       = "clusters.cluster.x-k8s.io"
	remoteMachineCRD = "remotemachines.infrastructure.cluster.x-k8s.io"
	clusterctlLabel  = "clusterctl.cluster.x-k8s.io"
)

// Installation contains upstream's bootstrap and control plane providers.
type Installation struct {
	CRDs Objects
	// Managers stop the Deployments that reconcile those kinds.
	Managers []Change
	// Registrations are the webhook configurations and the entries in clusterctl's inventory.
	Registrations Objects
}

// CRDNames lists the CRDs that a plan needs.
func CRDNames() []string {
	names := []string{clusterCRD, remoteMachineCRD}
	for _, kind := range UpstreamKinds() {
		names = append(names, strings.ToLower(kind.GVK().Kind)+"s."+kind.GVK().Group)
	}
	return names
}

// WebhookServices returns the names of the Services behind upstream's conversion webhooks. They identify its managers
// regardless of how those were installed.
func WebhookServices(objects Objects) Objects {
	var services Objects
	for _, crd := range upstreamCRDs(objects) {
		ref, _, _ := unstructured.NestedMap(crd.Object, "spec", "conversion", "webhook", "clientConfig", "service")
		fields := &unstructured.Unstructured{Object: ref}
		service := Service.New(Text(fields, "namespace"), Text(fields, "name"))
		if ref != nil && services.Like(service) == nil {
			services = append(services, service)
		}
	}
	return services
}

func upstreamCRDs(objects Objects) Objects {
	return objects.Of(CRD).Where(func(crd Object) bool { return slices.Contains(UpstreamKinds(), DefinedBy(crd)) })
}

func storesVersion(crd Object) bool {
	return crd != nil && slices.ContainsFunc(As[apiextensionsv1.CustomResourceDefinition](crd).Spec.Versions,
		func(v apiextensionsv1.CustomResourceDefinitionVersion) bool { return v.Name == Version && v.Storage })
}

func (p *Plan) planInstallation() {
	p.Upstream.CRDs = upstreamCRDs(p.Objects)
	for _, crd := range p.Upstream.CRDs {
		if !storesVersion(crd) {
			p.Findings.blockf(crd, "it does not store %s; upgrade k0sproject's k0smotron to v2.1 first", Version)
		}
		if DefinedBy(crd) != UpstreamCluster && p.Components.Like(crd) == nil {
			p.Findings.blockf(crd, "it is not in the --components files; pass the components of all three providers")
		}
	}
	if !storesVersion(p.Objects.Find(CRD, "", clusterCRD)) {
		p.Findings.blockf(CRD.New("", clusterCRD), "Cluster API v1.12 or later is required; install or upgrade it")
	}
	if extension := p.Objects.Find(ExtensionConfig, "", "inplace-version-update-extensionconfig"); extension != nil {
		p.Findings.blockf(extension, "this extension cannot update migrated clusters; uninstall it")
	}
	services := WebhookServices(p.Objects)
	for _, service := range services {
		p.planManagers(service)
	}
	p.Upstream.Registrations = slices.Concat(
		p.Objects.Of(MutatingWebhooks, ValidatingWebhooks).Where(func(o Object) bool { return calls(o, services) }),
		p.Objects.Of(Provider).Where(func(provider Object) bool {
			return slices.ContainsFunc(p.Upstream.CRDs, func(crd Object) bool {
				return crd.GetLabels()[clusterv1.ProviderNameLabel] == provider.GetName()
			})
		}))
}

func calls(configuration Object, services Objects) bool {
	webhooks := As[admissionv1.ValidatingWebhookConfiguration](configuration).Webhooks
	return slices.ContainsFunc(webhooks, func(webhook admissionv1.ValidatingWebhook) bool {
		ref := webhook.ClientConfig.Service
		return ref != nil && services.Find(Service, ref.Namespace, ref.Name) != nil
	})
}

func (p *Plan) planManagers(name Object) {
	service := p.Objects.Like(name)
	managers := p.Objects.Of(Deployment).Where(func(deployment Object) bool {
		if service == nil || deployment.GetNamespace() != service.GetNamespace() {
			return false
		}
		selector, pod := As[corev1.Service](service).Spec.Selector, As[appsv1.Deployment](deployment).Spec.Template
		return len(selector) > 0 && labels.SelectorFromSet(selector).Matches(labels.Set(pod.Labels))
	})
	if len(managers) == 0 {
		p.Findings.blockf(name, "no Deployment serves this webhook; repair the installation of k0sproject's k0smotron")
	}
	for _, manager := range managers {
		if owners := manager.GetOwnerReferences(); len(owners) > 0 {
			p.Findings.blockf(manager, "%s %s would restart it; stop that operator and remove the owner reference",
				owners[0].Kind, owners[0].Name)
		}
		p.warnAboutInstaller(manager)
		p.Upstream.Managers = append(p.Upstream.Managers, Change{Before: manager, After: p.stopped(manager)})
	}
}

func (p *Plan) warnAboutInstaller(manager Object) {
	metadata := labels.Merge(manager.GetLabels(), manager.GetAnnotations())
	keys := []string{"kustomize.toolkit.fluxcd.io/name", "argocd.argoproj.io/tracking-id", "meta.helm.sh/release-name"}
	if i := slices.IndexFunc(keys, metadata.Has); i >= 0 {
		p.Findings = append(p.Findings, convert.Finding{
			Object: Describe(manager),
			Message: "another tool manages it (" + keys[i] + ") and would restart the old control planes; remove the old " +
				"providers from that tool first, without pruning or uninstalling them",
		})
	}
}

// stopped scales a manager to zero. A manager that runs all controllers keeps running the SSH provider.
func (p *Plan) stopped(manager Object) Object {
	after := manager.DeepCopy()
	args := As[appsv1.Deployment](manager).Spec.Template.Spec.Containers[0].Args
	restricted := slices.ContainsFunc(args, func(arg string) bool {
		return strings.HasPrefix(arg, controllerFlag) && arg != controllerFlag+"all"
	})
	if restricted || p.Objects.Find(CRD, "", remoteMachineCRD) == nil {
		Set(after, int64(0), "spec", "replicas")
		return after
	}
	containers, _, _ := unstructured.NestedSlice(after.Object, "spec", "template", "spec", "containers")
	first, _ := containers[0].(map[string]any)
	_ = unstructured.SetNestedStringSlice(first, append(args, InfrastructureOnly), "args")
	Set(after, containers, "spec", "template", "spec", "containers")
	return after
}

// SharedCRDs returns the CRDs that are [Relaxed] while objects are rewritten. A standalone installation lacks some.
func (p *Plan) SharedCRDs() Objects {
	return slices.Concat(p.Upstream.CRDs,
		upstreamCRDs(p.Components).Where(func(crd Object) bool { return p.Upstream.CRDs.Like(crd) == nil }))
}

// Relaxed returns a CRD without a schema, subresources or conversion. Objects can then be rewritten in place, regardless
// of either project's immutable fields. They keep their UIDs, so the garbage collector deletes none of their children.
func Relaxed(crd Object) Object {
	relaxed := crd.DeepCopy()
	unstructured.RemoveNestedField(relaxed.Object, "spec", "conversion")
	unstructured.RemoveNestedField(relaxed.Object, "metadata", "annotations", "cert-manager.io/inject-ca-from")
	anything := map[string]any{"type": "object", "x-kubernetes-preserve-unknown-fields": true}
	Set(relaxed, []any{map[string]any{
		"name": Version, "served": true, "storage": true, "schema": map[string]any{"openAPIV3Schema": anything},
	}}, "spec", "versions")
	return relaxed
}

// Providers returns the components except for the CRDs. If the management cluster has a clusterctl inventory, it adds
// the entries with which clusterctl upgrades and deletes the providers.
func (p *Plan) Providers() Objects {
	objects := slices.Concat(p.Components.Of(Namespace),
		p.Components.Where(func(o Object) bool { return KindOf(o) != CRD && KindOf(o) != Namespace }))
	for _, manager := range p.Components.Of(Deployment) {
		if _, generated := manager.GetLabels()[clusterctlLabel]; generated && len(p.Objects.Of(Provider)) > 0 {
			objects = append(objects, inventoryEntry(manager))
		}
	}
	return objects
}

func inventoryEntry(manager Object) Object {
	label := manager.GetLabels()[clusterv1.ProviderNameLabel]
	entry := Provider.New(manager.GetNamespace(), label)
	entry.SetLabels(map[string]string{
		clusterctlLabel: "", clusterctlLabel + "/core": "inventory", clusterv1.ProviderNameLabel: label,
	})
	for prefix, kind := range map[string]string{"bootstrap-": "BootstrapProvider", "control-plane-": "ControlPlaneProvider"} {
		if name, found := strings.CutPrefix(label, prefix); found {
			entry.Object["providerName"], entry.Object["type"] = name, kind
		}
	}
	image, _, _ := strings.Cut(As[appsv1.Deployment](manager).Spec.Template.Spec.Containers[0].Image, "@")
	entry.Object["version"] = image[strings.LastIndex(image, ":")+1:]
	return entry
}
