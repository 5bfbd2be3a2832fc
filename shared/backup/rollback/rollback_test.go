// SPDX-License-Identifier: Apache-2.0

package rollback_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/rollback"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

const snapshot = "lion/20261220T101500Z-7-v1.35-upgrade.db"

func machine(name, version string) clusterv1.Machine {
	m := clusterv1.Machine{}
	m.Name, m.Spec.Version, m.Status.NodeRef.Name = name, version, name
	return m
}

func TestConfirmation_BelongsToOneRequestAndState(t *testing.T) {
	t.Parallel()
	confirmation := rollback.Request{}.ExpectedConfirmation()
	require.NoError(t, rollback.Request{Confirmation: confirmation}.CheckConfirmation())
	for _, other := range []rollback.Request{{Snapshot: "a"}, {Version: "a"}, {Cluster: "a"}, {Source: "a"}, {Used: 1}} {
		other.Confirmation = confirmation
		require.Error(t, other.CheckConfirmation())
	}
	records := catalog.Restores{{Confirmations: 1}}
	for i := range 200 {
		records = records.With(catalog.Restore{Name: strings.Repeat("a", i+1)})
	}
	assert.EqualValues(t, 1, records.Confirmations(), "dropping old records must not make a confirmation valid again")
}

func TestCheckVersion(t *testing.T) {
	t.Parallel()
	controller := machine("a", "v1.36.3+k0s")
	worker := []clusterv1.Machine{controller}
	controller.Labels = map[string]string{clusterv1.MachineControlPlaneLabel: ""}
	node := []rollback.Node{{Name: "a", Minor: 36}}
	for name, tc := range map[string]struct {
		label, version, want string
		workers              rollback.Inventory
	}{
		"Same":               {label: "-v1.36"},
		"Unknown":            {},
		"PreviousData":       {label: "-v1.35", workers: rollback.Inventory{Machines: worker}},
		"TooOld":             {label: "-v1.34", want: "a v1.34 release"},
		"Newer":              {label: "-v1.37", want: "a v1.37 release"},
		"UndoDowngrade":      {label: "-v1.37", version: "v1.37.1"},
		"DowngradeOfNewData": {label: "-v1.36", version: "v1.35.7", want: "cannot be restored with v1.35"},
		"DowngradeOfUnknown": {version: "v1.35.7", want: "no Kubernetes version"},
		"Malformed":          {version: "old", want: "spec.version"},
		"UpgradedMachine":    {"-v1.35", "v1.35.7", "Machine a", rollback.Inventory{Machines: worker}},
		"UpgradedNode":       {"-v1.35", "v1.35.7", "Node a", rollback.Inventory{Nodes: node}},
		"UpgradedController": {
			"-v1.35", "v1.35.7", "", rollback.Inventory{Machines: []clusterv1.Machine{controller}, Nodes: node},
		},
	} {
		request := rollback.Request{Snapshot: "1" + tc.label + ".db", Version: tc.version, Running: 36, Workers: tc.workers}
		if err := request.CheckVersion(); tc.want == "" {
			require.NoError(t, err, name)
		} else {
			require.ErrorContains(t, err, tc.want, name)
		}
	}
}

func TestWarnings_StateTheLoss(t *testing.T) {
	t.Parallel()
	now, late := snapshots.Time(snapshot).Add(time.Hour), machine("late", "")
	late.CreationTimestamp = metav1.NewTime(now)
	request := rollback.Request{Snapshot: snapshot, Running: 36}
	request.Workers.Machines = []clusterv1.Machine{machine("early", ""), late}
	assert.Regexp(t, `since 2026-12-20T10:15:00Z \(1h0m0s ago\).*Nodes: late;.*remains on v1.36.*`+
		request.ExpectedConfirmation(), strings.Join(request.Warnings(now), ";"))
}

func TestMismatches(t *testing.T) {
	t.Parallel()
	all := rollback.Inventory{
		Machines: []clusterv1.Machine{machine("a", ""), {}},
		Nodes:    []rollback.Node{{Name: "a", Machine: "a"}, {Name: "manual"}},
	}
	assert.Empty(t, all.Mismatches())
	all.Nodes[0] = rollback.Node{Name: "b", Machine: "deleted"}
	assert.Regexp(t, "Machines: a;.*no longer exist: b;", all.Mismatches())
}

func TestUpgrade_WaitsForFreshVerifiedBackup(t *testing.T) {
	t.Parallel()
	now, c := snapshots.Time(snapshot), &catalog.Catalog{Destination: catalog.Destination{Location: "here"}}
	u := rollback.Upgrade{Location: "here", Deployed: 35, Version: "v1.36.3"}
	c.Run = catalog.Run{Backup: "a", Started: metav1.NewTime(now), Label: snapshots.LabelOf(snapshot)}
	c.RecordFailure(snapshots.Info{}, "disk full", now)
	c.RecordFinished(now)
	assert.Contains(t, u.Blocker(c, now), "disk full")
	assert.False(t, c.RequiredDue(u.Requirement(), now))
	assert.True(t, c.RequiredDue(u.Requirement(), now.Add(5*time.Minute)))

	c.RecordVerified(snapshots.Info{Name: snapshot}, snapshots.Retention{Latest: 1})
	c.RecordFinished(now)
	assert.Empty(t, u.Blocker(c, now))
	assert.NotEmpty(t, rollback.Upgrade{Location: "here", Deployed: 36, Version: "v1.37.1"}.Blocker(c, now))
	for skip, waits := range map[string]bool{"": true, "v1.35": true, "v1.36": false} {
		u.Annotations = map[string]string{rollback.SkipBackupAnnotation: skip}
		assert.Equal(t, waits, u.Blocker(c, now.Add(time.Hour)) != "", skip)
	}
	assert.Zero(t, rollback.Upgrade{Deployed: 35, Version: "v1.36.3"}.Requirement())
	assert.Zero(t, rollback.Upgrade{Location: "here", Deployed: 36, Version: "v1.36.4"}.Requirement())
}

func TestRetention_SparesPinnedAndRequiredSnapshots(t *testing.T) {
	t.Parallel()
	var names []string
	for i, purpose := range []snapshots.Purpose{"upgrade", "", "", "", "rollback", "rollback", "rollback", "rollback"} {
		label := snapshots.Label{Minor: 35, Purpose: purpose}
		names = append(names, snapshots.WithLabel(snapshots.Name(time.Unix(int64(i), 0), 7), label.String()))
		revision, valid := snapshots.Revision(names[i])
		require.True(t, valid && revision == 7 && snapshots.LabelOf(names[i]) == label, names[i])
	}
	assert.Equal(t, []string{names[2], names[4]},
		snapshots.Retention{Latest: 1, Pinned: names[1:2]}.Expired(names, names[7]))
	assert.NotContains(t, snapshots.Retention{Days: 1}.Expired(names, names[7]), names[4])
	retries := []string{"1-v1.35-upgrade.db", "2-v1.36-upgrade.db", "3-v1.36-upgrade.db", "4-v1.36-upgrade.db"}
	assert.Equal(t, retries[1:3], snapshots.Retention{}.Expired(retries, retries[3]))
}
