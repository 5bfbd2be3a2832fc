// SPDX-License-Identifier: Apache-2.0

// Package webhook does at admission what the schema cannot say: it completes spec.version, and checks what stands in
// documents, images and patches. Everything that is wrong is told at once.
package webhook

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/manager"
)

// +kubebuilder:webhook:path=/mutate-controlplane-cluster-x-k8s-io-v1beta2-k0smotroncontrolplane,mutating=true,failurePolicy=fail,sideEffects=None,groups=controlplane.cluster.x-k8s.io,resources=k0smotroncontrolplanes,verbs=create;update,versions=v1beta2,name=default.k0smotroncontrolplane.controlplane.cluster.x-k8s.io,admissionReviewVersions=v1
// +kubebuilder:webhook:path=/validate-controlplane-cluster-x-k8s-io-v1beta2-k0smotroncontrolplane,mutating=false,failurePolicy=fail,sideEffects=None,groups=controlplane.cluster.x-k8s.io,resources=k0smotroncontrolplanes,verbs=create;update,versions=v1beta2,name=validate.k0smotroncontrolplane.controlplane.cluster.x-k8s.io,admissionReviewVersions=v1

const defaultPath = "/mutate-controlplane-cluster-x-k8s-io-v1beta2-k0smotroncontrolplane"

// SetupWithManager registers the webhooks.
func SetupWithManager(mgr ctrl.Manager) error {
	err := ctrl.NewWebhookManagedBy(mgr, &controlplanev1.K0smotronControlPlane{}).
		WithValidator(ControlPlane{}).
		Complete()
	if err == nil {
		err = ctrl.NewWebhookManagedBy(mgr, &controlplanev1.K0smotronControlPlaneTemplate{}).
			WithValidator(Template{}).
			Complete()
	}
	if err != nil {
		return fmt.Errorf("registering webhooks: %w", err)
	}
	manager.ServeDefaulter(mgr, defaultPath, ControlPlane{})
	return nil
}

// ControlPlane judges K0smotronControlPlanes. It keeps no state.
type ControlPlane struct{}

var (
	_ admission.Defaulter[*controlplanev1.K0smotronControlPlane] = ControlPlane{}
	_ admission.Validator[*controlplanev1.K0smotronControlPlane] = ControlPlane{}
)

// Default adds the leading v of the version, which the contract asks of providers. Where only the image names a version, it
// takes that.
func (ControlPlane) Default(_ context.Context, controlPlane *controlplanev1.K0smotronControlPlane) error {
	spec := &controlPlane.Spec
	if version := spec.Version; version != "" && !strings.HasPrefix(version, "v") {
		spec.Version = "v" + version
	}
	if spec.Version == "" {
		spec.Version = desired.VersionOfImage(spec.Image)
	}
	return nil
}

// ValidateCreate checks everything.
func (ControlPlane) ValidateCreate(
	_ context.Context, controlPlane *controlplanev1.K0smotronControlPlane,
) (admission.Warnings, error) {
	_, problems := effective(controlPlane)
	warnings, patchProblems := checkPatches(controlPlane)
	warnings = append(warnings, persistenceWarning(controlPlane.Spec.ControlPlaneSettings)...)
	none := &controlplanev1.K0smotronControlPlane{}
	problems = slices.Concat(problems, versionChange(none, controlPlane.Spec.Version), moveProblems(none, controlPlane),
		etcdProblems(controlPlane), patchProblems)
	return warnings, invalid(controlPlane, problems)
}

// etcdProblems judges the image of etcd.
func etcdProblems(controlPlane *controlplanev1.K0smotronControlPlane) field.ErrorList {
	image := controlPlane.Spec.Storage.Etcd.Image
	if err := etcd.CheckImage(image); err != nil {
		return field.ErrorList{field.Invalid(field.NewPath("spec", "storage", "etcd", "image"), image, err.Error())}
	}
	return nil
}

// checkPatches returns the warnings and errors for spec.patches.
func checkPatches(controlPlane *controlplanev1.K0smotronControlPlane) (admission.Warnings, field.ErrorList) {
	names := desired.Names{Namespace: controlPlane.Namespace, Cluster: controlPlane.Name}
	warnings, err := desired.CheckPatches(names, controlPlane.Spec.ControlPlaneSettings)
	if err != nil {
		return nil, field.ErrorList{
			field.Invalid(field.NewPath("spec", "patches"), len(controlPlane.Spec.Patches), err.Error()),
		}
	}
	return warnings, nil
}

func persistenceWarning(settings controlplanev1.ControlPlaneSettings) admission.Warnings {
	if settings.Persistence == nil {
		return nil
	}
	return admission.Warnings{
		"spec.persistence has no effect: k0s pods are stateless, and spec.storage configures the datastore; remove the field",
	}
}

// ValidateUpdate checks what changes, and that what can never change does not. What stays as it is passes: it must be possible
// to delete an object that a newer release would refuse.
func (ControlPlane) ValidateUpdate(
	_ context.Context, before, after *controlplanev1.K0smotronControlPlane,
) (admission.Warnings, error) {
	var problems field.ErrorList
	same := string(before.Spec.K0sConfig.Raw) == string(after.Spec.K0sConfig.Raw) &&
		before.Spec.Version == after.Spec.Version && before.Spec.Image == after.Spec.Image &&
		reflect.DeepEqual(before.Spec.K0sBuild, after.Spec.K0sBuild) &&
		reflect.DeepEqual(before.Spec.Mounts, after.Spec.Mounts)
	if !same {
		var wanted k0sconfig.Config
		if wanted, problems = effective(after); len(problems) == 0 {
			problems = append(networkChange(before, wanted), versionChange(before, after.Spec.Version)...)
		}
	}
	if before.Spec.Storage.Etcd.Image != after.Spec.Storage.Etcd.Image {
		problems = append(problems, etcdProblems(after)...)
	}
	warnings := endpointWarning(before, after)
	if !reflect.DeepEqual(before.Spec.Persistence, after.Spec.Persistence) {
		warnings = append(warnings, persistenceWarning(after.Spec.ControlPlaneSettings)...)
	}
	if !reflect.DeepEqual(before.Spec.Patches, after.Spec.Patches) {
		patchWarnings, patchProblems := checkPatches(after)
		warnings, problems = append(warnings, patchWarnings...), append(problems, patchProblems...)
	}
	problems = slices.Concat(problems, restoreProblems(before, after), moveProblems(before, after),
		movingProblems(before, after))
	return warnings, invalid(after, problems)
}

// moveProblems refuses to stop a control plane whose data could not go along.
func moveProblems(before, after *controlplanev1.K0smotronControlPlane) field.ErrorList {
	stranded := func(controlPlane *controlplanev1.K0smotronControlPlane) bool {
		_, announced := controlPlane.Annotations[contract.MoveAnnotation]
		return announced && controlPlane.Spec.Backup.Bucket.URL == ""
	}
	if stranded(before) || !stranded(after) {
		return nil
	}
	why := "its data are moved through a bucket that both management clusters reach: name that in spec.backup.bucket"
	if kind := after.Spec.Storage.Type; kind != "" && kind != controlplanev1.StorageTypeEtcd {
		why = "a control plane with spec.storage.type " + string(kind) + " cannot be moved"
	}
	return field.ErrorList{field.Forbidden(field.NewPath("metadata", "annotations").Key(contract.MoveAnnotation), why)}
}

// movingProblems refuses what would leave a control plane that has stopped for a move with no way on, or back.
func movingProblems(before, after *controlplanev1.K0smotronControlPlane) field.ErrorList {
	_, was := before.Annotations[contract.MoveAnnotation]
	_, is := after.Annotations[contract.MoveAnnotation]
	switch {
	case is && !was && conditions.IsTrue(before, controlplanev1.RollingOutCondition):
		return field.ErrorList{field.Forbidden(field.NewPath("metadata", "annotations").Key(contract.MoveAnnotation),
			"RollingOut is True, and the pods that serve would not come back: wait for its end, or take the change back")}
	case is && before.Annotations[contract.MovedDataAnnotation] != "" &&
		says(before, controlplanev1.AvailableCondition, controlplanev1.MovingReason) &&
		before.Spec.Backup.Name() != after.Spec.Backup.Name():
		return field.ErrorList{field.Forbidden(field.NewPath("spec", "backup"), "the data that are moved are in "+
			before.Spec.Backup.Name()+": take the annotation "+contract.MoveAnnotation+" away first, and announce the move again")}
	}
	return nil
}

// says tells whether a condition has one of some reasons.
func says(controlPlane *controlplanev1.K0smotronControlPlane, conditionType string, reasons ...string) bool {
	condition := conditions.Get(controlPlane, conditionType)
	return condition != nil && slices.Contains(reasons, condition.Reason)
}

// restoreProblems refuses to restore a snapshot over data that are there.
func restoreProblems(before, after *controlplanev1.K0smotronControlPlane) field.ErrorList {
	const annotation = contract.RestoreAnnotation
	wanted := after.Annotations[annotation]
	if wanted == "" || wanted == before.Annotations[annotation] {
		return nil
	}
	path := field.NewPath("metadata", "annotations").Key(annotation)
	switch {
	case after.Spec.Backup.Name() == "":
		return field.ErrorList{field.Invalid(path, wanted, "say in spec.backup where the snapshots are")}
	case says(before, controlplanev1.AvailableCondition, controlplanev1.HibernatedReason, controlplanev1.MovingReason):
		return field.ErrorList{field.Forbidden(path, "the control plane is stopped, and its data may be well: let it run "+
			"again, and ask when EtcdClusterHealthy says that they are lost")}
	case conditions.IsTrue(before, controlplanev1.EtcdClusterHealthyCondition):
		return field.ErrorList{
			field.Forbidden(path, "etcd works, says EtcdClusterHealthy, and nothing is restored over its data; if it has just "+
				"been lost, wait until that says so, which it does not while the Cluster is paused; to have an older state, begin "+
				"a new Cluster from the snapshot with spec.restoreFrom"),
		}
	}
	return nil
}

// endpointWarning tells before it is too late that machines know one address only, and that it may change with the load balancer.
func endpointWarning(before, after *controlplanev1.K0smotronControlPlane) admission.Warnings {
	service, host := before.Spec.Service, before.Spec.ControlPlaneEndpoint.Host
	if host == "" || before.Spec.ExternalAddress != "" || service.Type != controlplanev1.ServiceTypeLoadBalancer ||
		reflect.DeepEqual(service.Annotations, after.Spec.Service.Annotations) {
		return nil
	}
	return admission.Warnings{
		"spec.service.annotations: some load balancers are replaced when these change, and get another address; machines know " +
			host + " alone, and would be cut off",
	}
}

// versionChange judges a version by those that run.
func versionChange(before *controlplanev1.K0smotronControlPlane, version string) field.ErrorList {
	wanted, err := k0sversion.Parse(version)
	if err != nil || before.Spec.Version == version {
		return nil
	}
	if err := k0sversion.CheckChange(before.Status.Versions, wanted); err != nil {
		return field.ErrorList{field.Invalid(field.NewPath("spec", "version"), version, err.Error())}
	}
	return nil
}

// ValidateDelete lets everything go.
func (ControlPlane) ValidateDelete(
	context.Context, *controlplanev1.K0smotronControlPlane,
) (admission.Warnings, error) {
	return nil, nil
}

func path() *field.Path { return field.NewPath("spec", "k0sConfig") }

// effective computes the configuration from what is known at admission: addresses and ranges come later, and the
// controller checks against them.
func effective(controlPlane *controlplanev1.K0smotronControlPlane) (k0sconfig.Config, field.ErrorList) {
	var problems field.ErrorList
	release, err := desired.ReleaseOf(controlPlane.Spec.Version, controlPlane.Spec.Image, controlPlane.Spec.K0sBuild)
	if err != nil {
		problems = append(problems, field.Invalid(field.NewPath("spec", "version"), controlPlane.Spec.Version, err.Error()))
	}
	user, err := k0sconfig.Parse(controlPlane.Spec.K0sConfig.Raw)
	if err != nil {
		return k0sconfig.Config{}, append(problems, field.Invalid(path(), "(document)", err.Error()))
	}
	config, err := k0sconfig.Effective(user, k0sconfig.Inputs{Version: release.Version})
	if err != nil {
		return config, append(problems, problemsOf(err)...)
	}
	files := problemsOf(desired.CheckFiles(config.NodeLocal, controlPlane.Spec.Mounts))
	charts := problemsOf(desired.CheckCharts(release, config.ClusterWide))
	return config, slices.Concat(problems, files, charts)
}

// problemsOf turns what is wrong with the user's document into errors with the path of each.
func problemsOf(err error) field.ErrorList {
	var problems k0sconfig.ConfigErrors
	if !errors.As(err, &problems) {
		if err != nil {
			return field.ErrorList{field.Invalid(path(), "(document)", err.Error())}
		}
		return nil
	}
	list := make(field.ErrorList, 0, len(problems))
	for _, problem := range problems {
		list = append(list, field.Invalid(path().Child(problem.Path), problem.Value, problem.Message+"; "+problem.Fix))
	}
	return list
}

func networkChange(before *controlplanev1.K0smotronControlPlane, wanted k0sconfig.Config) field.ErrorList {
	was, problems := effective(before)
	if len(problems) > 0 {
		return nil // It was not usable before, so nothing runs with it.
	}
	if err := desired.CheckNetworkChange(was.NodeLocal, wanted.NodeLocal); err != nil {
		return field.ErrorList{field.Forbidden(path().Child("spec", "network"), err.Error())}
	}
	return nil
}

func invalid(controlPlane *controlplanev1.K0smotronControlPlane, problems field.ErrorList) error {
	if len(problems) == 0 {
		return nil
	}
	kind := controlplanev1.GroupVersion.WithKind("K0smotronControlPlane").GroupKind()
	return apierrors.NewInvalid(kind, controlPlane.Name, problems)
}
