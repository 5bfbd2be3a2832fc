// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var v1, v2, v3 = Version{"a", "initial", 10}, Version{"a", "x", 20}, Version{"a", "y", 30}

func get(v Version) Operation { return Operation{Verb: Get, Version: v} }

func update(from, to Version) Operation {
	return Operation{Verb: Update, Expected: from.Revision, Version: to}
}

func timedOut(from, to Version) Operation {
	o := update(from, to)
	o.Revision, o.Error = 0, "timeout"
	return o
}

func rejected(from, to Version) Operation {
	o := update(from, to)
	o.Revision, o.Conflict = 0, true
	return o
}

// sequence returns a history with a watched update from v1 to v2, followed by the operations, one per second.
func sequence(operations ...Operation) History {
	h := History{Initial: []Version{v1}, Watches: []Watch{{From: 10, Through: 20, Events: []Version{v2}}}}
	for _, o := range append([]Operation{update(v1, v2)}, operations...) {
		o.Call, o.Return = h.Duration+1, h.Duration+time.Second
		h.Operations, h.Duration = append(h.Operations, o), o.Return
	}
	return h
}

func TestCheck_AcceptsLinearizableHistories(t *testing.T) {
	inOrder := sequence(get(v2), update(v2, v3), get(v3))
	inOrder.Watches = append(inOrder.Watches, Watch{From: 20, Through: 30, Events: []Version{v3}})
	concurrent := sequence(get(v1), get(v2))
	concurrent.Operations[1].Call = 0
	for name, history := range map[string]History{
		"updates in order":             inOrder,
		"old value during an update":   concurrent,
		"conflict":                     sequence(rejected(v1, v3), get(v2)),
		"failed read":                  sequence(Operation{Verb: Get, Version: Version{Key: "a"}, Error: "EOF"}, get(v2)),
		"failed update without effect": sequence(timedOut(v2, v3), get(v2)),
		"failed update applied later":  sequence(timedOut(v2, v3), get(v2), get(v3)),
	} {
		t.Run(name, func(t *testing.T) { assert.NoError(t, history.Check()) })
	}
}

func TestCheck_RejectsAnomalies(t *testing.T) {
	watched := sequence(timedOut(v2, v3), update(v2, Version{"a", "z", 40}))
	watched.Watches[0] = Watch{From: 10, Through: 30, Events: []Version{v2, v3}}
	for name, history := range map[string]History{
		"lost write":                  sequence(update(v2, v3), get(v2)),
		"lost and overwritten write":  sequence(update(v1, v3), get(v3)),
		"lost write that was read":    sequence(timedOut(v2, v3), get(v3), get(v2)),
		"lost write that was watched": watched,
		"stale read":                  sequence(get(v1), get(v2)),
		"empty database":              sequence(get(Version{Key: "a"}), get(v2)),
		"value without an update":     sequence(get(v3)),
		"value before its update":     sequence(get(v3), timedOut(v2, v3)),
		"rejected update applied":     sequence(rejected(v1, v3), get(v3)),
		"conflict without a cause":    sequence(rejected(v2, v3), get(v2)),
		"decreasing revision":         sequence(get(v2), update(v2, Version{"a", "y", 5})),
	} {
		t.Run(name, func(t *testing.T) { assert.ErrorIs(t, history.Check(), ErrNotLinearizable) })
	}
}

func TestCheck_Watches(t *testing.T) {
	for name, test := range map[string]struct {
		watch Watch
		want  error
	}{
		"complete":              {Watch{10, 35, []Version{v2, v3}}, nil},
		"skipped too much":      {Watch{20, 30, []Version{v3}}, ErrInconclusive},
		"gap":                   {Watch{10, 30, []Version{v3}}, ErrWatch},
		"gap before a bookmark": {Watch{10, 35, []Version{v2}}, ErrWatch},
		"duplicate":             {Watch{10, 30, []Version{v2, v3, v3}}, ErrWatch},
		"wrong order":           {Watch{10, 30, []Version{v3, v2}}, ErrWatch},
		"unknown value":         {Watch{30, 40, []Version{{"a", "z", 40}}}, ErrWatch},
		"no events":             {Watch{10, 10, nil}, ErrInconclusive},
	} {
		t.Run(name, func(t *testing.T) {
			for _, second := range []Operation{update(v2, v3), timedOut(v2, v3)} {
				history := sequence(second, get(v3))
				history.Watches = []Watch{test.watch}
				assert.ErrorIs(t, history.Check(), test.want)
			}
		})
	}
}

func TestSummary_CountsUnfinishedOutage(t *testing.T) {
	assert.Equal(t,
		Summary{Reads: 1, Updates: 1, Conflicts: 1, Failures: 1, Events: 1, Watches: 1, LongestOutage: 3 * time.Second},
		sequence(get(v2), rejected(v1, v3), timedOut(v2, v3)).Summary())
}

func TestSave_WritesHistoryAndVisualization(t *testing.T) {
	dir, history := t.TempDir(), sequence(timedOut(v2, v3), get(v3), get(v2))
	require.NoError(t, history.Save(dir))
	assert.FileExists(t, filepath.Join(dir, "a.html"))
	text, err := os.ReadFile(filepath.Join(dir, "history.json"))
	require.NoError(t, err)
	var saved History
	require.NoError(t, json.Unmarshal(text, &saved))
	assert.Equal(t, history, saved)
}
