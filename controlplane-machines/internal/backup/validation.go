// SPDX-License-Identifier: Apache-2.0

package backup

import (
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
	"github.com/k0smotron/k0smotron/shared/backup/schedule"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// Validate rejects backup settings that cannot work. path is the path of the spec.
func Validate(
	path *field.Path, settings backupv1.BackupSpec, jobs controlplanev1.JobsSpec, config bootstrapv1.K0sConfigSpec,
) field.ErrorList {
	errs := append(jobs.PodMetadata.Validate(path.Child("jobs", "podMetadata")),
		metav1validation.ValidateLabels(jobs.NodeSelector, path.Child("jobs", "nodeSelector"))...)
	if settings.Name() == "" {
		return errs
	}
	path = path.Child("backup")
	if settings.ClaimName != "" {
		errs = append(errs, field.Invalid(path.Child("claimName"), settings.ClaimName,
			"a new controller cannot download a snapshot from a PersistentVolumeClaim; use backup.bucket"))
	}
	if err := schedule.Validate(settings.Schedule); err != nil && settings.Schedule != "" {
		errs = append(errs, field.Invalid(path.Child("schedule"), settings.Schedule, err.Error()))
	}
	if document, err := k0sconfig.Parse(config.K0s.Raw); err == nil && !k0sconfig.ManagesEtcd(document) {
		errs = append(errs, field.Forbidden(path,
			"requires the etcd that k0s manages; back up kine or an external etcd with the tools of that datastore"))
	}
	if !desired.WithWorkerDefault(&config).RunsWorker() {
		errs = append(errs, field.Forbidden(path, "requires controllers that are Nodes, because etcd is reached through the "+
			"kubelet; remove --enable-worker=false and any keepalived virtualServers, "+
			"or run k0s backup on a controller"))
	}
	return errs
}
