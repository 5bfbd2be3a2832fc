// SPDX-License-Identifier: Apache-2.0

package bootstrapdata

import (
	"slices"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// workerUnit is the systemd unit that `k0s install worker` makes.
const workerUnit = "k0sworker.service"

// Worker is what is known about a worker before its machine exists.
type Worker struct {
	// MachineName is the name of the Machine; empty for the machines of a MachinePool, which share their data.
	MachineName string
	// Version is the k0s release; zero only when k0s is part of the machine image.
	Version k0sversion.Version
	// Spec is the user's wish. What it refers to is in Inputs.
	Spec bootstrapv1.K0sWorkerConfigSpec
	// Inputs are what Spec refers to.
	Inputs
	// Join is how the control plane is joined.
	Join contract.JoinInfo
	// JoinToken is the encoded token.
	JoinToken string
}

// BuildWorker says what makes the machine a worker. Errors name the field of
// the config that has to change.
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

// workerParameters are what the script has to know, one name=value per line.
func workerParameters(w Worker) []string {
	return slices.Concat(
		[]string{
			"machine=" + contract.MachineNameValue(w.MachineName),
			"unit=" + workerUnit,
			"joined_file=" + kubeletConfig(w.Spec.Args),
			"kubelet_conf=" + kubeletConfig(w.Spec.Args),
			"token_file=" + tokenPath(w.Spec.InstallSpec),
		},
		machineParameters(w.Spec.InstallSpec, w.Inputs, dataDir(w.Spec.Args)),
		downloadParameters(w.Spec.InstallSpec, w.Version),
	)
}

// joinFiles are the files the control plane asks of everyone who joins.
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
