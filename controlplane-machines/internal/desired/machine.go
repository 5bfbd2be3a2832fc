// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"strconv"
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
	"github.com/k0smotron/k0smotron/shared/contract"
)

// Placement says which Machine is made, and where.
type Placement struct {
	// Name is the name of the Machine and of what is behind it.
	Name string
	// FailureDomain is where the machine runs; empty leaves it to the infrastructure.
	FailureDomain string
	// Made is when it is made.
	Made time.Time
	// Replacements is how many Machines in a row did not work before it.
	Replacements int32
}

// records are what the Machine tells about itself later.
func (p Placement) records() map[string]string {
	records := map[string]string{}
	if !p.Made.IsZero() {
		records[contract.CreatedAtAnnotation] = p.Made.UTC().Format(time.RFC3339)
	}
	if p.Replacements > 0 {
		records[contract.ReplacementsAnnotation] = strconv.Itoa(int(p.Replacements))
	}
	return records
}

// Made is when a Machine was made; zero for one that is about to be.
func Made(machine *clusterv1.Machine) time.Time {
	made, err := time.Parse(time.RFC3339, machine.Annotations[contract.CreatedAtAnnotation])
	if err != nil || machine.CreationTimestamp.Time.Before(made) {
		return machine.CreationTimestamp.Time
	}
	return made
}

// Machine is a new Machine. The hash is that of InputsHash.
func Machine(f Facts, placement Placement, inputsHash string) *clusterv1.Machine {
	ref := f.ControlPlane.Spec.MachineTemplate.Spec.InfrastructureRef
	machine := &clusterv1.Machine{ObjectMeta: f.meta(placement.Name)}
	machine.Spec = clusterv1.MachineSpec{
		ClusterName: f.Cluster.Name,
		Version:     f.ControlPlane.Spec.Version,
		Bootstrap: clusterv1.Bootstrap{ConfigRef: clusterv1.ContractVersionedObjectReference{
			APIGroup: bootstrapv1.GroupVersion.Group, Kind: "K0sControllerConfig", Name: placement.Name,
		}},
		InfrastructureRef: clusterv1.ContractVersionedObjectReference{
			APIGroup: ref.APIGroup, Kind: strings.TrimSuffix(ref.Kind, clusterv1.TemplateSuffix), Name: placement.Name,
		},
		FailureDomain: placement.FailureDomain,
	}
	f.settle(machine, united(placement.records(),
		map[string]string{contract.LeaveHookAnnotation: "", contract.InputsHashAnnotation: inputsHash}))
	return machine
}

// MachineInPlace is a Machine that exists, with what may change in place as the spec says today, and everything else as
// it is. A hook that was released is not put back.
func MachineInPlace(f Facts, live *clusterv1.Machine) *clusterv1.Machine {
	machine := &clusterv1.Machine{ObjectMeta: f.meta(live.Name)}
	machine.Spec = clusterv1.MachineSpec{
		ClusterName:       live.Spec.ClusterName,
		Version:           live.Spec.Version,
		Bootstrap:         clusterv1.Bootstrap{ConfigRef: live.Spec.Bootstrap.ConfigRef},
		InfrastructureRef: live.Spec.InfrastructureRef,
		FailureDomain:     live.Spec.FailureDomain,
	}
	kept := map[string]string{}
	for _, record := range []string{
		contract.InputsHashAnnotation, contract.CreatedAtAnnotation, contract.ReplacementsAnnotation,
	} {
		if value, recorded := live.Annotations[record]; recorded {
			kept[record] = value
		}
	}
	if _, hooked := live.Annotations[contract.LeaveHookAnnotation]; hooked || live.DeletionTimestamp.IsZero() {
		kept[contract.LeaveHookAnnotation] = ""
	}
	f.settle(machine, kept)
	return machine
}

// settle fills in the owner, and what may change in place.
func (f Facts) settle(machine *clusterv1.Machine, ours map[string]string) {
	machine.OwnerReferences = []metav1.OwnerReference{
		*metav1.NewControllerRef(f.ControlPlane, controlplanev1.GroupVersion.WithKind("K0sControlPlane")),
	}
	machine.Labels = f.allLabels()
	machine.Annotations = united(f.annotations(), ours)
	settings := f.ControlPlane.Spec.MachineTemplate.Spec.DeepCopy()
	machine.Spec.ReadinessGates = settings.ReadinessGates
	machine.Spec.Taints = settings.Taints
	machine.Spec.Deletion = clusterv1.MachineDeletionSpec{
		NodeDrainTimeoutSeconds:        settings.Deletion.NodeDrainTimeoutSeconds,
		NodeVolumeDetachTimeoutSeconds: settings.Deletion.NodeVolumeDetachTimeoutSeconds,
		NodeDeletionTimeoutSeconds:     settings.Deletion.NodeDeletionTimeoutSeconds,
	}
}

// InfraMachine is the infrastructure of a new Machine, cloned from its template. It is made once.
func InfraMachine(f Facts, name string, template *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	owner := f.owner()
	machine, err := external.GenerateTemplate(&external.GenerateTemplateInput{
		Template: template.DeepCopy(),
		TemplateRef: &corev1.ObjectReference{
			APIVersion: template.GetAPIVersion(), Kind: template.GetKind(), Name: template.GetName(),
		},
		Namespace:   f.ControlPlane.Namespace,
		Name:        name,
		ClusterName: f.Cluster.Name,
		OwnerRef:    &owner,
		Labels:      f.labels(),
	})
	if err != nil {
		return nil, fmt.Errorf("cloning %s %s: %w", template.GetKind(), template.GetName(), err)
	}
	return machine, nil
}

// Child names an object behind a Machine.
type Child struct {
	// Kind is its kind.
	Kind schema.GroupVersionKind
	// Name is its name.
	Name string
}

// Metadata is the intent that gives a child of a Machine, its config or its infrastructure, the labels and annotations
// that the spec says today. It has no other fields, so it must have a field owner of its own, and be applied to what
// exists.
func Metadata(f Facts, child Child) *unstructured.Unstructured {
	object := &unstructured.Unstructured{Object: map[string]any{}}
	object.SetGroupVersionKind(child.Kind)
	object.SetNamespace(f.ControlPlane.Namespace)
	object.SetName(child.Name)
	object.SetLabels(f.allLabels())
	if annotations := maps.Clone(f.annotations()); len(annotations) > 0 {
		object.SetAnnotations(annotations)
	}
	return object
}

// clonedFrom tells which template infrastructure was cloned from, from its annotations.
func clonedFrom(annotations map[string]string) (groupKind, name string) {
	return annotations[clusterv1.TemplateClonedFromGroupKindAnnotation], annotations[clusterv1.TemplateClonedFromNameAnnotation]
}

// defaultNaming is the pattern of names of control planes that have none.
const defaultNaming = "{{ .k0sControlPlane.name }}-{{ .random }}"

// RandomLength is how many random characters tell the names of two Machines apart.
const RandomLength = 5

var placeholder = regexp.MustCompile(`\{\{ *\.(random|cluster\.name|k0sControlPlane\.name) *\}\}`)

// MachineName is the name of a Machine with the given random characters. What would make it longer than a name may be is
// cut, never the random part.
func MachineName(f Facts, random string) string {
	template := cmp.Or(f.ControlPlane.Spec.MachineNaming.Template, defaultNaming)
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
			part.WriteString(f.Cluster.Name)
		default:
			part.WriteString(f.ControlPlane.Name)
		}
		rest = rest[found[1]:]
	}
	room := contract.NameLimit - len(random)
	end := strings.TrimRight(cut(after.String(), room/2), "-.")
	return beginning(before.String(), room-len(end)) + random + end
}

// beginning is the start of a name with a dash in place of what is cut.
func beginning(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.TrimRight(cut(text, limit-1), "-.") + "-"
}

func cut(text string, limit int) string { return text[:min(len(text), limit)] }
