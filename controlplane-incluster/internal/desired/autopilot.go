// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"errors"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
)

// Workers run autopilot only if the controllers do. The admin of the workload cluster can then send commands to the k0s
// pods, and can remove any admission policy in that cluster, so the pod itself must make the commands fail:
//
//   - Autopilot creates the target file of a download before it sends the request. Both target directories, that of the
//     k0s binary and that of image bundles, are read-only.
//   - Autopilot needs the status socket at its default path to accept an update, to restart k0s and to run an
//     UpdateConfig of type cron.
//   - An UpdateConfig of type periodic sends its first request after K0S_UPDATE_PERIOD.
const (
	volumeNoBundles  = "no-image-bundles"
	bundlesDir       = dataDir + "/images"
	binaryDir        = "/usr/local/bin"
	flagStatusSocket = "--status-socket=" + runDir + "/k0s/hosted-status.sock"
	envUpdatePeriod  = "K0S_UPDATE_PERIOD"
	hundredYears     = "876000h"
)

// RunsAutopilot reports whether spec.workerUpdateStrategy is InPlace.
func RunsAutopilot(settings controlplanev1.ControlPlaneSettings) bool {
	return settings.WorkerUpdateStrategy == controlplanev1.WorkerUpdateInPlace
}

// confineAutopilot changes the k0s container and returns the volume that the container then requires.
func confineAutopilot(k0s *corev1.Container) corev1.Volume {
	k0s.Args = append(k0s.Args, flagStatusSocket)
	k0s.Env = withDefault(k0s.Env, envUpdatePeriod, hundredYears)
	k0s.VolumeMounts = append(k0s.VolumeMounts,
		corev1.VolumeMount{Name: volumeNoBundles, MountPath: bundlesDir, ReadOnly: true})
	return emptyDir(volumeNoBundles, corev1.StorageMediumDefault)
}

// checkAutopilot rejects patches and mounts that undo [confineAutopilot].
func checkAutopilot(original, patched corev1.PodSpec) error {
	if !slices.Contains(containerOf(original.Containers, ContainerK0s).Args, flagStatusSocket) {
		return nil
	}
	k0s := containerOf(patched.Containers, ContainerK0s)
	readOnly := k0s.SecurityContext != nil && ptr.Deref(k0s.SecurityContext.ReadOnlyRootFilesystem, false)
	bundleMounts := 0
	for _, mount := range k0s.VolumeMounts {
		directory := path.Clean(mount.MountPath)
		if directory == bundlesDir {
			bundleMounts++
		}
		if directory == bundlesDir || strings.HasPrefix(binaryDir+"/", directory+"/") { //nolint:gocritic // Matches parents.
			readOnly = readOnly && mount.ReadOnly
		}
	}
	// The last flag or variable takes precedence, so there must be no other.
	sockets := slices.DeleteFunc(slices.Clone(k0s.Args), func(a string) bool { return !strings.Contains(a, "--status-") })
	periods := slices.DeleteFunc(slices.Clone(k0s.Env), func(v corev1.EnvVar) bool { return v.Name != envUpdatePeriod })
	if readOnly && bundleMounts == 1 && slices.Equal(sockets, []string{flagStatusSocket}) &&
		slices.Equal(periods, []corev1.EnvVar{{Name: envUpdatePeriod, Value: hundredYears}}) {
		return nil
	}
	return errors.New("with spec.workerUpdateStrategy InPlace, spec.patches and spec.mounts must not change " +
		"readOnlyRootFilesystem, --status-socket, " + envUpdatePeriod + " or " + bundlesDir + " of the k0s container, or " +
		"make " + binaryDir + " writable, because autopilot could then update the pod; remove the change or use Recreate")
}
