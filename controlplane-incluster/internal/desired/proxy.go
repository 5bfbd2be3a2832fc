// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"net/url"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

const (
	envNoProxy = "NO_PROXY"
	// userEnvPrefix renames a variable whose value is unknown, so that the extended variable can refer to it.
	userEnvPrefix = "K0SMOTRON_USER_"
)

// internalHosts returns the addresses in the pod and in the management cluster that no proxy can reach.
func internalHosts(names Names) []string {
	return []string{"localhost", "127.0.0.1", ".svc", ".svc.cluster.local", names.EtcdService() + "." + names.Namespace}
}

// directHosts returns the endpoint, the external etcd and the workload cluster's networks.
func (k K0s) directHosts(config k0sconfig.Config) []string {
	hosts := []string{k.Endpoint.Host}
	for _, endpoint := range k.External.Endpoints {
		if parsed, err := url.Parse(endpoint); err == nil {
			hosts = append(hosts, parsed.Hostname())
		}
	}
	for _, field := range immutableNetwork() {
		if strings.HasSuffix(field.key, "CIDR") {
			hosts = append(hosts, networkValue(config.NodeLocal, field))
		}
	}
	return slices.DeleteFunc(hosts, func(host string) bool { return host == "" })
}

func isProxyVariable(variable corev1.EnvVar) bool {
	name := strings.ToUpper(variable.Name)
	return strings.HasSuffix(name, "HTTP_PROXY") || strings.HasSuffix(name, "HTTPS_PROXY") ||
		strings.HasSuffix(name, envNoProxy)
}

// bypassProxy adds hosts to NO_PROXY in every container that may use a proxy. The etcd client honors HTTPS_PROXY, and
// users cannot be expected to list the names that the provider generates.
func bypassProxy(pod *corev1.PodSpec, hosts []string) {
	for _, containers := range [][]corev1.Container{pod.InitContainers, pod.Containers} {
		for i := range containers {
			if c := &containers[i]; len(c.EnvFrom) > 0 || slices.ContainsFunc(c.Env, isProxyVariable) {
				c.Env = withNoProxy(c, hosts)
			}
		}
	}
}

// withNoProxy extends NO_PROXY, no_proxy and the variants that k0s passes to a single component.
func withNoProxy(container *corev1.Container, hosts []string) []corev1.EnvVar {
	inherited := ""
	if len(container.EnvFrom) > 0 || isSet(container.Env, "no_proxy") {
		inherited = "$(NO_PROXY),$(no_proxy)" // The kubelet leaves an undefined reference as it is, and it matches no host.
	}
	var env []corev1.EnvVar
	for _, variable := range withDefault(container.Env, envNoProxy, inherited) {
		if strings.HasSuffix(strings.ToUpper(variable.Name), envNoProxy) && !strings.HasPrefix(variable.Name, userEnvPrefix) {
			if variable.ValueFrom != nil {
				env = append(env, corev1.EnvVar{Name: userEnvPrefix + variable.Name, ValueFrom: variable.ValueFrom})
				variable.Value, variable.ValueFrom = "$("+userEnvPrefix+variable.Name+")", nil
			}
			listed := strings.FieldsFunc(variable.Value, func(r rune) bool { return r == ',' })
			missing := slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return slices.Contains(listed, host) })
			variable.Value = strings.Join(append(listed, missing...), ",")
		}
		env = append(env, variable)
	}
	return env
}

// inheritProxy passes the proxy settings of the k0s container to the containers that access a bucket.
func inheritProxy(pod *corev1.PodSpec, names Names, k0s corev1.Container) {
	proxy := slices.DeleteFunc(slices.Clone(k0s.Env), func(v corev1.EnvVar) bool { return !isProxyVariable(v) })
	// The cloud SDKs request credentials from link-local metadata services.
	hosts := append(internalHosts(names), "169.254.0.0/16", "metadata.google.internal")
	for _, containers := range [][]corev1.Container{pod.InitContainers, pod.Containers} {
		for i := range containers {
			if c := &containers[i]; len(proxy) > 0 && slices.Contains(c.Command, "/bucket") {
				c.Env, c.EnvFrom = append(c.Env, proxy...), k0s.EnvFrom
				c.Env = withNoProxy(c, hosts)
			}
		}
	}
}
