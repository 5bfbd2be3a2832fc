// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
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
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

const (
	// configCRD is the CRD of K0sControllerConfig.
	configCRD = "k0scontrollerconfigs.bootstrap.cluster.x-k8s.io"
	// bootstrapProvider is the expected cluster.x-k8s.io/provider label of configCRD.
	bootstrapProvider = "bootstrap-k0smotron"
	// crdPollInterval is the requeue delay while a CRD exists but is not served yet.
	crdPollInterval = 2 * time.Second
	// inputPollInterval is the requeue delay for inputs that are not watched, such as the machine template.
	inputPollInterval = 15 * time.Second
)

// CRD labels that list the API versions for each contract. The older contract is used only if the newer one is not
// supported.
const (
	contractLabel      = "cluster.x-k8s.io/v1beta2"
	olderContractLabel = "cluster.x-k8s.io/v1beta1"
)

func configKind() schema.GroupVersionKind {
	return bootstrapv1.GroupVersion.WithKind("K0sControllerConfig")
}

// ownLabels returns the labels that identify the configs and infrastructure machines of the control plane.
func (o *observation) ownLabels() map[string]string {
	labels := contract.ClusterLabels(o.Cluster.Name)
	labels[clusterv1.MachineControlPlaneNameLabel] = contract.MachineNameValue(o.ControlPlane.Name)
	return labels
}

// readEndpoint reports a problem until the Cluster's infrastructure is provisioned and its endpoint is set.
func (o *observation) readEndpoint() {
	waits := func(message string) {
		o.Endpoint = report.Problem{Reason: controlplanev1.WaitingReason, Message: message}
	}
	o.useRecordedEndpoint()
	switch {
	case !contract.InfrastructureProvisioned(o.Cluster) && !o.everInitialized(): // A later repair or move can reset the flag.
		waits("Waiting for the infrastructure of Cluster " + o.Cluster.Name + " to be provisioned")
	case !o.Cluster.Spec.ControlPlaneEndpoint.IsValid():
		waits("Waiting for spec.controlPlaneEndpoint of Cluster " + o.Cluster.Name +
			"; set it if the infrastructure provider does not")
	}
}

// useRecordedEndpoint replaces a changed endpoint with the recorded one for this reconcile. Controllers created for a
// new endpoint would lack the old name in their certificates.
func (o *observation) useRecordedEndpoint() {
	endpoint, named := o.identity().Endpoint, o.Cluster.Spec.ControlPlaneEndpoint
	recorded := clusterv1.APIEndpoint{Host: endpoint.Host, Port: endpoint.Port}
	if !recorded.IsValid() || recorded == named || !named.IsValid() || o.accepts(named.String()) {
		return
	}
	o.Cluster.Spec.ControlPlaneEndpoint = recorded
	o.EndpointChanged = report.Problem{
		Reason: controlplanev1.EndpointChangedReason,
		Message: "The machines use " + recorded.String() + ", but spec.controlPlaneEndpoint of Cluster " + o.Cluster.Name +
			" is " + named.String() + ". No Machine is created or replaced until the change is reverted",
	}
}

// readConfiguration computes the k0s configuration. Invalid settings are reported and block new Machines.
func (o *observation) readConfiguration() {
	if o.deleting() || !o.Endpoint.IsZero() {
		return
	}
	configuration, err := desired.NewConfiguration(o.Params)
	if running := o.oldestConfig(); err == nil && running != nil && o.everInitialized() {
		err = desired.CheckImmutable(running, configuration)
	}
	if err == nil && k0sconfig.ManagesEtcd(configuration.Document) != o.managesEtcd() {
		err = errors.New("spec.k0sConfigSpec.k0s.spec.storage differs from the storage of the existing cluster; revert it")
	}
	fingerprint := ""
	if err == nil {
		uid := state.RecordedClusterUID(o.ControlPlane, o.Cluster)
		fingerprint, err = clusterconfig.DesiredHash(configuration.ClusterWide, string(uid))
	}
	if err != nil {
		o.Configuration = report.Problem{
			Reason: controlplanev1.InvalidConfigurationReason, Message: conditions.Stable(err.Error()),
		}
		return
	}
	o.configuration, o.fingerprint = configuration, fingerprint
}

// isConfigured reports whether a valid k0s configuration was computed.
func (o *observation) isConfigured() bool { return o.configuration.Document != nil }

// oldestConfig returns the config of the oldest Machine that has one, or nil.
func (o *observation) oldestConfig() *bootstrapv1.K0sControllerConfig {
	for _, machine := range o.machines {
		if config := byName(o.configs, machine.Name); config != nil {
			return config
		}
	}
	return nil
}

// readBootstrap checks that the bootstrap provider is usable and reads the configs. A watch on the CRD triggers a
// reconcile when the provider is installed.
func (r *Reconciler) readBootstrap(ctx context.Context, o *observation) error {
	crd := crdMetadata(configCRD)
	exists, err := lookup(ctx, r.Client, client.ObjectKey{Name: configCRD}, crd)
	if err != nil {
		return err
	}
	if message := bootstrapProviderProblem(exists, crd.Labels); message != "" {
		o.Bootstrap = report.Problem{Reason: controlplanev1.NotInstalledReason, Message: message}
		return nil
	}
	return r.readConfigs(ctx, o)
}

// bootstrapProviderProblem returns the reason why K0sControllerConfigs cannot be created, or "".
func bootstrapProviderProblem(exists bool, labels map[string]string) string {
	owner := labels[clusterv1.ProviderNameLabel]
	switch {
	case !exists:
		return "The bootstrap provider is not installed; run clusterctl init --bootstrap k0smotron"
	case owner != "" && owner != bootstrapProvider:
		return fmt.Sprintf("The K0sControllerConfig CRD belongs to provider %s instead of %s; uninstall that provider "+
			"and run clusterctl init --bootstrap k0smotron", owner, bootstrapProvider)
	case !slices.Contains(strings.Split(labels[contractLabel], "_"), bootstrapv1.GroupVersion.Version):
		return "The bootstrap provider does not serve K0sControllerConfig " + bootstrapv1.GroupVersion.Version +
			"; upgrade it with clusterctl upgrade apply"
	}
	return ""
}

func (r *Reconciler) readConfigs(ctx context.Context, o *observation) error {
	if err := r.Watcher.WatchConfigs(); err != nil {
		return fmt.Errorf("watching K0sControllerConfigs: %w", err)
	}
	list := &bootstrapv1.K0sControllerConfigList{}
	err := listForCluster(ctx, r.Client, list, o, client.HasLabels{clusterv1.MachineControlPlaneNameLabel})
	if meta.IsNoMatchError(err) || apierrors.IsNotFound(err) {
		o.Bootstrap = report.Problem{
			Reason: controlplanev1.NotInstalledReason, Message: "Waiting for the K0sControllerConfig API to be served",
		}
		o.requeueAfter(crdPollInterval)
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

// readInfrastructure lists the infrastructure machines of every kind that the template or a Machine refers to. Kinds
// that are no longer served are skipped.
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
		err = listForCluster(ctx, r.Client, list, o, client.HasLabels{clusterv1.MachineControlPlaneNameLabel})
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

// servedVersion returns the newest version of a kind for the newest supported contract. It returns false if the CRD is
// not installed.
func (r *Reconciler) servedVersion(ctx context.Context, kind schema.GroupKind) (schema.GroupVersionKind, bool, error) {
	name := capicontract.CalculateCRDName(kind.Group, kind.Kind)
	crd := crdMetadata(name)
	exists, err := lookup(ctx, r.Client, client.ObjectKey{Name: name}, crd)
	if err != nil || !exists {
		return schema.GroupVersionKind{}, false, err
	}
	versions := strings.Split(cmp.Or(crd.Labels[contractLabel], crd.Labels[olderContractLabel]), "_")
	newest := slices.MaxFunc(versions, version.CompareKubeAwareVersionStrings)
	if newest == "" {
		return schema.GroupVersionKind{}, false, fmt.Errorf(
			"kind %s supports neither contract v1beta2 nor v1beta1; upgrade its provider", kind)
	}
	return kind.WithVersion(newest), true, nil
}

// crdMetadata returns an empty object for reading the metadata of a CRD.
func crdMetadata(name string) *metav1.PartialObjectMetadata {
	crd := &metav1.PartialObjectMetadata{}
	crd.SetGroupVersionKind(schema.GroupVersionKind{
		Group: "apiextensions.k8s.io", Version: "v1", Kind: "CustomResourceDefinition",
	})
	crd.SetName(name)
	return crd
}

// readTemplate reads the infrastructure machine template. A missing template is recorded as a blocker.
func (r *Reconciler) readTemplate(ctx context.Context, o *observation) error {
	if o.deleting() {
		return nil
	}
	ref := o.ControlPlane.Spec.MachineTemplate.Spec.InfrastructureRef
	named := ref.Kind + " " + ref.Name + " (spec.machineTemplate.spec.infrastructureRef)"
	template, err := external.GetObjectFromContractVersionedRef(ctx, r.Client, ref, o.ControlPlane.Namespace)
	switch {
	case apierrors.IsNotFound(err):
		o.Template = report.Problem{
			Reason: controlplanev1.WaitingReason, Message: "Waiting for " + named + " to be created",
		}
		o.requeueAfter(inputPollInterval)
	case err != nil:
		o.Template = report.Problem{
			Reason:  controlplanev1.InvalidConfigurationReason,
			Message: "Cannot read " + named + ": " + conditions.Stable(err.Error()),
		}
		o.requeueAfter(inputPollInterval)
	default:
		o.template = template
	}
	return nil
}
