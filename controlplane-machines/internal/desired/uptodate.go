// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// SpecDigest caches the values that are derived from one generation of the spec.
type SpecDigest struct {
	uid        types.UID
	generation int64
	hash       string
	err        error
	// CertificateValidity is the validity period of the certificates that k0s issues at startup.
	CertificateValidity time.Duration
	// Release is the desired k0s release. Binary is a fingerprint of the release, its URL and its checksums.
	Release k0sversion.Version
	Binary  string
}

// Comparison determines whether Machines are up to date.
type Comparison struct {
	params Params
	now    time.Time
	// Digest can be passed to the next call of Compare.
	Digest SpecDigest
}

// Compare returns a Comparison for the current spec. It reuses known if the generation is unchanged, because hashing
// would dominate an idle reconcile.
func Compare(p Params, now time.Time, known SpecDigest) Comparison {
	meta := p.ControlPlane.ObjectMeta
	if meta.Generation == 0 || known.uid != meta.UID || known.generation != meta.Generation {
		known = SpecDigest{uid: meta.UID, generation: meta.Generation}
		known.hash, known.err = InputsHash(ConfigSpec(p.ControlPlane))
		known.Release, known.Binary = Release(p.ControlPlane), binaryFingerprint(p.ControlPlane)
		document, _ := k0sconfig.Parse(p.ControlPlane.Spec.K0sConfigSpec.K0s.Raw) // InputsHash reports parse errors.
		known.CertificateValidity = k0sconfig.CertificateValidity(document)
	}
	return Comparison{params: p, now: now, Digest: known}
}

// OutdatedReasons returns the reasons why a Machine is out of date, or nil if it is up to date. It checks:
//
//   - the k0s version
//   - the infrastructure template, unless infrastructure is nil
//   - the node-local part of spec.k0sConfigSpec, and spec.konnectivity (see [InputsHash])
//   - spec.rollout.after and spec.rollout.before
//
// If the Machine has no recorded hash, package state compares its K0sControllerConfig with the spec instead. An
// error means that the spec cannot be parsed.
func (c Comparison) OutdatedReasons(
	machine *clusterv1.Machine,
	infrastructure *unstructured.Unstructured,
) ([]string, error) {
	if c.Digest.err != nil {
		return nil, c.Digest.err
	}
	var reasons []string
	for _, difference := range c.Differences(machine, infrastructure) {
		reasons = append(reasons, difference.Reason)
	}
	return reasons, nil
}

// Difference is a reason why a Machine is out of date, and the spec field that causes it.
type Difference struct{ Field, Reason string }

// Differences returns the results of [Comparison.OutdatedReasons] with their fields. It requires a valid spec.
func (c Comparison) Differences(machine *clusterv1.Machine, infrastructure *unstructured.Unstructured) []Difference {
	config := Difference{Field: "k0sConfigSpec"}
	recorded := records.Machine.Get(machine)
	if recorded.InputsHash != "" && recorded.InputsHash != c.Digest.hash {
		config.Reason = "spec.k0sConfigSpec has changed"
	}
	return slices.DeleteFunc([]Difference{
		{"version", versionReason(machine.Spec.Version, c.params.ControlPlane.Spec.Version)},
		{"infrastructureRef", templateReason(c.params, infrastructure)},
		config,
		{"rollout", c.ageReason(machine, recorded)},
	}, func(d Difference) bool { return d.Reason == "" })
}

// ageReason applies spec.rollout to an existing Machine. Certificate expiry never triggers a rollout before half of
// the validity has passed; otherwise short-lived certificates would cause an endless rollout.
func (c Comparison) ageReason(machine *clusterv1.Machine, recorded records.Controller) string {
	rollout, created := c.params.ControlPlane.Spec.Rollout, recorded.CreationTime(machine)
	after, before := rollout.After.Time, time.Duration(rollout.Before.CertificatesExpiryDays)*24*time.Hour
	end, now := recorded.StartTime(machine).Add(c.Digest.CertificateValidity), c.now
	switch {
	case created.IsZero():
		return ""
	case created.Before(after) && !now.Before(after):
		return "created before spec.rollout.after (" + after.UTC().Format(time.RFC3339) + ")"
	case before > 0 && end.Add(-min(before, c.Digest.CertificateValidity/2)).Before(now):
		return "certificates expire on " + end.UTC().Format(time.DateOnly)
	default:
		return ""
	}
}

// versionReason compares versions as k0s does, so vX.Y.Z equals vX.Y.Z+k0s.0. Invalid versions are compared as
// strings.
func versionReason(current, target string) string {
	if current == target {
		return ""
	}
	running, errCurrent := k0sversion.Parse(current)
	targetVersion, errTarget := k0sversion.Parse(target)
	if errCurrent == nil && errTarget == nil && running.Compare(targetVersion) == 0 {
		return ""
	}
	return fmt.Sprintf("version is %s, desired %s", current, target)
}

func templateReason(p Params, infrastructure *unstructured.Unstructured) string {
	if infrastructure == nil {
		return ""
	}
	ref := p.ControlPlane.Spec.MachineTemplate.Spec.InfrastructureRef
	target := schema.GroupKind{Group: ref.APIGroup, Kind: ref.Kind}.String()
	groupKind, name := clonedFrom(infrastructure.GetAnnotations())
	if groupKind == target && name == ref.Name {
		return ""
	}
	return fmt.Sprintf("infrastructure template is %s %s, desired %s %s", groupKind, name, target, ref.Name)
}
