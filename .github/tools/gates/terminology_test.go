// SPDX-License-Identifier: Apache-2.0

package main

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTerminology(t *testing.T) {
	t.Parallel()
	got, err := checkTerminology(t.Context(), repository(t, map[string]string{
		"identifier.go":      "package a\n\nvar freeSeats int\n",
		"prose.md":           "Mend the volume.\n",
		"substrings.md":      "We recommend that you amend TestCreatesANewPod.\n",
		"encoded.md":         "https://example.org/seat " + strings.Repeat("Seat", 16),
		"x/testdata/data.sh": "seat\n",
	}), io.Discard)
	require.NoError(t, err)
	assert.Equal(t, []string{
		`identifier.go:3: replace "Seats" with etcd member`,
		`prose.md:1: replace "Mend" with fix or repair`,
	}, got)
}
