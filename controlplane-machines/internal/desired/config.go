// SPDX-License-Identifier: Apache-2.0

package desired

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// Configuration is the k0s configuration of a cluster.
type Configuration struct {
	// Document is all of it. Bootstrap adds what differs between machines and renders what belongs on them.
	Document map[string]any
	// ClusterWide is the object to apply to the running cluster.
	ClusterWide map[string]any
	// Ports are where k0s listens.
	Ports k0sconfig.Ports
	// ManagesEtcd tells whether k0s runs etcd on the controllers.
	ManagesEtcd bool
}

// maxLearners is how many learners etcd may have unless the user says otherwise. A machine that dies while it joins can leave
// one behind that is never promoted, and with etcd's own limit of one nobody could join any more. It stays as it is for ever:
// etcd applies it per member, and members with different limits would not agree.
const maxLearners = "5"

func learnersPath() []string { return []string{"spec", "storage", "etcd", "extraArgs", "max-learners"} }

func learners(limit string) map[string]any {
	etcd := map[string]any{"extraArgs": map[string]any{"max-learners": limit}}
	return map[string]any{"spec": map[string]any{"storage": map[string]any{"etcd": etcd}}}
}

// NewConfiguration computes the configuration from the user's document and the Cluster. What is wrong with the user's part
// comes back as k0sconfig.ConfigErrors.
func NewConfiguration(f Facts) (Configuration, error) {
	version, err := k0sversion.Parse(f.ControlPlane.Spec.Version)
	if err != nil {
		return Configuration{}, fmt.Errorf("spec.version: %w", err)
	}
	user, err := k0sconfig.Parse(f.ControlPlane.Spec.K0sConfigSpec.K0s.Raw)
	if err != nil {
		return Configuration{}, fmt.Errorf("spec.k0sConfigSpec.k0s: %w", err)
	}
	effective, err := k0sconfig.Effective(user, k0sFacts(f, version, user))
	if err != nil {
		return Configuration{}, fmt.Errorf("spec.k0sConfigSpec.k0s: %w", err)
	}
	document := whole(effective)
	openHealth(document)
	managed := k0sconfig.ManagesEtcd(user)
	if managed {
		overlay(document, learners(maxLearners))
	}
	return Configuration{
		Document: document, ClusterWide: effective.ClusterWide, Ports: effective.Ports, ManagesEtcd: managed,
	}, nil
}

// k0sFacts are what the Cluster says. Where konnectivity is reached is left to k0s: at the host of the API. With load balancing
// on the nodes k0s takes no address from outside; the endpoint is a name of the API servers all the same, for people and for
// machines that join.
func k0sFacts(f Facts, version k0sversion.Version, user map[string]any) k0sconfig.Inputs {
	endpoint, network := f.Cluster.Spec.ControlPlaneEndpoint, f.Cluster.Spec.ClusterNetwork
	facts := k0sconfig.Inputs{
		Version: version,
		API: k0sconfig.Endpoint{
			ExternalHost: endpoint.Host, ExternalPort: int(endpoint.Port), Port: int(network.APIServerPort),
		},
		PodCIDRs:      network.Pods.CIDRBlocks,
		ServiceCIDRs:  network.Services.CIDRBlocks,
		ServiceDomain: network.ServiceDomain,
	}
	if apiPort(user) != "" {
		facts.API.Port = 0 // What the user says about k0s itself stands.
	}
	if balancesOnNodes(user) {
		facts.API.ExternalHost, facts.API.ExternalPort, facts.SANs = "", 0, []string{endpoint.Host}
	}
	return facts
}

// balancesOnNodes tells whether k0s on each node chooses a controller.
func balancesOnNodes(document map[string]any) bool {
	enabled, _ := valueAt(document, "spec", "network", "nodeLocalLoadBalancing", "enabled").(bool)
	return enabled
}

// apiPort is where the API server listens by a k0s configuration; empty when that says nothing.
func apiPort(document map[string]any) string {
	if port := valueAt(document, "spec", "api", "port"); port != nil {
		return fmt.Sprint(port)
	}
	return ""
}

// openHealth lets load balancers ask /readyz without a login, as kubeadm's API servers do; anonymous requests have no other
// rights. What the user says about them stands.
func openHealth(document map[string]any) {
	arguments, _ := valueAt(document, "spec", "api", "extraArgs").(map[string]any)
	if arguments["authentication-config"] == nil {
		overlay(document, map[string]any{"spec": map[string]any{"api": map[string]any{
			"extraArgs": map[string]any{"anonymous-auth": "true"},
		}}})
	}
}

// whole puts the two parts of a configuration together again.
func whole(effective k0sconfig.Config) map[string]any {
	document := runtime.DeepCopyJSON(effective.NodeLocal)
	overlay(document, runtime.DeepCopyJSON(map[string]any{"spec": effective.ClusterWide["spec"]}))
	return document
}

// overlay adds what is not there yet: what is in both parts says the same in both.
func overlay(document, more map[string]any) {
	for key, value := range more {
		object, isObject := value.(map[string]any)
		existing, both := document[key].(map[string]any)
		if isObject && both {
			overlay(existing, object)
		} else if document[key] == nil {
			document[key] = value
		}
	}
}

// valueAt is the value at a path, nil when there is none.
func valueAt(document map[string]any, path ...string) any {
	var value any = document
	for _, key := range path {
		object, _ := value.(map[string]any)
		value = object[key]
	}
	return value
}

// AsNode makes a controller a Node, too, as Cluster API expects of every Machine, unless the user says otherwise. k0s cannot
// do that where its own load balancer has virtual servers.
func AsNode(spec *bootstrapv1.K0sConfigSpec) *bootstrapv1.K0sConfigSpec {
	const flag = "--enable-worker"
	node := spec.DeepCopy()
	document, _ := k0sconfig.Parse(spec.K0s.Raw)
	servers, _ := valueAt(document, "spec", "network", "controlPlaneLoadBalancing", "keepalived", "virtualServers").([]any)
	if len(servers) == 0 && !slices.ContainsFunc(spec.Args, func(argument bootstrapv1.ControllerArg) bool {
		name, _, _ := strings.Cut(string(argument), "=")
		return name == flag
	}) {
		node.Args = append([]bootstrapv1.ControllerArg{flag}, node.Args...)
	}
	return node
}

// ControllerConfig is the config of a controller. It is made once: its role is fixed, and another setting is another
// Machine.
func ControllerConfig(
	f Facts, name string, role bootstrapv1.ControllerRole, configuration Configuration,
) (*bootstrapv1.K0sControllerConfig, error) {
	document, err := json.Marshal(configuration.Document)
	if err != nil {
		return nil, fmt.Errorf("writing the k0s configuration: %w", err)
	}
	config := &bootstrapv1.K0sControllerConfig{ObjectMeta: f.meta(name)}
	config.OwnerReferences = append(config.OwnerReferences, f.owner())
	config.Spec.Role = role
	config.Spec.Version = f.ControlPlane.Spec.Version
	config.Spec.K0sConfigSpec = *AsNode(new(ConfigSpec(f.ControlPlane)))
	config.Spec.K0s = runtime.RawExtension{Raw: document}
	if configuration.ManagesEtcd {
		addEtcdMembers(&config.Spec.K0sConfigSpec)
	}
	return config, nil
}

// inputsSchema is the version of the meaning of inputs. Raising it replaces every Machine: instead, let new inputs be absent when
// they are not used, so that the hash of old ones stays.
const inputsSchema = "1"

// inputSections are the sections of a k0s configuration that a machine is made with, and inputNetwork the keys of
// spec.network. Everything else is applied to the running cluster. A section may be added here when k0s gets a new one.
func inputSections() []string {
	return []string{"api", "storage", "installConfig", "konnectivity", "featureGates"}
}

func inputNetwork() []string {
	return []string{
		"clusterDomain", "controlPlaneLoadBalancing", "dualStack", "podCIDR", "primaryAddressFamily", "provider",
		"serviceCIDR",
	}
}

// InputsHash is the fingerprint of what a user may write that a machine is made with: the node-local part of the k0s
// configuration, arguments, files, commands and the download. It is recorded on the Machine. While it stays the same the
// Machine is left as it is, whatever a newer release of this provider would make of it.
func InputsHash(spec bootstrapv1.K0sConfigSpec) (string, error) {
	user, err := k0sconfig.Parse(spec.K0s.Raw)
	if err != nil {
		return "", fmt.Errorf("spec.k0sConfigSpec.k0s: %w", err)
	}
	document, err := json.Marshal(nodeInputs(user))
	if err != nil {
		return "", fmt.Errorf("hashing spec.k0sConfigSpec: %w", err)
	}
	inputs := *spec.DeepCopy()
	inputs.K0s = runtime.RawExtension{Raw: document}
	// It is about the Secret, not the machine.
	inputs.SecretMetadata = bootstrapv1.SecretMetadata{}
	return k0sconfig.Hash(inputsSchema, inputs)
}

// nodeInputs is the part of a configuration that a machine is made with. What is empty is not there.
func nodeInputs(document map[string]any) map[string]any {
	spec, _ := document["spec"].(map[string]any)
	inputs := picked(spec, inputSections())
	network, _ := spec["network"].(map[string]any)
	some := picked(network, inputNetwork())
	if balancesOnNodes(document) { // It decides which address machines are given.
		some["nodeLocalLoadBalancing"] = true
	}
	if len(some) > 0 {
		inputs["network"] = some
	}
	return inputs
}

func picked(object map[string]any, keys []string) map[string]any {
	some := map[string]any{}
	for _, key := range keys {
		if value := object[key]; value != nil {
			some[key] = value
		}
	}
	return some
}

// Change is a value of a k0s configuration that must not change.
type Change struct {
	// Path is where it stands in the document.
	Path string
	// Message says what would change, why it cannot, and how to get there.
	Message string
}

// immutable is a value that a cluster is made with.
type immutable struct {
	path []string
	// fallback is what k0s takes when there is none; empty when there is no such value.
	fallback string
	// why says why it cannot change, and how to get there.
	why string
}

const (
	moveAway = "create a new Cluster with it and move the workload"
	byHeart  = "nodes and pods have it by heart; set it back, or " + moveAway
)

// immutables are all of them, besides the kind of storage.
func immutables() []immutable {
	network := func(fallback string, path ...string) immutable {
		return immutable{path: append([]string{"spec", "network"}, path...), fallback: fallback, why: byHeart}
	}
	return []immutable{
		network("10.244.0.0/16", "podCIDR"),
		network("10.96.0.0/12", "serviceCIDR"),
		network("cluster.local", "clusterDomain"),
		network("kuberouter", "provider"),
		network("", "dualStack", "IPv6podCIDR"),
		network("", "dualStack", "IPv6serviceCIDR"),
		{
			path: learnersPath(), fallback: maxLearners,
			why: "every member of etcd must have the same limit from its first start on; set it back, or " +
				moveAway,
		},
	}
}

// ImmutableChanges are the values that a cluster is made with and that differ between two configurations.
func ImmutableChanges(before, after map[string]any) []Change {
	var changes []Change
	if was, is := storageKind(before), storageKind(after); was != is {
		changes = append(changes, Change{
			Path: "spec.storage",
			Message: fmt.Sprintf("the storage cannot change from %s to %s: the data of the cluster would stay behind; set it "+
				"back, or %s", was, is, moveAway),
		})
	}
	for _, value := range immutables() {
		if was, is := value.of(before), value.of(after); was != is {
			changes = append(changes, value.change(was, is))
		}
	}
	return changes
}

// CheckImmutable refuses a configuration that differs from what a running controller was made with in a value that a cluster
// is made with. Admission of control planes sees only the user's document: Cluster API lets the ranges and the service
// domain of a Cluster change at any time.
func CheckImmutable(running *bootstrapv1.K0sControllerConfig, wanted Configuration) error {
	made, err := k0sconfig.Parse(running.Spec.K0s.Raw)
	if err != nil {
		return fmt.Errorf("k0s configuration of K0sControllerConfig %s: %w", running.Name, err)
	}
	changes := ImmutableChanges(made, wanted.Document)
	if was, is := apiPort(made), apiPort(wanted.Document); was != "" && is != "" && was != is {
		port := immutable{
			path: []string{"spec", "api", "port"},
			why: "load balancers lead to one port of all controllers; set it " +
				"back, there or in apiServerPort, or " + moveAway,
		}
		changes = append(changes, port.change(was, is))
	}
	if len(changes) == 0 {
		return nil
	}
	messages := make([]string, 0, len(changes))
	for _, change := range changes {
		messages = append(messages, change.Message)
	}
	return fmt.Errorf("spec.clusterNetwork of the Cluster or spec.k0sConfigSpec.k0s: %s", strings.Join(messages, "; "))
}

func storageKind(document map[string]any) string {
	switch {
	case k0sconfig.ManagesEtcd(document):
		return "the etcd that k0s runs"
	case valueAt(document, "spec", "storage", "etcd", "externalCluster") != nil:
		return "an etcd of the user"
	default:
		return fmt.Sprint(valueAt(document, "spec", "storage", "type"))
	}
}

func (i immutable) of(document map[string]any) string {
	value, _ := valueAt(document, i.path...).(string)
	if value == "" {
		return i.fallback
	}
	return value
}

func (i immutable) change(was, is string) Change {
	path := strings.Join(i.path, ".")
	return Change{
		Path:    path,
		Message: fmt.Sprintf("%s cannot change from %s to %s: %s", path, shown(was), shown(is), i.why),
	}
}

func shown(value string) string {
	if value == "" {
		return "nothing"
	}
	return value
}

// The service that tells who the members of etcd are: see package k0snode.
//
//go:embed controller/etcd-members.sh
var etcdMembersScript string

//go:embed controller/k0smotron-etcd.service
var etcdMembersUnit string

// addEtcdMembers puts the service on a controller. It starts before the commands of the user, which may fail. The fingerprint
// of the user's settings does not know of it, so a newer one replaces no Machine.
func addEtcdMembers(spec *bootstrapv1.K0sConfigSpec) {
	dataDir := "/var/lib/k0s"
	for _, argument := range spec.Args {
		if value, is := strings.CutPrefix(string(argument), "--data-dir="); is {
			dataDir = value
		}
	}
	unit := strings.NewReplacer("{k0s}", spec.BinaryPath(), "{data-dir}", dataDir).Replace(etcdMembersUnit)
	spec.Files = append(slices.Clone(spec.Files),
		bootstrapv1.File{Path: "/etc/k0s/etcd-members.sh", Content: new(etcdMembersScript), Permissions: "0755"},
		bootstrapv1.File{Path: "/etc/systemd/system/k0smotron-etcd.service", Content: &unit, Permissions: "0644"},
	)
	spec.PostK0sCommands = append([]string{"systemctl enable --now k0smotron-etcd.service"}, spec.PostK0sCommands...)
}
