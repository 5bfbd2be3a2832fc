// SPDX-License-Identifier: Apache-2.0

// Package webhook implements the defaulting and validation that the CRD schema cannot express: safe deletion, the
// k0s configuration, and the metadata for child objects. In templates, it validates the fields that do not depend on
// the topology.
package webhook

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/manager"
	"github.com/k0smotron/k0smotron/shared/preview"
)

// +kubebuilder:webhook:path=/mutate-controlplane-cluster-x-k8s-io-v1beta2-k0scontrolplane,mutating=true,failurePolicy=fail,sideEffects=None,groups=controlplane.cluster.x-k8s.io,resources=k0scontrolplanes,verbs=create;update,versions=v1beta2,name=default.k0scontrolplane.controlplane.cluster.x-k8s.io,admissionReviewVersions=v1
// +kubebuilder:webhook:path=/validate-controlplane-cluster-x-k8s-io-v1beta2-k0scontrolplane,mutating=false,failurePolicy=fail,sideEffects=None,groups=controlplane.cluster.x-k8s.io,resources=k0scontrolplanes,verbs=create;update;delete,versions=v1beta2,name=validate.k0scontrolplane.controlplane.cluster.x-k8s.io,admissionReviewVersions=v1

// The scale webhook reads the object that is scaled.
// +kubebuilder:rbac:groups=controlplane.cluster.x-k8s.io,resources=k0scontrolplanes,verbs=get;list;watch

const defaultPath = "/mutate-controlplane-cluster-x-k8s-io-v1beta2-k0scontrolplane"

// SetupWithManager registers the webhooks.
func (c ControlPlane) SetupWithManager(mgr ctrl.Manager) error {
	c.Reader = mgr.GetAPIReader()
	err := errors.Join(
		ctrl.NewWebhookManagedBy(mgr, &controlplanev1.K0sControlPlane{}).
			WithValidator(preview.WithEffects(c, c.Preview)).Complete(),
		ctrl.NewWebhookManagedBy(mgr, &controlplanev1.K0sControlPlaneTemplate{}).WithValidator(Template{}).Complete(),
		ctrl.NewWebhookManagedBy(mgr, &controlplanev1.K0sRestore{}).WithValidator(c.PreviewRestore).Complete(),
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

// ControlPlane defaults and validates K0sControlPlanes.
type ControlPlane struct {
	// Reader reads from the API server.
	Reader client.Reader
	// Preview describes the effects of an update in a dry run. It is optional.
	Preview preview.Func[*controlplanev1.K0sControlPlane]
	// PreviewRestore serves the webhook of K0sRestores.
	PreviewRestore RestorePreview
}

var (
	_ admission.Defaulter[*controlplanev1.K0sControlPlane] = ControlPlane{}
	_ admission.Validator[*controlplanev1.K0sControlPlane] = ControlPlane{}
)

// Default adds the "v" prefix to the version, as the Cluster API contract requires. It also copies the legacy
// infrastructureRef to its current location, records the default of spec.konnectivity, and keeps the metadata that a
// replacement would remove.
func (ControlPlane) Default(ctx context.Context, controlPlane *controlplanev1.K0sControlPlane) error {
	if version := controlPlane.Spec.Version; version != "" && !strings.HasPrefix(version, "v") {
		controlPlane.Spec.Version = "v" + version
	}
	old := oldObject(ctx)
	// Every stored object has this annotation, and a manifest does not.
	if old != nil && !metav1.HasAnnotation(controlPlane.ObjectMeta, records.KonnectivityDefaultAnnotation) {
		keepManagedMetadata(controlPlane, old)
	}
	recordKonnectivityDefault(controlPlane, old)
	template := &controlPlane.Spec.MachineTemplate
	legacy, ref := template.InfrastructureRef, &template.Spec.InfrastructureRef
	if legacy.Name != "" && (ref.Name == "" || old == nil || legacy != old.Spec.MachineTemplate.InfrastructureRef) {
		group, _, _ := strings.Cut(cmp.Or(legacy.APIGroup, legacy.APIVersion), "/")
		*ref = clusterv1.ContractVersionedObjectReference{APIGroup: group, Kind: legacy.Kind, Name: legacy.Name}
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

// ValidateCreate validates the version, the k0s configuration, the replica count and the metadata.
func (ControlPlane) ValidateCreate(
	_ context.Context, controlPlane *controlplanev1.K0sControlPlane,
) (admission.Warnings, error) {
	parsed, errs := parseSpec(controlPlane)
	if len(errs) == 0 {
		errs = validateReplicas(controlPlane.DesiredReplicas(), parsed.document)
	}
	var none controlplanev1.K0sControlPlaneSpec
	errs = append(errs, validateMetadata(metadataOf(none), metadataOf(controlPlane.Spec))...)
	errs = append(errs, validateBackup(controlPlane.Spec)...)
	errs = append(errs, validateRestoreFrom(nil, controlPlane)...)
	errs = append(errs,
		encryption.Validate(encryption.Spec{}, encryptionOf(controlPlane), &controlplanev1.K0sControlPlane{})...)
	errs = append(errs, validateInstall(none, controlPlane.Spec)...)
	errs = append(errs,
		validateKonnectivity(field.NewPath("spec"), controlPlane.Spec.Konnectivity, controlPlane.Spec.K0sConfigSpec)...)
	return specWarnings(controlPlane),
		invalid("K0sControlPlane", controlPlane.Name, append(errs, validateVersionChange(nil, parsed.version)...))
}

// ValidateUpdate validates only the changed fields, so that an object that a newer release would reject can still be
// deleted.
func (c ControlPlane) ValidateUpdate(
	ctx context.Context, before, after *controlplanev1.K0sControlPlane,
) (admission.Warnings, error) {
	previous, current := before.Spec.K0sConfigSpec, after.Spec.K0sConfigSpec
	sameDocument := string(previous.K0s.Raw) == string(current.K0s.Raw) &&
		previous.KineDataSourceSecret == current.KineDataSourceSecret
	sameVersion := before.Spec.Version == after.Spec.Version
	otherErrs := validateMetadata(metadataOf(before.Spec), metadataOf(after.Spec))
	if !equality.Semantic.DeepEqual(before.Spec, after.Spec) {
		otherErrs = append(otherErrs, validateBackup(after.Spec)...)
	}
	otherErrs = append(otherErrs, validateRestoreFrom(before, after)...)
	otherErrs = append(otherErrs, validateInstall(before.Spec, after.Spec)...)
	otherErrs = append(otherErrs, validateKonnectivity(field.NewPath("spec"), after.Spec.Konnectivity, current)...)
	otherErrs = append(otherErrs, encryption.Validate(encryptionOf(before), encryptionOf(after), before)...)
	warnings := append(specWarnings(after), encryption.Warnings(encryptionOf(before), encryptionOf(after))...)
	if sameDocument && sameVersion && before.DesiredReplicas() == after.DesiredReplicas() {
		return warnings, invalid("K0sControlPlane", after.Name, otherErrs)
	}
	parsed, errs := parseSpec(after)
	if sameDocument && sameVersion {
		errs = nil // The unchanged configuration was accepted before.
	}
	if len(errs) == 0 {
		errs = append(validateImmutable(before, parsed), validateReplicas(after.DesiredReplicas(), parsed.document)...)
	}
	if !sameVersion {
		errs = append(errs, validateVersionChange(c.remainingVersions(ctx, before, parsed.version), parsed.version)...)
	}
	return append(warnings, pinnedBinaryWarning(before.Spec, after.Spec)...),
		invalid("K0sControlPlane", after.Name, append(errs, otherErrs...))
}

// specWarnings returns the warnings that do not depend on the previous spec.
func specWarnings(controlPlane *controlplanev1.K0sControlPlane) admission.Warnings {
	config := controlPlane.Spec.K0sConfigSpec
	version, _ := k0sversion.Parse(controlPlane.Spec.Version) // parseSpec reports the error.
	return slices.Concat(
		konnectivityWarnings(controlPlane), inPlaceWarnings(controlPlane), containerdWarnings(controlPlane.Spec),
		k0sconfig.Warnings(version, config.K0s.Raw, documentPath()),
		k0sconfig.FlagWarnings(version, config.Args, field.NewPath("spec", "k0sConfigSpec", "args")))
}

func validateBackup(spec controlplanev1.K0sControlPlaneSpec) field.ErrorList {
	return backup.Validate(field.NewPath("spec"), spec.Backup, spec.Jobs, spec.K0sConfigSpec)
}

func replicasPath() *field.Path { return field.NewPath("spec", "replicas") }

// validateReplicas rejects an even number of replicas with managed etcd.
func validateReplicas(count int32, document map[string]any) field.ErrorList {
	if count%2 == 1 || !k0sconfig.ManagesEtcd(document) {
		return nil
	}
	return field.ErrorList{field.Invalid(replicasPath(), count, evenMessage(count))}
}

func evenMessage(count int32) string {
	return fmt.Sprintf("must be odd with managed etcd, because %d members tolerate no more failures than %d; "+
		"use %d or %d", count, count-1, max(count-1, 1), count+1)
}

// validateVersionChange validates a version against the running versions. parseSpec rejects malformed versions.
func validateVersionChange(running []clusterv1.StatusVersion, target k0sversion.Version) field.ErrorList {
	if target.IsZero() {
		return nil
	}
	if err := k0sversion.CheckChange(running, target); err != nil {
		return field.ErrorList{field.Invalid(field.NewPath("spec", "version"), target.String(), err.Error())}
	}
	return nil
}

// validateImmutable rejects changes to immutable k0s settings.
func validateImmutable(before *controlplanev1.K0sControlPlane, after parsedSpec) field.ErrorList {
	previous, errs := parseSpec(before)
	if len(errs) > 0 || hasNeverRun(before) {
		return nil // No Machine uses the old configuration.
	}
	found := desired.ImmutableChanges(previous.document, after.document)
	list := make(field.ErrorList, 0, len(found))
	for _, change := range found {
		list = append(list, field.Forbidden(documentPath().Child(change.Path), change.Message))
	}
	return list
}

func invalid(kind, name string, errs field.ErrorList) error {
	if len(errs) == 0 {
		return nil
	}
	return apierrors.NewInvalid(controlplanev1.GroupVersion.WithKind(kind).GroupKind(), name, errs)
}

// parsedSpec is the parsed k0s version and configuration.
type parsedSpec struct {
	version  k0sversion.Version
	document map[string]any
}

func documentPath() *field.Path { return field.NewPath("spec", "k0sConfigSpec", "k0s") }

// parseSpec parses and validates the version and the k0s configuration. The controller later validates the
// configuration against the Cluster's endpoint and CIDRs.
func parseSpec(controlPlane *controlplanev1.K0sControlPlane) (parsedSpec, field.ErrorList) {
	version, err := k0sversion.Parse(controlPlane.Spec.Version)
	if err != nil {
		return parsedSpec{}, field.ErrorList{
			field.Invalid(field.NewPath("spec", "version"), controlPlane.Spec.Version, err.Error()),
		}
	}
	user, err := k0sconfig.Parse(controlPlane.Spec.K0sConfigSpec.K0s.Raw)
	if err != nil {
		return parsedSpec{version: version}, k0sconfig.FieldErrors(err, documentPath())
	}
	_, err = k0sconfig.Effective(user, k0sconfig.Inputs{Version: version})
	storage := k0sconfig.CheckForMachines(user, controlPlane.Spec.K0sConfigSpec.KineDataSourceSecret.Name != "")
	return parsedSpec{version: version, document: user},
		append(k0sconfig.FieldErrors(err, documentPath()), k0sconfig.FieldErrors(storage, documentPath())...)
}

// metadata is a set of labels and annotations for child objects, with its field path.
type metadata struct {
	path  *field.Path
	value clusterv1.ObjectMeta
}

func metadataOf(spec controlplanev1.K0sControlPlaneSpec) []metadata {
	path := field.NewPath("spec")
	return []metadata{
		{path.Child("machineTemplate", "metadata"), spec.MachineTemplate.ObjectMeta},
		{path.Child("kubeconfigSecretMetadata"), secretObjectMeta(spec.KubeconfigSecretMetadata)},
		{path.Child("k0sConfigSpec", "secretMetadata"), secretObjectMeta(spec.K0sConfigSpec.SecretMetadata)},
	}
}

func metadataOfTemplate(template controlplanev1.K0sControlPlaneTemplateResource) []metadata {
	path := field.NewPath("spec", "template")
	return []metadata{
		{path.Child("metadata"), template.ObjectMeta},
		{path.Child("spec", "machineTemplate", "metadata"), template.Spec.MachineTemplate.ObjectMeta},
		{path.Child("spec", "kubeconfigSecretMetadata"), secretObjectMeta(template.Spec.KubeconfigSecretMetadata)},
		{path.Child("spec", "k0sConfigSpec", "secretMetadata"), secretObjectMeta(template.Spec.K0sConfigSpec.SecretMetadata)},
	}
}

func secretObjectMeta(secret bootstrapv1.SecretMetadata) clusterv1.ObjectMeta {
	return clusterv1.ObjectMeta{Labels: toStringMap(secret.Labels), Annotations: toStringMap(secret.Annotations)}
}

func toStringMap[V ~string](values map[string]V) map[string]string {
	texts := make(map[string]string, len(values))
	for key, value := range values {
		texts[key] = string(value)
	}
	return texts
}

// validateMetadata rejects changed labels and annotations that the API server would reject on the child objects.
func validateMetadata(before, after []metadata) field.ErrorList {
	var list field.ErrorList
	for i, current := range after {
		if !equality.Semantic.DeepEqual(before[i].value, current.value) {
			list = append(list, current.value.Validate(current.path)...)
		}
	}
	return list
}
