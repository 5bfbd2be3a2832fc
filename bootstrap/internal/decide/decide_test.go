// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/bootstrap/internal/decide"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestNext_SelectsAction(t *testing.T) {
	t.Parallel()
	deleting := func(s *snapshot) { s.machine.DeletionTimestamp = &metav1.Time{Time: s.Now} }
	for testName, test := range map[string]struct {
		given given
		want  decide.Action
	}{
		"Paused":            {given{worker, func(s *snapshot) { testenv.Paused(s.Cluster.Value) }}, decide.None},
		"NewWorker":         {given{worker}, decide.GenerateToken},
		"TokenRecorded":     {given{worker, hasToken}, decide.WriteData},
		"DefaultProfile":    {given{worker, hasToken, profile("", "default-1.36")}, decide.WriteData},
		"OtherProfile":      {given{worker, hasToken, profile("gpu", "default-1.36", "gpu-1.36")}, decide.WriteData},
		"NewerControlPlane": {given{worker, hasToken, profile("", "default-1.36", "default-1.37")}, decide.WriteData},
		"LargeFileOnAWS":    {given{worker, hasToken, files(50<<10, "/a"), infrastructure("AWSMachine")}, decide.WriteData},
		"Booting":           {given{worker, hasToken, hasData}, decide.RefreshToken},
		"Joined":            {given{worker, hasToken, hasData, joined}, decide.RevokeToken},
		"Deleting":          {given{worker, hasToken, hasData, deleting}, decide.RevokeToken},
		"Revoked":           {given{worker, hasData, joined}, decide.None},
		"ExpiredOffline":    {given{worker, hasToken, hasData, joined, disconnected, hourLater}, decide.None},
		"NoLock":            {given{first, disconnected}, decide.AcquireInitLock},
		"StaleLock":         {given{first, lockedBy("gone", "1")}, decide.DeleteStaleInitLock},
		"OwnLock":           {given{first, lockedBy(name, "machine")}, decide.WriteData},
		"JoiningController": {given{joining}, decide.GenerateToken},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			assert.Equal(t, decide.Decision{Action: test.want}, decide.Next(test.given.build(t)))
		})
	}
}

func TestJoinURL_SelectsJoinTarget(t *testing.T) {
	t.Parallel()
	a, b := peer("tiger-a", "10.0.0.11"), peer("tiger-b", "10.0.0.12")
	unhealthy := peer("tiger-a", "10.0.0.11", health(contract.K0sControllerHealthyCondition, conditions.Unknown))
	deleting, annotated, noAddress := a, b, a
	deleting.DeletionTimestamp = &metav1.Time{Time: testenv.Now}
	deleting.Annotations = map[string]string{contract.LeaveHookAnnotation: ""}
	annotated.Annotations = map[string]string{contract.ControllerAnnotation: `{"v":1,"peerAddress":"192.0.2.12"}`}
	noAddress.Status.Addresses = nil
	for testName, test := range map[string]struct {
		given given
		want  string
	}{
		"Oldest":              {given{joining, peers(a, b)}, "https://10.0.0.11:9443"},
		"SkipsUnhealthy":      {given{joining, peers(unhealthy, b)}, "https://10.0.0.12:9443"},
		"SkipsDeleting":       {given{joining, peers(deleting, b)}, "https://10.0.0.12:9443"},
		"FallsBackToDeleting": {given{joining, peers(deleting)}, "https://10.0.0.11:9443"},
		"IPv6":                {given{joining, peers(peer("tiger-a", "fd00::11"))}, "https://[fd00::11]:9443"},
		"PeerAddress":         {given{joining, peers(deleting, annotated)}, "https://192.0.2.12:9443"},
		"NoAddress":           {given{joining, peers(noAddress)}, "https://10.0.0.10:9443"},
		"CustomPort":          {given{joining, k0s(`{"spec":{"api":{"k0sApiPort":19443}}}`)}, "https://10.0.0.11:19443"},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			s := test.given.build(t)
			assert.Empty(t, decide.Next(s).Blockers)
			assert.Equal(t, test.want, s.JoinURL())
		})
	}
}

func TestNext_ReportsNewerRecord(t *testing.T) {
	t.Parallel()
	newer := func(s *snapshot) {
		s.Secret.Value.Annotations = map[string]string{contract.IssuanceAnnotation: `{"v":2}`}
	}
	d, config := given{worker, hasToken, hasData, newer}.evaluate(t)
	assert.Equal(t, decide.None, d.Action)
	assert.Contains(t, describe(config, "Ready"), "False UnreadableRecord")
}
