// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/record"
)

func TestReconcile_ReportsNewerRecords(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	machine := &f.machines()[0]
	f.change(func(c *controlplanev1.K0sControlPlane) { c.Spec.Replicas = new(int32(5)) })
	for key, object := range map[string]client.Object{
		records.Machine.Key: machine, records.InPlace.Key: machine,
		records.ControlPlane.Key: f.controlPlane.DeepCopy(), clusterconfig.Record.Key: f.controlPlane.DeepCopy(),
	} {
		stored := object.GetAnnotations()[key]
		env.Change(t, object, func() { object.GetAnnotations()[key] = `{"v":2}` })
		for range 3 {
			f.reconcile()
		}
		available := f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionFalse)
		assert.Equal(t, record.UnreadableReason, available.Reason)
		assert.Contains(t, available.Message, key)
		assert.Len(t, f.names(), 1)
		env.Change(t, object, func() { object.GetAnnotations()[key] = stored })
	}
}

func TestReconcile_RepairsMalformedConfigRecord(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	key := clusterconfig.Record.Key
	stored := f.controlPlane.Annotations[key]
	f.change(func(c *controlplanev1.K0sControlPlane) { c.Annotations[key] = "{" })
	f.steps(40) // Longer than the maintenance interval.
	assert.Equal(t, stored, f.controlPlane.Annotations[key])
}

// staleSecret returns an outdated copy of one Secret.
type staleSecret struct {
	client.Reader

	secret *corev1.Secret
}

func (c staleSecret) Get(
	ctx context.Context,
	key client.ObjectKey,
	into client.Object,
	options ...client.GetOption,
) error {
	if secret, ok := into.(*corev1.Secret); ok && key.Name == c.secret.Name {
		c.secret.DeepCopyInto(secret)
		return nil
	}
	return c.Reader.Get(ctx, key, into, options...)
}

func TestReconcile_DoesNotRenewKubeconfigTwiceWithStaleCache(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	outdated := get(f, "tiger-kubeconfig", &corev1.Secret{})
	f.clock.Step(280 * 24 * time.Hour)
	renewed := get(f.settled(), outdated.Name, &corev1.Secret{})
	assert.NotEqual(t, outdated.Data, renewed.Data)
	f.reconciler.Client = staleSecret{f.reconciler.Client, outdated}
	f.steps(3)
	assert.Equal(t, renewed.Data, get(f, outdated.Name, &corev1.Secret{}).Data)
}
