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
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// Unit is the systemd unit that runs the script at every boot.
const Unit = "k0smotron-bootstrap.service"

//go:embed machine/bootstrap.sh
var source []byte

// script is without its comments: clouds leave little room for user data.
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
	// Content is written as it is.
	Content []byte
	// Permissions are octal, such as 0600.
	Permissions string
	// Owner is user or user:group; empty for root.
	Owner string
	// Append adds the content to what is there.
	Append bool
	// Gzipped specifies that Content is compressed and that the machine decompresses it.
	Gzipped bool
	// Generated distinguishes k0smotron's files from the user's. Generated files are removed when a host is reused.
	Generated bool
}

// Data is all that a machine needs to become a node: set the system up as System
// says, write Files, then enable and start Unit.
type Data struct {
	// Files in the order in which they are written.
	Files []File
	// DataDir is the k0s data directory.
	DataDir string
	// System is what the operating system has tools of its own for: users, time,
	// disks and commands at every boot. Hashes of passwords are filled in.
	System bootstrapv1.SystemSpec
	// UserData is the user's own, in the format of the machine.
	UserData []byte
}

// Inputs are what a spec refers to, read from Secrets and ConfigMaps.
type Inputs struct {
	// Files are those of the spec with their content.
	Files []File
	// Users are those of the spec with the hashes of their passwords.
	Users []bootstrapv1.User
	// CABundle is in PEM.
	CABundle []byte
	// UserData is the user's own.
	UserData []byte
	// DataSource is that of kine, of a controller; empty when it stands in the
	// ClusterConfig, or there is none.
	DataSource string
}

// buildData puts together what the role of a machine needs and what is the same
// for all.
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

// machineFiles are those that every machine gets, whatever its role.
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

// machineParameters are those that every machine gets, whatever its role. data is
// the data directory of k0s.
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
		parameters = append(parameters, authorityFiles()...)
	}
	return append(parameters, proxyVariables(install.Proxy)...)
}

// commandFiles makes each command a script of its own, numbered so that they
// sort into their order.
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

// lineFile is a file with one item per line, for the script to read.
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

// checkPaths refuses two files at one path, and a file where a directory has to
// be: cloud-init would stop there and leave out all files after it.
func checkPaths(files []File) error {
	seen, below := map[string]bool{}, directories(files)
	for _, file := range files {
		if seen[file.Path] {
			return fmt.Errorf(
				"spec.files: %s is written by k0smotron or the control plane already, choose another path",
				file.Path,
			)
		}
		if child, isDirectory := below[file.Path]; isDirectory {
			return fmt.Errorf(
				"spec.files: %s cannot be a file, it is the directory of %s: choose another path", file.Path, child,
			)
		}
		seen[file.Path] = true
	}
	return nil
}

// directories maps every directory that must exist on the machine to something
// in it.
func directories(files []File) map[string]string {
	below := map[string]string{}
	add := func(name string) {
		for directory := path.Dir(name); directory != "/"; directory = path.Dir(directory) {
			below[directory] = name
		}
	}
	for _, name := range []string{stateDir, markerPath, sentinelPath, permitPath, logPath} {
		add(name)
	}
	for _, file := range files {
		add(file.Path)
	}
	return below
}
