// SPDX-License-Identifier: Apache-2.0

// Package fuzzing runs fuzz targets for code that reads untrusted JSON. A target fails if the code panics or allocates
// too much memory.
package fuzzing

import (
	"encoding/json"
	"maps"
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"
)

// maxAllocation limits the bytes that one input allocates, including garbage. It is half of a manager's memory limit.
const maxAllocation = 256 << 20

// Input is a fuzzed document.
type Input struct {
	// Original is a seed with the fuzzer's changes to its bytes.
	Original []byte
	// Edited is Original with one value replaced. Most changes to bytes only produce syntax errors.
	Edited []byte
	// IsSeed is true if both are an unchanged seed. Targets then verify that the seed reaches the code under test.
	IsSeed bool
}

// Documents fuzzes a function with JSON documents that are derived from YAML seeds.
func Documents(f *testing.F, seeds []string, run func(*testing.T, Input)) {
	f.Helper()
	known := map[string]bool{}
	for _, seed := range seeds {
		document, err := yaml.YAMLToJSON([]byte(seed))
		require.NoError(f, err)
		known[string(document)] = true
		f.Add(document, uint16(0), "")
		for i, value := range []string{"null", "[null]", "{}", "-1", "1e-999999999", "\x00"} {
			f.Add(document, uint16(7*i+5), value)
		}
	}
	f.Fuzz(func(t *testing.T, document []byte, index uint16, value string) {
		in := Input{Original: document, Edited: edit(document, index, value), IsSeed: index == 0 && known[string(document)]}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		run(t, in)
		runtime.ReadMemStats(&after)
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(maxAllocation), "allocated bytes")
	})
}

// edit replaces the value at an index, unless index is 0. A value that is not JSON becomes a string.
func edit(document []byte, index uint16, value string) []byte {
	var root any
	if index == 0 || json.Unmarshal(document, &root) != nil {
		return document
	}
	var replacement any = value
	if json.Valid([]byte(value)) {
		replacement = json.RawMessage(value)
	}
	all := setters(nil, root, func(v any) { root = v })
	all[int(index)%len(all)](replacement)
	edited, err := json.Marshal(root)
	if err != nil {
		return document
	}
	return edited
}

// setters appends a function that replaces node, and one for each of its descendants.
func setters(all []func(any), node any, set func(any)) []func(any) {
	result := append(all, set) //nolint:gocritic // The caller continues with the result.
	switch children := node.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(children)) {
			result = setters(result, children[key], func(v any) { children[key] = v })
		}
	case []any:
		for i := range children {
			result = setters(result, children[i], func(v any) { children[i] = v })
		}
	}
	return result
}
