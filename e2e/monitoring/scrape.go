// SPDX-License-Identifier: Apache-2.0

package monitoring

import "strings"

// Credentials of Prometheus.
const (
	// ClientSecret is the Secret with the client certificate for component metrics, in the hosted provider's namespace.
	ClientSecret = Hosted + "-metrics-client"
	// ClientDir is where [Config] expects the files of ClientSecret.
	ClientDir = "/etc/prometheus/k0smotron"
	// ServiceAccountDir is where [Config] expects the token for the managers.
	ServiceAccountDir = "/var/run/secrets/kubernetes.io/serviceaccount"
)

// Tenants control the pods of their control planes, so the size of a component scrape is limited.
const sampleLimit, bodySizeLimit = 200_000, "100MB"

type object = map[string]any

// relabeling is a relabel rule, which Prometheus and its operator spell differently.
type relabeling struct{ action, source, regex, target, replacement string }

const podMeta = "__meta_kubernetes_pod_"

func keep(source, regex string) relabeling {
	return relabeling{action: "keep", source: source, regex: regex}
}

func set(target, value string) relabeling {
	return relabeling{action: "replace", target: target, replacement: value}
}

func copyLabel(source, target string) relabeling {
	return relabeling{action: "replace", source: source, target: target}
}

func encode(sourceKey, targetKey string, rules []relabeling) []any {
	list := make([]any, 0, len(rules))
	for _, r := range rules {
		rule := object{"action": r.action}
		for key, value := range map[string]string{"regex": r.regex, targetKey: r.target, "replacement": r.replacement} {
			if value != "" {
				rule[key] = value
			}
		}
		if r.source != "" {
			rule[sourceKey] = []any{r.source}
		}
		list = append(list, rule)
	}
	return list
}

func forOperator(rules ...relabeling) []any { return encode("sourceLabels", "targetLabel", rules) }

func forPrometheus(rules ...relabeling) []any { return encode("source_labels", "target_label", rules) }

// component is a hosted component and the name of its container port.
type component struct{ name, port string }

func components() []component {
	return []component{
		{"kube-apiserver", "metrics-api"},
		{"kube-controller-manager", "metrics-cm"},
		{"kube-scheduler", "metrics-sched"},
		{"konnectivity", "metrics-konn"},
		{"kine", "metrics-kine"},
		{"etcd", "metrics-etcd"},
	}
}

func managerPods(job string) relabeling { return keep(podMeta+"name", job+"-controller-manager-.+") }

func clusterName() relabeling {
	return copyLabel(podMeta+"label_cluster_x_k8s_io_cluster_name", "cluster_name")
}

// dropForged prevents a tenant's pod from suppressing alerts with series that look like those of a manager.
func dropForged() relabeling {
	return relabeling{action: "drop", source: "__name__", regex: "k0smotron_.*|ALERTS.*"}
}

// Config returns a configuration for a Prometheus that runs in the management cluster without the operator.
func Config() map[string]any {
	jobs := make([]any, 0, len(Managers())+1)
	for _, job := range Managers() {
		jobs = append(jobs, object{
			"job_name": job, "scheme": "https", "honor_labels": true,
			"kubernetes_sd_configs": []any{object{"role": "pod", "namespaces": object{"names": []any{job}}}},
			"authorization":         object{"credentials_file": ServiceAccountDir + "/token"},
			"tls_config":            object{"insecure_skip_verify": true},
			"relabel_configs":       forPrometheus(append(podTargets("metrics"), managerPods(job))...),
		})
	}
	rules := append(podTargets("metrics-.+"), clusterName())
	for _, c := range components() {
		rules = append(rules, relabeling{"replace", podMeta + "container_port_name", c.port, "component", c.name})
	}
	selector := object{"role": "pod", "label": "k0smotron.io/role in (controlplane, etcd)"}
	return object{"rule_files": []any{RuleFileName("*")}, "scrape_configs": append(jobs, object{
		"job_name": Components, "scheme": "https", "follow_redirects": false, "honor_timestamps": false,
		"sample_limit": sampleLimit, "body_size_limit": bodySizeLimit,
		"kubernetes_sd_configs": []any{object{"role": "pod", "selectors": []any{selector}}},
		"tls_config": object{
			"insecure_skip_verify": true, "cert_file": ClientDir + "/tls.crt", "key_file": ClientDir + "/tls.key",
		},
		"relabel_configs":        forPrometheus(append(rules, keep("component", ".+"))...),
		"metric_relabel_configs": forPrometheus(dropForged()),
	})}
}

// RuleFileName returns the name of the file with the [Rules] of a job.
func RuleFileName(job string) string {
	return "alerts-" + strings.TrimPrefix(job, "k0smotron-") + ".yaml"
}

// podTargets returns the rules that the operator adds to every PodMonitor.
func podTargets(port string) []relabeling {
	return []relabeling{
		{action: "drop", source: podMeta + "phase", regex: "Failed|Succeeded"},
		keep(podMeta+"container_port_name", port),
		copyLabel("__meta_kubernetes_namespace", "namespace"),
		copyLabel(podMeta+"name", "pod"),
	}
}

// ManagerMonitor returns the spec of the PodMonitor for a manager. tokenSecret contains a ServiceAccount token.
func ManagerMonitor(job, tokenSecret string) map[string]any {
	return object{
		"selector": object{"matchLabels": object{"control-plane": "controller-manager"}},
		"podMetricsEndpoints": []any{object{
			"port": "metrics", "scheme": "https", "honorLabels": true,
			"authorization": object{"credentials": object{"name": tokenSecret, "key": "token"}},
			"tlsConfig":     object{"insecureSkipVerify": true},
			"relabelings":   forOperator(managerPods(job), set("job", job)),
		}},
	}
}

// ComponentMonitor returns the spec of the PodMonitor for the hosted control planes in all namespaces.
func ComponentMonitor() map[string]any {
	endpoints := make([]any, 0, len(components()))
	for _, c := range components() {
		endpoints = append(endpoints, object{
			"port": c.port, "scheme": "https", "followRedirects": false, "honorTimestamps": false,
			"tlsConfig": object{
				"insecureSkipVerify": true,
				"cert":               object{"secret": object{"name": ClientSecret, "key": "tls.crt"}},
				"keySecret":          object{"name": ClientSecret, "key": "tls.key"},
			},
			"relabelings":       forOperator(clusterName(), set("component", c.name), set("job", Components)),
			"metricRelabelings": forOperator(dropForged()),
		})
	}
	return object{
		"namespaceSelector": object{"any": true}, "sampleLimit": sampleLimit, "bodySizeLimit": bodySizeLimit,
		"selector": object{"matchExpressions": []any{
			object{"key": "k0smotron.io/role", "operator": "In", "values": []any{"controlplane", "etcd"}},
		}},
		"podMetricsEndpoints": endpoints,
	}
}
