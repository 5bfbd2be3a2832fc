// SPDX-License-Identifier: Apache-2.0

package etcddb_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/k0smotron/k0smotron/shared/etcddb"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestUsage(t *testing.T) {
	t.Parallel()
	const mebibyte = 1 << 20
	cases := map[string]struct {
		file, inUse, quota       int64
		fragmented, hasFreeSpace bool
		full                     int
	}{
		"New":               {file: 1, inUse: 1, quota: 2048, hasFreeSpace: true},
		"SmallAndFree":      {file: 90, inUse: 9, quota: 2048, hasFreeSpace: true},
		"HalfFree":          {file: 900, inUse: 400, quota: 2048, fragmented: true, hasFreeSpace: true},
		"NotHalfFree":       {file: 900, inUse: 500, quota: 2048, hasFreeSpace: true},
		"FileNearsTheQuota": {file: 1700, inUse: 1400, quota: 2048, fragmented: true, hasFreeSpace: true},
		"DataNearsTheQuota": {file: 1800, inUse: 1750, quota: 2048, hasFreeSpace: true, full: 80},
		"FullOfFreePages":   {file: 2050, inUse: 200, quota: 2048, fragmented: true},
		"FullOfData":        {file: 2050, inUse: 2040, quota: 2048, full: 90},
		"LargerQuota":       {file: 2050, inUse: 2040, quota: 4096, hasFreeSpace: true},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			usage := etcddb.Usage{File: tc.file * mebibyte, InUse: tc.inUse * mebibyte, Quota: tc.quota * mebibyte}
			assert.Equal(t, tc.fragmented, usage.Fragmented())
			assert.Equal(t, tc.hasFreeSpace, usage.HasFreeSpace())
			assert.Equal(t, tc.full, usage.FullPercent(0))
			if usage.Fragmented() {
				usage.File = usage.InUse
				assert.False(t, usage.Fragmented(), "one defragmentation must be enough")
				assert.True(t, usage.HasFreeSpace())
			}
		})
	}
}

func TestFullPercent_DoesNotFlap(t *testing.T) {
	t.Parallel()
	full := 0
	for _, step := range []struct {
		inUse int64
		want  int
	}{{79, 0}, {80, 80}, {79, 80}, {76, 80}, {80, 80}, {90, 90}, {86, 90}, {84, 80}, {74, 0}, {79, 0}, {95, 90}, {10, 0}} {
		full = etcddb.Usage{InUse: step.inUse, Quota: 100}.FullPercent(full)
		assert.Equal(t, step.want, full, "%d %%", step.inUse)
	}
}

func TestMaintenance_Format(t *testing.T) {
	t.Parallel()
	testenv.GoldenRecord(t, etcddb.MaintenanceFormat(), etcddb.Maintenance{
		Usage: etcddb.Usage{File: 2, InUse: 1, Quota: 3}, Defragmented: []string{"a"}, Problem: "b is unreachable",
		Alarm: etcddb.AlarmNoSpace,
	})
}
