// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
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
		if problem := secretProblem(s, name, s.Backup.BucketSecrets[name]); problem != "" {
			return problem
		}
	}
	return ""
}

// secretProblem explains why no Job may mount a bucket Secret, or returns "". secret is nil if it does not exist.
func secretProblem(s *state.State, name string, secret *corev1.Secret) string {
	switch {
	case secret == nil:
		return "Secret " + name + " does not exist; create it with the credentials and the key of any existing snapshots"
	case secret.Type == corev1.SecretTypeServiceAccountToken && !s.Provider.AllowUnsafePatches:
		return "Secret " + name + " contains a ServiceAccount token; set bucket.secretName to another Secret"
	}
	return ""
}
