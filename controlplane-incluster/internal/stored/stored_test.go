// SPDX-License-Identifier: Apache-2.0

package stored_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/etcddb"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestFormats(t *testing.T) {
	t.Parallel()
	template := json.RawMessage(`{"spec":{"containers":[{"name":"main"}]}}`)
	testenv.GoldenRecord(t, stored.Rollout, stored.RolloutRecord{
		InputsHash: "1-ab", ServedImage: "etcd:v3.6.0", KnownGood: "cd", InitialCluster: "a=https://a:2380",
		Forced: true, Template: template,
	})
	testenv.GoldenRecord(t, stored.Inputs, stored.InputsRecord{
		SettingsHash: "1-ab", Secret: "audit", KubeconfigGeneration: "2", Replicated: true, CAExpiry: "2036-01-01T00:00:00Z",
	})
	testenv.GoldenRecord(t, stored.Membership, stored.MembershipRecord{Start: stored.Stopped, Leaving: true})
	testenv.GoldenRecord(t, stored.MovedData, stored.MovedDataRecord{Snapshot: "tiger/a.db", Source: "uid"})
	testenv.GoldenRecord(t, stored.Volume, stored.VolumeRecord{State: "Restoring", Snapshot: "tiger/a.db"})
	testenv.GoldenRecord(
		t,
		stored.Revision,
		stored.RevisionRecord{Issued: metav1.NewTime(testenv.Now), Template: template},
	)
	testenv.GoldenRecord(t, stored.EtcdSize, stored.EtcdSizeRecord{Members: 3, Replicas: 1})
	constraints := desired.ConstraintsOf(&controlplanev1.K0smotronControlPlane{})
	constraints.ControlPlane, constraints.Minors, constraints.KubeconfigGeneration = "uid", []int{36}, 2
	testenv.GoldenRecord(t, desired.ConstraintsRecord, constraints)
}

func TestEnumerations(t *testing.T) {
	t.Parallel()
	testenv.Golden(t, "testdata/enumerations.txt", fmt.Appendln(nil,
		stored.Stopped, stored.Abandoned, stored.ForceNewCluster,
		state.VolumeActive, state.VolumeRestoring, state.VolumeSurvivor, state.VolumeStopped, state.VolumeAbandoned))
}

// A provider upgrade restarts no pod, so the manager reads the reports of older sidecars.
func TestEtcdReport(t *testing.T) {
	t.Parallel()
	text, err := json.Marshal(etcd.Report{
		Alarm: etcddb.AlarmNoSpace, FullPercent: 90, Usage: etcd.Usage{File: 2, InUse: 1, Quota: 3}, Index: 4,
		Members: []etcd.Member{{ID: 1, Name: "a", PeerURL: "https://a:2380", Learner: true, Leader: true}},
	})
	require.NoError(t, err)
	testenv.Golden(t, "testdata/etcd-report.json", append(text, '\n'))
}
