// SPDX-License-Identifier: Apache-2.0

package prober

import (
	"net"
	"slices"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcdclient"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/health"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// Target describes how to probe one control plane.
type Target struct {
	ControlPlane client.ObjectKey
	UID          types.UID
	Initialized  bool
	// Server is the URL of the control plane endpoint. It takes precedence over the server in Kubeconfig.
	Server string
	// Tunnel is the konnectivity host name and port of a control plane behind a gateway, and empty otherwise.
	Tunnel string
	// Pods are the UIDs of the k0s pods. No request is sent to an API server in any other pod.
	Pods []string
	// Kubeconfig is the admin kubeconfig for the control plane endpoint. It is empty while no pod is ready.
	Kubeconfig []byte
	// Routes are the ready pods and the load balancer addresses. A change triggers an immediate probe.
	Routes []string
	// Etcd contains the host:port of the maintenance sidecar of each etcd pod.
	Etcd []string
	// DialEtcd is nil if the etcd pods are directly reachable.
	DialEtcd etcdclient.Dialer
	// Health selects the components to check.
	Health health.Target
}

// object returns the control plane as the subject of an Event.
func (t Target) object() client.Object {
	return &controlplanev1.K0smotronControlPlane{ObjectMeta: metav1.ObjectMeta{
		Namespace: t.ControlPlane.Namespace, Name: t.ControlPlane.Name, UID: t.UID,
	}}
}

// TargetOf returns the target for a snapshot, without DialEtcd.
func TargetOf(s *state.State) Target {
	target := Target{
		ControlPlane: client.ObjectKeyFromObject(s.ControlPlane),
		UID:          s.ControlPlane.UID, Initialized: s.Initialized(),
		Health: healthTarget(s.ControlPlane.Spec.ControlPlaneSettings),
	}
	if endpoint := s.Endpoint().Endpoint; endpoint.Host != "" {
		target.Server = endpoint.URL()
		if endpoint.BehindGateway() {
			target.Tunnel = endpoint.KonnectivityAddress()
		}
	}
	for _, pod := range s.Etcd.Pods {
		if pod.Status.PodIP != "" && pod.DeletionTimestamp.IsZero() {
			target.Etcd = append(target.Etcd, net.JoinHostPort(pod.Status.PodIP, strconv.Itoa(etcd.MaintenancePort)))
		}
	}
	slices.Sort(target.Etcd)
	for _, pod := range s.K0s.Pods {
		target.Pods = append(target.Pods, string(pod.UID))
		if state.PodReady(&pod) {
			target.Routes = append(target.Routes, pod.Name)
		}
	}
	if len(target.Routes) > 0 && s.CopiedKubeconfig == nil {
		target.Kubeconfig, target.Routes = s.Kubeconfig, append(target.Routes, desired.LoadBalancerHosts(s.Service)...)
	}
	return target
}

func healthTarget(settings controlplanev1.ControlPlaneSettings) health.Target {
	document, _ := k0sconfig.Parse(settings.K0sConfig.Raw) // ConfigurationApplied reports the error.
	disabled := desired.DisabledComponents(settings)
	return health.Target{
		Components: health.LeaderElected(document, disabled), Konnectivity: !slices.Contains(disabled, "konnectivity-server"),
	}
}
