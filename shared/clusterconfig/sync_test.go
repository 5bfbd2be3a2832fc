// SPDX-License-Identifier: Apache-2.0

package clusterconfig_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestRecord_Golden(t *testing.T) {
	t.Parallel()
	testenv.GoldenRecord(t, clusterconfig.Record, clusterconfig.Applied{Desired: "0a1b", Live: "2c3d", Reconciled: true})
}

func TestNext_SelectsStep(t *testing.T) {
	t.Parallel()
	type status = clusterconfig.Status
	accepted := status{Outcome: clusterconfig.OutcomeReconciled}
	for name, test := range map[string]struct {
		desired, live string
		reconciled    bool
		status        status
		want          clusterconfig.Step
	}{
		"Idle":        {"a", "1", true, status{}, clusterconfig.Done},
		"LiveUnknown": {"a", "", true, status{}, clusterconfig.Done},
		"Changed":     {"b", "1", false, accepted, clusterconfig.Update},
		"Drifted":     {"a", "2", true, accepted, clusterconfig.Repair},
		"Accepted":    {"a", "1", false, accepted, clusterconfig.Confirm},
		"ReadFailed":  {"a", "1", false, status{}, clusterconfig.Poll},
		"Pending":     {"a", "1", false, status{Applied: testenv.Now}, clusterconfig.Poll},
		"TimedOut":    {"a", "1", false, status{Applied: testenv.Now.Add(-time.Hour)}, clusterconfig.Wait},
		"ForgedTime":  {"a", "1", false, status{Applied: testenv.Now.Add(time.Hour)}, clusterconfig.Wait},
		"Rejected":    {"a", "1", false, status{Outcome: clusterconfig.OutcomeRejected}, clusterconfig.Wait},
	} {
		assert.Equal(t, test.want, clusterconfig.Next(clusterconfig.Observation{
			Applied: clusterconfig.Applied{Desired: "a", Live: "1", Reconciled: test.reconciled},
			Desired: test.desired, Live: test.live, Status: test.status, Now: testenv.Now,
		}), name)
	}
}
