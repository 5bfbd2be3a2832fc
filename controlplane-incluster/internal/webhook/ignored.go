// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
)

// ignoredWarnings reports fields of k0sproject's k0smotron that have no effect.
func ignoredWarnings(settings controlplanev1.ControlPlaneSettings) admission.Warnings {
	warnings := monitoringWarnings(settings.Monitoring)
	if settings.Certificates != nil {
		warnings = append(warnings, "spec.certificates has no effect: leaf certificates are valid for one year and are "+
			"renewed automatically; remove the field")
	}
	if sync := settings.RemoteHostCluster.SyncReferencedObjects; sync != nil && !*sync {
		warnings = append(warnings, "spec.remoteHostCluster.syncReferencedObjects has no effect: referenced Secrets and "+
			"ConfigMaps are always copied to the host cluster; remove the field")
	}
	return warnings
}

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
