// SPDX-License-Identifier: Apache-2.0

package bootstrapdata

import (
	"fmt"
	"slices"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// controllerUnit is the systemd unit that `k0s install controller` makes.
const controllerUnit = "k0scontroller.service"

// Controller is what is known about a controller before its machine exists.
type Controller struct {
	// MachineName is the name of the Machine. The etcd member and the controller
	// itself are named after it.
	MachineName string
	// Version is the k0s release.
	Version k0sversion.Version
	// Spec is the wish. Its ClusterConfig is in K0s, what it refers to in Inputs.
	Spec bootstrapv1.K0sControllerConfigSpec
	// K0s is the ClusterConfig document of Spec.
	K0s map[string]any
	// Inputs are what Spec refers to.
	Inputs
	// Pairs are the certificates of the cluster; that of etcd's CA is needed only
	// where k0s runs etcd.
	Pairs map[pki.Purpose]pki.Pair
	// JoinToken is the encoded token; empty unless NeedsToken.
	JoinToken string
	// APIServer is the host and port of the cluster's API. A machine with a JoinToken reports there what goes wrong;
	// one that creates the cluster asks there whether it exists.
	APIServer string
}

// NeedsToken tells whether a controller joins with a token: where k0s runs etcd,
// another member has to let it in. Elsewhere the certificates and the state that
// all controllers share are enough, and k0s would not even read a token.
func NeedsToken(role bootstrapv1.ControllerRole, document map[string]any) bool {
	return role == bootstrapv1.ControllerRoleJoining && k0sconfig.ManagesEtcd(document)
}

// BuildController says what makes the machine a controller. Errors name the
// field of the config that has to change.
func BuildController(c Controller) (Data, error) {
	if c.DataSource != "" {
		c.K0s = k0sconfig.WithDataSource(c.K0s, c.DataSource)
	}
	config, err := effective(c)
	if err != nil {
		return Data{}, fmt.Errorf("spec.k0s: %w", err)
	}
	if c.Spec.Role != bootstrapv1.ControllerRoleJoining {
		config = config.ForFirstController()
	}
	text, err := config.NodeLocalYAML()
	if err != nil {
		return Data{}, err
	}
	parameters, err := lineFile("parameters", controllerParameters(c))
	if err != nil {
		return Data{}, err
	}
	arguments, err := lineFile("k0s-arguments", controllerArguments(c))
	if err != nil {
		return Data{}, err
	}
	files := slices.Concat(
		machineFiles(c.Spec.InstallSpec, c.Inputs, c.Version),
		// The configuration may hold the credentials of a database.
		[]File{parameters, arguments, {Path: configPath(c.Spec.InstallSpec), Content: text, Permissions: secretMode}},
		tokenFiles(c),
		guardFiles(c),
		nodeAddressFiles(c.Spec.InstallSpec, configPath(c.Spec.InstallSpec)),
		lowPortFiles(config.Ports.API),
		commandFiles("pre-k0s", c.Spec.PreK0sCommands),
		commandFiles("post-k0s", c.Spec.PostK0sCommands),
		pkiFiles(c),
	)
	data := buildData(files, c.Spec.InstallSpec, c.Inputs, dataDir(c.Spec.Args))
	return data, checkPaths(data.Files)
}

// effective is the configuration of k0s on this machine.
func effective(c Controller) (k0sconfig.Config, error) {
	if err := k0sconfig.Joinable(c.K0s); err != nil {
		return k0sconfig.Config{}, err
	}
	facts := k0sconfig.Inputs{Version: c.Version}
	if selectsAddress(c.Spec.InstallSpec) {
		facts.NodeAddress = addressPlaceholder
	}
	if k0sconfig.ManagesEtcd(c.K0s) {
		facts.EtcdMember, facts.EtcdJoins = c.MachineName, c.JoinToken != ""
	}
	return k0sconfig.Effective(c.K0s, facts)
}

// controllerParameters are what the script has to know, one name=value per line.
func controllerParameters(c Controller) []string {
	parameters := []string{
		"machine=" + contract.MachineNameValue(c.MachineName),
		"unit=" + controllerUnit,
		"check_status=yes",
		"pki_dir=" + pkiDir(c),
	}
	if data := dataFile(c); data != "" {
		parameters = append(parameters, "joined_file="+data, "permit="+permitPath, "api_server=https://"+c.APIServer)
	}
	if c.Spec.RunsWorker() {
		parameters = append(parameters, "kubelet_conf="+kubeletConfig(c.Spec.Args))
	}
	if c.JoinToken != "" {
		parameters = append(parameters, "token_file="+tokenPath(c.Spec.InstallSpec))
	}
	return slices.Concat(
		parameters,
		machineParameters(c.Spec.InstallSpec, c.Inputs, dataDir(c.Spec.Args)),
		downloadParameters(c.Spec.InstallSpec, c.Version),
	)
}

// dataFile is there once the machine holds a copy of the state of the cluster;
// empty where the state lies elsewhere.
func dataFile(c Controller) string {
	file := k0sconfig.DataFile(c.K0s)
	if file == "" {
		return ""
	}
	return dataDir(c.Spec.Args) + "/" + file
}

func pkiDir(c Controller) string { return dataDir(c.Spec.Args) + "/pki" }

// pkiFiles are the certificates where k0s looks for them before it makes its
// own.
//
// A controller with a token receives none, because pods may be able to read user data. k0s fetches the cluster, etcd and
// ServiceAccount keys from the join API. It generates its own front-proxy CA, which kube-apiserver adds to the bundle that
// extension API servers trust. The shared front-proxy key would allow its holder to impersonate any user.
func pkiFiles(c Controller) []File {
	if c.JoinToken != "" {
		return nil
	}
	var files []File
	for _, purpose := range pki.Purposes() {
		pair, known := c.Pairs[purpose]
		if !known || purpose == pki.EtcdCA && !k0sconfig.ManagesEtcd(c.K0s) {
			continue
		}
		names := purpose.Files()
		files = append(files,
			File{Path: pkiDir(c) + "/" + names.Cert, Content: pair.Cert, Permissions: publicMode},
			File{Path: pkiDir(c) + "/" + names.Key, Content: pair.Key, Permissions: secretMode},
		)
	}
	return files
}

func tokenFiles(c Controller) []File {
	if c.JoinToken == "" {
		return nil
	}
	return []File{{
		Path: tokenPath(c.Spec.InstallSpec), Content: []byte(c.JoinToken + "\n"), Permissions: secretMode,
	}}
}

// guardFiles keep the unit of k0s from starting without the data that the
// machine once had: it would create another, empty cluster, or join as a second
// member. systemd checks this whoever starts the unit, also at every boot.
func guardFiles(c Controller) []File {
	data := dataFile(c)
	if data == "" {
		return nil
	}
	return []File{{
		Path: unitDir + "/" + controllerUnit + ".d/k0smotron.conf",
		Content: []byte("# SPDX-License-Identifier: Apache-2.0\n#\n" +
			"# Without its data k0s would create an empty cluster, or join a second time. It may\n" +
			"# do that in the boot in which this machine is made a controller, and never again.\n" +
			"[Unit]\n" +
			"AssertPathExists=|" + permitPath + "\n" +
			"AssertPathExists=|" + data + "\n"),
		Permissions: publicMode,
	}}
}

// lowPortFiles let kube-apiserver, which k0s runs as a user of its own, listen on a port that Linux keeps for root.
func lowPortFiles(port int) []File {
	const firstFree = 1024
	if port >= firstFree {
		return nil
	}
	return []File{{
		Path: unitDir + "/" + controllerUnit + ".d/k0smotron-port.conf",
		Content: fmt.Appendf(nil, "# SPDX-License-Identifier: Apache-2.0\n#\n"+
			"# kube-apiserver is not root, and only root may listen on ports below %d.\n"+
			"# Where /proc/sys is read-only, the image of the machine has to set this.\n"+
			"[Service]\n"+
			"ExecStartPre=-/bin/sh -c 'echo %d >/proc/sys/net/ipv4/ip_unprivileged_port_start'\n", firstFree, port),
		Permissions: publicMode,
	}}
}
