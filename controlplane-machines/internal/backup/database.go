// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/etcddb"
)

// WithDatabase adds the last measurement of the database to the health of the etcd members.
func (s *Source) WithDatabase(members conditions.Result) conditions.Result {
	unhealthy := func(message string) conditions.Result {
		return conditions.False(controlplanev1.NotHealthyReason, strings.TrimSpace(message+"\n"+members.Message))
	}
	switch database := s.Catalog.Database; {
	case database.Alarm == etcddb.AlarmCorrupt:
		return unhealthy("etcd has detected data corruption and rejects all requests; restore a snapshot with a K0sRestore")
	case database.Alarm == etcddb.AlarmNoSpace:
		return unhealthy("The etcd database is full and rejects all writes except deletions; delete objects in the " +
			"workload cluster. The next check then clears the alarm")
	case database.FullPercent > 0 && members.Status == metav1.ConditionTrue:
		return conditions.True(controlplanev1.NearlyFullReason, fmt.Sprintf("The etcd database is more than %d%% full and "+
			"will reject writes at 100%%; delete objects in the workload cluster, or raise quota-backend-bytes in "+
			"spec.k0sConfigSpec.k0s.spec.storage.etcd.extraArgs", database.FullPercent))
	}
	return members
}
