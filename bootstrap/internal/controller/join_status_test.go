// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	certificatesv1 "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// reportFailure creates a failure report for the Machine as the holder of a token.
func (f *fixture) reportFailure(tokenID, failure string) {
	f.t.Helper()
	f.clock.Step(time.Second)
	require.NoError(f.t, f.workload.Create(f.t.Context(), &certificatesv1.CertificateSigningRequest{
		ObjectMeta: metav1.ObjectMeta{
			GenerateName: "report-", CreationTimestamp: metav1.Time{Time: f.clock.Now()},
			Labels:      map[string]string{contract.MachineNameLabel: name},
			Annotations: map[string]string{bootstrapdata.ErrorAnnotation: failure},
		},
		Spec: certificatesv1.CertificateSigningRequestSpec{Username: "system:bootstrap:" + tokenID},
	}))
	f.settle()
}

func TestReconcile_IgnoresReportsFromOtherTokens(t *testing.T) {
	t.Parallel()
	forged := strings.Repeat("x", 40<<10)
	f := newWorkerFixture(t)
	f.setUpWorker()
	f.settle()
	f.reportFailure("other1", forged)
	assert.True(t, f.isReady())

	f.reportFailure(f.joinToken().Token.ID, "genuine")
	f.reportFailure("other1", forged)
	assert.Equal(t, "False BootstrapFailed: the machine reports: genuine", f.condition(bootstrapv1.ReadyCondition))

	first := newControllerFixture(t)
	first.setUpFirst()
	first.settle()
	first.reportFailure("", forged)
	assert.True(t, first.isReady(), "the first controller has no token")
}

func TestReconcile_SanitizesReports(t *testing.T) {
	t.Parallel()
	hostile := "a\x1b\n\u202eb" + strings.Repeat("x", 40<<10)
	want := " reports: a   b" + strings.Repeat("x", 595)
	f := newWorkerFixture(t)
	f.setUpWorker()
	f.settle()
	f.reportFailure(f.joinToken().Token.ID, hostile)
	assert.Equal(t, "False BootstrapFailed: the machine"+want, f.condition(bootstrapv1.ReadyCondition))

	require.NoError(t, f.workload.Create(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{
		Name: "node-1", Labels: map[string]string{contract.MachineNameLabel: name},
		Annotations: map[string]string{bootstrapdata.ErrorAnnotation: hostile},
	}}))
	f.settle()
	assert.Equal(t, "False BootstrapFailed: unverified Node node-1"+want, f.condition(bootstrapv1.ReadyCondition))

	f.changeMachine(name, hasNode)
	f.settle()
	assert.Equal(t, "False BootstrapFailed: the machine"+want, f.condition(bootstrapv1.ReadyCondition))
}

func TestReconcile_ReportsJoinTimeout(t *testing.T) {
	t.Parallel()
	for testName, test := range map[string]struct {
		kind   state.Kind
		setUp  func(*fixture)
		advice string
		tokens int
	}{
		"Worker":            {state.Worker, func(f *fixture) { f.setUpWorker() }, "k0smotron-bootstrap.log", 1},
		"JoiningController": {state.Controller, func(f *fixture) { f.setUpJoining() }, "k0smotron-bootstrap.log", 1},
		"FirstControllerWithoutAPI": {state.Controller, func(f *fixture) {
			f.setUpFirst()
			f.clusters.connected = nil
		}, "k0smotron-bootstrap.log", 0},
		"NodeWithoutProviderID": {state.Worker, func(f *fixture) {
			f.setUpWorker()
			require.NoError(f.t, f.workload.Create(f.t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{
				Name: "node-1", Labels: map[string]string{contract.MachineNameLabel: name},
			}}))
		}, "Node node-1 exists", 1},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, test.kind)
			test.setUp(f)
			f.settle()
			f.reconciler.JoinTimeout = f.clock.Since(f.secret(name).CreationTimestamp.Time) + time.Second
			assert.Equal(t, time.Second, f.settle(), "requeue at the deadline")
			assert.True(t, f.isReady())

			f.clock.Step(time.Second)
			f.settle()
			for _, condition := range []string{joinableCondition, bootstrapv1.ReadyCondition} {
				assert.Contains(t, f.condition(condition), "False JoinTimeout: Machine "+name+" has not joined within ")
				assert.Contains(t, f.condition(condition), test.advice)
			}
			assert.Len(t, f.tokens(), test.tokens, "the machine can still join")

			f.clusters.connected = f.workload
			f.changeMachine(name, hasNode)
			assert.Zero(t, f.settle())
			assert.True(t, f.isReady())
		})
	}
}
