// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"cmp"

	"k8s.io/apimachinery/pkg/util/validation/field"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/backup/schedule"
)

// validateBackup validates the backup schedule and the ServiceAccounts that access snapshots.
func validateBackup(before, after *controlplanev1.K0smotronControlPlane) field.ErrorList {
	var errs field.ErrorList
	settings, path := after.Spec.Backup, field.NewPath("spec", "backup")
	if settings.Schedule != "" && settings.Schedule != before.Spec.Backup.Schedule {
		if err := schedule.Validate(settings.Schedule); err != nil {
			errs = append(errs, field.Invalid(path.Child("schedule"), settings.Schedule, err.Error()))
		}
	}
	shared := cmp.Or(after.Spec.ServiceAccount, "default")
	const rule = "must differ from spec.serviceAccount, or the k0s pods could access the snapshots; create a separate " +
		"ServiceAccount, or omit the field if no workload identity is needed"
	if settings.ServiceAccount == shared {
		errs = append(errs, field.Invalid(path.Child("serviceAccount"), shared, rule))
	}
	if after.Spec.RestoreFrom.ServiceAccount == shared {
		errs = append(errs, field.Invalid(field.NewPath("spec", "restoreFrom", "serviceAccount"), shared, rule))
	}
	return errs
}
