// SPDX-License-Identifier: Apache-2.0

// Package termination reports why one of the provider's containers exits.
package termination

import (
	"fmt"
	"os"
)

// Report prints err and makes it the termination message, from which conditions quote it. The log is not sufficient,
// because an admission controller may have changed the container's terminationMessagePolicy.
func Report(err error) {
	fmt.Fprintln(os.Stderr, "Error:", err)
	// The file exists only in a pod.
	if file, openErr := os.OpenFile("/dev/termination-log", os.O_WRONLY|os.O_TRUNC, 0); openErr == nil {
		_, _ = fmt.Fprintln(file, "Error:", err)
		_ = file.Close()
	}
}
