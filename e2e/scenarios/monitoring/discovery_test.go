// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package monitoring

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

// replaceDiscovery serves the pods that a job's kubernetes_sd_configs selects through HTTP discovery, with the same
// labels. Debian builds Prometheus without Kubernetes discovery.
func replaceDiscovery(t *testing.T, job map[string]any) {
	var configs []struct {
		Namespaces struct{ Names [1]string }
		Selectors  [1]struct{ Label string }
	}
	require.NoError(t, yaml.Unmarshal(toYAML(t, job["kubernetes_sd_configs"]), &configs))
	require.Len(t, configs, 1)
	selector, err := labels.Parse(configs[0].Selectors[0].Label)
	require.NoError(t, err)
	server := framework.NewUnstartedServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		pods := &corev1.PodList{}
		options := &client.ListOptions{Namespace: configs[0].Namespaces.Names[0], LabelSelector: selector}
		err := lab.Client.List(r.Context(), pods, options)
		if err == nil {
			w.Header().Set("Content-Type", "application/json")
			err = json.NewEncoder(w).Encode(targetsOf(pods.Items))
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
		}
	}))
	server.Start()
	delete(job, "kubernetes_sd_configs")
	job["http_sd_configs"] = []any{map[string]string{"url": server.URL, "refresh_interval": "10s"}}
}

var invalidLabelCharacter = regexp.MustCompile(`\W`)

// targetsOf returns one target group per container port.
func targetsOf(pods []corev1.Pod) []any {
	const prefix = "__meta_kubernetes_"
	groups := []any{}
	for _, pod := range pods {
		if pod.Status.PodIP == "" {
			continue
		}
		for _, container := range pod.Spec.Containers {
			for _, port := range container.Ports {
				meta := map[string]string{
					prefix + "namespace": pod.Namespace, prefix + "pod_name": pod.Name,
					prefix + "pod_phase": string(pod.Status.Phase), prefix + "pod_container_port_name": port.Name,
				}
				for key, value := range pod.Labels {
					meta[prefix+"pod_label_"+invalidLabelCharacter.ReplaceAllString(key, "_")] = value
				}
				address := net.JoinHostPort(pod.Status.PodIP, fmt.Sprint(port.ContainerPort))
				groups = append(groups, map[string]any{"targets": []string{address}, "labels": meta})
			}
		}
	}
	return groups
}
