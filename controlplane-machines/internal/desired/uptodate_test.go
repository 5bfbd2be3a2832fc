// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
)

var now = time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)

func TestOutdatedReasons(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		change func(*desired.Params, *machineObjects)
		want   []string
	}{
		"UpToDate": {change: func(*desired.Params, *machineObjects) {}},
		"Version": {
			change: func(p *desired.Params, _ *machineObjects) { p.ControlPlane.Spec.Version = "v1.36.3+k0s.3" },
			want:   []string{"version is v1.36.3+k0s.2, desired v1.36.3+k0s.3"},
		},
		"EquivalentVersion": {
			change: func(p *desired.Params, l *machineObjects) {
				p.ControlPlane.Spec.Version, l.Machine.Spec.Version = "v1.36.3", "v1.36.3+k0s.0"
			},
		},
		"VersionOfImageTag": {
			change: func(p *desired.Params, _ *machineObjects) { p.ControlPlane.Spec.Version = "v1.36.3-k0s.2" },
		},
		"VersionMissing": {
			change: func(_ *desired.Params, l *machineObjects) { l.Machine.Spec.Version = "" },
			want:   []string{"version is , desired v1.36.3+k0s.2"},
		},
		"EqualInvalidVersions": {
			change: func(p *desired.Params, l *machineObjects) {
				p.ControlPlane.Spec.Version, l.Machine.Spec.Version = "vlatest", "vlatest"
			},
		},
		"Template": {
			change: func(p *desired.Params, _ *machineObjects) {
				p.ControlPlane.Spec.MachineTemplate.Spec.InfrastructureRef.Name = "newer"
			},
			want: []string{"infrastructure template is TestMachineTemplate.infrastructure.cluster.x-k8s.io new, desired " +
				"TestMachineTemplate.infrastructure.cluster.x-k8s.io newer"},
		},
		"TemplateKind": {
			change: func(p *desired.Params, _ *machineObjects) {
				p.ControlPlane.Spec.MachineTemplate.Spec.InfrastructureRef.Kind = "OtherMachineTemplate"
			},
			want: []string{"infrastructure template is TestMachineTemplate.infrastructure.cluster.x-k8s.io new, desired " +
				"OtherMachineTemplate.infrastructure.cluster.x-k8s.io new"},
		},
		"CreatedBeforeRolloutAfter": {
			change: func(p *desired.Params, l *machineObjects) {
				p.ControlPlane.Spec.Rollout.After = metav1.NewTime(now)
				l.Machine.CreationTimestamp = metav1.NewTime(now.Add(-time.Second))
			},
			want: []string{"created before spec.rollout.after (2026-06-01T12:00:00Z)"},
		},
		"RolloutAfterInFuture": {
			change: func(p *desired.Params, l *machineObjects) {
				p.ControlPlane.Spec.Rollout.After = metav1.NewTime(now.Add(time.Second))
				l.Machine.CreationTimestamp = metav1.NewTime(now.Add(-time.Hour))
			},
		},
		"CreatedAtRolloutAfter": {
			change: func(p *desired.Params, l *machineObjects) {
				p.ControlPlane.Spec.Rollout.After = metav1.NewTime(now.Add(-time.Hour))
				l.Machine.CreationTimestamp = metav1.NewTime(now.Add(-time.Hour))
			},
		},
		"CertificatesExpire": {
			change: func(p *desired.Params, l *machineObjects) {
				p.ControlPlane.Spec.Rollout.Before.CertificatesExpiryDays = 30
				l.Machine.CreationTimestamp = metav1.NewTime(now.AddDate(0, 0, -336))
			},
			want: []string{"certificates expire on 2026-06-30"},
		},
		"CertificatesStillValid": {
			change: func(p *desired.Params, l *machineObjects) {
				p.ControlPlane.Spec.Rollout.Before.CertificatesExpiryDays = 30
				l.Machine.CreationTimestamp = metav1.NewTime(now.AddDate(0, 0, -334))
			},
		},
		"InfrastructureIsGone": {
			change: func(p *desired.Params, l *machineObjects) {
				p.ControlPlane.Spec.MachineTemplate.Spec.InfrastructureRef.Name = "newer"
				l.Infrastructure = nil
			},
		},
		"Configuration": {
			change: func(p *desired.Params, _ *machineObjects) {
				p.ControlPlane.Spec.K0sConfigSpec.Args = []bootstrapv1.ControllerArg{"--debug"}
			},
			want: []string{"spec.k0sConfigSpec has changed"},
		},
		"ClusterWide": {
			change: func(p *desired.Params, _ *machineObjects) {
				p.ControlPlane.Spec.K0sConfigSpec.K0s.Raw = []byte(`{"spec":{"telemetry":{"enabled":false}}}`)
			},
		},
		"InPlace": {
			change: func(p *desired.Params, _ *machineObjects) {
				p.ControlPlane.Spec.MachineTemplate.ObjectMeta.Labels = map[string]string{"a": "b"}
				p.ControlPlane.Spec.MachineTemplate.Spec.Deletion.NodeDrainTimeoutSeconds = new(int32(5))
				p.ControlPlane.Spec.MachineNaming.Template = "{{ .random }}"
				p.ControlPlane.Spec.Replicas = new(int32(3))
				p.ControlPlane.Spec.UpdateStrategy = controlplanev1.UpdateStrategyRecreateDeleteFirst
			},
		},
		"Everything": {
			change: func(p *desired.Params, _ *machineObjects) {
				p.ControlPlane.Spec.Version = "v1.37.0"
				p.ControlPlane.Spec.MachineTemplate.Spec.InfrastructureRef.Name = "newer"
				p.ControlPlane.Spec.K0sConfigSpec.PreK0sCommands = []string{"a"}
			},
			want: []string{
				"version is v1.36.3+k0s.2, desired v1.37.0",
				"infrastructure template is TestMachineTemplate.infrastructure.cluster.x-k8s.io new, desired " +
					"TestMachineTemplate.infrastructure.cluster.x-k8s.io newer",
				"spec.k0sConfigSpec has changed",
			},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, live := upToDateMachine(t)
			tc.change(&p, &live)
			reasons, err := desired.Compare(p, now, desired.SpecDigest{}).OutdatedReasons(live.Machine, live.Infrastructure)
			require.NoError(t, err)
			assert.Equal(t, tc.want, reasons)
		})
	}
	p, live := upToDateMachine(t)
	p.ControlPlane.Spec.K0sConfigSpec.K0s.Raw = []byte("{")
	_, err := desired.Compare(p, now, desired.SpecDigest{}).OutdatedReasons(live.Machine, live.Infrastructure)
	require.ErrorContains(t, err, "spec.k0sConfigSpec.k0s")
}
