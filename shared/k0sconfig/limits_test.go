// SPDX-License-Identifier: Apache-2.0

package k0sconfig_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/limits"
)

func TestParse_RejectsDeepNesting(t *testing.T) {
	t.Parallel()
	_, err := k0sconfig.Parse([]byte(strings.Repeat(`{"a":`, 5000) + "1" + strings.Repeat("}", 5000)))
	require.ErrorIs(t, err, limits.ErrTooLarge)
}
