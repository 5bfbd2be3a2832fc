// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// check finds one kind of problem in a document.
type check func(document map[string]any, inputs Inputs) []Problem

// checks returns all checks. If several reject the same field, only the first is reported.
func checks() []check {
	return []check{
		versionProblems,
		headerProblems,
		contradictionProblems,
		fieldProblems,
		endpointProblems,
		loadBalancingProblems,
		networkProblems,
		storageProblems,
		memberProblems,
		serverFlagProblems,
	}
}

func contradictionProblems(document map[string]any, inputs Inputs) []Problem {
	return contradictions(document, managedValues(inputs, listenPorts(inputs, userPorts(document))))
}

// endpointProblems reports invalid hosts and ports in the inputs. An empty host and port 0 mean unknown and are valid.
func endpointProblems(_ map[string]any, inputs Inputs) []Problem {
	return append(
		inputs.API.problems(at("spec.api.externalAddress"), at("spec.api.port")),
		inputs.Konnectivity.problems(at("spec.konnectivity.externalAddress"), at("spec.konnectivity.agentPort"))...)
}

func (e Endpoint) problems(hostField, portField path) []Problem {
	var problems []Problem
	if e.ExternalHost != "" && !isHost(e.ExternalHost) {
		problems = append(problems, Problem{
			Path: hostField.String(), Value: formatValue(e.ExternalHost), Message: "is not a host name or an IP address",
			Fix: "correct the endpoint of the control plane",
		})
	}
	for _, port := range []int{e.Port, e.ExternalPort} {
		if !isPort(int64(port)) {
			problems = append(problems, notAPort(portField.String(), port))
		}
	}
	return problems
}

func isPort(number int64) bool { return 0 <= number && number <= 65535 }

func notAPort(field string, value any) Problem {
	return Problem{
		Path: field, Value: formatValue(value), Message: "is not a port", Fix: "choose a number between 1 and 65535",
	}
}

// userPorts returns the ports that the user set, with 0 for unset ports.
func userPorts(document map[string]any) Ports {
	return Ports{
		API:          int(lookupAs[int64](document, at("spec.api.port"))),
		Konnectivity: int(lookupAs[int64](document, at("spec.konnectivity.agentPort"))),
	}
}

// loadBalancingProblems reports a combination that k0s would reject at startup.
func loadBalancingProblems(document map[string]any, inputs Inputs) []Problem {
	field := at("spec.network.nodeLocalLoadBalancing.enabled")
	_, external := lookup(document, at("spec.api.externalAddress"))
	if !lookupAs[bool](document, field) || !external && inputs.API.ExternalHost == "" {
		return nil
	}
	return []Problem{{
		Path: field.String(), Value: "true", Message: "cannot be used together with an external address of the API",
		Fix: "remove nodeLocalLoadBalancing: workers use the endpoint of the control plane",
	}}
}

// storageProblems reports settings that conflict with the provider-managed datastore or have no effect with it.
func storageProblems(document map[string]any, inputs Inputs) []Problem {
	storage := inputs.Storage
	switch {
	case storage.ExternalEtcd != nil && storage.Kine != nil:
		return []Problem{{
			Path: "spec.storage", Message: "specifies both etcd and kine", Fix: "choose one datastore for the control plane",
		}}
	case storage.ExternalEtcd != nil:
		return append(tlsProblems(*storage.ExternalEtcd),
			ineffective(document, "the control plane uses an etcd cluster that k0s does not manage",
				"spec.storage.kine", "spec.storage.etcd.peerAddress", "spec.storage.etcd.extraArgs",
				"spec.storage.etcd.rawArgs", "spec.storage.etcd.ca")...)
	case storage.Kine != nil:
		return ineffective(document, "the control plane uses kine", "spec.storage.etcd")
	default:
		return nil
	}
}

// machineProblems validates the settings that only controllers on machines take from the user.
func machineProblems(document map[string]any) []Problem {
	problems := virtualIPProblems(document)
	if etcd := lookupAs[map[string]any](document, at("spec.storage.etcd.externalCluster")); etcd != nil {
		text := func(key string) string { return lookupAs[string](etcd, path{key}) }
		endpoints, _, _ := unstructured.NestedStringSlice(etcd, "endpoints")
		problems = append(problems, tlsProblems(ExternalEtcd{
			Endpoints: endpoints, Prefix: text("etcdPrefix"),
			CAFile: text("caFile"), ClientCertFile: text("clientCertFile"), ClientKeyFile: text("clientKeyFile"),
		})...)
	}
	if port := userPorts(document).API; port == JoinPort(document) {
		problems = append(problems, invalid(at("spec.api.port"), port, "is also the port of the k0s join API",
			"set spec.api.k0sApiPort to another port")...)
	}
	if lookupAs[string](document, at("spec.storage.type")) != "kine" &&
		lookupAs[string](document, at("spec.storage.kine.dataSource")) != "" {
		problems = append(problems, invalid(at("spec.storage.kine"), nil, "has no effect with etcd",
			"set spec.storage.type to kine in a new cluster, or remove it")...)
	}
	return problems
}

func tlsProblems(etcd ExternalEtcd) []Problem {
	files := slices.DeleteFunc([]string{etcd.CAFile, etcd.ClientCertFile, etcd.ClientKeyFile},
		func(file string) bool { return file == "" })
	if len(etcd.Endpoints) > 0 && etcd.Prefix != "" && (len(files) == 0 || len(files) == 3) {
		return nil
	}
	return []Problem{{
		Path: "spec.storage.etcd.externalCluster", Message: "is incomplete",
		Fix: "specify endpoints, etcdPrefix, and either all of caFile, clientCertFile and clientKeyFile or none",
	}}
}

func ineffective(document map[string]any, reason string, fields ...string) []Problem {
	var problems []Problem
	for _, field := range fields {
		if _, set := lookup(document, at(field)); set {
			problems = append(problems, Problem{Path: field, Message: "has no effect: " + reason, Fix: "remove it"})
		}
	}
	return problems
}

// serverFlagProblems reports kube-apiserver flags in rawArgs that would override provider-managed flags. It also
// reports flags that prevent startup: --authorization-config, and --anonymous-auth combined with
// --authentication-config.
func serverFlagProblems(document map[string]any, inputs Inputs) []Problem {
	managed := slices.Sorted(maps.Keys(inputs.APIServerExtraArgs))
	var problems []Problem
	if slices.Contains(managed, "authentication-config") {
		managed = append(managed, "anonymous-auth")
		problems = ineffective(document, "anonymous access is set in the authentication configuration of kube-apiserver",
			apiServerArgs().child("anonymous-auth").String())
	}
	const authorization = "authorization-config"
	if field := apiServerArgs().child(authorization); lookupAs[string](document, field) != "" {
		problems = append(problems, authorizationConflict(field.String(), ""))
	}
	for _, argument := range lookupAs[[]any](document, at("spec.api.rawArgs")) {
		text, _ := argument.(string)
		flag, _, _ := strings.Cut(strings.TrimLeft(text, "-"), "=")
		switch {
		case flag == authorization:
			problems = append(problems, authorizationConflict("spec.api.rawArgs", formatValue(text)))
		case slices.Contains(managed, flag):
			problems = append(problems, Problem{
				Path:    "spec.api.rawArgs",
				Value:   formatValue(text),
				Message: "overrides a flag that the provider manages",
				Fix:     "remove it",
			})
		}
	}
	return problems
}

func authorizationConflict(field, value string) Problem {
	return Problem{
		Path:  field,
		Value: value,
		Message: "cannot be used: k0s always sets --authorization-mode, and kube-apiserver does not " +
			"start with both",
		Fix: "use RBAC, or a webhook with authorization-mode and authorization-webhook-config-file",
	}
}
