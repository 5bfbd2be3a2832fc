// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/states"
)

const (
	available     = controlplanev1.AvailableCondition
	certificates  = controlplanev1.CertificatesAvailableCondition
	configuration = controlplanev1.ConfigurationAppliedCondition
	rollingOut    = controlplanev1.RollingOutCondition

	conflictingSpec = "k0sConfig: {spec: {api: {externalAddress: elsewhere.example.org}}}"
)

// rollout contains the writes that start a rollout of k0s.
var rollout = []string{"create Secret tiger-k0s-*", "update Deployment tiger-controlplane"}

func podSpec(s *states.Snapshot) corev1.PodSpec { return s.K0s.Deployment.Spec.Template.Spec }

func revision(s *states.Snapshot) *corev1.Secret { return s.Secret(desired.RevisionName(podSpec(s))) }
