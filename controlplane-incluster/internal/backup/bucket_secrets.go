// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"slices"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/runs"
)

// BucketSecretNames returns the Secrets that the Job of a pending restore or move mounts.
func BucketSecretNames(s *state.State) []string {
	var names []string
	if r := RequestedRestore(s); r != nil {
		names = append(names, r.From.Bucket.SecretName, historyLocation(s).Bucket.SecretName)
	}
	if s.IsMoveSource() && !s.ReadyToMove() {
		names = append(names, s.ControlPlane.Spec.Backup.Bucket.SecretName)
	}
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" })
}

// bucketSecretsProblem explains why the Job of a restore or move must not start, or returns "".
func bucketSecretsProblem(s *state.State) string {
	for _, name := range BucketSecretNames(s) {
		if problem := runs.SecretProblem(name, s.Backup.BucketSecrets[name], s.Provider.AllowUnsafePatches); problem != "" {
			return problem
		}
	}
	return ""
}
