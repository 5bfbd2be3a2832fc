// SPDX-License-Identifier: Apache-2.0

package encryption_test

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/record"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

var (
	one = fmt.Sprintf("key-1-%.4x", sha256.Sum256(make([]byte, 32)))
	two = "key-2" + one[5:]
)

func ring(writeKey string, names ...string) encryption.Keyring {
	keys := encryption.Keys{}
	for _, name := range names {
		keys[name] = make([]byte, 32)
	}
	return encryption.Keyring{Keys: keys, Rotation: encryption.Rotation{WriteKey: writeKey, ID: "a"}}
}

func secret(keys encryption.Keyring) *corev1.Secret {
	return keys.NewSecret(types.NamespacedName{Name: "tiger"}, "encryption")
}

// running returns the input for a cluster whose only API server has the stored keys.
func running(keys encryption.Keyring) encryption.Input {
	return encryption.Input{
		Cluster: "tiger", Generation: 2, Secret: secret(keys), Spare: keys.Spare(),
		Servers: []encryption.Server{{Name: "a", Setup: keys.Setup()}},
	}
}

func TestDecide(t *testing.T) {
	type input = encryption.Input
	const keep, create, update = encryption.Keep, encryption.Create, encryption.Update
	distributed, rotated, now := ring(one, one, two), ring(two, one, two), metav1.Now()
	for name, tc := range map[string]struct {
		from   encryption.Keyring
		change func(*input)
		write  encryption.Write
		keys   int
		writes int32
		reason string
	}{
		"never enabled":   {rotated, func(in *input) { *in = input{} }, keep, 0, 0, ""},
		"new cluster":     {rotated, func(in *input) { *in = input{Generation: 1} }, create, 1, 1, "RewritingSecrets"},
		"enabled":         {ring(""), func(in *input) { in.Secret = nil }, create, 1, 0, "DistributingKey"},
		"raised":          {rotated, func(in *input) { in.Generation = 7 }, update, 3, 2, "DistributingKey"},
		"distributed":     {distributed, func(*input) {}, update, 2, 2, "SwitchingKey"},
		"unknown server":  {distributed, func(in *input) { in.Servers[0].Unknown = true }, keep, 2, 1, "DistributingKey"},
		"more servers":    {distributed, func(in *input) { in.Incomplete = true }, keep, 2, 1, "DistributingKey"},
		"lowered":         {rotated, func(in *input) { in.Generation = 1 }, keep, 2, 2, "Encrypted"},
		"removed":         {rotated, func(in *input) { in.Generation = 0 }, update, 2, 0, "SwitchingKey"},
		"decrypted":       {ring("", one), func(in *input) { in.Generation = 0 }, keep, 1, 0, "EncryptionDisabled"},
		"Secret lost":     {rotated, func(in *input) { in.Secret = nil }, create, 2, 2, "RewritingSecrets"},
		"Secret outdated": {rotated, func(in *input) { in.Secret = secret(ring(one, one)) }, update, 2, 2, "RewritingSecrets"},
		"key changed":     {rotated, func(in *input) { in.Secret.Data[one] = []byte(rand.Text() + "123456") }, update, 2, 2, "Encrypted"},
		"both lost":       {rotated, func(in *input) { in.Secret, in.Spare = nil, nil }, keep, 0, 0, "KeysMissing"},
		"only recorded":   {rotated, func(in *input) { *in = input{Required: []string{one}} }, keep, 0, 0, "KeysMissing"},
		"name in use":     {ring(""), func(in *input) { in.Secret = &corev1.Secret{} }, keep, 0, 0, "KeysMissing"},
		"deleted":         {rotated, func(in *input) { in.Secret.DeletionTimestamp = &now }, encryption.Recreate, 2, 2, "Encrypted"},
		"last copy deleted": {
			rotated, func(in *input) { in.Secret.DeletionTimestamp, in.Spare = &now, ring(one, one).Spare() },
			keep, 2, 2, "Encrypted",
		},
		"old server reappears": {
			rotated, func(in *input) { in.Servers[0].Setup = ring(one, one).Setup() }, update, 2, 1, "DistributingKey",
		},
		"recreated with own flag": {rotated, func(in *input) {
			in.Generation, in.K0sConfig = 0, []byte(`{"spec":{"api":{"extraArgs":{"encryption-provider-config":"/a"}}}}`)
		}, keep, 2, 2, "KeysMissing"},
		"restored": {
			rotated, func(in *input) { *in = input{Generation: 2, Restored: ring(one, one).Keys} },
			create, 2, 2, "RewritingSecrets",
		},
	} {
		t.Run(name, func(t *testing.T) {
			in := running(tc.from)
			tc.change(&in)
			d, err := encryption.Decide(in, rand.Reader)
			require.NoError(t, err)
			assert.Equal(t, tc.write, d.Write)
			assert.Len(t, d.Keys, tc.keys)
			assert.Equal(t, tc.writes, encryption.Generation(d.WriteKey))
			done := encryption.Workload{Reachable: true, Progress: `{"v":1,"id":"a","done":true}`}
			assert.Equal(t, tc.reason, d.Condition(done).Reason)
			assert.False(t, d.NeedsRewrite(done))
		})
	}
}

func TestCondition_ReportsTheRewrite(t *testing.T) {
	d, err := encryption.Decide(running(ring(two, two)), rand.Reader)
	require.NoError(t, err)
	for progress, reason := range map[string]string{
		"malformed":                            "RewritingSecrets",
		`{"v":1,"id":"b","done":true}`:         "RewritingSecrets",
		`{"v":1,"id":"a","rejected":"denied"}`: "RewriteFailed",
		`{"v":2}`:                              record.UnreadableReason,
	} {
		workload := encryption.Workload{Reachable: true, Progress: progress}
		assert.Equal(t, reason, d.Condition(workload).Reason)
		assert.Equal(t, reason != record.UnreadableReason, d.NeedsRewrite(workload))
	}
	assert.Equal(t, "WaitingForAPIServer", d.Condition(encryption.Workload{}).Reason)
}

func TestValidate(t *testing.T) {
	type spec = encryption.Spec
	own := []byte(`{"spec":{"api":{"rawArgs":["--encryption-provider-config=/kms.yaml"]}}}`)
	for _, tc := range []struct {
		before, after spec
		reason, want  string
	}{
		{spec{}, spec{Generation: 1}, "", "[] []"},
		{spec{}, spec{Generation: 1, K0sConfig: own}, "", "cannot be combined"},
		{spec{K0sConfig: own}, spec{Generation: 1}, "", "in one step"},
		{spec{Generation: 1}, spec{K0sConfig: own}, "", "cannot be set while"},
		{spec{}, spec{K0sConfig: own}, "RewritingSecrets", "cannot be set while"},
		{spec{}, spec{K0sConfig: own}, "EncryptionDisabled", "[] []"},
		{spec{Generation: 2}, spec{Generation: 1}, "", "[] [lowering"},
		{spec{Generation: 2}, spec{}, "", "[] [removing"},
	} {
		status := &clusterv1.Cluster{}
		if tc.reason != "" {
			status.SetConditions([]metav1.Condition{{Type: "SecretsEncrypted", Reason: tc.reason}})
		}
		got := fmt.Sprint(encryption.Validate(tc.before, tc.after, status), encryption.Warnings(tc.before, tc.after))
		assert.Contains(t, got, tc.want)
	}
}

func TestStoredFormats(t *testing.T) {
	keys := ring(two, one, two)
	testenv.GoldenRecord(t, encryption.RotationFormat(), keys.Rotation)
	testenv.GoldenRecord(t, encryption.ProgressFormat(),
		encryption.Progress{ID: "a", Continue: "token", Rejected: "denied", Repeat: true, Rewritten: true, Done: true})
	testenv.Golden(t, "testdata/config.yaml", keys.Keys.Config(keys.Setup()))
	stored := secret(keys)
	require.ErrorIs(t, contract.CheckSource(t.Context(), nil, stored, one), contract.ErrClusterCredential)
	stored.Data[encryption.RotationFormat().Key] = []byte(`{"v":2}`)
	require.ErrorIs(t, encryption.Check(stored), record.ErrNewer)
}
