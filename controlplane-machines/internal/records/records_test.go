// SPDX-License-Identifier: Apache-2.0

package records_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/record"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestRecords_Golden(t *testing.T) {
	t.Parallel()
	version, err := k0sversion.Parse("v1.36.3+k0s.0")
	require.NoError(t, err)
	testenv.GoldenRecord(t, records.ControlPlane, records.Scaling{
		NextMachine: "tiger-b", LastRemediation: records.Remediation{Machine: "tiger-a", Time: testenv.Now, Retries: 1},
	})
	testenv.GoldenRecord(t, records.Machine, records.Controller{
		Member:    contract.Member{Membership: contract.MemberJoined, PeerAddress: "192.0.2.1"},
		CreatedAt: testenv.Now, UpdatedAt: testenv.Now, TokenRevokedAt: testenv.Now,
		Replacements: 1, InputsHash: "1-0a1b", ContentHashes: "2c3d 4e5f",
	})
	testenv.GoldenRecord(t, records.InPlace, records.Update{
		Progress: autopilot.Progress{
			ID: "k0smotron-1", Target: "0a1b", Stage: autopilot.Restart, Since: testenv.Now,
			Failures: 1, Failure: "the download failed", RetryAt: testenv.Now,
		},
		Version: version, Started: testenv.Now, NodeWasReady: true, Halted: true,
	})
}

func TestCopyRemediation_OmitsReservedName(t *testing.T) {
	t.Parallel()
	var from, to metav1.ObjectMeta
	last := records.Remediation{Machine: "a", Time: testenv.Now}
	records.SetRemediation(&from, last)
	records.SetNextMachine(&from, "b")
	records.CopyRemediation(&from, &to)
	assert.Equal(t, records.Scaling{LastRemediation: last}, records.ControlPlane.Get(&to))

	to.Annotations[records.ControlPlane.Key] = `{"v":2}`
	records.CopyRemediation(&from, &to)
	assert.ErrorIs(t, records.Check(&to, nil), record.ErrNewer)
}
