// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"cmp"
	"slices"
	"strings"
)

// nameFlag names an etcd member; k0s also takes it for the name with which the
// controller joins.
const nameFlag = "name"

// ManagesEtcd tells whether k0s runs etcd with this ClusterConfig document: the
// controllers are members of it then, and the state is theirs.
func ManagesEtcd(document map[string]any) bool {
	kind := lookupAs[string](document, at("spec.storage.type"))
	_, external := lookup(document, at("spec.storage.etcd.externalCluster"))
	return (kind == "" || kind == "etcd") && !external
}

// JoinPort is where controllers with this ClusterConfig document wait for
// others that join.
func JoinPort(document map[string]any) int {
	return cmp.Or(int(lookupAs[int64](document, at("spec.api.k0sApiPort"))), DefaultJoinPort)
}

// DataFile is the file that a controller with this ClusterConfig document has
// once it holds a copy of the state of the cluster, relative to the data
// directory. It is empty where the state lies elsewhere.
func DataFile(document map[string]any) string {
	if ManagesEtcd(document) {
		return "etcd/member/snap/db"
	}
	return ""
}

func etcdArgs() path { return at("spec.storage.etcd.extraArgs") }

func memberValues(facts Inputs) []owned {
	if facts.EtcdMember == "" {
		return nil
	}
	values := []owned{{
		place: etcdArgs().child(nameFlag), value: facts.EtcdMember,
		source: "the name of the Machine, which identifies the etcd member",
	}}
	if facts.EtcdJoins {
		// etcd makes the file by which k0s takes it for a member before it has reached the others. Started again after that, k0s
		// names none, and etcd would found another, empty cluster.
		values = append(values, owned{
			place: etcdArgs().child("initial-cluster-state"), value: "existing",
			source: "the provider, which prevents a joining controller from creating a new etcd cluster",
		})
	}
	return values
}

func addressValues(facts Inputs) []owned {
	if facts.NodeAddress == "" {
		return nil
	}
	const source = "nodeAddress"
	values := []owned{{place: at("spec.api.address"), value: facts.NodeAddress, source: source}}
	if facts.EtcdMember != "" {
		values = append(values, owned{place: at("spec.storage.etcd.peerAddress"), value: facts.NodeAddress, source: source})
	}
	return values
}

// memberProblems refuse the name in rawArgs, which come last and win.
func memberProblems(document map[string]any, facts Inputs) []Problem {
	if facts.EtcdMember == "" {
		return nil
	}
	place := at("spec.storage.etcd.rawArgs")
	isName := func(argument any) bool {
		text, _ := argument.(string)
		flag, _, _ := strings.Cut(strings.TrimLeft(text, "-"), "=")
		return flag == nameFlag
	}
	if !slices.ContainsFunc(lookupAs[[]any](document, place), isName) {
		return nil
	}
	return []Problem{{
		Path: place.String(), Message: "sets --name, which the provider sets to the name of the Machine", Fix: "remove it",
	}}
}
