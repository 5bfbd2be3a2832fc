// SPDX-License-Identifier: Apache-2.0

package encryption

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/docs"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// Spec contains the settings of a control plane that affect encryption.
type Spec struct {
	// Generation is secretsEncryption.keyGeneration, or 0.
	Generation int32
	// K0sConfig is the user's k0s configuration.
	K0sConfig []byte
}

// HasOwnConfig reports whether the user sets [Flag]. The generated keys are then not given to the API servers.
func (s Spec) HasOwnConfig() bool {
	document, _ := k0sconfig.Parse(s.K0sConfig) // The error is reported with the k0s configuration.
	return k0sconfig.Flags(document, "api")[Flag] != ""
}

// Validate rejects a change after which API servers could not read the existing Secrets. For a new control plane,
// before is the zero value and status has no conditions.
func Validate(before, after Spec, status conditions.Getter) field.ErrorList {
	reject := func(message string) field.ErrorList {
		return field.ErrorList{field.Invalid(field.NewPath("spec", "secretsEncryption", "keyGeneration"), after.Generation,
			message+"; see "+docs.EncryptionSwitching)}
	}
	reported := conditions.Get(status, SecretsEncryptedCondition)
	encrypted := before.Generation > 0 || reported != nil && reported.Reason != EncryptionDisabledReason
	switch {
	case after.Generation > 0 && after.HasOwnConfig():
		return reject("cannot be combined with the API server flag " + Flag + "; remove one of them")
	case after.Generation > 0 && before.HasOwnConfig():
		return reject("cannot replace the API server flag " + Flag + " in one step, because its keys would be lost; " +
			"decrypt the Secrets and remove the flag first")
	case encrypted && after.HasOwnConfig() && !before.HasOwnConfig():
		return reject("the API server flag " + Flag + " cannot be set while Secrets are encrypted with generated " +
			"keys; remove spec.secretsEncryption first, and wait for the reason " + EncryptionDisabledReason)
	}
	return nil
}

// Warnings describes changes that may have an unexpected effect.
func Warnings(before, after Spec) []string {
	switch {
	case after.Generation == 0 && before.Generation > 0:
		return []string{"removing spec.secretsEncryption decrypts all Secrets"}
	case after.Generation < before.Generation:
		return []string{fmt.Sprintf("lowering spec.secretsEncryption.keyGeneration keeps the newest key; the next "+
			"rotation needs a value above %d", before.Generation)}
	}
	return nil
}
