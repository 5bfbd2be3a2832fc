// SPDX-License-Identifier: Apache-2.0

package jobs_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup/jobs"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	subcommands "github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/command"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// render returns the backup, check and restore pods for a spec.
func render(t *testing.T, spec string, run jobs.Backup) []corev1.PodTemplateSpec {
	t.Helper()
	names, settings := desired.Names{Namespace: "zoo", Cluster: "tiger"}, controlplanev1.ControlPlaneSettings{}
	require.NoError(t, yaml.UnmarshalStrict([]byte(spec), &settings))
	revision, err := desired.K0s{Names: names, Settings: settings}.Revision(desired.Provider{}, k0sconfig.Config{})
	require.NoError(t, err)
	members := desired.Etcd{Names: names, Settings: settings.Storage.Etcd, Pods: settings.PodSettings}
	stopped := jobs.New(members, desired.Provider{}, settings.Jobs)
	running, location := stopped, settings.Backup.SnapshotLocation
	running.K0s, run.Settings = revision.Template, settings.Backup
	return []corev1.PodTemplateSpec{
		running.Backup(run).Spec.Template, stopped.Check("", location, "").Spec.Template,
		stopped.Restore(jobs.Restore{From: controlplanev1.RestoreFromSpec{SnapshotLocation: location}}).Spec.Template,
	}
}

func containers(pod corev1.PodTemplateSpec) map[string]corev1.Container {
	all := map[string]corev1.Container{}
	for _, container := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		all[container.Name] = container
	}
	return all
}

func TestBackup_ResourcesFollowDatabase(t *testing.T) {
	t.Parallel()
	const limited = `{resources: {limits: {ephemeral-storage: 1Gi}}, storage: {etcd: {resources: {limits: {ephemeral-storage: 50Mi}}}}}`
	for name, tc := range map[string]struct {
		spec string
		run  jobs.Backup
		// want is the memory request, the disk request and the disk limit in MiB.
		want [3]int64
	}{
		"Volume":         {"", jobs.Backup{DatabaseSize: 1 << 30, Quota: 8 << 30}, [3]int64{1024, 1664, 4992}},
		"Bucket":         {"backup: {bucket: {url: s3://a}}", jobs.Backup{DatabaseSize: 1 << 30}, [3]int64{1024, 2688, 8064}},
		"ServingLimits":  {limited, jobs.Backup{DatabaseSize: 1 << 30}, [3]int64{1024, 1664, 4992}},
		"NotProbed":      {"", jobs.Backup{LastSnapshotSize: 100 << 20, Quota: 8 << 30}, [3]int64{562, 740, 8832}},
		"NoLocalStorage": {"resources: {requests: {ephemeral-storage: 0}}", jobs.Backup{}, [3]int64{512, 0, 1920}},
		"Forged":         {"", jobs.Backup{DatabaseSize: 1 << 62}, [3]int64{4608, 8832, 26496}},
		"UserLimit":      {"jobs: {resources: {limits: {memory: 256Mi}}}", jobs.Backup{DatabaseSize: 1 << 30}, [3]int64{576, 1664, 4992}},
	} {
		pods, got := render(t, tc.spec, tc.run), [3]int64{}
		for _, concurrent := range []string{desired.ContainerEtcd, desired.ContainerK0s, steps.ContainerVerify} {
			resources := containers(pods[0])[concurrent].Resources
			got[0] += resources.Requests.Memory().Value() >> 20
			got[1] += resources.Requests.StorageEphemeral().Value() >> 20
			got[2] += resources.Limits.StorageEphemeral().Value() >> 20
		}
		assert.Equal(t, tc.want, got, name)
		for _, container := range containers(pods[2]) {
			assert.Equal(
				t,
				containers(pods[0])["restore"].Resources,
				container.Resources,
				"a restore needs no more than its backup",
			)
			assert.NotContains(t, container.Resources.Limits, corev1.ResourceEphemeralStorage, name)
		}
	}
}

func TestJobs_SharePatchedSettings(t *testing.T) {
	t.Parallel()
	pods := render(t, `
priorityClassName: critical
patches:
- target: {kind: Deployment, component: cluster}
  patch: {content: "spec: {template: {metadata: {annotations: {mesh: skip}}, spec: {imagePullSecrets: [name: mirror],
    hostAliases: [{ip: 192.0.2.1, hostnames: [s3]}]}}}"}
- target: {kind: StatefulSet, component: etcd}
  patch: {content: "spec: {template: {spec: {securityContext: {runAsUser: 1234}, containers: [{name: etcd, image: mirror/etcd}]}}}"}
`, jobs.Backup{})
	for _, pod := range pods {
		assert.Subset(t, pod.Annotations, map[string]string{
			"mesh": "skip", "karpenter.sh/do-not-disrupt": "true", "cluster-autoscaler.kubernetes.io/safe-to-evict": "false",
		})
		assert.Equal(t, []corev1.LocalObjectReference{{Name: "mirror"}}, pod.Spec.ImagePullSecrets)
		assert.Equal(t, "192.0.2.1", pod.Spec.HostAliases[0].IP)
		assert.EqualValues(t, 1234, *pod.Spec.Containers[0].SecurityContext.RunAsUser)
	}
	for i, want := range []string{"", "", "critical"} {
		assert.Equal(t, want, pods[i].Spec.PriorityClassName)
	}
	assert.Equal(t, "mirror/etcd", containers(pods[2])["restore"].Image)
}

func TestBackup_RunsOnK0sNodeOnlyForSharedClaim(t *testing.T) {
	t.Parallel()
	const readOnly = "mounts: [{path: /a, readOnly: true, persistentVolumeClaim: {claimName: a}}]"
	for _, tc := range []struct {
		spec            string
		oneNode, pinned bool
	}{
		{readOnly, true, true},
		{readOnly, false, false},
		{"mounts: [{path: /a, persistentVolumeClaim: {claimName: a}}]", true, false},
		{"manifests: [{name: a, persistentVolumeClaim: {claimName: a}}]", true, false},
	} {
		pods := render(
			t,
			tc.spec+"\nnodeSelector: {pool: a}\njobs: {nodeSelector: {pool: b}}",
			jobs.Backup{K0sOnOneNode: tc.oneNode},
		)
		required := pods[0].Spec.Affinity.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution
		assert.Equal(t, tc.pinned, len(required) == 1, tc)
		assert.Equal(t, tc.pinned, pods[0].Spec.NodeSelector["pool"] == "a", tc)
		assert.Equal(t, "a", pods[2].Spec.NodeSelector["pool"], "the volume must be created where etcd runs")
	}
}

func TestJobs_PassFlagsOfTheirCommands(t *testing.T) {
	t.Setenv(command.EnvNamespaceHash, "other") // Stops each command after it has checked its flags.
	for _, template := range render(t, "backup: {claimName: a}", jobs.Backup{}) {
		for name, c := range containers(template) {
			if args := slices.Concat(c.Command, c.Args); args[0] == "/manager" {
				assert.ErrorContains(t, subcommands.Run(t.Context(), args[1:]), "copied from another namespace", name)
			}
		}
	}
}
