// SPDX-License-Identifier: Apache-2.0

// Package desired builds the child objects of a K0sControlPlane and compares Machines with the spec. It performs no
// I/O.
//
// A Machine, its K0sControllerConfig and its infrastructure machine have the same name. Most settings can be changed
// only by replacing the Machine. [MachineInPlace] and [Metadata] build the fields that are updated in place.
package desired

import (
	"fmt"
	"maps"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/encryption"
)

// Params are the inputs of the builders.
type Params struct {
	// Cluster provides the endpoint and the network settings.
	Cluster *clusterv1.Cluster
	// ControlPlane provides the spec.
	ControlPlane *controlplanev1.K0sControlPlane
	// Encryption selects the keys for Secrets.
	Encryption encryption.Decision
}

// labels returns the labels that identify a child object. They never change and override the user's labels.
func (p Params) labels() map[string]string {
	labels := contract.ClusterLabels(p.Cluster.Name)
	labels[clusterv1.MachineControlPlaneLabel] = ""
	labels[clusterv1.MachineControlPlaneNameLabel] = contract.MachineNameValue(p.ControlPlane.Name)
	return labels
}

// allLabels returns the labels from the machine template merged with the identifying labels.
func (p Params) allLabels() map[string]string {
	return mergeMaps(p.ControlPlane.Spec.MachineTemplate.ObjectMeta.Labels, p.labels())
}

func (p Params) annotations() map[string]string {
	return p.ControlPlane.Spec.MachineTemplate.ObjectMeta.Annotations
}

// meta returns the metadata of a child object.
func (p Params) meta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: p.ControlPlane.Namespace, Name: name, Labels: p.labels()}
}

// owners returns the owners of a new config or infrastructure machine. Cluster API removes the control plane when a
// Machine adopts the object.
func (p Params) owners() []metav1.OwnerReference {
	return []metav1.OwnerReference{{
		APIVersion: controlplanev1.GroupVersion.String(), Kind: "K0sControlPlane",
		Name: p.ControlPlane.Name, UID: p.ControlPlane.UID,
	}, p.clusterOwner()}
}

// clusterOwner returns a non-controller reference to the Cluster. It keeps the garbage collector from deleting an
// object with its controller, which would bypass the pre-terminate hook in a foreground deletion.
func (p Params) clusterOwner() metav1.OwnerReference {
	return metav1.OwnerReference{
		APIVersion: clusterv1.GroupVersion.String(), Kind: clusterv1.ClusterKind, Name: p.Cluster.Name, UID: p.Cluster.UID,
	}
}

// Selector returns the label selector of the control plane Machines, for the scale subresource.
func Selector(p Params) string {
	return fmt.Sprintf("%s=%s,%s", clusterv1.ClusterNameLabel, p.Cluster.Name, clusterv1.MachineControlPlaneLabel)
}

// mergeMaps returns the union of two maps. Values in second take precedence.
func mergeMaps(first, second map[string]string) map[string]string {
	all := make(map[string]string, len(first)+len(second))
	maps.Copy(all, first)
	maps.Copy(all, second)
	return all
}
