// SPDX-License-Identifier: Apache-2.0

package bootstrapdata

import (
	"fmt"
	"slices"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// controllerUnit is the systemd unit that `k0s install controller` creates.
const controllerUnit = "k0scontroller.service"

// Controller is the input of BuildController.
type Controller struct {
	// MachineName is the name of the Machine. It is also used for the etcd member and the k0s ControlNode.
	MachineName string
	// Version is the k0s release.
	Version k0sversion.Version
	// Spec is the spec of the K0sControllerConfig.
	Spec bootstrapv1.K0sControllerConfigSpec
	// K0s is the parsed ClusterConfig from Spec.
	K0s map[string]any
	// Inputs contains the content that Spec references.
	Inputs
	// Pairs are the cluster's certificates and keys. The etcd CA is required only if k0s manages etcd.
	Pairs map[pki.Purpose]pki.Pair
	// JoinToken is the encoded join token. It is empty if NeedsToken is false.
	JoinToken string
	// APIServer is the host and port of the control plane endpoint. A joining controller reports failures to it. The
	// first controller probes it to detect an existing cluster.
	APIServer string
}

// NeedsToken reports whether a controller joins with a token, which is the case only if k0s manages etcd. With an
// external datastore, the shared certificates are sufficient and k0s ignores the token.
func NeedsToken(role bootstrapv1.ControllerRole, document map[string]any) bool {
	return role == bootstrapv1.ControllerRoleJoining && k0sconfig.ManagesEtcd(document)
}

// BuildController returns the bootstrap data of a controller. Errors describe the invalid part of the spec.
func BuildController(c Controller) (Data, error) {
	if c.DataSource != "" {
		c.K0s = k0sconfig.WithDataSource(c.K0s, c.DataSource)
	}
	config, err := effectiveConfig(c)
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
	restore, err := restoreFiles(c)
	if err != nil {
		return Data{}, err
	}
	files := slices.Concat(
		machineFiles(c.Spec.InstallSpec, c.Inputs, c.Version),
		// k0s.yaml may contain database credentials.
		[]File{parameters, arguments, {Path: configPath(c.Spec.InstallSpec), Content: text, Permissions: secretMode}},
		tokenFiles(c),
		guardFiles(c),
		restore,
		nodeAddressFiles(c.Spec.InstallSpec, configPath(c.Spec.InstallSpec)),
		lowPortFiles(config.Ports.API),
		commandFiles("pre-k0s", c.Spec.PreK0sCommands),
		commandFiles("post-k0s", c.Spec.PostK0sCommands),
		pkiFiles(c),
		encryptionFiles(c),
	)
	data := buildData(files, c.Spec.InstallSpec, c.Inputs, dataDir(c.Spec.Args))
	return data, checkPaths(data.Files)
}

// effectiveConfig returns the k0s configuration for this machine.
func effectiveConfig(c Controller) (k0sconfig.Config, error) {
	if err := k0sconfig.Joinable(c.K0s); err != nil {
		return k0sconfig.Config{}, err
	}
	inputs := k0sconfig.Inputs{Version: c.Version}
	for _, file := range encryptionFiles(c) {
		inputs.APIServerExtraArgs = map[string]string{encryption.Flag: file.Path}
	}
	if selectsAddress(c.Spec.InstallSpec) {
		inputs.NodeAddress = addressPlaceholder
	}
	if k0sconfig.ManagesEtcd(c.K0s) {
		inputs.EtcdMember, inputs.EtcdJoins = c.MachineName, c.JoinToken != ""
	}
	return k0sconfig.Effective(c.K0s, inputs)
}

// controllerParameters returns the name=value parameters for bootstrap.sh.
func controllerParameters(c Controller) []string {
	parameters := []string{
		"machine=" + contract.MachineNameValue(c.MachineName),
		"unit=" + controllerUnit,
		"release=" + c.Version.Release(),
		"check_status=yes",
		"pki_dir=" + pkiDir(c),
	}
	if data := dataFile(c); data != "" {
		parameters = append(parameters, "joined_file="+data)
		if c.Spec.Role != bootstrapv1.ControllerRoleRestoring {
			parameters = append(parameters, "permit="+permitPath)
		}
		parameters = append(parameters, "api_server=https://"+c.APIServer)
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

// dataFile returns the path of a file that exists once the machine has etcd data, or "" for an external datastore.
func dataFile(c Controller) string {
	file := k0sconfig.DataFile(c.K0s)
	if file == "" {
		return ""
	}
	return dataDir(c.Spec.Args) + "/" + file
}

func pkiDir(c Controller) string { return dataDir(c.Spec.Args) + "/pki" }

// encryptionFiles returns the keys for Secrets, unless the user has replaced them with their own configuration. The API
// server runs as its own user, with the group of root.
func encryptionFiles(c Controller) []File {
	if len(c.EncryptionConfig) == 0 || k0sconfig.Flags(c.K0s, "api")[encryption.Flag] != "" {
		return nil
	}
	return []File{
		{Path: dataDir(c.Spec.Args) + "/secrets-encryption.yaml", Content: c.EncryptionConfig, Permissions: "0640"},
	}
}

// pkiFiles returns the certificates and keys at the paths that k0s checks before it generates its own.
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

// guardFiles returns a systemd drop-in that prevents k0s from starting after the machine has lost its etcd data. k0s
// would otherwise create an empty cluster or join as a second member. systemd checks the assertions on every start.
func guardFiles(c Controller) []File {
	data := dataFile(c)
	if data == "" {
		return nil
	}
	return []File{{
		Path: unitDir + "/" + controllerUnit + ".d/k0smotron.conf",
		Content: []byte("# SPDX-License-Identifier: Apache-2.0\n#\n" +
			"# Without etcd data, k0s would create an empty cluster or join a second time.\n" +
			"# Starting without data is allowed only during the initial bootstrap.\n" +
			"[Unit]\n" +
			"AssertPathExists=|" + permitPath + "\n" +
			"AssertPathExists=|" + data + "\n"),
		Permissions: publicMode,
	}}
}

// lowPortFiles returns a systemd drop-in that allows kube-apiserver, which does not run as root, to bind a privileged port.
func lowPortFiles(port int) []File {
	const firstUnprivileged = 1024
	if port >= firstUnprivileged {
		return nil
	}
	return []File{{
		Path: unitDir + "/" + controllerUnit + ".d/k0smotron-port.conf",
		Content: fmt.Appendf(nil, "# SPDX-License-Identifier: Apache-2.0\n#\n"+
			"# Allow kube-apiserver, which does not run as root, to bind a port below %d.\n"+
			"# If /proc/sys is read-only, the machine image must set this sysctl.\n"+
			"[Service]\n"+
			"ExecStartPre=-/bin/sh -c 'echo %d >/proc/sys/net/ipv4/ip_unprivileged_port_start'\n", firstUnprivileged, port),
		Permissions: publicMode,
	}}
}
