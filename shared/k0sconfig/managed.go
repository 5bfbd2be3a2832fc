// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
)

// managedValue is a configuration value that the provider sets.
type managedValue struct {
	field path
	value any
	// source describes the origin of the value in error messages.
	source string
	// equivalent, if set, reports whether a user's value is another form of the same value.
	equivalent func(user any) bool
	// alternative is appended to the fix. It explains how to achieve what a different value was probably meant to do.
	alternative string
	// secret omits the values from error messages.
	secret bool
}

// managedValues returns all values that the inputs determine.
func managedValues(inputs Inputs, ports Ports) []managedValue {
	return slices.Concat(
		endpointValues(inputs, ports),
		networkValues(inputs),
		storageValues(inputs.Storage),
		memberValues(inputs),
		addressValues(inputs),
		apiServerValues(inputs),
	)
}

func endpointValues(inputs Inputs, ports Ports) []managedValue {
	const source = "the endpoint of the control plane"
	var values []managedValue
	if address := externalAddress(inputs, ports); address != "" {
		values = append(values, managedValue{
			field: at("spec.api.externalAddress"), value: address, source: source,
			alternative: "; to reach the API server under a second name, add that name to spec.api.sans",
			equivalent:  sameAddress(inputs.API.ExternalHost, cmp.Or(inputs.API.ExternalPort, ports.API)),
		})
	}
	if inputs.API.Port != 0 || inputs.API.ExternalPort != 0 {
		values = append(values, managedValue{field: at("spec.api.port"), value: int64(ports.API), source: source})
	}
	if inputs.Konnectivity.Port != 0 || inputs.Konnectivity.ExternalPort != 0 {
		values = append(values, managedValue{
			field: at("spec.konnectivity.agentPort"), value: int64(ports.Konnectivity), source: source,
		})
	}
	if address := konnectivityAddress(inputs, ports); address != "" {
		values = append(values, managedValue{
			field: at("spec.konnectivity.externalAddress"), value: address, source: source,
			equivalent: sameAddress(inputs.konnectivityHost(), cmp.Or(inputs.Konnectivity.ExternalPort, ports.Konnectivity)),
		})
	}
	return values
}

// sameAddress accepts the host alone and the host with its port.
func sameAddress(host string, port int) func(any) bool {
	return func(user any) bool {
		return user == host || user == hostPort(host, port)
	}
}

func storageValues(storage Storage) []managedValue {
	const source = "the storage of the control plane"
	switch {
	case storage.ExternalEtcd != nil:
		etcd := storage.ExternalEtcd
		external := at("spec.storage.etcd.externalCluster")
		return slices.DeleteFunc([]managedValue{
			{field: at("spec.storage.type"), value: "etcd", source: source},
			{field: external.child("endpoints"), value: anyList(etcd.Endpoints), source: source},
			{field: external.child("etcdPrefix"), value: etcd.Prefix, source: source},
			{field: external.child("caFile"), value: etcd.CAFile, source: source},
			{field: external.child("clientCertFile"), value: etcd.ClientCertFile, source: source},
			{field: external.child("clientKeyFile"), value: etcd.ClientKeyFile, source: source},
		}, func(v managedValue) bool { return v.value == "" })
	case storage.Kine != nil:
		values := []managedValue{
			{field: at("spec.storage.type"), value: "kine", source: source},
			{field: at("spec.storage.kine.dataSource"), value: storage.Kine.DataSource, source: source, secret: true},
		}
		if address := storage.Kine.ListenAddress; address != "" {
			flag := at("spec.storage.kine.extraArgs.listen-address")
			values = append(values, managedValue{field: flag, value: address, source: source})
		}
		return values
	default:
		return nil
	}
}

func apiServerValues(inputs Inputs) []managedValue {
	values := make([]managedValue, 0, len(inputs.APIServerExtraArgs))
	for _, flag := range slices.Sorted(maps.Keys(inputs.APIServerExtraArgs)) {
		values = append(values, managedValue{
			field: apiServerArgs().child(flag), value: inputs.APIServerExtraArgs[flag],
			source: "the control plane, which needs this flag",
		})
	}
	return values
}

func apiServerArgs() path { return at("spec.api.extraArgs") }

// contradictions reports user values that differ from managed values.
func contradictions(document map[string]any, values []managedValue) []Problem {
	var problems []Problem
	for _, value := range values {
		user, set := lookup(document, value.field)
		if set && !value.same(user) {
			problems = append(problems, value.contradiction(user))
		}
	}
	return problems
}

func (v managedValue) same(user any) bool {
	return reflect.DeepEqual(user, v.value) || v.equivalent != nil && v.equivalent(user)
}

func (v managedValue) contradiction(user any) Problem {
	problem := Problem{
		Path:    v.field.String(),
		Message: "contradicts the value from " + v.source,
		Fix:     "remove it from the k0s configuration" + v.alternative,
	}
	if v.secret {
		return problem
	}
	problem.Value = formatValue(user)
	if managed := formatValue(v.value); managed != "" {
		problem.Message = "contradicts " + managed + " from " + v.source
	}
	return problem
}

func anyList(texts []string) []any {
	list := make([]any, 0, len(texts))
	for _, text := range texts {
		list = append(list, text)
	}
	return list
}
