// SPDX-License-Identifier: Apache-2.0

// Package webhook does at admission what the schema cannot say: it adds the leading v of spec.version, which the contract
// asks of providers, and it checks spec.k0sConfigSpec.k0s, whose fields the schema does not know, and the labels and
// annotations of what a control plane is made of. In templates it checks what does not depend on the topology.
package webhook

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/manager"
)

// +kubebuilder:webhook:path=/mutate-controlplane-cluster-x-k8s-io-v1beta2-k0scontrolplane,mutating=true,failurePolicy=fail,sideEffects=None,groups=controlplane.cluster.x-k8s.io,resources=k0scontrolplanes,verbs=create;update,versions=v1beta2,name=default.k0scontrolplane.controlplane.cluster.x-k8s.io,admissionReviewVersions=v1
// +kubebuilder:webhook:path=/validate-controlplane-cluster-x-k8s-io-v1beta2-k0scontrolplane,mutating=false,failurePolicy=fail,sideEffects=None,groups=controlplane.cluster.x-k8s.io,resources=k0scontrolplanes,verbs=create;update,versions=v1beta2,name=validate.k0scontrolplane.controlplane.cluster.x-k8s.io,admissionReviewVersions=v1

// The scale webhook reads the object that is scaled.
// +kubebuilder:rbac:groups=controlplane.cluster.x-k8s.io,resources=k0scontrolplanes,verbs=get;list;watch

const defaultPath = "/mutate-controlplane-cluster-x-k8s-io-v1beta2-k0scontrolplane"

// SetupWithManager registers the webhooks.
func SetupWithManager(mgr ctrl.Manager) error {
	err := errors.Join(
		ctrl.NewWebhookManagedBy(mgr, &controlplanev1.K0sControlPlane{}).
			WithValidator(ControlPlane{}).Complete(),
		ctrl.NewWebhookManagedBy(mgr, &controlplanev1.K0sControlPlaneTemplate{}).WithValidator(Template{}).Complete(),
	)
	if err != nil {
		return fmt.Errorf("registering webhooks: %w", err)
	}
	manager.ServeDefaulter(mgr, defaultPath, ControlPlane{})
	mgr.GetWebhookServer().Register(ScalePath, &admission.Webhook{Handler: Scale{
		Reader: mgr.GetAPIReader(), Decoder: admission.NewDecoder(mgr.GetScheme()),
	}})
	return nil
}

// ControlPlane judges K0sControlPlanes. It keeps no state.
type ControlPlane struct{}

var (
	_ admission.Defaulter[*controlplanev1.K0sControlPlane] = ControlPlane{}
	_ admission.Validator[*controlplanev1.K0sControlPlane] = ControlPlane{}
)

// Default adds the leading v of the version, and takes the template of the infrastructure from where the existing k0smotron
// has it. It also records the default of spec.konnectivity.
func (ControlPlane) Default(ctx context.Context, controlPlane *controlplanev1.K0sControlPlane) error {
	if version := controlPlane.Spec.Version; version != "" && !strings.HasPrefix(version, "v") {
		controlPlane.Spec.Version = "v" + version
	}
	old := oldObject(ctx)
	recordKonnectivityDefault(controlPlane, old)
	template := &controlPlane.Spec.MachineTemplate
	older, ref := template.InfrastructureRef, &template.Spec.InfrastructureRef
	if older.Name != "" && (ref.Name == "" || old == nil || older != old.Spec.MachineTemplate.InfrastructureRef) {
		group, _, _ := strings.Cut(cmp.Or(older.APIGroup, older.APIVersion), "/")
		*ref = clusterv1.ContractVersionedObjectReference{APIGroup: group, Kind: older.Kind, Name: older.Name}
	}
	return nil
}

// oldObject returns the stored object of an update request, or nil for a create request.
func oldObject(ctx context.Context) *controlplanev1.K0sControlPlane {
	var old *controlplanev1.K0sControlPlane
	if request, err := admission.RequestFromContext(
		ctx,
	); err != nil ||
		json.Unmarshal(request.OldObject.Raw, &old) != nil {
		return nil
	}
	return old
}

// ValidateCreate checks the k0s configuration, the number of members of etcd, and labels and annotations.
func (ControlPlane) ValidateCreate(
	_ context.Context, controlPlane *controlplanev1.K0sControlPlane,
) (admission.Warnings, error) {
	read, problems := reading(controlPlane)
	if len(problems) == 0 {
		problems = replicas(controlPlane.WishedReplicas(), read.document)
	}
	var none controlplanev1.K0sControlPlaneSpec
	problems = append(problems, newMetadata(metadataOf(none), metadataOf(controlPlane.Spec))...)
	problems = append(problems,
		validateKonnectivity(field.NewPath("spec"), controlPlane.Spec.Konnectivity, controlPlane.Spec.K0sConfigSpec)...)
	return konnectivityWarnings(controlPlane),
		invalid("K0sControlPlane", controlPlane.Name, append(problems, versionChange(nil, read.version)...))
}

// ValidateUpdate checks what changes. An object that stays as it is passes: it must be possible to delete one that a newer
// release would refuse.
func (ControlPlane) ValidateUpdate(
	_ context.Context, before, after *controlplanev1.K0sControlPlane,
) (admission.Warnings, error) {
	was, is := before.Spec.K0sConfigSpec, after.Spec.K0sConfigSpec
	sameDocument := string(was.K0s.Raw) == string(is.K0s.Raw) && was.KineDataSourceSecret == is.KineDataSourceSecret
	sameVersion := before.Spec.Version == after.Spec.Version
	unusable := newMetadata(metadataOf(before.Spec), metadataOf(after.Spec))
	unusable = append(unusable, validateKonnectivity(field.NewPath("spec"), after.Spec.Konnectivity, is)...)
	if sameDocument && sameVersion && before.WishedReplicas() == after.WishedReplicas() {
		return konnectivityWarnings(after), invalid("K0sControlPlane", after.Name, unusable)
	}
	read, problems := reading(after)
	if sameDocument && sameVersion {
		problems = nil // It was let in before.
	}
	if len(problems) == 0 {
		problems = append(changes(before, read), replicas(after.WishedReplicas(), read.document)...)
	}
	if !sameVersion {
		problems = append(problems, versionChange(before.Status.Versions, read.version)...)
	}
	return konnectivityWarnings(after), invalid("K0sControlPlane", after.Name, append(problems, unusable...))
}

// ValidateDelete lets everything go.
func (ControlPlane) ValidateDelete(context.Context, *controlplanev1.K0sControlPlane) (admission.Warnings, error) {
	return nil, nil
}

func replicasPath() *field.Path { return field.NewPath("spec", "replicas") }

// replicas refuses an even number of members of etcd.
func replicas(wished int32, document map[string]any) field.ErrorList {
	if wished%2 == 1 || !k0sconfig.ManagesEtcd(document) {
		return nil
	}
	return field.ErrorList{field.Invalid(replicasPath(), wished, evenMessage(wished))}
}

func evenMessage(wished int32) string {
	return fmt.Sprintf("must be odd with the etcd that k0s runs: %d members bear the loss of no more members than %d do; "+
		"write %d or %d", wished, wished-1, max(wished-1, 1), wished+1)
}

// versionChange judges a version by those that run. What is no version is refused elsewhere.
func versionChange(running []clusterv1.StatusVersion, wanted k0sversion.Version) field.ErrorList {
	if wanted.IsZero() {
		return nil
	}
	if err := k0sversion.CheckChange(running, wanted); err != nil {
		return field.ErrorList{field.Invalid(field.NewPath("spec", "version"), wanted.String(), err.Error())}
	}
	return nil
}

// changes refuses other values where a cluster is made with them.
func changes(before *controlplanev1.K0sControlPlane, after document) field.ErrorList {
	was, problems := reading(before)
	if len(problems) > 0 {
		return nil // It was not usable before, so nothing runs with it.
	}
	found := desired.ImmutableChanges(was.document, after.document)
	list := make(field.ErrorList, 0, len(found))
	for _, change := range found {
		list = append(list, field.Forbidden(documentPath().Child(change.Path), change.Message))
	}
	return list
}

func invalid(kind, name string, problems field.ErrorList) error {
	if len(problems) == 0 {
		return nil
	}
	return apierrors.NewInvalid(controlplanev1.GroupVersion.WithKind(kind).GroupKind(), name, problems)
}

// document is the user's k0s configuration and the version that will read it.
type document struct {
	version  k0sversion.Version
	document map[string]any
}

func documentPath() *field.Path { return field.NewPath("spec", "k0sConfigSpec", "k0s") }

// reading reads the configuration and checks it against what is known at admission: addresses and ranges come later, and
// the controller checks against them.
func reading(controlPlane *controlplanev1.K0sControlPlane) (document, field.ErrorList) {
	version, err := k0sversion.Parse(controlPlane.Spec.Version)
	if err != nil {
		return document{}, field.ErrorList{
			field.Invalid(field.NewPath("spec", "version"), controlPlane.Spec.Version, err.Error()),
		}
	}
	user, err := k0sconfig.Parse(controlPlane.Spec.K0sConfigSpec.K0s.Raw)
	if err != nil {
		return document{version: version}, problemsOf(err, documentPath())
	}
	_, err = k0sconfig.Effective(user, k0sconfig.Inputs{Version: version})
	storage := k0sconfig.CheckForMachines(user, controlPlane.Spec.K0sConfigSpec.KineDataSourceSecret.Name != "")
	return document{version: version, document: user},
		append(problemsOf(err, documentPath()), problemsOf(storage, documentPath())...)
}

// problemsOf turns what is wrong with the user's document, which stands at place, into errors with the path of each.
func problemsOf(err error, place *field.Path) field.ErrorList {
	var problems k0sconfig.ConfigErrors
	if !errors.As(err, &problems) {
		if err != nil {
			return field.ErrorList{field.Invalid(place, "(document)", err.Error())}
		}
		return nil
	}
	list := make(field.ErrorList, 0, len(problems))
	for _, problem := range problems {
		list = append(list, field.Invalid(place.Child(problem.Path), problem.Value, problem.Message+"; "+problem.Fix))
	}
	return list
}

// metadata are labels and annotations that other objects get, and where they stand.
type metadata struct {
	place *field.Path
	value clusterv1.ObjectMeta
}

func metadataOf(spec controlplanev1.K0sControlPlaneSpec) []metadata {
	place := field.NewPath("spec")
	return []metadata{
		{place.Child("machineTemplate", "metadata"), spec.MachineTemplate.ObjectMeta},
		{place.Child("kubeconfigSecretMetadata"), ofSecret(spec.KubeconfigSecretMetadata)},
		{place.Child("k0sConfigSpec", "secretMetadata"), ofSecret(spec.K0sConfigSpec.SecretMetadata)},
	}
}

func metadataOfTemplate(template controlplanev1.K0sControlPlaneTemplateResource) []metadata {
	place := field.NewPath("spec", "template")
	return []metadata{
		{place.Child("metadata"), template.ObjectMeta},
		{place.Child("spec", "machineTemplate", "metadata"), template.Spec.MachineTemplate.ObjectMeta},
		{place.Child("spec", "kubeconfigSecretMetadata"), ofSecret(template.Spec.KubeconfigSecretMetadata)},
		{place.Child("spec", "k0sConfigSpec", "secretMetadata"), ofSecret(template.Spec.K0sConfigSpec.SecretMetadata)},
	}
}

func ofSecret(secret bootstrapv1.SecretMetadata) clusterv1.ObjectMeta {
	return clusterv1.ObjectMeta{Labels: plain(secret.Labels), Annotations: plain(secret.Annotations)}
}

func plain[V ~string](values map[string]V) map[string]string {
	texts := make(map[string]string, len(values))
	for key, value := range values {
		texts[key] = string(value)
	}
	return texts
}

// newMetadata refuses what the API server would refuse on the objects that get it: nothing of the control plane could be
// made then. What stands there already is not judged.
func newMetadata(before, after []metadata) field.ErrorList {
	var list field.ErrorList
	for i, is := range after {
		if !equality.Semantic.DeepEqual(before[i].value, is.value) {
			list = append(list, is.value.Validate(is.place)...)
		}
	}
	return list
}
