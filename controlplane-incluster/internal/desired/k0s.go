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
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/shared/encryption"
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

	// egressSocket is where the health sidecar accepts API server connections to the workload cluster.
	egressSocket = runDir + "/egress.sock"

	// endpointManifest publishes the API server address in the workload cluster. A CNI that replaces kube-proxy needs it
	// before Services work. The name and keys match k0sproject's k0smotron.
	endpointManifest = `apiVersion: v1
kind: ConfigMap
metadata: {namespace: kube-system, name: control-plane-endpoint}
data: {apiServerHost: %q, apiServerPort: "%d"}
`

	// ContainerK0s is the name of the container that runs k0s.
	ContainerK0s = "k0s"
	// ContainerClaimPrefix is the name of the init container that claims the key prefix in an external etcd.
	ContainerClaimPrefix = "claim-prefix"
	// containerHealth is the name of the sidecar that serves the probes of the k0s container.
	containerHealth = "health"

	// hostname is shared by all pods. k0s counts controllers by host name and restarts all konnectivity agents when the
	// count changes, which would interrupt webhooks and logs in every rollout. The pods share agents through sidecar.Egress.
	hostname = "k0s"

	// healthPort is where the health sidecar serves the kubelet's probes.
	healthPort = 9444

	flagDisableComponents = "--disable-components="
)

// K0s contains the inputs for rendering the k0s pods.
type K0s struct {
	Names    Names
	Settings controlplanev1.ControlPlaneSettings
	// Release is the image and the k0s release in it.
	Release  Release
	Endpoint Endpoint
	// Network contains the CIDRs and service domain of the workload cluster.
	Network Network
	// Pairs are the CAs and the ServiceAccount signing key.
	Pairs map[pki.Purpose]pki.Pair
	// Encryption contains the keys for Secrets.
	Encryption encryption.Keyring
	// AdminCA is the certificate of the [AdminCA] for KubeconfigGeneration.
	AdminCA              []byte
	KubeconfigGeneration string
	// DataSource is the kine data source URL. It is empty with etcd.
	DataSource string
	// External is set only for an external etcd.
	External ExternalEtcd
	// Prefix is the cluster's key prefix in etcd. It never changes.
	Prefix string
	// Relayed is true if the API server reaches a multi-member managed etcd through the health sidecar.
	Relayed bool
	// SingleNode is the result of [NeedsSingleNode].
	SingleNode bool
	// Replicated is true once spec.replicas has exceeded 1. It is never reset, so that scaling down causes no rollout.
	Replicated bool
	// WasStatic is true if the data has no ClusterConfig: it is imported, or the running revision is static.
	WasStatic bool
	// Mounts is the result of [K0s.MountCopies].
	Mounts map[string]*corev1.Secret
}

// ExternalEtcd is an etcd cluster that the provider does not manage.
type ExternalEtcd struct {
	// Endpoints are the URLs of its members.
	Endpoints []string
	// CA is the certificate of its CA.
	CA []byte
}

// Provider contains the pod settings that come from the provider installation. Changing them does not trigger a rollout.
type Provider struct {
	// Image is the provider image, which the init containers and sidecars run.
	Image string
	// Namespace is the namespace of the manager's pod. It is empty if the manager does not run in a pod.
	Namespace string
	// Env is added to every k0s container, for example to configure an HTTP proxy.
	Env []corev1.EnvVar
	// AllowUnsafePatches permits the settings that [patches.ErrRestricted] describes.
	AllowUnsafePatches bool
}

// InputsHash returns a hash of the inputs that does not depend on the provider version. New spec fields are included
// automatically. The inputs contain private keys, so the hash cannot be used to guess credentials.
func (k K0s) InputsHash() (string, error) {
	settings := k.Settings
	// Exclude settings that do not affect the pods, or that affect them only through the other inputs.
	settings.Service, settings.ExternalAddress, settings.Storage = controlplanev1.ServiceSpec{}, "", controlplanev1.StorageSpec{}
	settings.KubeconfigSecretMetadata, settings.Backup = clusterv1.ObjectMeta{}, controlplanev1.BackupSpec{}
	settings.Persistence, settings.Manifests, settings.RemoteHostCluster = nil, nil, controlplanev1.RemoteHostClusterSpec{}
	settings.Jobs, settings.Certificates = controlplanev1.JobsSpec{}, nil
	settings.SecretsEncryption = controlplanev1.SecretsEncryptionSpec{}
	settings.Ingress = controlplanev1.IngressSpec{NodeProxy: settings.Ingress.NodeProxy}
	if !IsStrict(settings) {
		settings.Isolation = controlplanev1.IsolationSpec{}
	}
	if !RunsAutopilot(settings) {
		settings.WorkerUpdateStrategy = ""
	}
	settings.Monitoring = effectiveMonitoring(settings.Monitoring)
	volumes := k.manifestClaims()
	for _, path := range slices.Sorted(maps.Keys(k.Mounts)) {
		volumes = append(volumes, k.Mounts[path].Name)
	}
	if setup := k.Encryption.Setup(); len(setup.Keys) > 0 {
		volumes = slices.Concat(volumes, setup.Keys, []string{setup.WriteKey})
	}
	hash, err := k0sconfig.Hash(
		"1",
		[]any{
			settings, k.Release, k.Endpoint, k.Network, k.Pairs, k.externalDatastore() + k.relayHost(), volumes,
			k.KubeconfigGeneration, k.SingleNode, k.Replicated,
		},
	)
	if err != nil {
		return "", fmt.Errorf("hashing the settings of the control plane: %w", err)
	}
	return hash, nil
}

// externalDatastore returns a string that identifies the kine database or external etcd, or "" for managed etcd.
func (k K0s) externalDatastore() string {
	return k.DataSource + strings.Join(k.External.Endpoints, ",") + string(k.External.CA)
}

// relayHost returns the host to which the health sidecar relays etcd connections, or "" if there is no relay.
func (k K0s) relayHost() string {
	if !k.Relayed {
		return ""
	}
	return k.Names.EtcdHost()
}

// Revision renders the pod template and its files, except for the etcd client certificate, which [Revision.Renewed] adds.
func (k K0s) Revision(provider Provider, config k0sconfig.Config) (*Revision, error) {
	text, err := k.configFile(config)
	if err == nil {
		err = k.checkPatches(provider, config)
	}
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{
		fileConfig: text, fileEgress: k.egressConfig(),
		fileEndpoint: k.endpointManifests(provider, config),
	}
	for purpose, pair := range k.Pairs {
		cert, key := pairFiles(purpose)
		files[cert], files[key] = pair.Cert, pair.Key
	}
	if len(k.External.CA) > 0 {
		files[fileEtcdCA] = k.External.CA
	}
	k.addEncryptionFiles(files)
	return k.withNodeSettings(k.trustAdminCA(&Revision{Files: files, Template: k.template(provider, config)})), nil
}

// Deployment returns the k0s Deployment for a revision Secret. An old pod stops only after a new pod is ready, so a failed
// rollout leaves the previous revision serving.
func Deployment(names Names, replicas int32, secret *corev1.Secret) (*appsv1.Deployment, error) {
	revision, err := ReadRevision(secret)
	if err != nil {
		return nil, err
	}
	template := revision.Template
	template.Spec.Volumes = append(template.Spec.Volumes, corev1.Volume{
		Name: volumeFiles, VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{
			SecretName: secret.Name, DefaultMode: new(int32(0o400)), Items: revision.volumeItems(),
		}},
	})
	return &appsv1.Deployment{
		ObjectMeta: names.Meta(RoleControlPlane, names.Deployment()),
		Spec: appsv1.DeploymentSpec{
			Replicas:             &replicas,
			RevisionHistoryLimit: new(int32(1)),
			Selector:             &metav1.LabelSelector{MatchLabels: names.Selector(RoleControlPlane)},
			Strategy:             rollingUpdate(0),
			Template:             template,
		},
	}, nil
}

// K0sImage returns the image of a Deployment's k0s container.
func K0sImage(deployment *appsv1.Deployment) string {
	return containerOf(deployment.Spec.Template.Spec.Containers, ContainerK0s).Image
}

// RevisionName returns the name of the revision Secret that a k0s pod mounts, or "".
func RevisionName(spec corev1.PodSpec) string {
	for _, volume := range spec.Volumes {
		if volume.Name == volumeFiles && volume.Secret != nil {
			return volume.Secret.SecretName
		}
	}
	return ""
}

func (k K0s) template(provider Provider, config k0sconfig.Config) corev1.PodTemplateSpec {
	volumes, mounts := k.mountVolumes()
	manifestVolumes, _ := k.manifestVolumes()
	volumes = append(volumes, manifestVolumes...)
	k0s := k.container(provider, config.Ports)
	k0s.VolumeMounts = append(k0s.VolumeMounts, mounts...)
	if RunsAutopilot(k.Settings) {
		volumes = append(volumes, confineAutopilot(&k0s))
	}
	initContainers := []corev1.Container{k.copyFilesContainer(provider.Image, config)}
	if len(k.External.Endpoints) > 0 {
		initContainers = append(initContainers, k.claimPrefixContainer(provider.Image))
	}
	pod := k.withMetrics(provider, config.Ports, corev1.PodSpec{
		Hostname: hostname,
		// kube-apiserver takes up to 20 s to stop, every other process up to 5 s.
		TerminationGracePeriodSeconds: new(int64(45)),
		SecurityContext: &corev1.PodSecurityContext{
			// The API server does not run as root. It must be able to write to claims and to read Secrets with mode 0400.
			FSGroup:             new(int64(componentGroup)),
			FSGroupChangePolicy: new(corev1.FSGroupChangeOnRootMismatch),
			SeccompProfile:      &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
		},
		InitContainers: initContainers,
		Containers:     []corev1.Container{k0s, k.healthContainer(provider.Image, config.Ports)},
		Volumes: append([]corev1.Volume{
			emptyDir(volumeData, corev1.StorageMediumDefault),
			emptyDir(volumeRun, corev1.StorageMediumMemory), // k0s keeps a copy of its configuration there
			emptyDir("tmp", corev1.StorageMediumDefault),
			identityVolume(k.Names),
		}, volumes...),
	})
	pod = k.withTunnel(provider, config.Ports, pod)
	template := podTemplate(k.Names, RoleControlPlane, withFastFailover(k.Settings.PodSettings), pod)
	bypassProxy(&template.Spec, k.directHosts(config))
	return template
}

// withFastFailover evicts the stateless k0s pods from a failed node after 10 seconds instead of the default five minutes.
// The user's tolerations for the same taints take precedence.
func withFastFailover(settings controlplanev1.PodSettings) controlplanev1.PodSettings {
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
		Env:       provider.Env,
		Resources: k.resources(),
		// Allow five minutes for startup, but probe every second to detect a fast start.
		StartupProbe:             probe("/livez", healthPort, 1, 300),
		LivenessProbe:            probe("/livez", healthPort, 10, 6),
		ReadinessProbe:           probe("/readyz", healthPort, 2, 3),
		TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
		// Keep serving until all nodes have removed this pod from the Service.
		Lifecycle:       &corev1.Lifecycle{PreStop: &corev1.LifecycleHandler{Sleep: &corev1.SleepAction{Seconds: 3}}},
		SecurityContext: k0sSecurity(ports),
		VolumeMounts: []corev1.VolumeMount{
			{Name: volumeData, MountPath: dataDir},
			{Name: volumeRun, MountPath: runDir},
			{Name: "tmp", MountPath: "/tmp"},
		},
	}
}

// k0sSecurity returns the privileges that k0s needs to run each component as a separate user.
func k0sSecurity(ports k0sconfig.Ports) *corev1.SecurityContext {
	security := rootWith(
		"CHOWN",        // assigns key files to component users
		"DAC_OVERRIDE", // writes to directories owned by component users
		"FOWNER",       // resets the modes of their key files at every start
		"KILL",         // stops components that run as other users
		"SETGID",       // starts components under their group
		"SETUID",       // starts components under their user
	)
	// Since 1.37, k0s passes this capability to an API server on a privileged port, and fails without it.
	if 0 < ports.API && ports.API < 1024 {
		security.Capabilities.Add = append(security.Capabilities.Add, "NET_BIND_SERVICE")
	}
	return security
}

// args returns the flags for k0s controller, with the user's flags last.
func (k K0s) args() []string {
	rest := slices.DeleteFunc(slices.Clone(k.Settings.ControlPlaneFlags), func(flag string) bool {
		return strings.HasPrefix(flag, flagDisableComponents)
	})
	args := []string{"--config=" + dataDir + "/" + fileConfig}
	if !IsStrict(k.Settings) {
		args = append(args, flagDynamicConfig)
	}
	return slices.Concat(args, []string{flagDisableComponents + strings.Join(k.disabled(), ",")}, rest)
}

func (k K0s) disabled() []string { return DisabledComponents(k.Settings) }

// DisabledComponents returns the sorted k0s components that the provider or the user disables.
func DisabledComponents(settings controlplanev1.ControlPlaneSettings) []string {
	disabled := []string{
		"control-api",   // joins controllers with tokens, which pods do not need
		"update-prober", // polls the internet for k0s updates
	}
	if !RunsAutopilot(settings) {
		disabled = append(disabled, "autopilot")
	}
	if IsStrict(settings) {
		disabled = append(disabled, "helm") // A Chart object makes k0s fetch any URL, with any key in the pod.
	}
	if settings.Ingress.IsSet() {
		disabled = append(disabled, "endpoint-reconciler") // It would send pods to the gateway without a host name.
	}
	for _, flag := range settings.ControlPlaneFlags {
		if components, found := strings.CutPrefix(flag, flagDisableComponents); found {
			disabled = append(disabled, strings.Split(components, ",")...)
		}
	}
	slices.Sort(disabled)
	return slices.Compact(disabled)
}

// copyFilesContainer copies certificates and configuration into the k0s data directory. k0s changes the owners and modes
// of its keys, which is not possible on a Secret volume.
func (k K0s) copyFilesContainer(image string, config k0sconfig.Config) corev1.Container {
	container := sidecar(
		"copy-files",
		image,
		"--from="+filesPath,
		"--to="+dataDir,
		"--hold-manifests="+strings.Join(k.stacks(config), ","),
	)
	container.Env = []corev1.EnvVar{envFromField(instance.EnvPodUID, "metadata.uid")}
	container.VolumeMounts = []corev1.VolumeMount{
		{Name: volumeFiles, MountPath: filesPath, ReadOnly: true},
		{Name: volumeData, MountPath: dataDir},
	}
	return container
}

// claimPrefixContainer prevents two clusters from using the same key prefix in an external etcd.
func (k K0s) claimPrefixContainer(image string) corev1.Container {
	const certificates = filesPath + "/pki/"
	claim := helper(
		ContainerClaimPrefix,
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

// stacks returns the directories to which k0s writes the manifests of its enabled components.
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

// healthContainer returns the sidecar that checks the API server's health and storage ID on behalf of the kubelet, which
// has no credentials for the workload cluster. It also proxies the API server's connections to nodes and to etcd,
// releases each manifest directory once k0s has written it, and passes spec.manifests to k0s.
func (k K0s) healthContainer(image string, ports k0sconfig.Ports) corev1.Container {
	health := sidecar(containerHealth, image, "--listen=:"+strconv.Itoa(healthPort), "--api-port="+strconv.Itoa(ports.API),
		"--pki="+filesPath+"/pki", "--storage="+identityPath+"/"+KeyStorage,
		"--allowed-egress="+k.allowedEgress(),
		"--egress="+egressSocket, "--peers="+k.Names.host(k.Names.Peers()), "--manifests="+manifestsDir,
		"--etcd="+k.relayHost(), "--manifest-sources="+manifestSourcesPath)
	health.VolumeMounts = []corev1.VolumeMount{
		{Name: volumeData, MountPath: manifestsDir, SubPath: filepath.Base(manifestsDir)},
		{Name: volumeRun, MountPath: runDir},
		{Name: volumeFiles, MountPath: filesPath, ReadOnly: true},
		{Name: volumeIdentity, MountPath: identityPath, ReadOnly: true},
	}
	_, sources := k.manifestVolumes()
	health.VolumeMounts = append(health.VolumeMounts, sources...)
	return k.withDatabaseClaim(health)
}
