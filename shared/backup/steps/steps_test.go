// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/shared/backup/steps"
)

func TestStep_EscapesVariableReferences(t *testing.T) {
	t.Parallel()
	step := steps.Builder{}.Step(steps.ContainerSnapshot, nil, "--prefix=/$(ENCRYPTION_KEY)", "--storage=$$(A)", "--dir=a")
	assert.Equal(t, []string{"--prefix=/$$(ENCRYPTION_KEY)", "--storage=$$$$(A)", "--dir=a"}, step.Args)
}
