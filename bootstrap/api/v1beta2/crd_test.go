// SPDX-License-Identifier: Apache-2.0

package v1beta2_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/shared/testenv/crds"
)

const crdDir = "../../config/crd/bases"

// The CRDs must not have defaults: the topology controller would keep reverting a default that changes a template.
func TestCRDs_FollowConventions(t *testing.T) {
	t.Parallel()
	found := crds.Read(t, crdDir)
	assert.Len(t, found, 4)
	for _, plural := range []string{
		"jointokenrequests", "k0scontrollerconfigs", "k0sworkerconfigs", "k0sworkerconfigtemplates",
	} {
		t.Run(plural, func(t *testing.T) {
			t.Parallel()
			crds.Check(t, found[plural])
			assert.Empty(t, crds.Defaults(found[plural]))
		})
	}
}

// ruleMessages returns the messages of all CEL rules of a kind.
func ruleMessages(t *testing.T, plural string) []string {
	t.Helper()
	var messages []string
	for _, field := range crds.Fields(crds.Read(t, crdDir)[plural]) {
		for _, rule := range field.XValidations {
			messages = append(messages, rule.Message)
		}
	}
	return messages
}
