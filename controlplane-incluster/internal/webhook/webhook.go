// SPDX-License-Identifier: Apache-2.0

// Package webhook implements the admission logic that CRD validation cannot express. It defaults spec.version and validates
// the k0s configuration, images, patches and annotations. All errors are returned in one response.
package webhook

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/manager"
	"github.com/k0smotron/k0smotron/shared/preview"
)

// +kubebuilder:webhook:path=/mutate-controlplane-cluster-x-k8s-io-v1beta2-k0smotroncontrolplane,mutating=true,failurePolicy=fail,sideEffects=None,groups=controlplane.cluster.x-k8s.io,resources=k0smotroncontrolplanes,verbs=create;update,versions=v1beta2,name=default.k0smotroncontrolplane.controlplane.cluster.x-k8s.io,admissionReviewVersions=v1
// +kubebuilder:webhook:path=/validate-controlplane-cluster-x-k8s-io-v1beta2-k0smotroncontrolplane,mutating=false,failurePolicy=fail,sideEffects=None,groups=controlplane.cluster.x-k8s.io,resources=k0smotroncontrolplanes,verbs=create;update,versions=v1beta2,name=validate.k0smotroncontrolplane.controlplane.cluster.x-k8s.io,admissionReviewVersions=v1

const defaultPath = "/mutate-controlplane-cluster-x-k8s-io-v1beta2-k0smotroncontrolplane"

// SetupWithManager registers the webhooks.
func (c ControlPlane) SetupWithManager(mgr ctrl.Manager) error {
	c.server = apply.New(mgr.GetClient(), "k0smotron-admission")
	c.reader = mgr.GetClient()
	c.live = mgr.GetAPIReader()
	err := ctrl.NewWebhookManagedBy(mgr, &controlplanev1.K0smotronControlPlane{}).
		WithValidator(preview.WithEffects(c, c.Preview)).
		Complete()
	if err == nil {
		err = ctrl.NewWebhookManagedBy(mgr, &controlplanev1.K0smotronControlPlaneTemplate{}).
			WithValidator(Template{}).
			Complete()
	}
	if err == nil {
		err = ctrl.NewWebhookManagedBy(mgr, &controlplanev1.K0smotronRestore{}).WithValidator(c.PreviewRestore).Complete()
	}
	if err != nil {
		return fmt.Errorf("registering webhooks: %w", err)
	}
	manager.ServeDefaulter(mgr, defaultPath, ControlPlane{})
	return nil
}

// ControlPlane defaults and validates K0smotronControlPlanes.
type ControlPlane struct {
	// AllowUnsafePatches admits the settings that [patches.ErrRestricted] describes.
	AllowUnsafePatches bool
	// Preview describes the effects of an update in a dry run. It is optional.
	Preview preview.Func[*controlplanev1.K0smotronControlPlane]
	// PreviewRestore is optional.
	PreviewRestore RestorePreview
	// Namespace is the namespace of the manager's pod, or empty.
	Namespace string
	// live reads from the API server. It is nil without a manager.
	live client.Reader
	// server validates the generated objects. It is nil without a manager.
	server *apply.Applier
	// reader finds the existing data of a Cluster. It is nil without a manager.
	reader client.Reader
}

var (
	_ admission.Defaulter[*controlplanev1.K0smotronControlPlane] = ControlPlane{}
	_ admission.Validator[*controlplanev1.K0smotronControlPlane] = ControlPlane{}
)

// Default adds the "v" prefix to spec.version, as the Cluster API contract requires. If the version is empty, it is taken
// from the image tag. An update that omits spec.controlPlaneEndpoint keeps the stored value.
func (ControlPlane) Default(ctx context.Context, controlPlane *controlplanev1.K0smotronControlPlane) error {
	spec := &controlPlane.Spec
	keepEndpoint(ctx, spec)
	if version := spec.Version; version != "" && !strings.HasPrefix(version, "v") {
		spec.Version = "v" + version
	}
	if spec.Version == "" {
		spec.Version = desired.VersionOfImage(spec.Image)
	}
	return nil
}

// ValidateCreate validates a new control plane and warns about settings that have no effect.
func (c ControlPlane) ValidateCreate(
	ctx context.Context, controlPlane *controlplanev1.K0smotronControlPlane,
) (admission.Warnings, error) {
	_, errs := effectiveConfig(controlPlane)
	none := &controlplanev1.K0smotronControlPlane{}
	warnings, settingsErrs := c.validateSettings(ctx, none, controlPlane)
	warnings = append(warnings, persistenceWarning(controlPlane.Spec.ControlPlaneSettings)...)
	errs = slices.Concat(errs, validateVersion(none, controlPlane.Spec.Version), validateMovable(none, controlPlane),
		validateBackup(none, controlPlane), validateEtcdImage(controlPlane), settingsErrs,
		encryption.Validate(encryption.Spec{}, encryptionOf(controlPlane), none),
		validateKubeconfigGeneration(controlPlane), c.validateRecreation(ctx, controlPlane))
	return warnings, invalid(controlPlane, errs)
}

func validateEtcdImage(controlPlane *controlplanev1.K0smotronControlPlane) field.ErrorList {
	image := controlPlane.Spec.Storage.Etcd.Image
	if err := etcd.CheckImage(image); err != nil {
		return field.ErrorList{field.Invalid(field.NewPath("spec", "storage", "etcd", "image"), image, err.Error())}
	}
	return nil
}

func validateKubeconfigGeneration(controlPlane *controlplanev1.K0smotronControlPlane) field.ErrorList {
	if _, err := desired.KubeconfigGeneration(controlPlane.Spec); err != nil {
		return field.ErrorList{field.Forbidden(field.NewPath("spec", "kubeconfigGeneration"), err.Error())}
	}
	return nil
}

func persistenceWarning(settings controlplanev1.ControlPlaneSettings) admission.Warnings {
	if settings.Persistence == nil {
		return nil
	}
	return admission.Warnings{
		"spec.persistence has no effect: k0s pods are stateless, and spec.storage configures the datastore; remove the field",
	}
}

// ValidateUpdate validates changed fields and enforces immutability. Unchanged fields are not validated, so that an object
// that a newer provider version would reject can still have its finalizer removed.
func (c ControlPlane) ValidateUpdate(
	ctx context.Context, before, after *controlplanev1.K0smotronControlPlane,
) (admission.Warnings, error) {
	var errs field.ErrorList
	same := string(before.Spec.K0sConfig.Raw) == string(after.Spec.K0sConfig.Raw) &&
		before.Spec.Version == after.Spec.Version && before.Spec.Image == after.Spec.Image &&
		before.Spec.Isolation.Mode == after.Spec.Isolation.Mode &&
		reflect.DeepEqual(before.Spec.K0sBuild, after.Spec.K0sBuild) &&
		reflect.DeepEqual(before.Spec.Mounts, after.Spec.Mounts) && reflect.DeepEqual(before.Spec.Patches, after.Spec.Patches)
	if !same || before.Spec.Monitoring.IsEnabled() != after.Spec.Monitoring.IsEnabled() {
		var requested k0sconfig.Config
		if requested, errs = effectiveConfig(after); len(errs) == 0 {
			errs = append(validateNetworkChange(before, requested), validateVersion(before, after.Spec.Version)...)
		}
	}
	if before.Spec.Storage.Etcd.Image != after.Spec.Storage.Etcd.Image {
		errs = append(errs, validateEtcdImage(after)...)
	}
	warnings := endpointWarning(before, after)
	if !reflect.DeepEqual(before.Spec.Persistence, after.Spec.Persistence) {
		warnings = append(warnings, persistenceWarning(after.Spec.ControlPlaneSettings)...)
	}
	settingsWarnings, settingsErrs := c.validateSettings(ctx, before, after)
	warnings, errs = append(warnings, settingsWarnings...), append(errs, settingsErrs...)
	errs = slices.Concat(errs, validateBackup(before, after), validateMovable(before, after),
		validateMoveUpdate(before, after), validateKubeconfigGeneration(after))
	errs = append(errs, encryption.Validate(encryptionOf(before), encryptionOf(after), before)...)
	warnings = append(warnings, encryption.Warnings(encryptionOf(before), encryptionOf(after))...)
	return warnings, invalid(after, errs)
}

// validateMovable rejects a move request if the control plane's data cannot be transferred.
func validateMovable(before, after *controlplanev1.K0smotronControlPlane) field.ErrorList {
	cannotPrepare := func(controlPlane *controlplanev1.K0smotronControlPlane) bool {
		_, moving := controlPlane.Annotations[controlplanev1.MoveAnnotation]
		return moving && (controlPlane.Spec.Backup.Bucket.URL == "" || controlPlane.Spec.RemoteHostCluster.IsSet())
	}
	if cannotPrepare(before) || !cannotPrepare(after) {
		return nil
	}
	message := "moving a control plane requires a bucket that both management clusters can reach; set spec.backup.bucket"
	if kind := after.Spec.Storage.Type; kind != "" && kind != controlplanev1.StorageTypeEtcd {
		message = "a control plane with spec.storage.type " + string(kind) + " cannot be moved"
	}
	if after.Spec.RemoteHostCluster.IsSet() {
		message = "a control plane on a remote host keeps running during a move; run clusterctl move without this annotation"
	}
	return field.ErrorList{
		field.Forbidden(field.NewPath("metadata", "annotations").Key(controlplanev1.MoveAnnotation), message),
	}
}

// validateMoveUpdate rejects changes that would make a move impossible to complete or to cancel.
func validateMoveUpdate(before, after *controlplanev1.K0smotronControlPlane) field.ErrorList {
	_, wasMoving := before.Annotations[controlplanev1.MoveAnnotation]
	_, moving := after.Annotations[controlplanev1.MoveAnnotation]
	switch {
	case moving && !wasMoving && conditions.IsTrue(before, controlplanev1.RollingOutCondition):
		return field.ErrorList{field.Forbidden(field.NewPath("metadata", "annotations").Key(controlplanev1.MoveAnnotation),
			"cannot start a move while RollingOut is True, because the old pods could not be restarted; wait for the "+
				"rollout to finish, or revert the change that triggered it")}
	case moving && before.Annotations[stored.MovedData.Key] != "" &&
		hasReason(before, controlplanev1.AvailableCondition, controlplanev1.MovingReason) &&
		before.Spec.Backup.Name() != after.Spec.Backup.Name():
		return field.ErrorList{
			field.Forbidden(field.NewPath("spec", "backup"), "the location cannot change while the snapshot "+
				"for a move is in "+before.Spec.Backup.Name()+"; remove the annotation "+controlplanev1.MoveAnnotation+
				" first, and set it again after the change"),
		}
	}
	return nil
}

// hasReason reports whether a condition has one of the given reasons.
func hasReason(controlPlane *controlplanev1.K0smotronControlPlane, conditionType string, reasons ...string) bool {
	condition := conditions.Get(controlPlane, conditionType)
	return condition != nil && slices.Contains(reasons, condition.Reason)
}

// endpointWarning warns about Service annotation changes that could change the address that machines depend on.
func endpointWarning(before, after *controlplanev1.K0smotronControlPlane) admission.Warnings {
	service, host := before.Spec.Service, before.Spec.ControlPlaneEndpoint.Host
	if host == "" || before.Spec.ExternalAddress != "" || before.Spec.Ingress.IsSet() ||
		service.Type != controlplanev1.ServiceTypeLoadBalancer ||
		reflect.DeepEqual(service.Annotations, after.Spec.Service.Annotations) {
		return nil
	}
	return admission.Warnings{
		"spec.service.annotations: this change may replace the load balancer and its address; machines are configured with " +
			host + " and would lose their connection",
	}
}

// validateVersion checks a new version against the running versions. The controller repeats the check for a rollback.
func validateVersion(before *controlplanev1.K0smotronControlPlane, version string) field.ErrorList {
	requested, err := k0sversion.Parse(version)
	if err != nil || before.Spec.Version == version ||
		catalog.ResultsFormat().Get(before).Restores.PermitsVersion(version) {
		return nil
	}
	if err := k0sversion.CheckChange(before.Status.Versions, requested); err != nil {
		return field.ErrorList{field.Invalid(field.NewPath("spec", "version"), version, err.Error())}
	}
	return nil
}

// ValidateDelete allows every deletion.
func (ControlPlane) ValidateDelete(
	context.Context, *controlplanev1.K0smotronControlPlane,
) (admission.Warnings, error) {
	return nil, nil
}

func configPath() *field.Path { return field.NewPath("spec", "k0sConfig") }

// effectiveConfig computes the k0s configuration without the endpoint and the Cluster's network ranges, which are unknown
// at admission. The controller validates against those later.
func effectiveConfig(controlPlane *controlplanev1.K0smotronControlPlane) (k0sconfig.Config, field.ErrorList) {
	var errs field.ErrorList
	release, err := desired.ReleaseOf(controlPlane.Spec.Version, controlPlane.Spec.Image, controlPlane.Spec.K0sBuild)
	if err != nil {
		errs = append(errs, field.Invalid(field.NewPath("spec", "version"), controlPlane.Spec.Version, err.Error()))
	}
	user, err := k0sconfig.Parse(controlPlane.Spec.K0sConfig.Raw)
	if err != nil {
		return k0sconfig.Config{}, append(errs, field.Invalid(configPath(), field.OmitValueType{}, err.Error()))
	}
	config, err := k0sconfig.Effective(user, k0sconfig.Inputs{Version: release.Version})
	if err != nil {
		return config, append(errs, fieldErrors(err)...)
	}
	files := fieldErrors(desired.CheckFiles(config, controlPlane.Spec.ControlPlaneSettings))
	charts := fieldErrors(desired.CheckCharts(release, config.ClusterWide))
	charts = append(charts, fieldErrors(desired.CheckStrictConfig(controlPlane.Spec.ControlPlaneSettings, config))...)
	ports := fieldErrors(desired.CheckMetricsPorts(controlPlane.Spec.ControlPlaneSettings, config.Ports))
	return config, slices.Concat(errs, files, charts, ports)
}

// fieldErrors converts k0s configuration errors to field errors under spec.k0sConfig.
func fieldErrors(err error) field.ErrorList { return k0sconfig.FieldErrors(err, configPath()) }

func validateNetworkChange(before *controlplanev1.K0smotronControlPlane, requested k0sconfig.Config) field.ErrorList {
	previous, errs := effectiveConfig(before)
	if len(errs) > 0 ||
		hasReason(before, controlplanev1.ConfigurationAppliedCondition, controlplanev1.InvalidConfigurationReason) {
		return nil // The old configuration was not rolled out. The controller compares the new one with the running one.
	}
	if err := desired.CheckNetworkChange(previous.NodeLocal, requested.NodeLocal); err != nil {
		return field.ErrorList{field.Forbidden(configPath().Child("spec", "network"), err.Error())}
	}
	return nil
}

func invalid(controlPlane *controlplanev1.K0smotronControlPlane, errs field.ErrorList) error {
	if len(errs) == 0 {
		return nil
	}
	kind := controlplanev1.GroupVersion.WithKind("K0smotronControlPlane").GroupKind()
	return apierrors.NewInvalid(kind, controlPlane.Name, errs)
}
