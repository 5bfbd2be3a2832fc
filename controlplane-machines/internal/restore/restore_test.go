// SPDX-License-Identifier: Apache-2.0

package restore_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/restore"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/staged"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// The simulator in package decide tests complete restores.

func fenced() restore.Record {
	started := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	return restore.Record{
		UID: "secret", Report: staged.Report{URL: "url"},
		Results: catalog.Restores{{
			Name: "undo", Snapshot: "a.db", UID: "request", Result: catalog.RestoringReason, Cause: "cause", Confirmations: 1,
			Undo: "b.db", Progress: catalog.Progress{Phase: "unused", Since: 1, Minor: 1, Source: "a", Target: "b"},
		}},
		Current: restore.Operation{
			Phase: restore.Fencing, Secret: "secret", Mode: controlplanev1.RestoreModeRollback, Minor: 36,
			Started: started, BackupSince: started, Old: []string{"old"}, Machine: "new", Staged: started, FailureDomain: "a",
			From: controlplanev1.RestoreFromSpec{
				Snapshot: "a.db", Certificates: "Restore", NewerSnapshots: "Block", SnapshotLocation: backupv1.SnapshotLocation{
					ClaimName: "unused", KeySecretName: "unused",
					ServiceAccount: "backup", Bucket: backupv1.BucketSpec{URL: "s3://a", SecretName: "a"},
				},
			},
		},
	}
}

func TestFormat(t *testing.T) {
	t.Parallel()
	testenv.GoldenRecord(t, restore.Format(), fenced())
}

func TestDecide_PublishesSnapshotOnlyAfterFencing(t *testing.T) {
	t.Parallel()
	const proceeds = "No old controller remains"
	version, _ := k0sversion.Parse("v1.36.3")
	for message, change := range map[string]func(*restore.Input){
		proceeds:                 func(*restore.Input) {},
		"provider to delete old": func(in *restore.Input) { in.Infrastructure = []string{"old"} },
		"still respond":          func(in *restore.Input) { in.State.Reachable = true },
		"have no Machine":        func(in *restore.Input) { in.State.Unclaimed = []state.Unclaimed{{Name: "other"}} },
		"moved or restored":      func(in *restore.Input) { in.UID = "copy" },
		"may expire":             func(in *restore.Input) { in.State.Now = in.State.Now.Add(time.Hour) },
		"cannot download from minio.tools.svc": func(in *restore.Input) {
			in.Report.URL, in.Job.Report.URL = "", "http://minio.tools.svc:9000/copy"
		},
		"Restored snapshot a.db. To undo the rollback, restore b.db. Cannot compare": func(in *restore.Input) {
			in.Current.Phase, in.NodesErr, in.State.Reachable = restore.Starting, assert.AnError, true
			in.State.Machines = []state.Machine{
				{Name: "new", Parts: state.Parts{Machine: true}, Membership: state.Voting, Health: state.Healthy},
			}
		},
		"ControllersLost. To undo the rollback, restore b.db": func(in *restore.Input) { in.Current.Phase = restore.Starting },
		"did not cover": func(in *restore.Input) {
			in.State.Machines = []state.Machine{{Name: "other", Parts: state.Parts{Machine: true}}}
		},
	} {
		in := restore.Input{
			Params: desired.Params{
				Cluster:      &clusterv1.Cluster{},
				ControlPlane: &controlplanev1.K0sControlPlane{},
			},
			Record: fenced(),
			State: &state.State{
				Now:             fenced().Current.Started,
				DesiredVersion:  version,
				HasCertificates: true,
				HasEndpoint:     true,
			},
		}
		change(&in)
		step := restore.Decide(in)
		assert.Contains(t, step.Message, message)
		assert.Equal(t, message == proceeds, step.Record.Data()[staged.DownloadFormat().Key] != nil, message)
	}
}

func TestDecide_SelectsWorkingFailureDomain(t *testing.T) {
	t.Parallel()
	for mode, want := range map[controlplanev1.RestoreMode]string{
		controlplanev1.RestoreModeRollback: "a", controlplanev1.RestoreModeControllersLost: "b",
	} {
		in := restore.Input{
			Params: desired.Params{Cluster: &clusterv1.Cluster{}, ControlPlane: &controlplanev1.K0sControlPlane{}},
			Record: restore.Record{
				UID: "secret",
			},
			Requests: []controlplanev1.K0sRestore{{Spec: controlplanev1.K0sRestoreSpec{Snapshot: "a.db", Mode: mode}}},
			State: &state.State{
				HasClusterUID: true, Etcd: state.Etcd{Managed: true}, FailureDomains: []string{"a", "b"},
				Reachable: mode == controlplanev1.RestoreModeRollback,
				Machines:  []state.Machine{{FailureDomain: "a", Membership: state.Voting, Health: state.Healthy}},
			},
		}
		in.ControlPlane.Spec.Backup.Bucket.URL = "s3://a"
		_, in.Requests[0].Spec.Confirmation, _ = strings.Cut(
			strings.Join(in.Preview(&in.Requests[0]), ""),
			"spec.confirmation to ",
		)
		assert.Equal(t, want, restore.Decide(in).Record.Current.FailureDomain)
	}
}
