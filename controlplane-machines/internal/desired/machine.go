// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/external"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity"
)

// MachineOptions contains the values that are specific to one new Machine.
type MachineOptions struct {
	// Name is the name of the Machine, its config and its infrastructure machine.
	Name string
	// FailureDomain is the failure domain. If it is empty, the infrastructure provider chooses one.
	FailureDomain string
	// CreatedAt is the creation time.
	CreatedAt time.Time
	// Replacements is the number of consecutive remediations that led to this Machine.
	Replacements int32
}

// Machine returns a new Machine. inputsHash is the result of [InputsHash].
func Machine(p Params, options MachineOptions, inputsHash string) *clusterv1.Machine {
	ref := p.ControlPlane.Spec.MachineTemplate.Spec.InfrastructureRef
	machine := &clusterv1.Machine{ObjectMeta: p.meta(options.Name)}
	machine.Spec = clusterv1.MachineSpec{
		ClusterName: p.Cluster.Name,
		Version:     p.ControlPlane.Spec.Version,
		Bootstrap: clusterv1.Bootstrap{ConfigRef: clusterv1.ContractVersionedObjectReference{
			APIGroup: bootstrapv1.GroupVersion.Group, Kind: "K0sControllerConfig", Name: options.Name,
		}},
		InfrastructureRef: clusterv1.ContractVersionedObjectReference{
			APIGroup: ref.APIGroup, Kind: strings.TrimSuffix(ref.Kind, clusterv1.TemplateSuffix), Name: options.Name,
		},
		FailureDomain: options.FailureDomain,
	}
	p.setInPlaceFields(machine, map[string]string{
		contract.LeaveHookAnnotation: "",
		identity.Annotation:          identity.For(p.Cluster).String(),
	})
	records.Machine.Set(machine, records.Controller{
		CreatedAt: records.Timestamp(options.CreatedAt), Replacements: options.Replacements, InputsHash: inputsHash,
	})
	return machine
}

// MachineInPlace returns the apply configuration for an existing Machine, with the in-place fields taken from the
// current spec. It does not add annotations to a deleted Machine, because removing a hook signals that it has finished.
// The result repeats the version and the record of live, so the apply must fail if live is stale.
func MachineInPlace(p Params, live *clusterv1.Machine) *clusterv1.Machine {
	machine := &clusterv1.Machine{ObjectMeta: p.meta(live.Name)}
	machine.Spec = clusterv1.MachineSpec{
		ClusterName:       live.Spec.ClusterName,
		Version:           live.Spec.Version,
		Bootstrap:         clusterv1.Bootstrap{ConfigRef: live.Spec.Bootstrap.ConfigRef},
		InfrastructureRef: live.Spec.InfrastructureRef,
		FailureDomain:     live.Spec.FailureDomain,
	}
	kept := map[string]string{contract.LeaveHookAnnotation: ""}
	for _, record := range []string{
		records.Machine.Key,
		identity.Annotation,
	} {
		if value, recorded := live.Annotations[record]; recorded {
			kept[record] = value
		}
	}
	p.setInPlaceFields(machine, kept)
	if !live.DeletionTimestamp.IsZero() {
		maps.DeleteFunc(machine.Annotations, func(key, _ string) bool { return !metav1.HasAnnotation(live.ObjectMeta, key) })
	}
	return machine
}

// setInPlaceFields sets the owners and the fields that can be updated in place.
func (p Params) setInPlaceFields(machine *clusterv1.Machine, managed map[string]string) {
	machine.OwnerReferences = []metav1.OwnerReference{
		*metav1.NewControllerRef(p.ControlPlane, controlplanev1.GroupVersion.WithKind("K0sControlPlane")), p.clusterOwner(),
	}
	machine.Labels = p.allLabels()
	machine.Annotations = mergeMaps(p.annotations(), managed)
	settings := p.ControlPlane.Spec.MachineTemplate.Spec.DeepCopy()
	machine.Spec.ReadinessGates = settings.ReadinessGates
	machine.Spec.Taints = settings.Taints
	machine.Spec.Deletion = clusterv1.MachineDeletionSpec{
		NodeDrainTimeoutSeconds:        settings.Deletion.NodeDrainTimeoutSeconds,
		NodeVolumeDetachTimeoutSeconds: settings.Deletion.NodeVolumeDetachTimeoutSeconds,
		NodeDeletionTimeoutSeconds:     settings.Deletion.NodeDeletionTimeoutSeconds,
	}
}

// InfraMachine clones the infrastructure machine for a new Machine from the template.
func InfraMachine(p Params, name string, template *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	machine, err := external.GenerateTemplate(&external.GenerateTemplateInput{
		Template: template.DeepCopy(),
		TemplateRef: &corev1.ObjectReference{
			APIVersion: template.GetAPIVersion(), Kind: template.GetKind(), Name: template.GetName(),
		},
		Namespace:   p.ControlPlane.Namespace,
		Name:        name,
		ClusterName: p.Cluster.Name,
		Labels:      p.labels(),
	})
	if err != nil {
		return nil, fmt.Errorf("cloning %s %s: %w", template.GetKind(), template.GetName(), err)
	}
	machine.SetOwnerReferences(p.owners())
	return machine, nil
}

// Child identifies the config or the infrastructure machine of a Machine.
type Child struct {
	// Kind is the kind of the object.
	Kind schema.GroupVersionKind
	// Name is the name of the object.
	Name string
}

// Metadata returns an apply patch with the labels and annotations from the machine template. It contains no other
// fields, so apply it only to an existing object and with a separate field owner.
func Metadata(p Params, child Child) *unstructured.Unstructured {
	object := &unstructured.Unstructured{Object: map[string]any{}}
	object.SetGroupVersionKind(child.Kind)
	object.SetNamespace(p.ControlPlane.Namespace)
	object.SetName(child.Name)
	object.SetLabels(p.allLabels())
	if annotations := maps.Clone(p.annotations()); len(annotations) > 0 {
		object.SetAnnotations(annotations)
	}
	return object
}

// clonedFrom returns the template from which an infrastructure machine was cloned.
func clonedFrom(annotations map[string]string) (groupKind, name string) {
	return annotations[clusterv1.TemplateClonedFromGroupKindAnnotation], annotations[clusterv1.TemplateClonedFromNameAnnotation]
}

// defaultNaming is the default of spec.machineNaming.template.
const defaultNaming = "{{ .k0sControlPlane.name }}-{{ .random }}"

// RandomLength is the number of random characters in a Machine name.
const RandomLength = 5

var placeholder = regexp.MustCompile(`\{\{ *\.(random|cluster\.name|k0sControlPlane\.name) *\}\}`)

// MachineName renders the naming template with the given random characters. Long names are truncated, but the random
// part is always kept.
func MachineName(p Params, random string) string {
	template := cmp.Or(p.ControlPlane.Spec.MachineNaming.Template, defaultNaming)
	var before, after strings.Builder
	part := &before
	rest := template
	for {
		found := placeholder.FindStringSubmatchIndex(rest)
		if found == nil {
			part.WriteString(rest)
			break
		}
		part.WriteString(rest[:found[0]])
		switch rest[found[2]:found[3]] {
		case "random":
			part = &after
		case "cluster.name":
			part.WriteString(p.Cluster.Name)
		default:
			part.WriteString(p.ControlPlane.Name)
		}
		rest = rest[found[1]:]
	}
	room := contract.NameLimit - len(random)
	end := strings.TrimRight(truncate(after.String(), room/2), "-.")
	return truncatePrefix(before.String(), room-len(end)) + random + end
}

// truncatePrefix shortens text to limit characters. A shortened result ends with a dash.
func truncatePrefix(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.TrimRight(truncate(text, limit-1), "-.") + "-"
}

func truncate(text string, limit int) string { return text[:min(len(text), limit)] }
