// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
)

func monitoringWarnings(spec *controlplanev1.MonitoringSpec) admission.Warnings {
	const advice = " has no effect: the provider's own sidecar serves the metrics; remove the field"
	var warnings admission.Warnings
	if spec != nil && spec.PrometheusImage != nil {
		warnings = append(warnings, "spec.monitoring.prometheusImage"+advice)
	}
	if spec != nil && spec.ProxyImage != nil {
		warnings = append(warnings, "spec.monitoring.proxyImage"+advice)
	}
	return warnings
}
