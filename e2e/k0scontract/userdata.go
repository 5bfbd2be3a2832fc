// SPDX-License-Identifier: Apache-2.0

package k0scontract

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/k0smotron/k0smotron/shared/testenv/cloudconfig"
)

// Paths of the files in user data that configure k0s.
const (
	argumentsPath  = "/etc/k0smotron/k0s-arguments"
	parametersPath = "/etc/k0smotron/parameters"
	configPath     = "/etc/k0s/k0s.yaml"
	joinPath       = "/etc/k0s/join-token"
	unitDir        = "/etc/systemd/system/"
)

// cloudConfig is the header of user data.
const cloudConfig = "#cloud-config"

// UserData is the part of a machine's user data that affects k0s.
type UserData struct {
	// Arguments are the arguments that the bootstrap script passes to k0s.
	Arguments []string
	// Parameters are the bootstrap script's settings, such as the unit name and the file that indicates a join.
	Parameters map[string]string
	// Files are all files, by path.
	Files map[string]File
}

// File is a file that cloud-init writes.
type File struct {
	Content string
	Mode    fs.FileMode
	Owner   string
}

// ParseUserData reads cloud-config.
func ParseUserData(data []byte) (UserData, error) {
	files, err := cloudconfig.Files(data)
	if err != nil {
		return UserData{}, err
	}
	parsed := UserData{Files: map[string]File{}, Parameters: map[string]string{}}
	for _, file := range files {
		mode, err := strconv.ParseUint(cmp.Or(file.Permissions, "0644"), 8, 32)
		if err != nil {
			return UserData{}, fmt.Errorf("reading permissions of %s: %w", file.Path, err)
		}
		owner := cmp.Or(file.Owner, "root:root") // The default of cloud-init.
		parsed.Files[file.Path] = File{Content: file.Content, Mode: fs.FileMode(mode), Owner: owner}
	}
	arguments, found := parsed.Files[argumentsPath]
	if !found {
		return UserData{}, fmt.Errorf("no %s in user data", argumentsPath)
	}
	parsed.Arguments = strings.Split(strings.TrimRight(arguments.Content, "\n"), "\n")
	for line := range strings.Lines(parsed.Files[parametersPath].Content) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		parsed.Parameters[name] = value
	}
	return parsed, nil
}

// Role returns "worker" or "controller".
func (u UserData) Role() string { return u.Arguments[len(u.Arguments)-len(u.flags())-1] }

func (u UserData) flags() []string {
	_, flags := splitCommand(u.Arguments)
	return flags
}

// release is a k0s version in a URL or in the name of a file.
var release = regexp.MustCompile(`v1\.\d+\.`)

// Minor returns the minor version of the k0s download, for example "v1.36", or "" if it is unknown.
func (u UserData) Minor() string {
	return strings.TrimSuffix(release.FindString(u.Parameters["download_url"]+" "+u.Parameters["checksums_name"]), ".")
}

// Assumptions returns the k0s features that the user data depends on.
func (u UserData) Assumptions() ([]Assumption, error) {
	command, flags := splitCommand(u.Arguments)
	assumptions := []Assumption{{KindCommand, command}, {KindUnit, u.Parameters["unit"]}}
	if u.Parameters["check_status"] != "" {
		assumptions = append(assumptions, Assumption{KindCommand, "status"})
	}
	if file := u.Parameters["joined_file"]; file != "" {
		assumptions = append(assumptions, Assumption{KindFile, u.relativeToDataDir(file)})
	}
	for _, flag := range flags {
		assumptions = append(assumptions, Assumption{KindFlag, command + " " + flagName(flag)})
		assumptions = append(assumptions, componentAssumptions(flag)...)
	}
	for filePath, file := range u.Files {
		assumptions = append(assumptions, u.fileAssumptions(filePath, file)...)
	}
	config, isController := u.Files[configPath]
	if !isController {
		return assumptions, nil
	}
	keys, err := ConfigAssumptions(KindKey, []byte(config.Content))
	return append(assumptions, keys...), err
}

// relativeToDataDir returns a path relative to the k0s data directory. For workers it returns only the base name.
func (u UserData) relativeToDataDir(file string) string {
	below, found := strings.CutPrefix(file, path.Dir(u.Parameters["pki_dir"])+"/")
	if !found || u.Parameters["pki_dir"] == "" {
		return path.Base(file)
	}
	return below
}

// fileAssumptions returns the assumptions for a file that k0s or systemd reads, and nil for other files.
func (u UserData) fileAssumptions(filePath string, file File) []Assumption {
	named := func(name string) []Assumption {
		return []Assumption{{KindFile, fmt.Sprintf("%s %04o %s", name, file.Mode, file.Owner)}}
	}
	pki := u.Parameters["pki_dir"]
	switch {
	case filePath == joinPath || filePath == u.Parameters["token_file"] || filePath == configPath:
		return named(path.Base(filePath))
	case pki != "" && strings.HasPrefix(filePath, pki+"/"):
		return named(u.relativeToDataDir(filePath))
	case strings.HasPrefix(filePath, unitDir+u.Parameters["unit"]+".d/"):
		return []Assumption{{KindUnit, strings.TrimPrefix(filePath, unitDir)}}
	}
	return nil
}

func componentAssumptions(flag string) []Assumption {
	list, found := strings.CutPrefix(flag, "--disable-components=")
	if !found {
		return nil
	}
	var assumptions []Assumption
	for component := range strings.SplitSeq(list, ",") {
		assumptions = append(assumptions, Assumption{KindComponent, component})
	}
	return assumptions
}

// splitCommand separates the subcommand from its flags.
func splitCommand(arguments []string) (command string, flags []string) {
	first := slices.IndexFunc(arguments, func(argument string) bool { return strings.HasPrefix(argument, "-") })
	if first < 0 {
		first = len(arguments)
	}
	return strings.Join(arguments[:first], " "), arguments[first:]
}

func flagName(flag string) string {
	name, _, _ := strings.Cut(flag, "=")
	return name
}
