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
	"github.com/k0smotron/k0smotron/bootstrap/internal/controller"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// reportFailure creates a failure report for the Machine as the holder of a token.
func (w *world) reportFailure(tokenID, problem string) {
	w.t.Helper()
	w.clock.Step(time.Second)
	require.NoError(w.t, w.workload.Create(w.t.Context(), &certificatesv1.CertificateSigningRequest{
		ObjectMeta: metav1.ObjectMeta{
			GenerateName: "report-", CreationTimestamp: metav1.Time{Time: w.clock.Now()},
			Labels:      map[string]string{contract.MachineNameLabel: name},
			Annotations: map[string]string{bootstrapdata.ErrorAnnotation: problem},
		},
		Spec: certificatesv1.CertificateSigningRequestSpec{Username: "system:bootstrap:" + tokenID},
	}))
	w.settle()
}

func TestReconcile_IgnoresReportsFromOtherTokens(t *testing.T) {
	t.Parallel()
	forged := strings.Repeat("x", 40<<10)
	w := newWorkers(t)
	w.ready()
	w.settle()
	w.reportFailure("other1", forged)
	assert.True(t, w.isReady())

	w.reportFailure(w.joinToken().Token.ID, "genuine")
	w.reportFailure("other1", forged)
	assert.Equal(t, "False BootstrapFailed: the machine reports: genuine", w.condition(bootstrapv1.ReadyCondition))

	first := newControllers(t)
	first.first()
	first.settle()
	first.reportFailure("", forged)
	assert.True(t, first.isReady(), "the first controller has no token")
}

func TestReconcile_SanitizesReports(t *testing.T) {
	t.Parallel()
	hostile := "a\x1b\n\u202eb" + strings.Repeat("x", 40<<10)
	want := " reports: a   b" + strings.Repeat("x", 595)
	w := newWorkers(t)
	w.ready()
	w.settle()
	w.reportFailure(w.joinToken().Token.ID, hostile)
	assert.Equal(t, "False BootstrapFailed: the machine"+want, w.condition(bootstrapv1.ReadyCondition))

	require.NoError(t, w.workload.Create(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{
		Name: "node-1", Labels: map[string]string{contract.MachineNameLabel: name},
		Annotations: map[string]string{bootstrapdata.ErrorAnnotation: hostile},
	}}))
	w.settle()
	assert.Equal(t, "False BootstrapFailed: unverified Node node-1"+want, w.condition(bootstrapv1.ReadyCondition))

	w.changeMachine(name, hasNode)
	w.settle()
	assert.Equal(t, "False BootstrapFailed: the machine"+want, w.condition(bootstrapv1.ReadyCondition))
}

func TestReconcile_ReportsJoinTimeout(t *testing.T) {
	t.Parallel()
	for testName, test := range map[string]struct {
		kind   controller.Kind
		setUp  func(*world)
		advice string
		tokens int
	}{
		"Worker":            {controller.Worker, func(w *world) { w.ready() }, "k0smotron-bootstrap.log", 1},
		"JoiningController": {controller.Controller, func(w *world) { w.joining() }, "k0smotron-bootstrap.log", 1},
		"FirstControllerWithoutAPI": {controller.Controller, func(w *world) {
			w.first()
			w.clusters.connected = nil
		}, "k0smotron-bootstrap.log", 0},
		"NodeWithoutProviderID": {controller.Worker, func(w *world) {
			w.ready()
			require.NoError(w.t, w.workload.Create(w.t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{
				Name: "node-1", Labels: map[string]string{contract.MachineNameLabel: name},
			}}))
		}, "Node node-1 exists", 1},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, test.kind)
			test.setUp(w)
			w.settle()
			// The API server does not use the fake clock, so derive the timeout from the age of the Secret.
			w.reconciler.JoinTimeout = w.clock.Since(w.secret(name).CreationTimestamp.Time) + time.Second
			assert.Equal(t, time.Second, w.settle(), "requeue at the deadline")
			assert.True(t, w.isReady())

			w.clock.Step(time.Second)
			w.settle()
			for _, condition := range []string{joinableCondition, bootstrapv1.ReadyCondition} {
				assert.Contains(t, w.condition(condition), "False JoinTimeout: Machine "+name+" has not joined within ")
				assert.Contains(t, w.condition(condition), test.advice)
			}
			assert.Len(t, w.tokens(), test.tokens, "the machine can still join")

			w.clusters.connected = w.workload
			w.changeMachine(name, hasNode)
			assert.Zero(t, w.settle())
			assert.True(t, w.isReady())
		})
	}
}
