// SPDX-License-Identifier: Apache-2.0

package endpoint

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// k3sArgsAnnotation is set by k3s on its Nodes. It is a JSON list of the arguments from the command line and the configuration
// file, with flags and values as separate items.
const k3sArgsAnnotation = "k3s.io/node-args"

// AddedLoadBalancerPorts returns the ports that desired requests from the default load balancer and live does not. live may be nil.
func AddedLoadBalancerPorts(desired, live *corev1.Service) []int32 {
	existing := loadBalancerPorts(live)
	return slices.DeleteFunc(loadBalancerPorts(desired), func(port int32) bool { return slices.Contains(existing, port) })
}

func loadBalancerPorts(service *corev1.Service) []int32 {
	if service == nil || service.Spec.Type != corev1.ServiceTypeLoadBalancer || service.Spec.LoadBalancerClass != nil {
		return nil
	}
	ports := make([]int32, 0, len(service.Spec.Ports))
	for _, port := range service.Spec.Ports {
		ports = append(ports, port.Port)
	}
	return ports
}

// maxK3sArgs limits the annotation of a Node, which can come from a remote host, in bytes.
const maxK3sArgs = 64 << 10

// CheckServiceLB returns an error if k3s's ServiceLB would redirect the management cluster's API port to a LoadBalancer Service
// with these ports. servers are the control plane Nodes of the management cluster.
func CheckServiceLB(ports []int32, servers []metav1.PartialObjectMetadata) error {
	for i := range servers {
		var args []string
		text := servers[i].Annotations[k3sArgsAnnotation]
		if len(text) > maxK3sArgs || json.Unmarshal([]byte(text), &args) != nil ||
			slices.Contains(flagValues(args, "--disable"), "servicelb") {
			continue
		}
		apiPort := strconv.Itoa(k0sconfig.DefaultAPIPort)
		if values := flagValues(args, "--https-listen-port"); len(values) > 0 {
			apiPort = values[len(values)-1]
		}
		if slices.ContainsFunc(ports, func(port int32) bool { return strconv.Itoa(int(port)) == apiPort }) {
			return fmt.Errorf(
				"spec.service: port %s is the API port of the k3s management cluster, and ServiceLB would redirect "+
					"it to this control plane; use another port in service.apiPort, service.konnectivityPort and patches",
				apiPort,
			)
		}
	}
	return nil
}

// flagValues returns the comma-separated values of all occurrences of flag.
func flagValues(args []string, flag string) []string {
	var values []string
	for i := 1; i < len(args); i++ {
		if args[i-1] == flag {
			values = append(values, strings.Fields(strings.ReplaceAll(args[i], ",", " "))...)
		}
	}
	return values
}
