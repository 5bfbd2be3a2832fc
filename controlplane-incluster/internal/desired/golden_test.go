// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup/jobs"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/endpoint"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/gateway"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/isolation"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const namespace = "zoo"

var provider = desired.Provider{Image: "registry.example.org/manager:v0.1.0", Namespace: "manager"}

// input is the format of in.yaml.
type input struct {
	Cluster      *clusterv1.Cluster                    `json:"cluster"`
	ControlPlane *controlplanev1.K0smotronControlPlane `json:"controlPlane"`
	Service      corev1.ServiceStatus                  `json:"serviceStatus"`
	ClusterIP    string                                `json:"clusterIP"`
	DataSource   string                                `json:"dataSource"`
}

func readInput(t *testing.T, name string) input {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name, "in.yaml"))
	require.NoError(t, err)
	var in input
	require.NoError(t, yaml.UnmarshalStrict(text, &in))
	return in
}

func (in input) names() desired.Names {
	return desired.Names{Namespace: namespace, Cluster: in.Cluster.Name}
}

func (in input) service() *corev1.Service {
	service := desired.Service(in.names(), in.ControlPlane.Spec.ControlPlaneSettings, desired.Endpoint{}, nil)
	service.Status, service.Spec.ClusterIP = in.Service, in.ClusterIP
	return service
}

// k0s uses placeholder keys and certificates to keep the output deterministic.
func (in input) k0s(t *testing.T) desired.K0s {
	t.Helper()
	spec := in.ControlPlane.Spec
	release, err := desired.ReleaseOf(spec.Version, spec.Image, spec.K0sBuild)
	require.NoError(t, err)
	decision := endpoint.Select(endpoint.Input{
		Spec: spec.ControlPlaneEndpoint, ExternalAddress: spec.ExternalAddress, Ingress: spec.Ingress, Service: in.service(),
	})
	require.Empty(t, decision.WaitingFor)
	pairs := map[pki.Purpose]pki.Pair{}
	for _, purpose := range pki.Purposes() {
		if purpose != pki.EtcdCA || in.DataSource == "" {
			pairs[purpose] = pki.Pair{Cert: []byte(purpose + " certificate"), Key: []byte(purpose + " key")}
		}
	}
	return desired.K0s{
		Names: in.names(), Settings: spec.ControlPlaneSettings, Release: release, Endpoint: decision.Endpoint,
		Network: in.Cluster.Spec.ClusterNetwork, Pairs: pairs, DataSource: in.DataSource,
		Prefix: desired.Identity{}.KeyPrefix(in.names().Cluster), KubeconfigGeneration: "1", AdminCA: []byte("admin CA"),
	}
}

func (in input) revision(t *testing.T) (*desired.Revision, k0sconfig.Config) {
	t.Helper()
	k0s := in.k0s(t)
	config, err := k0s.Config()
	require.NoError(t, err)
	revision, err := k0s.Revision(provider, config)
	require.NoError(t, err)
	credentials := pki.Pair{}
	if in.DataSource == "" {
		credentials = pki.Pair{Cert: []byte("client certificate"), Key: []byte("client key")}
	}
	return revision.Renewed(credentials, testenv.Now), config
}

// TestGolden renders in.yaml in each testdata directory. want.yaml contains the expected objects except Secrets.
// k0s.yaml and cluster-wide.yaml contain the expected k0s configuration.
func TestGolden(t *testing.T) {
	t.Parallel()
	dirs, err := os.ReadDir("testdata")
	require.NoError(t, err)
	require.NotEmpty(t, dirs)
	for _, dir := range dirs {
		t.Run(dir.Name(), func(t *testing.T) {
			t.Parallel()
			in := readInput(t, dir.Name())
			revision, config := in.revision(t)
			secret, err := revision.Secret(in.names())
			require.NoError(t, err)
			deployment, err := desired.Deployment(in.names(), 1, secret)
			require.NoError(t, err)
			all := []client.Object{
				desired.Service(in.names(), in.ControlPlane.Spec.ControlPlaneSettings, desired.Endpoint{}, nil),
				deployment, desired.K0sDisruptionBudget(in.names()),
			}
			if in.DataSource == "" {
				spec := in.ControlPlane.Spec
				etcd := desired.Etcd{
					Names:    in.names(),
					Settings: desired.EtcdSettings(spec.ControlPlaneSettings),
					Pods:     spec.PodSettings,
				}
				set, _, err := etcd.StatefulSet(provider, desired.EtcdMember{})
				require.NoError(t, err)
				set.Annotations = nil // They duplicate the pod template.
				all = append(all, etcd.Service(), etcd.PeerService(), set)
				if spec.Backup.Name() != "" {
					builder := jobs.Builder{
						Names:    in.names(),
						Settings: spec.Jobs,
						Image:    provider.Image,
						K0s:      deployment.Spec.Template,
						Etcd:     set.Spec.Template,
					}
					all = append(
						all,
						builder.Backup(jobs.Backup{ID: "backup", Settings: spec.Backup, Dir: "dir", Prefix: "/tiger"}),
						builder.Check("check", spec.Backup.SnapshotLocation, "dir"),
						jobs.New(etcd, provider, spec.Jobs).Restore(jobs.Restore{
							From: spec.RestoreFrom, History: spec.Backup.SnapshotLocation, Now: testenv.Now,
						}),
					)
				}
			}
			for _, policy := range isolation.NetworkPolicies(in.names(), in.ControlPlane.Spec.Isolation, in.service(), provider,
				deployment.Spec.Template.Spec) {
				all = append(all, policy)
			}
			clusterWide, err := config.ClusterWideYAML()
			require.NoError(t, err)
			path := filepath.Join("testdata", dir.Name())
			if ingress := in.ControlPlane.Spec.Ingress; ingress.IsSet() {
				all = append(all, gateway.Routes(in.names(), ingress, in.service())...)
				ingress.ParentRefs = nil
				all = append(all, gateway.Routes(in.names(), ingress, in.service())...)
				testenv.Golden(t, filepath.Join(path, "workload.yaml"), secret.Data["endpoint.yaml"])
			}
			testenv.GoldenObjects(t, testenv.MustScheme(controlplanev1.AddToScheme), filepath.Join(path, "want.yaml"), all...)
			testenv.Golden(t, filepath.Join(path, "k0s.yaml"), secret.Data["k0s.yaml"])
			testenv.Golden(t, filepath.Join(path, "cluster-wide.yaml"), clusterWide)
		})
	}
}

// A ResourceQuota rejects a pod if any container lacks requests or limits.
func TestPods_HaveRequestsAndLimits(t *testing.T) {
	t.Parallel()
	some := corev1.ResourceList{
		corev1.ResourceCPU:    resource.MustParse("1"),
		corev1.ResourceMemory: resource.MustParse("1Gi"),
	}
	in := readInput(t, "long-name")
	spec := &in.ControlPlane.Spec
	spec.Resources = corev1.ResourceRequirements{Requests: some, Limits: some}
	spec.Storage.Etcd.Resources = spec.Resources
	revision, _ := in.revision(t)
	etcd := desired.Etcd{Names: in.names(), Settings: spec.Storage.Etcd}
	set, _, err := etcd.StatefulSet(provider, desired.EtcdMember{})
	require.NoError(t, err)
	builder := jobs.Builder{Names: in.names(), Settings: spec.Jobs, K0s: revision.Template, Etcd: set.Spec.Template}
	for _, pod := range []corev1.PodTemplateSpec{
		revision.Template, set.Spec.Template,
		builder.Backup(jobs.Backup{ID: "", Settings: spec.Backup, Dir: "dir", Prefix: "/tiger"}).Spec.Template,
		builder.Check("", spec.Backup.SnapshotLocation, "dir").Spec.Template,
		jobs.New(etcd, provider, spec.Jobs).Restore(jobs.Restore{From: spec.RestoreFrom}).Spec.Template,
	} {
		for _, container := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
			assert.Contains(t, container.Resources.Requests, corev1.ResourceCPU, container.Name)
			assert.Contains(t, container.Resources.Requests, corev1.ResourceMemory, container.Name)
			assert.Contains(t, container.Resources.Limits, corev1.ResourceCPU, container.Name)
			assert.Contains(t, container.Resources.Limits, corev1.ResourceMemory, container.Name)
		}
	}
}

func TestPods_HaveNoTokenAndSeparateServiceAccounts(t *testing.T) {
	t.Parallel()
	in := readInput(t, "long-name")
	spec := in.ControlPlane.Spec
	revision, _ := in.revision(t)
	require.Equal(t, "cats", revision.Template.Spec.ServiceAccountName)
	builder := jobs.New(desired.Etcd{Names: in.names(), Pods: spec.PodSettings}, provider, spec.Jobs)
	builder.K0s = revision.Template
	jobPods := []corev1.PodTemplateSpec{
		builder.Backup(jobs.Backup{Settings: spec.Backup}).Spec.Template,
		builder.Check("", spec.Backup.SnapshotLocation, "dir").Spec.Template,
		builder.Restore(jobs.Restore{From: spec.RestoreFrom}).Spec.Template,
	}
	for _, pod := range jobPods {
		assert.Equal(t, "default", pod.Spec.ServiceAccountName, pod.Labels)
	}
	for _, pod := range append(jobPods, builder.K0s, builder.Etcd) {
		assert.Equal(t, new(false), pod.Spec.AutomountServiceAccountToken, pod.Labels)
		assert.NotContains(t, pod.Spec.String(), "&ServiceAccountTokenProjection", pod.Labels)
	}
}
