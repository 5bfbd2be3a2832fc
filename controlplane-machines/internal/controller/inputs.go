// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/version"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/external"
	capicontract "sigs.k8s.io/cluster-api/util/contract"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

const (
	// configCRD is the CRD of K0sControllerConfig.
	configCRD = "k0scontrollerconfigs.bootstrap.cluster.x-k8s.io"
	// bootstrapProvider is what the label cluster.x-k8s.io/provider of that CRD says.
	bootstrapProvider = "bootstrap-k0smotron"
	// servedDelay is the pause until we look again for a kind whose CRD is there and that is not served yet.
	servedDelay = 2 * time.Second
	// templateDelay is the pause until we look again for a template, which is not watched.
	templateDelay = 15 * time.Second
)

// Labels of CRDs; their values list the versions that serve a contract. Cluster API takes infrastructure of the older one
// where it does not serve the newer.
const (
	contractLabel      = "cluster.x-k8s.io/v1beta2"
	olderContractLabel = "cluster.x-k8s.io/v1beta1"
)

func configKind() schema.GroupVersionKind {
	return bootstrapv1.GroupVersion.WithKind("K0sControllerConfig")
}

// ownLabels are on everything that was made for a Machine.
func (o *observation) ownLabels() map[string]string {
	labels := contract.ClusterLabels(o.Cluster.Name)
	labels[clusterv1.MachineControlPlaneNameLabel] = contract.MachineNameValue(o.ControlPlane.Name)
	return labels
}

// readEndpoint waits for the Cluster's infrastructure, and for its endpoint, which is in everything that a Machine is made
// of.
func (o *observation) readEndpoint() {
	waits := func(message string) {
		o.Endpoint = report.Problem{Reason: controlplanev1.WaitingReason, Message: message}
	}
	o.keepEndpoint()
	switch {
	case !contract.InfrastructureProvisioned(o.Cluster) && !o.everInitialized(): // Later it may be mended, and moved.
		waits("waiting for the infrastructure of Cluster " + o.Cluster.Name + " to be provisioned")
	case !o.Cluster.Spec.ControlPlaneEndpoint.IsValid():
		waits("waiting for spec.controlPlaneEndpoint of Cluster " + o.Cluster.Name +
			": the infrastructure provider sets it, or you do")
	}
}

// keepEndpoint lets the pass go by the endpoint that the machines use, whatever the Cluster names now: controllers that were made
// for another one would lack the old name in their certificates.
func (o *observation) keepEndpoint() {
	recorded := state.Recorded(o.ControlPlane, o.Cluster, contract.EndpointAnnotation)
	named := o.Cluster.Spec.ControlPlaneEndpoint
	host, port, _ := net.SplitHostPort(recorded)
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil || recorded == named.String() || !named.IsValid() {
		return
	}
	o.Cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: host, Port: int32(number)}
	o.OtherEndpoint = report.Problem{
		Reason: controlplanev1.EndpointChangedReason,
		Message: "the machines use " + recorded + ", but spec.controlPlaneEndpoint of Cluster " + o.Cluster.Name + " is " +
			named.String() + ": set it back. No Machine is made or replaced until then",
	}
}

// readConfiguration computes the configuration of the cluster. What is wrong with the user's part is told, and nothing is
// made from it.
func (o *observation) readConfiguration() {
	if o.deleting() || !o.Endpoint.IsZero() {
		return
	}
	configuration, err := desired.NewConfiguration(o.Facts)
	if running := o.oldestConfig(); err == nil && running != nil && o.everInitialized() {
		err = desired.CheckImmutable(running, configuration)
	}
	fingerprint := ""
	if err == nil {
		inputs := []any{configuration.ClusterWide, state.KnownCluster(o.ControlPlane, o.Cluster)}
		fingerprint, err = k0sconfig.Hash("1", inputs)
	}
	if err != nil {
		o.Configuration = report.Problem{
			Reason: controlplanev1.InvalidConfigurationReason, Message: conditions.Stable(err.Error()),
		}
		return
	}
	o.configuration, o.fingerprint = configuration, fingerprint
}

// isConfigured tells that the configuration of the cluster is known.
func (o *observation) isConfigured() bool { return o.configuration.Document != nil }

// oldestConfig is the config of the oldest Machine that has one; nil when none has.
func (o *observation) oldestConfig() *bootstrapv1.K0sControllerConfig {
	for _, machine := range o.machines {
		if config := byName(o.configs, machine.Name); config != nil {
			return config
		}
	}
	return nil
}

// readBootstrap reads the configs of controllers, and whether they can be written. Their CRD wakes all control planes when it
// appears.
func (r *Reconciler) readBootstrap(ctx context.Context, o *observation) error {
	crd := definition(configCRD)
	exists, err := lookup(ctx, r.Client, client.ObjectKey{Name: configCRD}, crd)
	if err != nil {
		return err
	}
	if message := unusable(exists, crd.Labels); message != "" {
		o.Bootstrap = report.Problem{Reason: controlplanev1.NotInstalledReason, Message: message}
		return nil
	}
	return r.readConfigs(ctx, o)
}

// unusable says why configs cannot be written; nothing when they can.
func unusable(exists bool, labels map[string]string) string {
	owner := labels[clusterv1.ProviderNameLabel]
	switch {
	case !exists:
		return "waiting for the bootstrap provider: install it with clusterctl init --bootstrap k0smotron"
	case owner != "" && owner != bootstrapProvider:
		return fmt.Sprintf("the kind K0sControllerConfig belongs to the provider %s, and %s is needed: remove that one and "+
			"install ours with clusterctl init --bootstrap k0smotron", owner, bootstrapProvider)
	case !slices.Contains(strings.Split(labels[contractLabel], "_"), bootstrapv1.GroupVersion.Version):
		return "the bootstrap provider does not serve K0sControllerConfig " + bootstrapv1.GroupVersion.Version +
			": upgrade it with clusterctl upgrade apply"
	}
	return ""
}

func (r *Reconciler) readConfigs(ctx context.Context, o *observation) error {
	if err := r.Watcher.WatchConfigs(); err != nil {
		return fmt.Errorf("watching K0sControllerConfigs: %w", err)
	}
	list := &bootstrapv1.K0sControllerConfigList{}
	err := r.Client.List(ctx, list, client.InNamespace(o.ControlPlane.Namespace), client.MatchingLabels(o.ownLabels()))
	if meta.IsNoMatchError(err) || apierrors.IsNotFound(err) {
		o.Bootstrap = report.Problem{
			Reason: controlplanev1.NotInstalledReason, Message: "waiting for K0sControllerConfig to be served",
		}
		o.lookAfter(servedDelay)
		return nil
	}
	if err != nil {
		return fmt.Errorf("listing K0sControllerConfigs: %w", err)
	}
	for i := range list.Items {
		o.configs = append(o.configs, &list.Items[i])
	}
	return nil
}

// readInfrastructure reads all infrastructure that bears our labels, of the kind that is asked for and of the kinds that
// Machines refer to. A kind that is not served any more has no objects.
func (r *Reconciler) readInfrastructure(ctx context.Context, o *observation) error {
	for _, kind := range o.infrastructureKinds() {
		gvk, served, err := r.servedVersion(ctx, kind)
		if err != nil {
			return err
		}
		if !served {
			continue
		}
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(gvk)
		err = r.Client.List(ctx, list, client.InNamespace(o.ControlPlane.Namespace), client.MatchingLabels(o.ownLabels()))
		if meta.IsNoMatchError(err) || apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return fmt.Errorf("listing %ss: %w", kind.Kind, err)
		}
		for i := range list.Items {
			o.infrastructure = append(o.infrastructure, &list.Items[i])
		}
		object := &unstructured.Unstructured{}
		object.SetGroupVersionKind(gvk)
		if err := r.Watcher.WatchInfrastructure(ctx, object); err != nil {
			return fmt.Errorf("watching %ss: %w", kind.Kind, err)
		}
	}
	return nil
}

func (o *observation) infrastructureKinds() []schema.GroupKind {
	kinds := map[schema.GroupKind]bool{}
	template := o.ControlPlane.Spec.MachineTemplate.Spec.InfrastructureRef
	kinds[schema.GroupKind{
		Group: template.APIGroup, Kind: strings.TrimSuffix(template.Kind, clusterv1.TemplateSuffix),
	}] = true
	for _, machine := range o.machines {
		ref := machine.Spec.InfrastructureRef
		kinds[schema.GroupKind{Group: ref.APIGroup, Kind: ref.Kind}] = true
	}
	return slices.SortedFunc(maps.Keys(kinds), func(a, b schema.GroupKind) int {
		return strings.Compare(a.String(), b.String())
	})
}

// servedVersion is the newest version of a kind that serves the newest contract; false when the kind is not installed.
func (r *Reconciler) servedVersion(ctx context.Context, kind schema.GroupKind) (schema.GroupVersionKind, bool, error) {
	name := capicontract.CalculateCRDName(kind.Group, kind.Kind)
	crd := definition(name)
	exists, err := lookup(ctx, r.Client, client.ObjectKey{Name: name}, crd)
	if err != nil || !exists {
		return schema.GroupVersionKind{}, false, err
	}
	versions := strings.Split(cmp.Or(crd.Labels[contractLabel], crd.Labels[olderContractLabel]), "_")
	newest := slices.MaxFunc(versions, version.CompareKubeAwareVersionStrings)
	if newest == "" {
		return schema.GroupVersionKind{}, false, fmt.Errorf(
			"kind %s has no version with the contract v1beta2 or v1beta1: upgrade its provider", kind)
	}
	return kind.WithVersion(newest), true, nil
}

// definition is the metadata of a CRD, to be read into.
func definition(name string) *metav1.PartialObjectMetadata {
	crd := &metav1.PartialObjectMetadata{}
	crd.SetGroupVersionKind(schema.GroupVersionKind{
		Group: "apiextensions.k8s.io", Version: "v1", Kind: "CustomResourceDefinition",
	})
	crd.SetName(name)
	return crd
}

// readTemplate reads the template of the machines. One that is missing is told before a Machine is decided upon.
func (r *Reconciler) readTemplate(ctx context.Context, o *observation) error {
	if o.deleting() {
		return nil
	}
	ref := o.ControlPlane.Spec.MachineTemplate.Spec.InfrastructureRef
	named := ref.Kind + " " + ref.Name + ", which spec.machineTemplate.spec.infrastructureRef names"
	template, err := external.GetObjectFromContractVersionedRef(ctx, r.Client, ref, o.ControlPlane.Namespace)
	switch {
	case apierrors.IsNotFound(err):
		o.Template = report.Problem{
			Reason: controlplanev1.WaitingReason, Message: "waiting for " + named + ", to exist",
		}
		o.lookAfter(templateDelay)
	case err != nil:
		o.Template = report.Problem{
			Reason:  controlplanev1.InvalidConfigurationReason,
			Message: "reading " + named + ": " + conditions.Stable(err.Error()),
		}
		o.lookAfter(templateDelay)
	default:
		o.template = template
	}
	return nil
}
