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
	// Document is the complete configuration. The bootstrap provider adds per-machine values and renders the node-local
	// part.
	Document map[string]any
	// ClusterWide is the object to apply to the running cluster.
	ClusterWide map[string]any
	// Ports are the ports that k0s listens on.
	Ports k0sconfig.Ports
	// ManagesEtcd is true if k0s runs etcd on the controllers.
	ManagesEtcd bool
}

// maxLearners is the default limit of etcd learners. A machine that fails while joining can leave a learner behind,
// which would block all joins with etcd's default of one. Never change this value: all members must use the same
// limit.
const maxLearners = "5"

func learnersPath() []string { return []string{"spec", "storage", "etcd", "extraArgs", "max-learners"} }

func learners(limit string) map[string]any {
	etcd := map[string]any{"extraArgs": map[string]any{"max-learners": limit}}
	return map[string]any{"spec": map[string]any{"storage": map[string]any{"etcd": etcd}}}
}

// NewConfiguration computes the configuration from the user's document and the Cluster. Invalid settings are returned
// as k0sconfig.ConfigErrors.
func NewConfiguration(p Params) (Configuration, error) {
	version, err := k0sversion.Parse(p.ControlPlane.Spec.Version)
	if err != nil {
		return Configuration{}, fmt.Errorf("spec.version: %w", err)
	}
	user, err := k0sconfig.Parse(p.ControlPlane.Spec.K0sConfigSpec.K0s.Raw)
	if err != nil {
		return Configuration{}, fmt.Errorf("spec.k0sConfigSpec.k0s: %w", err)
	}
	effective, err := k0sconfig.Effective(user, clusterSettings(p, version, user))
	if err != nil {
		return Configuration{}, fmt.Errorf("spec.k0sConfigSpec.k0s: %w", err)
	}
	document := mergeParts(effective)
	allowAnonymousHealthChecks(document)
	managed := k0sconfig.ManagesEtcd(user)
	if managed {
		addDefaults(document, learners(maxLearners))
	}
	return Configuration{
		Document: document, ClusterWide: effective.ClusterWide, Ports: effective.Ports, ManagesEtcd: managed,
	}, nil
}

// clusterSettings returns the k0s settings that come from the Cluster. k0s defaults the konnectivity address to the
// API host. Node-local load balancing does not allow an external address, so the endpoint is then added as a SAN for
// users and joining machines.
func clusterSettings(p Params, version k0sversion.Version, user map[string]any) k0sconfig.Inputs {
	endpoint, network := p.Cluster.Spec.ControlPlaneEndpoint, p.Cluster.Spec.ClusterNetwork
	settings := k0sconfig.Inputs{
		Version: version,
		API: k0sconfig.Endpoint{
			ExternalHost: endpoint.Host, ExternalPort: int(endpoint.Port), Port: int(network.APIServerPort),
		},
		PodCIDRs:      network.Pods.CIDRBlocks,
		ServiceCIDRs:  network.Services.CIDRBlocks,
		NetworksKnown: true,
		ServiceDomain: network.ServiceDomain,
	}
	if apiPort(user) != "" {
		settings.API.Port = 0 // The port in the k0s configuration takes precedence.
	}
	if usesNodeLocalLB(user) {
		settings.API.ExternalHost, settings.API.ExternalPort, settings.SANs = "", 0, []string{endpoint.Host}
	}
	return settings
}

// usesNodeLocalLB reports whether node-local load balancing is enabled.
func usesNodeLocalLB(document map[string]any) bool {
	enabled, _ := valueAt(document, "spec", "network", "nodeLocalLoadBalancing", "enabled").(bool)
	return enabled
}

// apiPort returns spec.api.port of a k0s configuration, or "" if it is unset.
func apiPort(document map[string]any) string {
	if port := valueAt(document, "spec", "api", "port"); port != nil {
		return fmt.Sprint(port)
	}
	return ""
}

// allowAnonymousHealthChecks lets load balancers request /readyz without credentials, as kubeadm does. The user's
// authentication settings take precedence.
func allowAnonymousHealthChecks(document map[string]any) {
	arguments, _ := valueAt(document, "spec", "api", "extraArgs").(map[string]any)
	if arguments["authentication-config"] == nil {
		addDefaults(document, map[string]any{"spec": map[string]any{"api": map[string]any{
			"extraArgs": map[string]any{"anonymous-auth": "true"},
		}}})
	}
}

// mergeParts combines the node-local and cluster-wide parts of a configuration.
func mergeParts(effective k0sconfig.Config) map[string]any {
	document := runtime.DeepCopyJSON(effective.NodeLocal)
	addDefaults(document, runtime.DeepCopyJSON(map[string]any{"spec": effective.ClusterWide["spec"]}))
	return document
}

// addDefaults recursively adds the values that document does not set.
func addDefaults(document, defaults map[string]any) {
	for key, value := range defaults {
		object, isObject := value.(map[string]any)
		existing, both := document[key].(map[string]any)
		if isObject && both {
			addDefaults(existing, object)
		} else if document[key] == nil {
			document[key] = value
		}
	}
}

// valueAt returns the value at a path, or nil.
func valueAt(document map[string]any, path ...string) any {
	var value any = document
	for _, key := range path {
		object, _ := value.(map[string]any)
		value = object[key]
	}
	return value
}

// WithWorkerDefault returns a copy of spec with --enable-worker, because Cluster API expects a Node for every Machine.
// The flag is not added if the user sets it, or with keepalived virtual servers, which k0s does not support on
// workers.
func WithWorkerDefault(spec *bootstrapv1.K0sConfigSpec) *bootstrapv1.K0sConfigSpec {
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

// ControllerConfig returns the bootstrap config of a new controller. Only its k0s release is ever updated; other
// changes replace the Machine.
func ControllerConfig(
	p Params, name string, role bootstrapv1.ControllerRole, configuration Configuration,
) (*bootstrapv1.K0sControllerConfig, error) {
	document, err := json.Marshal(configuration.Document)
	if err != nil {
		return nil, fmt.Errorf("encoding the k0s configuration: %w", err)
	}
	config := &bootstrapv1.K0sControllerConfig{ObjectMeta: p.meta(name)}
	config.OwnerReferences = p.owners()
	config.Spec.Role = role
	config.Spec.SecretsEncryption = bootstrapv1.ControllerEncryption(p.Encryption.Setup())
	config.Spec.Version = p.ControlPlane.Spec.Version
	config.Spec.K0sConfigSpec = *WithWorkerDefault(new(ConfigSpec(p.ControlPlane)))
	config.Spec.K0s = runtime.RawExtension{Raw: document}
	if configuration.ManagesEtcd {
		addEtcdMembersService(&config.Spec.K0sConfigSpec)
	}
	return config, nil
}

// inputsSchema is the version of the hash format. Changing it replaces every Machine. Instead, omit new inputs when
// they are unset, so that existing hashes remain valid.
const inputsSchema = "1"

// inputSections and inputNetwork list the node-local keys of spec and spec.network in a k0s configuration. All other
// keys are applied to the running cluster. New k0s sections can be added here.
func inputSections() []string {
	return []string{"api", "storage", "installConfig", "konnectivity", "featureGates"}
}

func inputNetwork() []string {
	return []string{
		"clusterDomain", "controlPlaneLoadBalancing", "dualStack", "podCIDR", "primaryAddressFamily", "provider",
		"serviceCIDR",
	}
}

// InputsHash hashes the settings that require a new Machine: the node-local k0s configuration, arguments, files,
// commands and download settings. It covers the user's input and not the rendered output, so upgrading the provider
// replaces no Machine.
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
	// Secret metadata does not affect the machine.
	inputs.SecretMetadata = bootstrapv1.SecretMetadata{}
	return k0sconfig.Hash(inputsSchema, inputs)
}

// nodeInputs returns the node-local part of a configuration, without empty sections.
func nodeInputs(document map[string]any) map[string]any {
	spec, _ := document["spec"].(map[string]any)
	inputs := pick(spec, inputSections())
	network, _ := spec["network"].(map[string]any)
	subset := pick(network, inputNetwork())
	if usesNodeLocalLB(document) { // This setting determines the API address on the machines.
		subset["nodeLocalLoadBalancing"] = true
	}
	if len(subset) > 0 {
		inputs["network"] = subset
	}
	return inputs
}

func pick(object map[string]any, keys []string) map[string]any {
	subset := map[string]any{}
	for _, key := range keys {
		if value := object[key]; value != nil {
			subset[key] = value
		}
	}
	return subset
}

// Change describes a forbidden change of an immutable k0s setting.
type Change struct {
	// Path is the path of the setting in the k0s configuration.
	Path string
	// Message gives the old and new values, the reason and the fix.
	Message string
}

// immutableField is a setting that is fixed when the cluster is created.
type immutableField struct {
	path []string
	// fallback is k0s's default value, if there is one.
	fallback string
	// advice explains why the setting is immutable and what to do instead.
	advice string
}

const (
	migrateAdvice = "create a new Cluster and move the workloads"
	networkAdvice = "existing Nodes and pods depend on it; revert the change, or " + migrateAdvice
)

// immutableFields returns all immutable settings except the storage type.
func immutableFields() []immutableField {
	network := func(fallback string, path ...string) immutableField {
		return immutableField{path: append([]string{"spec", "network"}, path...), fallback: fallback, advice: networkAdvice}
	}
	return []immutableField{
		network("10.244.0.0/16", "podCIDR"),
		network("10.96.0.0/12", "serviceCIDR"),
		network("cluster.local", "clusterDomain"),
		network("kuberouter", "provider"),
		network("IPv4", "primaryAddressFamily"),
		network("false", "dualStack", "enabled"),
		network("", "dualStack", "IPv6podCIDR"),
		network("", "dualStack", "IPv6serviceCIDR"),
		{
			path: learnersPath(), fallback: maxLearners,
			advice: "all etcd members must use the same limit; revert the change, or " + migrateAdvice,
		},
	}
}

// ImmutableChanges returns the immutable settings that differ between two configurations.
func ImmutableChanges(before, after map[string]any) []Change {
	var changes []Change
	if oldValue, newValue := storageKind(before), storageKind(after); oldValue != newValue {
		changes = append(changes, Change{
			Path: "spec.storage",
			Message: fmt.Sprintf(
				"the storage cannot change from %s to %s: data is not migrated; revert the change, or %s",
				oldValue,
				newValue,
				migrateAdvice,
			),
		})
	}
	for _, value := range immutableFields() {
		if oldValue, newValue := value.valueIn(before), value.valueIn(after); oldValue != newValue {
			changes = append(changes, value.change(oldValue, newValue))
		}
	}
	return changes
}

// CheckImmutable returns an error if an immutable setting differs from the config of a running controller. The webhook
// cannot catch every case, because Cluster API allows changes to spec.clusterNetwork of the Cluster.
func CheckImmutable(running *bootstrapv1.K0sControllerConfig, target Configuration) error {
	current, err := k0sconfig.Parse(running.Spec.K0s.Raw)
	if err != nil {
		return fmt.Errorf("k0s configuration of K0sControllerConfig %s: %w", running.Name, err)
	}
	changes := ImmutableChanges(current, target.Document)
	if oldValue, newValue := apiPort(
		current,
	), apiPort(
		target.Document,
	); oldValue != "" && newValue != "" &&
		oldValue != newValue {
		port := immutableField{
			path: []string{"spec", "api", "port"},
			advice: "the load balancer uses the same port for all controllers; revert spec.api.port or apiServerPort, or " +
				migrateAdvice,
		}
		changes = append(changes, port.change(oldValue, newValue))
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
		return "managed etcd"
	case valueAt(document, "spec", "storage", "etcd", "externalCluster") != nil:
		return "external etcd"
	default:
		return fmt.Sprint(valueAt(document, "spec", "storage", "type"))
	}
}

func (i immutableField) valueIn(document map[string]any) string {
	value := valueAt(document, i.path...)
	if value == nil || value == "" {
		return i.fallback
	}
	return fmt.Sprint(value)
}

func (i immutableField) change(oldValue, newValue string) Change {
	path := strings.Join(i.path, ".")
	return Change{
		Path: path,
		Message: fmt.Sprintf(
			"%s cannot change from %s to %s: %s",
			path,
			displayValue(oldValue),
			displayValue(newValue),
			i.advice,
		),
	}
}

func displayValue(value string) string {
	if value == "" {
		return "(unset)"
	}
	return value
}

// The k0smotron-etcd service reports etcd's member list. See k0snode.MemberList.
//
//go:embed controller/etcd-members.sh
var etcdMembersScript string

//go:embed controller/k0smotron-etcd.service
var etcdMembersUnit string

const (
	etcdMembersScriptPath = "/etc/k0s/etcd-members.sh"
	etcdMembersUnitPath   = "/etc/systemd/system/k0smotron-etcd.service"
)

// IsReservedPath reports whether this provider writes a file at path on the machines.
func IsReservedPath(path string) bool {
	return path == etcdMembersScriptPath || path == etcdMembersUnitPath
}

// addEtcdMembersService installs the k0smotron-etcd service. It starts before the user's commands, which may fail. It
// is not part of InputsHash, so changing it replaces no Machine.
func addEtcdMembersService(spec *bootstrapv1.K0sConfigSpec) {
	dataDir := "/var/lib/k0s"
	for _, argument := range spec.Args {
		if value, found := strings.CutPrefix(string(argument), "--data-dir="); found {
			dataDir = value
		}
	}
	unit := strings.NewReplacer("{k0s}", spec.BinaryPath(), "{data-dir}", dataDir).Replace(etcdMembersUnit)
	spec.Files = append(slices.Clone(spec.Files),
		bootstrapv1.File{Path: etcdMembersScriptPath, Content: new(etcdMembersScript), Permissions: "0755"},
		bootstrapv1.File{Path: etcdMembersUnitPath, Content: &unit, Permissions: "0644"},
	)
	spec.PostK0sCommands = append([]string{"systemctl enable --now k0smotron-etcd.service"}, spec.PostK0sCommands...)
}
