// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"cmp"
	"slices"
	"strings"
)

// nameFlag sets the etcd member name. k0s also uses that name when the controller joins.
const nameFlag = "name"

// ManagesEtcd reports whether k0s runs an etcd member on each controller with this ClusterConfig.
func ManagesEtcd(document map[string]any) bool {
	kind := lookupAs[string](document, at("spec.storage.type"))
	_, external := lookup(document, at("spec.storage.etcd.externalCluster"))
	return (kind == "" || kind == "etcd") && !external
}

// JoinPort returns the port of the k0s join API for this ClusterConfig.
func JoinPort(document map[string]any) int {
	return cmp.Or(int(lookupAs[int64](document, at("spec.api.k0sApiPort"))), DefaultJoinPort)
}

// DataFile returns the file, relative to the data directory, whose presence shows that a controller has a copy of the
// cluster's data. It returns "" for an external datastore.
func DataFile(document map[string]any) string {
	if ManagesEtcd(document) {
		return "etcd/member/snap/db"
	}
	return ""
}

func etcdArgs() path { return at("spec.storage.etcd.extraArgs") }

func memberValues(inputs Inputs) []managedValue {
	if inputs.EtcdMember == "" {
		return nil
	}
	values := []managedValue{{
		field: etcdArgs().child(nameFlag), value: inputs.EtcdMember,
		source: "the name of the Machine, which identifies the etcd member",
	}}
	if inputs.EtcdJoins {
		// etcd creates its database file before it contacts the other members. If k0s restarts at that point, it assumes that
		// the join is complete and passes no peers. Without this flag, etcd would then create a new, empty cluster.
		values = append(values, managedValue{
			field: etcdArgs().child("initial-cluster-state"), value: "existing",
			source: "the provider, which prevents a joining controller from creating a new etcd cluster",
		})
	}
	return values
}

func addressValues(inputs Inputs) []managedValue {
	if inputs.NodeAddress == "" {
		return nil
	}
	const source = "nodeAddress"
	values := []managedValue{{field: at("spec.api.address"), value: inputs.NodeAddress, source: source}}
	if inputs.EtcdMember != "" {
		values = append(
			values,
			managedValue{field: at("spec.storage.etcd.peerAddress"), value: inputs.NodeAddress, source: source},
		)
	}
	return values
}

// memberProblems rejects --name in rawArgs, which would override extraArgs.
func memberProblems(document map[string]any, inputs Inputs) []Problem {
	if inputs.EtcdMember == "" {
		return nil
	}
	field := at("spec.storage.etcd.rawArgs")
	isName := func(argument any) bool {
		text, _ := argument.(string)
		flag, _, _ := strings.Cut(strings.TrimLeft(text, "-"), "=")
		return flag == nameFlag
	}
	if !slices.ContainsFunc(lookupAs[[]any](document, field), isName) {
		return nil
	}
	return []Problem{{
		Path: field.String(), Message: "sets --name, which the provider sets to the name of the Machine", Fix: "remove it",
	}}
}
