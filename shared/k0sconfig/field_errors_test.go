// SPDX-License-Identifier: Apache-2.0

package k0sconfig_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

func TestFieldErrors_QuoteValuesOnce(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		`"*.example.org"`: `"*.example.org": `, "70000000": "70000000: ", "true": "true: ", "/a": `"/a": `, "": "",
	} {
		err := k0sconfig.ConfigErrors{{Path: "a", Value: value, Message: "is wrong", Fix: "fix it"}}
		assert.EqualError(t, k0sconfig.FieldErrors(err, field.NewPath("spec")).ToAggregate(),
			"spec.a: Invalid value: "+want+"is wrong; fix it")
	}
}
