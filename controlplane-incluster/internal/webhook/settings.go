// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"cmp"
	"context"
	_ "crypto/sha256" // Registers the algorithm of image digests.
	"net"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/distribution/reference"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/isolation"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/patches"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remotehost"
)

// validateSettings validates the typed fields and the objects that are generated from them. It omits the errors that
// before already had, so that a stricter manager does not block unrelated changes.
func (c ControlPlane) validateSettings(
	ctx context.Context, before, after *controlplanev1.K0smotronControlPlane,
) (admission.Warnings, field.ErrorList) {
	if before.Spec.Version == after.Spec.Version && before.Spec.RestoreFrom == after.Spec.RestoreFrom &&
		reflect.DeepEqual(before.Spec.ControlPlaneSettings, after.Spec.ControlPlaneSettings) {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, dryRunTimeout)
	defer cancel()
	ingressWarnings, ingressErrs := c.validateIngressChange(ctx, before, after)
	warnings, errs := c.checkSettings(ctx, after)
	if len(errs) > 0 && before.Spec.Version != "" {
		_, existing := c.checkSettings(ctx, before)
		errs = slices.DeleteFunc(errs, func(err *field.Error) bool {
			return slices.ContainsFunc(existing, func(old *field.Error) bool { return old.Error() == err.Error() })
		})
	}
	warnings, errs = append(
		warnings,
		ingressWarnings...), slices.Concat(
		errs,
		ingressErrs,
		validateServiceChange(before, after),
	)
	return slices.Concat(warnings, changeWarnings(before, after), buildWarning(before.Spec, after.Spec),
		etcdImageWarning(before.Spec.Storage.Etcd.Image, after.Spec.Storage.Etcd.Image)), errs
}

func (c ControlPlane) checkSettings(
	ctx context.Context, controlPlane *controlplanev1.K0smotronControlPlane,
) (admission.Warnings, field.ErrorList) {
	spec := controlPlane.Spec
	warnings, errs := validateHostedConfig(spec)
	if errs = append(errs, c.validateIngress(controlPlane)...); len(errs) == 0 {
		errs = validateManagedConfig(controlPlane)
	}
	errs = slices.Concat(errs, validateNames(spec), validateMetadata(spec), validateImages(spec), validateAddresses(spec),
		c.validateRemoteHost(ctx, controlPlane), validateFlags(spec), isolation.Validate(spec.ControlPlaneSettings))
	warnings = slices.Concat(warnings, remotehost.Warnings(spec), unknownSettingWarnings(spec))
	// The name of a control plane can be too long for a Cluster.
	cluster := strings.TrimRight(controlPlane.Name[:min(len(controlPlane.Name), validation.LabelValueMaxLength)], "-.")
	names := desired.Names{
		Namespace: controlPlane.Namespace, Cluster: cmp.Or(controlPlane.Labels[clusterv1.ClusterNameLabel], cluster),
	}
	errs = append(errs, validateServiceName(names, spec.Service.Name)...)
	draft, err := desired.NewDraft(names, spec)
	if err == nil && !c.AllowUnsafePatches {
		err = draft.CheckRestrictions()
	}
	if err != nil {
		return nil, append(errs, field.Invalid(specPath("patches"), field.OmitValueType{}, err.Error()))
	}
	if len(errs) == 0 {
		errs = append(c.validateGenerated(ctx, names, spec, draft), c.validateJobs(ctx, names, spec.Jobs)...)
	}
	return slices.Concat(warnings, draft.Warnings, strategyWarning(spec, draft.K0s.Spec.Strategy)), errs
}

func specPath(name string) *field.Path { return field.NewPath("spec", name) }

// validateNames rejects references that no object can match. Kubernetes accepts them in a pod, which then never starts.
func validateNames(spec controlplanev1.K0smotronControlPlaneSpec) field.ErrorList {
	var errs field.ErrorList
	check := func(path *field.Path, name string) {
		if problems := validation.IsDNS1123Subdomain(name); len(problems) > 0 {
			errs = append(errs, field.Invalid(path, name, "must be the name of an object: "+problems[0]))
		}
	}
	for _, optional := range []struct{ path, name string }{
		{"storage.etcd.persistence.storageClass", spec.Storage.Etcd.Persistence.StorageClass},
		{"storage.kine.dataSourceSecretName", spec.Storage.Kine.DataSourceSecretName},
		{"storage.external.secretName", spec.Storage.External.SecretName},
		{"remoteHostCluster.kubeconfigRef.name", spec.RemoteHostCluster.KubeconfigRef.Name},
		{"ingress.className", spec.Ingress.ClassName},
		{"backup.claimName", spec.Backup.ClaimName},
		{"backup.keySecretName", spec.Backup.KeySecretName},
		{"backup.bucket.secretName", spec.Backup.Bucket.SecretName},
		{"restoreFrom.claimName", spec.RestoreFrom.ClaimName},
		{"restoreFrom.keySecretName", spec.RestoreFrom.KeySecretName},
		{"restoreFrom.bucket.secretName", spec.RestoreFrom.Bucket.SecretName},
	} {
		if optional.name != "" {
			check(specPath(optional.path), optional.name)
		}
	}
	for i, secret := range spec.ImagePullSecrets {
		check(specPath("imagePullSecrets").Index(i), secret.Name)
	}
	for i, mount := range spec.Mounts {
		check(specPath("mounts").Index(i), sourceName(mount.Secret, mount.ConfigMap, mount.PersistentVolumeClaim))
	}
	for i, entry := range spec.Manifests {
		check(specPath("manifests").Index(i), sourceName(entry.Secret, entry.ConfigMap, entry.PersistentVolumeClaim))
	}
	return errs
}

func sourceName(
	secret *corev1.SecretVolumeSource,
	configMap *corev1.ConfigMapVolumeSource,
	claim *corev1.PersistentVolumeClaimVolumeSource,
) string {
	return cmp.Or(ptr.Deref(secret, corev1.SecretVolumeSource{}).SecretName,
		ptr.Deref(configMap, corev1.ConfigMapVolumeSource{}).Name,
		ptr.Deref(claim, corev1.PersistentVolumeClaimVolumeSource{}).ClaimName)
}

func validateMetadata(spec controlplanev1.K0smotronControlPlaneSpec) field.ErrorList {
	check := func(name string, metadata clusterv1.ObjectMeta) field.ErrorList {
		errs := metadata.Validate(specPath(name))
		if err := patches.CheckReservedKeys("the metadata", metadata.Labels, metadata.Annotations); err != nil {
			errs = append(errs, field.Forbidden(specPath(name), err.Error()))
		}
		return errs
	}
	return slices.Concat(check("podMetadata", spec.PodMetadata), check("jobs.podMetadata", spec.Jobs.PodMetadata),
		check("kubeconfigSecretMetadata", spec.KubeconfigSecretMetadata),
		check("ingress", clusterv1.ObjectMeta{Annotations: spec.Ingress.Annotations}),
		check("service", clusterv1.ObjectMeta{Annotations: spec.Service.Annotations}))
}

// validateImages uses the kubelet's parser. The API server does not validate images.
func validateImages(spec controlplanev1.K0smotronControlPlaneSpec) field.ErrorList {
	check := func(name, image string) field.ErrorList {
		if _, err := reference.ParseNormalizedNamed(image); err != nil && image != "" {
			return field.ErrorList{field.Invalid(specPath(name), image, err.Error()+"; use registry/repository[:tag]")}
		}
		return nil
	}
	return slices.Concat(check("image", spec.Image), check("storage.etcd.image", spec.Storage.Etcd.Image),
		check("ingress.nodeProxy.image", spec.Ingress.NodeProxy.Image))
}

func validateAddresses(spec controlplanev1.K0smotronControlPlaneSpec) field.ErrorList {
	var errs field.ErrorList
	if address := spec.ExternalAddress; address != "" && !validAddress(address) {
		errs = append(errs, field.Invalid(specPath("externalAddress"), address,
			"must be a DNS name or an IP address, with an optional port from 1 to 65535"))
	}
	if host := spec.ControlPlaneEndpoint.Host; host != "" && !validHost(host) {
		errs = append(errs, field.Invalid(specPath("controlPlaneEndpoint.host"), host, "must be a DNS name or an IP address"))
	}
	for i, endpoint := range spec.Storage.External.Endpoints {
		if !validAddress(strings.TrimPrefix(endpoint, "https://")) {
			errs = append(errs, field.Invalid(specPath("storage.external.endpoints").Index(i), endpoint,
				"must be https://host:port, with a port from 1 to 65535"))
		}
	}
	return errs
}

func validAddress(address string) bool {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return validHost(strings.Trim(address, "[]"))
	}
	number, err := strconv.ParseUint(port, 10, 16)
	return err == nil && number > 0 && validHost(host)
}

func validHost(host string) bool {
	name := strings.TrimSuffix(strings.ToLower(host), ".")
	return net.ParseIP(host) != nil || len(validation.IsDNS1123Subdomain(name)) == 0
}

func strategyWarning(
	spec controlplanev1.K0smotronControlPlaneSpec,
	strategy appsv1.DeploymentStrategy,
) admission.Warnings {
	replicas := int(max(1, ptr.Deref(spec.Replicas, 1)))
	limit := ptr.Deref(strategy.RollingUpdate, appsv1.RollingUpdateDeployment{}).MaxUnavailable
	unavailable, err := intstr.GetScaledValueFromIntOrPercent(limit, replicas, false)
	if strategy.Type != appsv1.RecreateDeploymentStrategyType && (err != nil || unavailable < replicas) {
		return nil
	}
	return admission.Warnings{
		"spec.patches: this strategy stops all k0s pods before a new pod is ready, so every rollout " +
			"interrupts the API server, and an invalid change keeps it down until you revert the change",
	}
}

// buildWarning reports a build number that was probably chosen for the previous version.
func buildWarning(before, after controlplanev1.K0smotronControlPlaneSpec) admission.Warnings {
	release, err := desired.ReleaseOf(after.Version, after.Image, after.K0sBuild)
	unset, _ := desired.ReleaseOf(after.Version, after.Image, nil)
	if err != nil || before.Version == after.Version || !ptr.Equal(before.K0sBuild, after.K0sBuild) ||
		release.Image == unset.Image {
		return nil
	}
	return admission.Warnings{
		"spec.version changed but spec.k0sBuild did not; check that the image " + release.Image + " exists",
	}
}

// etcdImageWarning reports a change to which the version rules of etcd cannot be applied.
func etcdImageWarning(before, after string) admission.Warnings {
	for _, image := range []string{after, before} {
		if before != after && image != "" && !etcd.HasVersion(image) {
			return admission.Warnings{"spec.storage.etcd.image: " + image + " has no version in its tag, so this change " +
				"is not checked for a downgrade or a skipped minor version; use repository:vX.Y.Z, optionally with @digest"}
		}
	}
	return nil
}

// changeWarnings describes accepted settings that do less than users may expect.
func changeWarnings(before, after *controlplanev1.K0smotronControlPlane) admission.Warnings {
	var warnings admission.Warnings
	size := after.Spec.Storage.Etcd.Persistence.Size
	if before.Initialized() && size.Cmp(before.Spec.Storage.Etcd.Persistence.Size) < 0 {
		warnings = append(warnings, "spec.storage.etcd.persistence.size: volumes never shrink; to use smaller volumes, "+
			"restore a backup into a new Cluster")
	}
	wereDisabled := desired.DisabledComponents(before.Spec.ControlPlaneSettings)
	for _, component := range desired.DisabledComponents(after.Spec.ControlPlaneSettings) {
		stack := map[string]string{
			"coredns": "coredns", "kube-proxy": "kubeproxy", "metrics-server": "metricserver",
			"konnectivity-server": "konnectivity", "network-provider": "kuberouter,calico,calico_init",
		}[component]
		if stack != "" && before.Initialized() && !slices.Contains(wereDisabled, component) {
			warnings = append(warnings, "spec.controlPlaneFlags: k0s does not uninstall "+component+"; after the rollout, "+
				"delete the objects that match 'k0s.k0sproject.io/stack in ("+stack+")' in the workload cluster")
		}
	}
	if before.Initialized() && slices.Contains(wereDisabled, "autopilot") &&
		desired.RunsAutopilot(after.Spec.ControlPlaneSettings) {
		warnings = append(warnings, "spec.workerUpdateStrategy: existing workers can be updated in place only after k0s "+
			"restarts on them; complete this rollout before you change the minor version")
	}
	warnings = append(warnings, ignoredWarnings(after.Spec.ControlPlaneSettings)...)
	warnings = append(warnings, nodePortWarning(after.Spec.Service)...)
	for _, mount := range after.Spec.Mounts {
		if strings.HasPrefix(mount.Path, "/var/lib/k0s/manifests/") {
			warnings = append(warnings, "spec.mounts: removing the mount "+mount.Path+" will not delete its objects from "+
				"the workload cluster; use spec.manifests instead")
		}
	}
	return warnings
}
