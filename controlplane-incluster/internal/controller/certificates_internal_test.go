// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// TestChoosePair has a row for everything that can be known about a pair.
func TestChoosePair(t *testing.T) {
	t.Parallel()
	issuer := pki.Issuer{Clock: testenv.Clock(), Random: rand.Reader}
	ours, err := issuer.Pair(pki.KubernetesCA)
	require.NoError(t, err)
	other, err := issuer.Pair(pki.KubernetesCA)
	require.NoError(t, err)
	broken := pki.Pair{Cert: ours.Cert, Key: other.Key}
	cases := map[string]struct {
		facts pairFacts
		use   pki.Pair
		make  bool
		words string
	}{
		"NewCluster":         {make: true},
		"Supplied":           {facts: pairFacts{Stored: other}, use: other},
		"SuppliedAndBroken":  {facts: pairFacts{Stored: broken}, words: "matching key pair"},
		"ReplacedBeforeItIs": {facts: pairFacts{Stored: other, Running: ours}, use: other},
		"Running":            {facts: pairFacts{Stored: ours, Running: ours, Recorded: ours.Fingerprint()}, use: ours},
		"Emptied": {
			facts: pairFacts{Exists: true, Running: ours, Recorded: ours.Fingerprint()}, use: ours, words: "delete it",
		},
		"SuppliedEmpty": {facts: pairFacts{Exists: true}, words: "fill it"},
		"Deleted":       {facts: pairFacts{Running: ours, Recorded: ours.Fingerprint()}, use: ours},
		"Replaced": {
			facts: pairFacts{Stored: other, Running: ours, Recorded: ours.Fingerprint()}, use: ours, words: "delete it",
		},
		"ReplacedAndBroken": {
			facts: pairFacts{Stored: broken, Running: ours, Recorded: ours.Fingerprint()}, use: ours, words: "delete it",
		},
		"Restored":        {facts: pairFacts{Stored: ours, Recorded: ours.Fingerprint()}, use: ours},
		"RestoredAnother": {facts: pairFacts{Stored: other, Recorded: ours.Fingerprint()}, words: "from a backup"},
		"RestoredWithout": {facts: pairFacts{Recorded: ours.Fingerprint()}, words: "from a backup"},
		"ExpiredInItsTime": {
			facts: pairFacts{Stored: ours, Now: testenv.Now.Add(20 * 365 * 24 * time.Hour)},
			words: "expired",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if tc.facts.Now.IsZero() {
				tc.facts.Now = testenv.Now
			}
			choice := choosePair(pki.KubernetesCA, tc.facts)
			assert.Equal(t, tc.use, choice.Use)
			assert.Equal(t, tc.make, choice.Make)
			if tc.words == "" {
				assert.NoError(t, choice.Problem)
				return
			}
			assert.ErrorContains(t, choice.Problem, tc.words)
		})
	}
}
