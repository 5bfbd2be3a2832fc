// SPDX-License-Identifier: Apache-2.0

package inplace

import (
	"testing"

	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestRecord_Golden(t *testing.T) {
	t.Parallel()
	testenv.GoldenRecord(t, updateFormat, updateRecord{
		Progress: autopilot.Progress{
			ID: "k0smotron-1", Target: "0a1b", Stage: autopilot.Restart, Since: testenv.Now,
			Failures: 1, Failure: "the download failed", RetryAt: testenv.Now,
		},
		Revision: "123/v1.36.3", Phase: aborting, Diverged: true, Overdue: true, DownloadFailed: true, Message: "installing",
	})
}
