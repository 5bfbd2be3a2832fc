// SPDX-License-Identifier: Apache-2.0

package bootstrapdata

import (
	_ "embed"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/backup/staged"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// Unit is the systemd unit that runs bootstrap.sh on every boot.
const Unit = "k0smotron-bootstrap.service"

//go:embed machine/bootstrap.sh
var source []byte

// script is bootstrap.sh without comments, because clouds limit the size of user data.
var script = StripComments(source) //nolint:gochecknoglobals // Computed once.

var commentLine = regexp.MustCompile(`(?m)^ *#( .*)?\n`)

// StripComments removes the comment lines of an embedded shell script.
func StripComments(text []byte) []byte { return commentLine.ReplaceAll(text, nil) }

//go:embed machine/k0smotron-bootstrap.service
var unit []byte

// File is a file on the machine.
type File struct {
	// Path is absolute.
	Path string
	// Content is written unmodified.
	Content []byte
	// Permissions are octal, such as 0600.
	Permissions string
	// Owner is user or user:group; empty for root.
	Owner string
	// Append specifies that Content is appended to an existing file.
	Append bool
	// Gzipped specifies that Content is compressed and that the machine decompresses it.
	Gzipped bool
	// Generated distinguishes k0smotron's files from the user's. Generated files are removed when a host is reused.
	Generated bool
}

// Data is the format-independent bootstrap data. A machine applies System, writes Files, then enables and starts Unit.
type Data struct {
	// Files are written in order.
	Files []File
	// DataDir is the k0s data directory.
	DataDir string
	// System contains the settings that cloud-init or Ignition applies: users, NTP, disks and boot commands. Password
	// hashes are already resolved.
	System bootstrapv1.SystemSpec
	// UserData is the custom user data, in the format of the machine's provisioner.
	UserData []byte
}

// Inputs contains the content that a spec references in Secrets and ConfigMaps.
type Inputs struct {
	// Files is spec.files with resolved and decoded content.
	Files []File
	// Users is spec.users with resolved password hashes.
	Users []bootstrapv1.User
	// CABundle contains PEM-encoded CA certificates.
	CABundle []byte
	// UserData is the content of spec.provisioner.customUserDataRef.
	UserData []byte
	// DataSource is the content of spec.kineDataSourceSecret, or empty if that field is unset.
	DataSource string
	// Snapshot is set for a controller with the role Restoring.
	Snapshot staged.Download
	// EncryptionConfig is the file for spec.secretsEncryption, or empty if that field is unset.
	EncryptionConfig []byte
}

// buildData combines the generated files with the user's files and system settings.
func buildData(files []File, install bootstrapv1.InstallSpec, inputs Inputs, directory string) Data {
	system := install.SystemSpec
	system.Users = inputs.Users
	return Data{
		Files:    slices.Concat(generated(files...), inputs.Files),
		DataDir:  directory,
		System:   system,
		UserData: inputs.UserData,
	}
}

func generated(files ...File) []File {
	marked := slices.Clone(files)
	for i := range marked {
		marked[i].Generated = true
	}
	return marked
}

// CustomScriptFiles returns the files that run a script from custom user data once, before preK0sCommands.
// As in cloud-init, a failure of the script does not stop the machine from joining.
func CustomScriptFiles(text string) []File {
	const (
		name    = configDir + "/custom-user-data"
		command = name + ` || echo "custom user data exited with status $?"` + "\n"
	)
	return generated(
		File{Path: name, Content: []byte(text), Permissions: executableMode},
		File{Path: configDir + "/pre-k0s/000.sh", Content: []byte(command), Permissions: executableMode},
	)
}

// machineFiles returns the files common to workers and controllers.
func machineFiles(install bootstrapv1.InstallSpec, inputs Inputs, version k0sversion.Version) []File {
	files := []File{
		{Path: Script, Content: script, Permissions: executableMode},
		{Path: unitDir + "/" + Unit, Content: unit, Permissions: publicMode},
	}
	if len(install.ImageBundles) > 0 {
		files = append(files, bundleFile(install.ImageBundles, version))
	}
	if len(inputs.CABundle) > 0 {
		files = append(files, File{Path: caBundlePath, Content: inputs.CABundle, Permissions: publicMode})
	}
	return files
}

// machineParameters returns the parameters common to workers and controllers. data is the k0s data directory.
func machineParameters(install bootstrapv1.InstallSpec, inputs Inputs, data string) []string {
	parameters := []string{
		"binary=" + install.BinaryPath(),
		"state_dir=" + stateDir,
		"marker=" + markerPath,
		"sentinel=" + sentinelPath,
		"log=" + logPath,
		"console=/dev/console",
	}
	if len(install.ImageBundles) > 0 {
		parameters = append(parameters, "images_dir="+data+"/images")
	}
	if len(inputs.CABundle) > 0 {
		parameters = append(parameters, trustStoreParameters()...)
	}
	return append(parameters, proxyVariables(install.Proxy)...)
}

// commandFiles returns one script per command, numbered in execution order.
func commandFiles(directory string, commands []string) []File {
	files := make([]File, 0, len(commands))
	for i, command := range commands {
		files = append(files, File{
			Path:        fmt.Sprintf("%s/%s/%03d.sh", configDir, directory, i+1),
			Content:     []byte(strings.TrimSuffix(command, "\n") + "\n"),
			Permissions: executableMode,
		})
	}
	return files
}

// lineFile returns an input file for bootstrap.sh with one item per line.
func lineFile(name string, lines []string) (File, error) {
	for _, line := range lines {
		if strings.ContainsAny(line, "\r\n\x00") {
			return File{}, fmt.Errorf("%q must not contain line breaks", line)
		}
	}
	return File{
		Path:        configDir + "/" + name,
		Content:     []byte(strings.Join(lines, "\n") + "\n"),
		Permissions: secretMode,
	}, nil
}

// checkPaths rejects duplicate paths, and files at the path of a required directory. Such a file could not be written
// and would block all later files.
func checkPaths(files []File) error {
	seen, children := map[string]bool{}, directories(files)
	for _, file := range files {
		if seen[file.Path] {
			return fmt.Errorf(
				"spec.files: %s is already written by k0smotron or the control plane provider; choose another path",
				file.Path,
			)
		}
		if child, isDirectory := children[file.Path]; isDirectory {
			return fmt.Errorf(
				"spec.files: %s cannot be a file because it is a parent directory of %s; choose another path", file.Path, child,
			)
		}
		seen[file.Path] = true
	}
	return nil
}

// directories maps each required directory to one of the paths under it.
func directories(files []File) map[string]string {
	children := map[string]string{}
	add := func(name string) {
		for directory := path.Dir(name); directory != "/"; directory = path.Dir(directory) {
			children[directory] = name
		}
	}
	for _, name := range []string{stateDir, markerPath, sentinelPath, permitPath, logPath} {
		add(name)
	}
	for _, file := range files {
		add(file.Path)
	}
	return children
}
