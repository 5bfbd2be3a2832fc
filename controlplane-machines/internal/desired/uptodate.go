// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// Inputs is what [InputsHash] says of one generation of a control plane.
type Inputs struct {
	of         types.UID
	generation int64
	hash       string
	err        error
	// CertificatesLife is how long the certificates live that k0s issues on a controller when it starts.
	CertificatesLife time.Duration
}

// Comparison tells which Machines are what the spec asks for.
type Comparison struct {
	facts Facts
	now   time.Time
	// Inputs are those of the spec, for the next Comparison.
	Inputs Inputs
}

// Compare reads the spec, once for all Machines, and once for each generation: that would be most of a pass at rest.
func Compare(f Facts, now time.Time, known Inputs) Comparison {
	meta := f.ControlPlane.ObjectMeta
	if meta.Generation == 0 || known.of != meta.UID || known.generation != meta.Generation {
		known = Inputs{of: meta.UID, generation: meta.Generation}
		known.hash, known.err = InputsHash(ConfigSpec(f.ControlPlane))
		document, _ := k0sconfig.Parse(f.ControlPlane.Spec.K0sConfigSpec.K0s.Raw) // What is wrong with it, the hash says.
		known.CertificatesLife = k0sconfig.CertificateValidity(document)
	}
	return Comparison{facts: f, now: now, Inputs: known}
}

// Reasons says why a Machine is not what the spec asks for; nothing means that it is. Wishes are compared with the wishes it
// was made from: what a newer release of this provider would render makes no difference. Of infrastructure that is not there
// nothing is said.
func (c Comparison) Reasons(machine *clusterv1.Machine, infrastructure *unstructured.Unstructured) ([]string, error) {
	if c.Inputs.err != nil {
		return nil, c.Inputs.err
	}
	var reasons []string
	if reason := versionReason(machine.Spec.Version, c.facts.ControlPlane.Spec.Version); reason != "" {
		reasons = append(reasons, reason)
	}
	if reason := templateReason(c.facts, infrastructure); reason != "" {
		reasons = append(reasons, reason)
	}
	recorded, made := machine.Annotations[contract.InputsHashAnnotation]
	if made && recorded != c.Inputs.hash {
		reasons = append(reasons, "spec.k0sConfigSpec has changed since the machine was made")
	}
	if reason := c.ageReason(c.facts.ControlPlane.Spec.Rollout, Made(machine)); reason != "" {
		reasons = append(reasons, reason)
	}
	return reasons, nil
}

// ageReason tells what is too old. What is about to be made has no age yet. Where certificates live so shortly that a new Machine
// would be too old, it is replaced when half of their life is over.
func (c Comparison) ageReason(rollout controlplanev1.RolloutSpec, made time.Time) string {
	after, before := rollout.After.Time, time.Duration(rollout.Before.CertificatesExpiryDays)*24*time.Hour
	end, now := made.Add(c.Inputs.CertificatesLife), c.now
	switch {
	case made.IsZero():
		return ""
	case made.Before(after) && !now.Before(after):
		return "it was made before " + after.UTC().Format(time.RFC3339) + ", the time in spec.rollout.after"
	case before > 0 && end.Add(-min(before, c.Inputs.CertificatesLife/2)).Before(now):
		return "its certificates expire on " + end.UTC().Format(time.DateOnly)
	default:
		return ""
	}
}

// versionReason compares as k0s does: vX.Y.Z is the first build of it. What is no version is compared as text.
func versionReason(has, wanted string) string {
	if has == wanted {
		return ""
	}
	running, errHas := k0sversion.Parse(has)
	wish, errWanted := k0sversion.Parse(wanted)
	if errHas == nil && errWanted == nil && running.Compare(wish) == 0 {
		return ""
	}
	return fmt.Sprintf("version is %s, and %s is asked for", has, wanted)
}

func templateReason(f Facts, infrastructure *unstructured.Unstructured) string {
	if infrastructure == nil {
		return ""
	}
	ref := f.ControlPlane.Spec.MachineTemplate.Spec.InfrastructureRef
	wanted := schema.GroupKind{Group: ref.APIGroup, Kind: ref.Kind}.String()
	groupKind, name := clonedFrom(infrastructure.GetAnnotations())
	if groupKind == wanted && name == ref.Name {
		return ""
	}
	return fmt.Sprintf("infrastructure was made from %s %s, and %s %s is asked for", groupKind, name, wanted, ref.Name)
}
