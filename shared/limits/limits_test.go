// SPDX-License-Identifier: Apache-2.0

package limits_test

import (
	"io"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/limits"
)

func TestCheckYAML(t *testing.T) {
	t.Parallel()
	for _, document := range []string{"", `{"a":[1]}`, "a: &a {b: c}\nd: {<<: *a}", "a: " + strings.Repeat("x", 400<<10)} {
		require.NoError(t, limits.CheckYAML([]byte(document)))
	}
	aliases := func(name string) string { return "[" + strings.Repeat("*"+name+",", 90) + "]\n" }
	for name, document := range map[string]string{
		"Long":          strings.Repeat("#", 1<<20),
		"RepeatedValue": "a: &a " + strings.Repeat("x", 30_000) + "\nb: " + aliases("a"),
		"NestedAliases": "a: &a x\nb: &b " + aliases("a") + "c: &c " + aliases("b") + "d: " + aliases("c"),
		"Cycle":         "a: &a [*a]",
		"Deep":          strings.Repeat("[", 5000) + strings.Repeat("]", 5000),
	} {
		assert.ErrorIs(t, limits.CheckYAML([]byte(document)), limits.ErrTooLarge, name)
	}
}

func TestParseYAML_RejectsTagDirectives(t *testing.T) {
	t.Parallel()
	for _, start := range []string{"", "\ufeff", "# comment\n", "# comment\r", "# comment\u0085"} {
		_, err := limits.ParseYAML([]byte(start + "%TAG ! tag:prefix\n---\n[!a x]"))
		require.ErrorContains(t, err, "%TAG")
	}
	_, err := limits.ParseYAML([]byte("\xff\xfea\x00"))
	require.ErrorContains(t, err, "UTF-8")
	_, err = limits.ParseYAML([]byte("file: |\n  %TAG ! tag:prefix\n"))
	require.NoError(t, err)
}

func TestCheckJSON_RejectsHugeQuantities(t *testing.T) {
	t.Parallel()
	for _, document := range []string{
		`{"limits":{"cpu":"1e-2000000000"}}`,
		`{"items":[{"capacity":{"a":"1","cpu":1E+99999,"b":"1"}}]}`,
		`{"SizeLimit" : "` + strings.Repeat(" \u00a0", 200) + `-.1e00099999"}`,
		`{"\u0073ize":"1e99999"}`,
		`{"ſize":"1e99999"}`,
		`{"size":"` + strings.Repeat("9", 1000) + `Gi"}`,
	} {
		require.ErrorContains(t, limits.CheckJSON([]byte(document), 1<<20), "out of range", document)
	}
	for _, document := range []string{
		`{"limits":{"cpu":"1e-3","memory":"2Ei"},"hash":"12e45678"}`,
		`{"resources":[{"storageVersionHash":"1e2345Ab="}]}`,
		`{"text":"{\"size\":1e99999}"}`,
	} {
		require.NoError(t, limits.CheckJSON([]byte(document), 1<<20), document)
	}
}

func TestCheckYAML_DoesNotQuoteUnknownAnchor(t *testing.T) {
	t.Parallel()
	err := limits.CheckYAML([]byte("password: *hunter2"))
	require.ErrorContains(t, err, "unknown anchor")
	assert.NotContains(t, err.Error(), "hunter2")
}

func TestJSONReaders(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		content            string
		fits, fitsAsStream bool
	}{
		"Small":               {`{"items":[{},{}]}`, true, true},
		"PunctuationInString": {`{"a":"\"` + strings.Repeat("[,", 1000) + `"}`, true, true},
		"ManyDocuments":       {strings.Repeat(`{"a":1}`, 5000), false, true},
		"LongString":          {`{"a":"` + strings.Repeat("}\n", 10_000) + `"}`, false, false},
		"EmptyItems":          {`{"a":"\\","items":[` + strings.Repeat("0,", 100) + `0]}`, false, false},
		"Whitespace":          {strings.Repeat("\n", 20_000), false, false},
	} {
		_, err := io.ReadAll(limits.JSONReader(io.NopCloser(strings.NewReader(tc.content)), 10_000))
		assert.Equal(t, tc.fits, err == nil, name)
		_, err = io.ReadAll(limits.JSONStreamReader(io.NopCloser(strings.NewReader(tc.content)), 10_000))
		assert.Equal(t, tc.fitsAsStream, err == nil, name)
	}
}

func TestText_IsTruncatedAndPrintable(t *testing.T) {
	t.Parallel()
	assert.Equal(t, "a [2J b ", limits.Line("a\x1b[2J\nb\u202e\xff"))
	assert.Equal(t, "a\nb ", limits.Message("a\nb\r"))
	message := limits.Message(strings.Repeat("é", 40_000))
	assert.LessOrEqual(t, len(message), 8<<10)
	assert.True(t, utf8.ValidString(message))
	assert.Equal(t, message, limits.Message(message))
	assert.LessOrEqual(t, len(limits.Line(message)), 1<<10)
}
