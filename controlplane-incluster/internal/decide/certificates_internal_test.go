// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
		sources  pairSources
		use      pki.Pair
		generate bool
		wantErr  string
	}{
		"NewCluster":                   {generate: true},
		"Supplied":                     {sources: pairSources{Stored: other}, use: other},
		"SuppliedAndBroken":            {sources: pairSources{Stored: broken}, wantErr: "matching key pair"},
		"ReplacedBeforeInitialization": {sources: pairSources{Stored: other, Running: original}, use: other},
		"Running": {
			sources: pairSources{Stored: original, Running: original, Recorded: original.Fingerprint()},
			use:     original,
		},
		"Emptied": {
			sources: pairSources{
				SecretExists: true,
				Running:      original,
				Recorded:     original.Fingerprint(),
			},
			use:     original,
			wantErr: "delete it",
		},
		"SuppliedEmpty": {sources: pairSources{SecretExists: true}, wantErr: "add tls.crt"},
		"Deleted":       {sources: pairSources{Running: original, Recorded: original.Fingerprint()}, use: original},
		"Replaced": {
			sources: pairSources{
				Stored:   other,
				Running:  original,
				Recorded: original.Fingerprint(),
			},
			use:     original,
			wantErr: "delete it",
		},
		"ReplacedAndBroken": {
			sources: pairSources{
				Stored:   broken,
				Running:  original,
				Recorded: original.Fingerprint(),
			},
			use:     original,
			wantErr: "delete it",
		},
		"Restored": {sources: pairSources{Stored: original, Recorded: original.Fingerprint()}, use: original},
		"RestoredWithDifferentKey": {
			sources: pairSources{Stored: other, Recorded: original.Fingerprint()},
			wantErr: "from a backup",
		},
		"RestoredWithoutSecret": {sources: pairSources{Recorded: original.Fingerprint()}, wantErr: "from a backup"},
		"Expired": {
			sources: pairSources{Stored: original, Now: testenv.Now.Add(20 * 365 * 24 * time.Hour)},
			wantErr: "expired",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if tc.sources.Now.IsZero() {
				tc.sources.Now = testenv.Now
			}
			choice := choosePair(pki.KubernetesCA, tc.sources)
			assert.Equal(t, tc.use, choice.Use)
			assert.Equal(t, tc.generate, choice.Generate)
			if tc.wantErr == "" {
				assert.NoError(t, choice.Err)
				return
			}
			assert.ErrorContains(t, choice.Err, tc.wantErr)
		})
	}
}
