// SPDX-License-Identifier: Apache-2.0

package runner

import (
	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
	"github.com/k0smotron/k0smotron/shared/etcddb"
	"github.com/k0smotron/k0smotron/shared/metrics"
)

// Export adds the metrics of a cluster's snapshots and database.
func Export(scrape metrics.Scrape, status backupv1.BackupStatus, usage etcddb.Usage) {
	scrape.Timestamp(metrics.LastVerified, status.LastVerified.Time.Time)
	if last := status.LastSnapshot; last.Name != "" {
		scrape.Timestamp(metrics.LastSnapshot, last.Time.Time)
		scrape.Gauge(metrics.LastSnapshotSize, last.Size.AsApproximateFloat64())
	}
	if usage.Quota > 0 {
		scrape.Gauge(metrics.DatabaseUsed, float64(usage.InUse))
		scrape.Gauge(metrics.DatabaseSize, float64(usage.File))
		scrape.Gauge(metrics.DatabaseQuota, float64(usage.Quota))
	}
}
