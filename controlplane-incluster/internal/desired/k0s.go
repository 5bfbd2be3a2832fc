// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

const (
	volumeData     = "data"
	volumeRun      = "run"
	volumeFiles    = "files"
	volumeIdentity = "identity"

	dataDir      = "/var/lib/k0s"
	pkiDir       = dataDir + "/pki"
	manifestsDir = dataDir + "/manifests"
	filesPath    = "/files"
	identityPath = "/identity"
	runDir       = "/run"

	// egressSocket is where the container "health" leads connections of the API server into the cluster.
	egressSocket = runDir + "/egress.sock"
	egressConfig = `apiVersion: apiserver.k8s.io/v1beta1
kind: EgressSelectorConfiguration
egressSelections:
- name: cluster
  connection:
    proxyProtocol: GRPC
    transport:
      uds:
        udsName: ` + egressSocket + "\n"

	// endpointManifest tells pods of the cluster where the API server is. A network that replaces kube-proxy needs that before
	// any Service works. Name and keys are those of k0sproject's k0smotron.
	endpointManifest = `apiVersion: v1
kind: ConfigMap
metadata: {namespace: kube-system, name: control-plane-endpoint}
data: {apiServerHost: %q, apiServerPort: "%d"}
`

	// ContainerK0s is the name of the container that runs k0s.
	ContainerK0s = "k0s"
	// containerHealth is the name of the one that tells whether it works.
	containerHealth = "health"

	// hostname is that of all pods. k0s counts controllers by their names, and when the number changes it restarts the agents on
	// all nodes: webhooks and logs would be away in every rollout. Pods lend each other their agents instead.
	hostname = "k0s"

	// healthPort is where the container "health" answers the kubelet.
	healthPort = 9444

	flagDisableComponents = "--disable-components="
)

// K0s is what the pods that run k0s are rendered from.
type K0s struct {
	// Names are those of the control plane.
	Names Names
	// Settings are the user's.
	Settings controlplanev1.ControlPlaneSettings
	// Release is the image and the k0s release in it.
	Release Release
	// Endpoint is where the control plane is reached.
	Endpoint Endpoint
	// Network holds the ranges of the workload cluster.
	Network Network
	// Pairs are the CAs and the keys of ServiceAccounts.
	Pairs map[pki.Purpose]pki.Pair
	// DataSource is that of kine; empty with etcd.
	DataSource string
	// External is an etcd that runs elsewhere; zero with another one.
	External ExternalEtcd
	// Prefix is what its keys in etcd begin with. It never changes.
	Prefix string
	// Relayed tells that the etcd of this provider has several members to choose from.
	Relayed bool
}

// ExternalEtcd is one that runs elsewhere.
type ExternalEtcd struct {
	// Endpoints are the URLs of its members.
	Endpoints []string
	// CA is the certificate of its CA.
	CA []byte
}

// Provider is what a release of this provider brings into pods. Changing it changes nothing that runs.
type Provider struct {
	// Image is the image of this provider, whose subcommands help in the pods.
	Image string
	// Env are environment variables of every k0s container, for example the proxies of the site.
	Env []corev1.EnvVar
}

// Inputs is the hash of what the pods are rendered from, whichever release renders them. A new setting is among them
// without being named here; private keys keep the rest from being guessed.
func (k K0s) InputsHash() (string, error) {
	settings := k.Settings
	// These reach the pods through the endpoint, or not at all.
	settings.Service, settings.ExternalAddress, settings.Storage = controlplanev1.ServiceSpec{}, "", controlplanev1.StorageSpec{}
	settings.KubeconfigSecretMetadata, settings.Backup = clusterv1.ObjectMeta{}, controlplanev1.BackupSpec{}
	settings.Persistence = nil
	hash, err := k0sconfig.Hash("1", []any{settings, k.Release, k.Endpoint, k.Network, k.Pairs, k.place() + k.relayedTo()})
	if err != nil {
		return "", fmt.Errorf("hashing the settings of the control plane: %w", err)
	}
	return hash, nil
}

// place is where the data are, unless that is an etcd of this provider.
func (k K0s) place() string {
	return k.DataSource + strings.Join(k.External.Endpoints, ",") + string(k.External.CA)
}

// relayedTo is where the container "health" leads connections to etcd; empty where they go there directly.
func (k K0s) relayedTo() string {
	if !k.Relayed {
		return ""
	}
	return k.Names.EtcdHost()
}

// Revision renders everything that the pods run with, but for what is issued: see [Revision.Renewed].
func (k K0s) Revision(provider Provider, config k0sconfig.Config) (*Revision, error) {
	text, err := config.NodeLocalYAML()
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{
		fileConfig: text, fileEgress: []byte(egressConfig),
		fileEndpoint: fmt.Appendf(nil, endpointManifest, k.Endpoint.Host, k.Endpoint.Port),
	}
	for purpose, pair := range k.Pairs {
		cert, key := pairFiles(purpose)
		files[cert], files[key] = pair.Cert, pair.Key
	}
	if len(k.External.CA) > 0 {
		files[fileEtcdCA] = k.External.CA
	}
	return &Revision{Files: files, Template: k.template(provider, config)}, nil
}

// Deployment runs the revision in a Secret. A new pod is ready before an old one stops: whatever is wrong with it, the old
// one goes on serving.
func Deployment(names Names, replicas int32, secret *corev1.Secret) (*appsv1.Deployment, error) {
	revision, err := ReadRevision(secret)
	if err != nil {
		return nil, err
	}
	template := revision.Template
	template.Spec.Volumes = append(template.Spec.Volumes, corev1.Volume{
		Name: volumeFiles, VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{
			SecretName: secret.Name, DefaultMode: new(int32(0o400)), Items: revision.placed(),
		}},
	})
	return &appsv1.Deployment{
		ObjectMeta: names.meta(RoleControlPlane, names.Deployment()),
		Spec: appsv1.DeploymentSpec{
			Replicas:             &replicas,
			RevisionHistoryLimit: new(int32(1)),
			Selector:             &metav1.LabelSelector{MatchLabels: names.Selector(RoleControlPlane)},
			Strategy: appsv1.DeploymentStrategy{
				Type: appsv1.RollingUpdateDeploymentStrategyType,
				RollingUpdate: &appsv1.RollingUpdateDeployment{
					MaxSurge: new(intstr.FromInt32(1)), MaxUnavailable: new(intstr.FromInt32(0)),
				},
			},
			Template: template,
		},
	}, nil
}

// RevisionName is the name of the Secret that a Deployment or a pod of k0s runs with; empty when it names none.
func RevisionName(spec corev1.PodSpec) string {
	for _, volume := range spec.Volumes {
		if volume.Name == volumeFiles && volume.Secret != nil {
			return volume.Secret.SecretName
		}
	}
	return ""
}

// Budget lets one pod of a role at a time go, and any pod that does not work anyway: neither must keep its node from being
// drained. For a single pod it says nothing, so none is made for that, and one that is left does no harm.
func PodDisruptionBudget(names Names, role Role, name string) *policyv1.PodDisruptionBudget {
	return &policyv1.PodDisruptionBudget{
		ObjectMeta: names.meta(role, name),
		Spec: policyv1.PodDisruptionBudgetSpec{
			MaxUnavailable:             new(intstr.FromInt32(1)),
			Selector:                   &metav1.LabelSelector{MatchLabels: names.Selector(role)},
			UnhealthyPodEvictionPolicy: new(policyv1.AlwaysAllow),
		},
	}
}

func (k K0s) template(provider Provider, config k0sconfig.Config) corev1.PodTemplateSpec {
	volumes, mounts := k.userVolumes()
	k0s := k.container(provider, config.Ports)
	k0s.VolumeMounts = append(k0s.VolumeMounts, mounts...)
	first := []corev1.Container{k.placeContainer(provider.Image, config)}
	if len(k.External.Endpoints) > 0 {
		first = append(first, k.claimContainer(provider.Image))
	}
	return podTemplate(k.Names, RoleControlPlane, leavingDeadNodes(k.Settings.PodSettings), corev1.PodSpec{
		Hostname: hostname,
		// kube-apiserver takes up to 20 s to stop, every other process up to 5 s.
		TerminationGracePeriodSeconds: new(int64(45)),
		SecurityContext: &corev1.PodSecurityContext{
			// The API server does not run as root. It must be able to write to claims and to read Secrets with mode 0400.
			FSGroup:             new(int64(componentGroup)),
			FSGroupChangePolicy: new(corev1.FSGroupChangeOnRootMismatch),
			SeccompProfile:      &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
		},
		InitContainers: first,
		Containers:     []corev1.Container{k0s, k.healthContainer(provider.Image, config.Ports)},
		Volumes: append([]corev1.Volume{
			emptyDir(volumeData, corev1.StorageMediumDefault),
			emptyDir(volumeRun, corev1.StorageMediumMemory), // k0s keeps a copy of its configuration there
			emptyDir("tmp", corev1.StorageMediumDefault),
			identityVolume(k.Names),
		}, volumes...),
	})
}

// leavingDeadNodes lets pods that hold no data start elsewhere soon after their node has gone silent, and not after the five
// minutes that Kubernetes waits, unless the user says how long.
func leavingDeadNodes(settings controlplanev1.PodSettings) controlplanev1.PodSettings {
	settings.Tolerations = slices.Clone(settings.Tolerations)
	for _, taint := range []string{corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable} {
		if !slices.ContainsFunc(settings.Tolerations, func(t corev1.Toleration) bool { return t.Key == taint }) {
			settings.Tolerations = append(settings.Tolerations, corev1.Toleration{
				Key: taint, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute,
				TolerationSeconds: new(int64(10)),
			})
		}
	}
	return settings
}

func (k K0s) container(provider Provider, ports k0sconfig.Ports) corev1.Container {
	return corev1.Container{
		Name:    ContainerK0s,
		Image:   k.Release.Image,
		Command: []string{"k0s", "controller"},
		Args:    k.args(),
		Ports: []corev1.ContainerPort{
			containerPort(PortAPI, ports.API),
			containerPort(PortKonnectivity, ports.Konnectivity),
		},
		Env:       k0sEnv(provider.Env),
		Resources: withEphemeralStorage(resourcesOr(k.Settings.Resources, "200m", "512Mi")),
		// Five minutes to start, asked every second so that a quick start is seen at once.
		StartupProbe:             probe("/livez", healthPort, 1, 300),
		LivenessProbe:            probe("/livez", healthPort, 10, 6),
		ReadinessProbe:           probe("/readyz", healthPort, 2, 3),
		TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
		// It serves on until no node sends new connections any more.
		Lifecycle: &corev1.Lifecycle{PreStop: &corev1.LifecycleHandler{Sleep: &corev1.SleepAction{Seconds: 3}}},
		// k0s runs as root with the least it needs: it starts every component as a user of its own.
		SecurityContext: rootWith(
			"CHOWN",        // gives each component its keys
			"DAC_OVERRIDE", // writes into folders that it has given away
			"FOWNER",       // sets the modes of keys it has given away, at every start
			"KILL",         // stops components that run as other users
			"SETGID",       // starts components under their group
			"SETUID",       // starts components under their user
		),
		VolumeMounts: []corev1.VolumeMount{
			{Name: volumeData, MountPath: dataDir},
			{Name: volumeRun, MountPath: runDir},
			{Name: "tmp", MountPath: "/tmp"},
		},
	}
}

// args are the flags of k0s controller: ours, then the user's.
func (k K0s) args() []string {
	rest := slices.DeleteFunc(slices.Clone(k.Settings.ControlPlaneFlags), func(flag string) bool {
		return strings.HasPrefix(flag, flagDisableComponents)
	})
	return append([]string{
		"--config=" + dataDir + "/" + fileConfig,
		"--enable-dynamic-config",
		flagDisableComponents + strings.Join(k.disabled(), ","),
	}, rest...)
}

func (k K0s) disabled() []string { return DisabledComponents(k.Settings) }

// Disabled are the components of k0s that do not run: ours, and those that the user names.
func DisabledComponents(settings controlplanev1.ControlPlaneSettings) []string {
	disabled := []string{
		"autopilot",     // replaces the k0s binary in place; here the image decides what runs
		"control-api",   // joins controllers with tokens; here pods are added
		"update-prober", // asks the internet for updates that the user decides about
	}
	for _, flag := range settings.ControlPlaneFlags {
		if components, found := strings.CutPrefix(flag, flagDisableComponents); found {
			disabled = append(disabled, strings.Split(components, ",")...)
		}
	}
	slices.Sort(disabled)
	return slices.Compact(disabled)
}

// placeContainer copies certificates and configuration to where k0s looks for them: k0s changes owners and modes of its
// keys, which it could not on a Secret volume.
func (k K0s) placeContainer(image string, config k0sconfig.Config) corev1.Container {
	place := sidecar("copy-files", image, "--from="+filesPath, "--to="+dataDir, "--hold-manifests="+strings.Join(k.stacks(config), ","))
	place.VolumeMounts = []corev1.VolumeMount{
		{Name: volumeFiles, MountPath: filesPath, ReadOnly: true},
		{Name: volumeData, MountPath: dataDir},
	}
	return place
}

// claimContainer sees to it that no two clusters have their data in one place.
func (k K0s) claimContainer(image string) corev1.Container {
	const certificates = filesPath + "/pki/"
	claim := helper(
		"claim-prefix",
		image,
		"--endpoints="+strings.Join(k.External.Endpoints, ","),
		"--ca="+certificates+fileEtcdCA,
		"--cert="+certificates+fileEtcdClientCert,
		"--key="+certificates+fileEtcdClientKey,
		"--prefix="+k.Prefix,
		"--storage="+identityPath+"/"+KeyStorage,
		"--owner="+identityPath+"/"+KeyOwner,
	)
	claim.VolumeMounts = []corev1.VolumeMount{
		{
			Name:      volumeFiles,
			MountPath: filesPath,
			ReadOnly:  true,
		},
		{Name: volumeIdentity, MountPath: identityPath, ReadOnly: true},
	}
	return claim
}

// stacks are the folders into which k0s writes the manifests of what it runs in the cluster.
func (k K0s) stacks(config k0sconfig.Config) []string {
	stacks := map[string][]string{
		"coredns": {
			"coredns",
		},
		"kube-proxy":       {"kubeproxy"},
		"metrics-server":   {"metricserver"},
		"network-provider": {"kuberouter"},
	}
	switch provider, _, _ := unstructured.NestedString(config.ClusterWide, "spec", "network", "provider"); provider {
	case "calico":
		stacks["network-provider"] = []string{"calico_init", "calico"}
	case "custom":
		delete(stacks, "network-provider")
	}
	if slices.Contains(k.Settings.ControlPlaneFlags, "--enable-metrics-scraper") {
		stacks["metrics"] = []string{"metrics"}
	}
	for _, component := range k.disabled() {
		delete(stacks, component)
	}
	return slices.Sorted(slices.Values(slices.Concat(slices.Collect(maps.Values(stacks))...)))
}

// healthContainer tells the kubelet, which has no certificate for the workload cluster, whether the API server is ready
// and serves the data of this cluster. It also leads the connections of the API server into the cluster and to etcd, and lets k0s
// apply its manifests once they are written.
func (k K0s) healthContainer(image string, ports k0sconfig.Ports) corev1.Container {
	health := sidecar(containerHealth, image, "--listen=:"+strconv.Itoa(healthPort), "--api-port="+strconv.Itoa(ports.API),
		"--pki="+filesPath+"/pki", "--storage="+identityPath+"/"+KeyStorage,
		"--egress="+egressSocket, "--peers="+k.Names.host(k.Names.Peers()), "--manifests="+manifestsDir,
		"--etcd="+k.relayedTo())
	health.VolumeMounts = []corev1.VolumeMount{
		{Name: volumeData, MountPath: manifestsDir, SubPath: filepath.Base(manifestsDir)},
		{Name: volumeRun, MountPath: runDir},
		{Name: volumeFiles, MountPath: filesPath, ReadOnly: true},
		{Name: volumeIdentity, MountPath: identityPath, ReadOnly: true},
	}
	return health
}

// userVolumes are the volumes that the user adds, with their places in the k0s container.
func (k K0s) userVolumes() ([]corev1.Volume, []corev1.VolumeMount) {
	var volumes []corev1.Volume
	var mounts []corev1.VolumeMount
	for i, mount := range k.Settings.Mounts {
		name := fmt.Sprintf("mount-%d", i)
		if ptr.Deref(mount.ReadOnly, false) {
			mount.PersistentVolumeClaim = readOnlyClaim(mount.PersistentVolumeClaim)
		}
		volumes = append(volumes, corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{
			Secret: mount.Secret, ConfigMap: mount.ConfigMap, PersistentVolumeClaim: mount.PersistentVolumeClaim,
		}})
		mounts = append(
			mounts,
			corev1.VolumeMount{Name: name, MountPath: mount.Path, ReadOnly: ptr.Deref(mount.ReadOnly, false)},
		)
	}
	for _, manifest := range k.Settings.Manifests {
		name := "manifest-" + shortHash([]byte(manifest.Name))
		volumes = append(volumes, corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{
			Secret: manifest.Secret, ConfigMap: manifest.ConfigMap,
			PersistentVolumeClaim: readOnlyClaim(manifest.PersistentVolumeClaim),
		}})
		mounts = append(mounts, corev1.VolumeMount{
			Name: name, MountPath: manifestsDir + "/" + manifest.Name, ReadOnly: true,
		})
	}
	return volumes, mounts
}

// readOnlyClaim returns a read-only copy of claim, so that the kubelet does not apply the pod's fsGroup to its files.
func readOnlyClaim(claim *corev1.PersistentVolumeClaimVolumeSource) *corev1.PersistentVolumeClaimVolumeSource {
	if claim == nil {
		return nil
	}
	return &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim.ClaimName, ReadOnly: true}
}
