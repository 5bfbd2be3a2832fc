// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// RoleMetrics is the Secret with the certificates of the clients that may read component metrics.
const RoleMetrics Role = "metrics-clients"

const (
	containerMetrics   = "metrics"
	metricsClientsPath = "/metrics-clients"
	keyMetricsClients  = "clients.crt"
	// firstMetricsPort is the port of the first entry of metricsPortNames. The others follow in order.
	firstMetricsPort = 9450
)

// Each component has its own port, so that Prometheus discovers one target for each component that a pod runs. Scrape
// configurations depend on these names.
const (
	portAPIMetrics               = "metrics-api"
	portControllerManagerMetrics = "metrics-cm"
	portSchedulerMetrics         = "metrics-sched"
	portKonnectivityMetrics      = "metrics-konn"
	portKineMetrics              = "metrics-kine"
	portEtcdMetrics              = "metrics-etcd"
)

func metricsPortNames() []string {
	return []string{
		portAPIMetrics, portControllerManagerMetrics, portSchedulerMetrics, portKonnectivityMetrics,
		portKineMetrics, portEtcdMetrics,
	}
}

// MetricsPorts returns the ports of the metrics sidecar.
func MetricsPorts() []int32 {
	ports := make([]int32, 0, len(metricsPortNames()))
	for port := int32(firstMetricsPort); len(ports) < cap(ports); port++ {
		ports = append(ports, port)
	}
	return ports
}

// MetricsClients is the name of the Secret with the certificates of the metrics clients.
func (n Names) MetricsClients() string { return n.secret(RoleMetrics) }

// MetricsClientsSecret returns the Secret for PEM certificates. Running pods pick up changes to it.
func MetricsClientsSecret(names Names, certificates []byte) *corev1.Secret {
	return &corev1.Secret{
		ObjectMeta: names.Meta(RoleMetrics, names.MetricsClients()), Type: clusterv1.ClusterSecretType,
		Data: map[string][]byte{keyMetricsClients: certificates},
	}
}

// effectiveMonitoring omits the fields that have no effect, so that changing them restarts nothing.
func effectiveMonitoring(spec *controlplanev1.MonitoringSpec) *controlplanev1.MonitoringSpec {
	if !spec.IsEnabled() {
		return nil
	}
	return &controlplanev1.MonitoringSpec{Enabled: new(true)}
}

// withMetrics adds the metrics sidecar to a k0s pod if monitoring is enabled.
func (k K0s) withMetrics(provider Provider, ports k0sconfig.Ports, pod corev1.PodSpec) corev1.PodSpec {
	if !k.Settings.Monitoring.IsEnabled() {
		return pod
	}
	container := metricsContainer(provider.Image, filesPath+"/pki", k.metricsSources(ports))
	container.VolumeMounts = append(container.VolumeMounts,
		corev1.VolumeMount{Name: volumeFiles, MountPath: filesPath, ReadOnly: true})
	return withMetricsSidecar(k.Names, pod, container)
}

// metricsSources maps port names to the local URLs of the components that run and serve metrics.
func (k K0s) metricsSources(ports k0sconfig.Ports) map[string]string {
	user, _ := k0sconfig.Parse(k.Settings.K0sConfig.Raw) // K0s.Config reports the error.
	sources := map[string]string{}
	add := func(name, component, scheme, port string) {
		if number, _ := strconv.Atoi(port); number > 0 && !slices.Contains(k.disabled(), component) {
			sources[name] = scheme + "://127.0.0.1:" + strconv.Itoa(number)
		}
	}
	setting := func(path, fallback string) string {
		if value, _, _ := unstructured.NestedFieldNoCopy(user, strings.Split(path, ".")...); value != nil {
			return fmt.Sprint(value)
		}
		return fallback
	}
	add(portAPIMetrics, "kube-apiserver", "https", strconv.Itoa(ports.API))
	add(portControllerManagerMetrics, "kube-controller-manager", "https",
		cmp.Or(k0sconfig.Flags(user, "controllerManager")["secure-port"], "10257"))
	add(
		portSchedulerMetrics,
		"kube-scheduler",
		"https",
		cmp.Or(k0sconfig.Flags(user, "scheduler")["secure-port"], "10259"),
	)
	add(portKonnectivityMetrics, "konnectivity-server", "http", setting("spec.konnectivity.adminPort", "8133"))
	if k.Settings.Storage.Type == controlplanev1.StorageTypeKine {
		_, port, _ := net.SplitHostPort(setting("spec.storage.kine.extraArgs.metrics-bind-address", ":2380"))
		add(portKineMetrics, "kine", "http", port)
	}
	return sources
}

// CheckMetricsPorts returns an error if a component would listen on a port of the metrics sidecar.
func CheckMetricsPorts(settings controlplanev1.ControlPlaneSettings, ports k0sconfig.Ports) error {
	if !settings.Monitoring.IsEnabled() {
		return nil
	}
	sources, last := K0s{Settings: settings}.metricsSources(ports), firstMetricsPort+len(metricsPortNames())-1
	for port := firstMetricsPort; port <= last; port++ {
		for _, source := range sources {
			if port == ports.Konnectivity || strings.HasSuffix(source, ":"+strconv.Itoa(port)) {
				return fmt.Errorf("port %d is reserved while spec.monitoring is enabled; choose a port outside of %d-%d",
					port, firstMetricsPort, last)
			}
		}
	}
	return nil
}

// withMetrics adds the metrics sidecar to an etcd pod if monitoring is enabled.
func (e Etcd) withMetrics(provider Provider, pod corev1.PodSpec) corev1.PodSpec {
	if !e.Pods.Monitoring.IsEnabled() {
		return pod
	}
	container := metricsContainer(provider.Image, "",
		map[string]string{portEtcdMetrics: "http://127.0.0.1:" + strconv.Itoa(etcd.MetricsPort)})
	container.SecurityContext = restricted()
	return withMetricsSidecar(e.Names, pod, container)
}

func metricsContainer(image, pki string, sources map[string]string) corev1.Container {
	container := sidecar(containerMetrics, image, "--clients="+metricsClientsPath+"/"+keyMetricsClients, "--pki="+pki)
	for i, name := range metricsPortNames() {
		if source := sources[name]; source != "" {
			container.Args = append(container.Args, fmt.Sprintf("--forward=:%d=%s", firstMetricsPort+i, source))
			container.Ports = append(container.Ports, containerPort(name, firstMetricsPort+i))
		}
	}
	container.VolumeMounts = []corev1.VolumeMount{
		{Name: string(RoleMetrics), MountPath: metricsClientsPath, ReadOnly: true},
	}
	return container
}

// withMetricsSidecar makes the Secret optional, because monitoring must not prevent a control plane from starting.
func withMetricsSidecar(names Names, pod corev1.PodSpec, container corev1.Container) corev1.PodSpec {
	pod.Containers = append(pod.Containers, container)
	pod.Volumes = append(pod.Volumes, corev1.Volume{Name: string(RoleMetrics), VolumeSource: corev1.VolumeSource{
		Secret: &corev1.SecretVolumeSource{
			SecretName: names.MetricsClients(), DefaultMode: new(int32(0o444)), Optional: new(true),
		},
	}})
	return pod
}
