// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"crypto/rand"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestController_WaitsForEncryptionKeys(t *testing.T) {
	t.Parallel()
	keys, err := encryption.Decide(encryption.Input{Generation: 1}, rand.Reader)
	require.NoError(t, err)
	f := newServerFixture(t, state.Controller)
	f.setUpFirst(func(c *bootstrapv1.K0sControllerConfig) {
		c.Spec.SecretsEncryption = bootstrapv1.ControllerEncryption(keys.Setup())
	})
	f.settle()
	assert.Contains(t, f.condition(bootstrapv1.ReadyCondition), "Secret tiger-k0s-encryption has no key")

	env.Create(t, keys.NewSecret(client.ObjectKey{Namespace: f.namespace, Name: testenv.ClusterName}, "keys"))
	f.settle()
	const file = "/var/lib/k0s/secrets-encryption.yaml"
	assert.Equal(t, string(keys.Keys.Config(keys.Setup())), f.files()[file])
	assert.Contains(t, f.files()["/etc/k0s/k0s.yaml"], encryption.Flag+": "+file)
}
