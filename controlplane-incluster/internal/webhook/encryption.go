// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/encryption"
)

func encryptionOf(controlPlane *controlplanev1.K0smotronControlPlane) encryption.Spec {
	spec := &controlPlane.Spec
	return encryption.Spec{Generation: spec.SecretsEncryption.KeyGeneration, K0sConfig: spec.K0sConfig.Raw}
}
