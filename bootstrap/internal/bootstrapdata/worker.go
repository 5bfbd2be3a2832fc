// SPDX-License-Identifier: Apache-2.0

package bootstrapdata

import (
	"slices"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// workerUnit is the systemd unit that `k0s install worker` creates.
const workerUnit = "k0sworker.service"

// Worker is the input of BuildWorker.
type Worker struct {
	// MachineName is the name of the Machine. It is empty for a MachinePool, whose instances share their bootstrap data.
	MachineName string
	// Version is the k0s release. It may be zero only if k0s is preinstalled.
	Version k0sversion.Version
	// Spec is the spec of the K0sWorkerConfig.
	Spec bootstrapv1.K0sWorkerConfigSpec
	// Inputs contains the content that Spec references.
	Inputs
	// Join is the join information that the control plane provider publishes.
	Join contract.JoinInfo
	// JoinToken is the encoded token.
	JoinToken string
}

// BuildWorker returns the bootstrap data of a worker. Errors describe the invalid part of the spec.
func BuildWorker(w Worker) (Data, error) {
	parameters, err := lineFile("parameters", workerParameters(w))
	if err != nil {
		return Data{}, err
	}
	arguments, err := lineFile("k0s-arguments", workerArguments(w))
	if err != nil {
		return Data{}, err
	}
	files := slices.Concat(
		machineFiles(w.Spec.InstallSpec, w.Inputs, w.Version),
		[]File{
			parameters, arguments,
			{Path: tokenPath(w.Spec.InstallSpec), Content: []byte(w.JoinToken + "\n"), Permissions: secretMode},
		},
		nodeAddressFiles(w.Spec.InstallSpec),
		commandFiles("pre-k0s", slices.Concat(w.Join.Commands, w.Spec.PreK0sCommands)),
		commandFiles("post-k0s", w.Spec.PostK0sCommands),
		joinFiles(w.Join),
	)
	data := buildData(files, w.Spec.InstallSpec, w.Inputs, dataDir(w.Spec.Args))
	return data, checkPaths(data.Files)
}

// workerParameters returns the name=value parameters for bootstrap.sh.
func workerParameters(w Worker) []string {
	return slices.Concat(
		[]string{
			"machine=" + contract.MachineNameValue(w.MachineName),
			"unit=" + workerUnit,
			"release=" + w.Version.Release(),
			"joined_file=" + kubeletConfig(w.Spec.Args),
			"kubelet_conf=" + kubeletConfig(w.Spec.Args),
			"token_file=" + tokenPath(w.Spec.InstallSpec),
		},
		machineParameters(w.Spec.InstallSpec, w.Inputs, dataDir(w.Spec.Args)),
		downloadParameters(w.Spec.InstallSpec, w.Version),
	)
}

// joinFiles returns the files that the control plane provider requires on every worker.
func joinFiles(join contract.JoinInfo) []File {
	files := make([]File, 0, len(join.Files))
	for _, file := range join.Files {
		permissions := file.Permissions
		if permissions == "" {
			permissions = secretMode
		}
		files = append(files, File{Path: file.Path, Content: []byte(file.Content), Permissions: permissions})
	}
	return files
}
