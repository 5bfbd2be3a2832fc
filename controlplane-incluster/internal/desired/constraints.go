// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/record"
)

// ConstraintsRecord is the format of the [Constraints] in the identity Secret.
var ConstraintsRecord = record.Format[Constraints]{Key: "constraints.json", Version: 1}

// Constraints are the settings that an update cannot change freely. They are recorded with the identity, so that
// deleting and recreating the control plane cannot change them either. The zero value allows every spec.
type Constraints struct {
	// ControlPlane is the UID of the last control plane that was accepted.
	ControlPlane types.UID `json:"controlPlane"`
	// Values maps field paths to their effective values.
	Values map[string]string `json:"values"`
	// Minors are the Kubernetes minor versions that last served the data.
	Minors []int `json:"minors,omitempty"`
	// KubeconfigGeneration must not decrease, because revoked kubeconfigs would become valid again.
	KubeconfigGeneration int32 `json:"kubeconfigGeneration,omitempty"`
}

// These fields may change while spec.externalAddress or spec.ingress is set.
const (
	pathServiceType      = "spec.service.type"
	pathAPIPort          = "spec.service.apiPort"
	pathKonnectivityPort = "spec.service.konnectivityPort"
)

// ConstraintsOf returns the constraints that a spec sets. It does not set Minors.
func ConstraintsOf(controlPlane *controlplanev1.K0smotronControlPlane) Constraints {
	spec := controlPlane.Spec
	service := Service(Names{}, controlplanev1.ControlPlaneSettings{Service: spec.Service}, Endpoint{}, nil).Spec
	values := map[string]string{
		"spec.storage.type":                          string(cmp.Or(spec.Storage.Type, controlplanev1.StorageTypeEtcd)),
		"spec.storage.etcd.persistence.storageClass": spec.Storage.Etcd.Persistence.StorageClass,

		pathServiceType:      string(service.Type),
		pathAPIPort:          fmt.Sprint(service.Ports[0].Port),
		pathKonnectivityPort: fmt.Sprint(service.Ports[1].Port),
	}
	values["spec.service.name"] = spec.Service.Name
	values["spec.remoteHostCluster"] = "unset"
	if spec.RemoteHostCluster.IsSet() {
		values["spec.remoteHostCluster"] = "set"
	}
	if service.Type == corev1.ServiceTypeLoadBalancer {
		values["spec.service.loadBalancerClass"] = spec.Service.LoadBalancerClass
	}
	if config, err := k0sconfig.Parse(spec.K0sConfig.Raw); err == nil {
		for _, setting := range immutableNetwork() {
			values["spec.k0sConfig.spec.network."+setting.key] = networkValue(config, setting)
		}
	}
	return Constraints{ControlPlane: controlPlane.UID, Values: values, KubeconfigGeneration: spec.KubeconfigGeneration}
}

// RecordedConstraints returns the constraints in an identity Secret, or the zero value if secret is nil or has none.
func RecordedConstraints(secret *corev1.Secret) Constraints {
	if secret == nil {
		return Constraints{}
	}
	recorded, _ := ConstraintsRecord.Decode(string(secret.Data[ConstraintsRecord.Key])) // CheckRecords reports the error.
	return recorded
}

// Record stores the constraints in an identity Secret.
func (c Constraints) Record(secret *corev1.Secret) {
	secret.Data[ConstraintsRecord.Key] = []byte(ConstraintsRecord.Encode(c))
}

// Check returns an error that lists the fields in which controlPlane conflicts with c or with the published endpoint.
func (c Constraints) Check(controlPlane *controlplanev1.K0smotronControlPlane, published Endpoint) error {
	if len(c.Values) == 0 {
		return nil
	}
	spec, requested := controlPlane.Spec, ConstraintsOf(controlPlane).Values
	if spec.ExternalAddress != "" || published.BehindGateway() {
		for _, path := range []string{pathServiceType, pathAPIPort, pathKonnectivityPort} {
			delete(requested, path)
		}
	}
	problems := endpointConflicts(spec, published)
	for _, path := range slices.Sorted(maps.Keys(requested)) {
		if value, recorded := c.Values[path]; recorded && value != requested[path] {
			problems = append(problems, fmt.Sprintf("%s is %q but must be %q", path, requested[path], value))
		}
	}
	if generation := max(1, spec.KubeconfigGeneration); generation < c.KubeconfigGeneration {
		problems = append(problems,
			fmt.Sprintf("spec.kubeconfigGeneration is %d but must be at least %d", generation, c.KubeconfigGeneration))
	}
	if err := c.CheckVersion(spec.Version); err != nil {
		problems = append(problems, err.Error())
	}
	if len(problems) == 0 {
		return nil
	}
	return errors.New(strings.Join(problems, "; "))
}

// CheckVersion returns an error if version is malformed, or is neither the oldest running minor version nor the next.
func (c Constraints) CheckVersion(version string) error {
	requested, err := k0sversion.Parse(version)
	if err != nil {
		return fmt.Errorf("spec.version: %w", err)
	}
	if len(c.Minors) == 0 {
		return nil
	}
	if minor := slices.Min(c.Minors); requested.Minor() < minor || requested.Minor() > minor+1 {
		return fmt.Errorf("spec.version is %q but must be v1.%d, which the cluster runs, or v1.%d", version, minor, minor+1)
	}
	return nil
}

func endpointConflicts(spec controlplanev1.K0smotronControlPlaneSpec, published Endpoint) []string {
	var problems []string
	if err := CheckIngressChange(spec.Ingress, published); err != nil {
		problems = append(problems, err.Error())
	}
	endpoint := clusterv1.APIEndpoint{Host: published.Host, Port: published.Port}
	if set := spec.ControlPlaneEndpoint; set.IsValid() && set != endpoint {
		problems = append(problems, fmt.Sprintf("spec.controlPlaneEndpoint is %q but must be %q", set, endpoint))
	}
	if host, port := SplitAddress(
		spec.ExternalAddress,
	); host != "" &&
		(host != endpoint.Host || port != 0 && port != endpoint.Port) {
		problems = append(problems, fmt.Sprintf("spec.externalAddress is %q but must be %q", spec.ExternalAddress, endpoint))
	}
	return problems
}
