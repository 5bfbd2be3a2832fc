// SPDX-License-Identifier: Apache-2.0

package runs

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/etcddb"
	"github.com/k0smotron/k0smotron/shared/limits"
)

const (
	eventEtcdDefragmented      = "EtcdDefragmented"
	eventEtcdMaintenanceFailed = "EtcdMaintenanceFailed"
)

// recordMaintenance stores the result of the pod's maintenance step, once per run.
func (d *decider) recordMaintenance(pod *corev1.Pod) {
	database := &d.Catalog.Database
	for _, status := range pod.Status.InitContainerStatuses {
		exit := status.State.Terminated
		if status.Name != steps.ContainerMaintain || exit == nil || exit.ExitCode != 0 || database.Run == d.Catalog.Run.ID {
			continue
		}
		result, err := etcddb.MaintenanceFormat().Decode(exit.Message)
		if err != nil {
			result.Problem = err.Error()
		}
		database.Update(d.Catalog.Run.ID, result)
		if len(result.Defragmented) > 0 {
			d.notef(eventEtcdDefragmented, "Defragmented etcd on %s to release unused space",
				limits.Line(strings.Join(result.Defragmented, ", ")))
		}
		if result.Problem != "" {
			d.warn(eventEtcdMaintenanceFailed, "Cannot maintain etcd: "+limits.Line(result.Problem))
		}
	}
}
