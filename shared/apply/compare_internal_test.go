// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"
)

func TestContains(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		reason     string
		live, want string
		equal      bool
	}{
		"Subset":              {"server defaults are not drift", "{a: 1, b: 2}", "{a: 1}", true},
		"MissingField":        {"desired fields must exist", "{b: 2}", "{a: 1}", false},
		"OtherType":           {"types must match", "{a: '1'}", "{a: 1}", false},
		"Bool":                {"scalars are compared", "{a: true}", "{a: false}", false},
		"IntegerAndFloat":     {"decoders differ", "{a: 1}", "{a: 1.0}", true},
		"EmptyDesiredObject":  {"an empty object equals an unset field", "{}", "{a: {}}", true},
		"EmptyDesiredList":    {"an empty list equals an unset field", "{}", "{a: []}", true},
		"ObjectInsteadOfText": {"types must match", "{a: text}", "{a: {b: 1}}", false},
		"ListInsteadOfText":   {"types must match", "{a: text}", "{a: [1]}", false},
		"TextInsteadOfList":   {"types must match", "{a: [1]}", "{a: text}", false},

		"ScalarsInOrder":   {"args", "{a: [x, y]}", "{a: [x, y]}", true},
		"ScalarsReordered": {"order of args matters", "{a: [y, x]}", "{a: [x, y]}", false},
		"ScalarAdded":      {"args are an atomic list", "{a: [x, y]}", "{a: [x]}", false},
		"ScalarRemoved":    {"args are an atomic list", "{a: [x]}", "{a: [x, y]}", false},
		"FinalizerAdded":   {"finalizers are a set", "{finalizers: [y, x]}", "{finalizers: [x]}", true},
		"FinalizerMissing": {"finalizers are a set", "{finalizers: [y, z]}", "{finalizers: [x]}", false},

		"ElementAdded":         {"owners may add items", "{e: [{name: b}, {name: a, v: 1}]}", "{e: [{name: a}]}", true},
		"ElementChanged":       {"matched by key", "{e: [{name: b}, {name: a, v: 1}]}", "{e: [{name: a, v: 2}]}", false},
		"ElementRemoved":       {"all items must exist", "{e: [{name: a}]}", "{e: [{name: a}, {name: b}]}", false},
		"ElementReplaced":      {"the key differs", "{e: [{name: b}]}", "{e: [{name: a}]}", false},
		"OwnerAdded":           {"owners have a uid", "{o: [{uid: '1'}, {uid: '2'}]}", "{o: [{uid: '2'}]}", true},
		"KeylessAdded":         {"the list is atomic", "{e: [{k: 1}, {k: 2}]}", "{e: [{k: 1}]}", false},
		"KeylessDefaulted":     {"defaults within elements", "{e: [{k: 1, d: 2}]}", "{e: [{k: 1}]}", true},
		"ScalarAmongObjects":   {"scalars are skipped", "{e: [1, {name: a}]}", "{e: [{name: a}]}", true},
		"QuantityInRequests":   {"the server normalizes", "{requests: {cpu: '1'}}", "{requests: {cpu: 1000m}}", true},
		"QuantityDiffers":      {"the amount differs", "{limits: {cpu: '2'}}", "{limits: {cpu: 1000m}}", false},
		"QuantityNotElsewhere": {"an env value is text", "{value: '1'}", "{value: 1000m}", false},
		"NoQuantity":           {"invalid quantities are text", "{requests: {cpu: x}}", "{requests: {cpu: 'y'}}", false},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var live, want any
			require.NoError(t, yaml.Unmarshal([]byte(tc.live), &live))
			require.NoError(t, yaml.Unmarshal([]byte(tc.want), &want))
			assert.Equal(t, tc.equal, contains(live, want, ""), tc.reason)
		})
	}
}

func TestNumber_AcceptsAllDecoderTypes(t *testing.T) {
	t.Parallel()
	for _, value := range []any{int64(7), int32(7), 7, 7.0} {
		got, ok := number(value)
		assert.True(t, ok)
		assert.InDelta(t, 7.0, got, 0)
	}
	_, ok := number("7")
	assert.False(t, ok)
}

func TestDropEmpty_KeepsMeaningfulEmptyObjects(t *testing.T) {
	t.Parallel()
	var got, want any
	require.NoError(t, yaml.Unmarshal([]byte(
		"{a: null, status: {}, strategy: {}, volumes: [{name: v, emptyDir: {}, x: null}], podSelector: {}}"), &got))
	require.NoError(t, yaml.Unmarshal([]byte("{volumes: [{name: v, emptyDir: {}}], podSelector: {}}"), &want))
	dropEmpty(got)
	assert.Equal(t, want, got)
}
