// SPDX-License-Identifier: Apache-2.0

package identity_test

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestChoosePair(t *testing.T) {
	t.Parallel()
	issuer := pki.Issuer{Clock: testenv.Clock(), Random: rand.Reader}
	original, err := issuer.Pair(pki.KubernetesCA)
	require.NoError(t, err)
	other, err := issuer.Pair(pki.KubernetesCA)
	require.NoError(t, err)
	broken := pki.Pair{Cert: original.Cert, Key: other.Key}
	cases := map[string]struct {
		sources  identity.PairSources
		use      pki.Pair
		generate bool
		wantErr  string
	}{
		"NewCluster":                   {generate: true},
		"Supplied":                     {sources: identity.PairSources{Stored: other}, use: other},
		"SuppliedAndBroken":            {sources: identity.PairSources{Stored: broken}, wantErr: "matching key pair"},
		"ReplacedBeforeInitialization": {sources: identity.PairSources{Stored: other, Spare: original}, use: other},
		"Running": {
			sources: identity.PairSources{Stored: original, Spare: original, Recorded: original.Fingerprint()},
			use:     original,
		},
		"Emptied": {
			sources: identity.PairSources{
				SecretExists: true,
				Spare:        original,
				Recorded:     original.Fingerprint(),
			},
			use:     original,
			wantErr: "delete it",
		},
		"SuppliedEmpty": {sources: identity.PairSources{SecretExists: true}, wantErr: "add tls.crt"},
		"Deleted":       {sources: identity.PairSources{Spare: original, Recorded: original.Fingerprint()}, use: original},
		"Replaced": {
			sources: identity.PairSources{
				Stored:   other,
				Spare:    original,
				Recorded: original.Fingerprint(),
			},
			use:     original,
			wantErr: "delete it",
		},
		"ReplacedAndBroken": {
			sources: identity.PairSources{
				Stored:   broken,
				Spare:    original,
				Recorded: original.Fingerprint(),
			},
			use:     original,
			wantErr: "delete it",
		},
		"Restored": {sources: identity.PairSources{Stored: original, Recorded: original.Fingerprint()}, use: original},
		"RestoredWithDifferentKey": {
			sources: identity.PairSources{Stored: other, Recorded: original.Fingerprint()},
			wantErr: "from a backup",
		},
		"RestoredWithoutSecret": {sources: identity.PairSources{Recorded: original.Fingerprint()}, wantErr: "from a backup"},
		"InUseWithoutRecord":    {sources: identity.PairSources{InUse: true}, wantErr: "from a backup"},
		"WaitingForSnapshot":    {sources: identity.PairSources{MustRestore: true}, wantErr: "waiting"},
		"FromSnapshot":          {sources: identity.PairSources{MustRestore: true, Restored: other}, use: other},
		"Expired": {
			sources: identity.PairSources{Stored: original, Now: testenv.Now.Add(20 * 365 * 24 * time.Hour)},
			wantErr: "expired",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if tc.sources.Now.IsZero() {
				tc.sources.Now = testenv.Now
			}
			choice := identity.ChoosePair(pki.KubernetesCA, tc.sources)
			assert.Equal(t, tc.use, choice.Use)
			assert.Equal(t, tc.generate, choice.Generate)
			assert.Equal(t, name == "Restored", tc.sources.IsLastCopy())
			if tc.wantErr == "" {
				assert.NoError(t, choice.Err)
				return
			}
			assert.ErrorContains(t, choice.Err, tc.wantErr)
		})
	}
}
