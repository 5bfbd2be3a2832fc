// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
)

// attempts returns the attempts to take the final snapshot of a move, oldest first.
func attempts(s *state.State) []steps.Attempt {
	var all []steps.Attempt
	for _, pod := range s.Backup.Pods {
		if s.K0s.Deployment != nil && steps.JobOf(&pod).Name == MoveJobName(s) {
			all = append(all, steps.AttemptOf(&pod))
		}
	}
	return all
}

// lastFailure returns a message suffix for the failure of the latest attempt, or "".
func lastFailure(s *state.State) string {
	if problem := steps.StartProblem(s.Backup.MoveJob, s.Backup.JobWarning); problem != "" {
		return ": " + problem
	}
	if all := attempts(s); len(all) > 0 && all[len(all)-1].Failure != "" {
		return ": " + all[len(all)-1].Failure
	}
	return ""
}
