// SPDX-License-Identifier: Apache-2.0

package userdata

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"

	goyaml "go.yaml.in/yaml/v2"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
)

// header is how cloud-init recognises a cloud-config.
const header = "#cloud-config\n"

// cloudConfig is what cloud-init reads, in the order in which it works.
type cloudConfig struct {
	BootCmd   []string                 `json:"bootcmd,omitempty"`
	DiskSetup map[string]diskSetup     `json:"disk_setup,omitempty"`
	FSSetup   []fsSetup                `json:"fs_setup,omitempty"`
	Mounts    []bootstrapv1.MountPoint `json:"mounts,omitempty"`
	NTP       *ntp                     `json:"ntp,omitempty"`
	Users     []user                   `json:"users,omitempty"`
}

type diskSetup struct {
	Layout    bool   `json:"layout"`
	Overwrite *bool  `json:"overwrite,omitempty"`
	TableType string `json:"table_type,omitempty"`
}

type fsSetup struct {
	Device     string   `json:"device"`
	Filesystem string   `json:"filesystem"`
	Label      string   `json:"label,omitempty"`
	Partition  any      `json:"partition,omitempty"` // A number, or a word.
	Overwrite  *bool    `json:"overwrite,omitempty"`
	ReplaceFS  string   `json:"replace_fs,omitempty"`
	ExtraOpts  []string `json:"extra_opts,omitempty"`
}

type ntp struct {
	Enabled *bool    `json:"enabled,omitempty"`
	Servers []string `json:"servers,omitempty"`
}

type user struct {
	Name              string   `json:"name"`
	Gecos             string   `json:"gecos,omitempty"`
	Groups            string   `json:"groups,omitempty"`
	HomeDir           string   `json:"homedir,omitempty"`
	Shell             string   `json:"shell,omitempty"`
	Passwd            string   `json:"passwd,omitempty"`
	PrimaryGroup      string   `json:"primary_group,omitempty"`
	LockPasswd        *bool    `json:"lock_passwd,omitempty"`
	Sudo              string   `json:"sudo,omitempty"`
	SSHAuthorizedKeys []string `json:"ssh_authorized_keys,omitempty"`
}

// installation is most of the data, so it is encoded directly, not by way of JSON.
type installation struct {
	WriteFiles []writeFile `yaml:"write_files"`
	RunCmd     [][]string  `yaml:"runcmd"`
}

type writeFile struct {
	Append  bool   `yaml:"append,omitempty"`
	Content string `yaml:"content"`
	// Defer waits until users exist: a file whose owner does not, would end the list.
	Defer       bool   `yaml:"defer,omitempty"`
	Encoding    string `yaml:"encoding,omitempty"`
	Owner       string `yaml:"owner,omitempty"`
	Path        string `yaml:"path"`
	Permissions string `yaml:"permissions"`
}

func encodeCloudConfig(data bootstrapdata.Data) ([]byte, error) {
	files := installation{RunCmd: [][]string{{"sh", "-c", startCommand(data.Unit)}}}
	for _, file := range data.Files {
		encoded, err := encodeFile(file)
		if err != nil {
			return nil, err
		}
		files.WriteFiles = append(files.WriteFiles, encoded)
	}
	system, systemErr := yaml.Marshal(systemOf(data.System))
	rest, err := goyaml.Marshal(files)
	if err := errors.Join(systemErr, err); err != nil {
		return nil, fmt.Errorf("encoding user data: %w", err)
	}
	text := fillIn(header + strings.TrimPrefix(string(system), "{}\n") + string(rest))
	if len(data.UserData) == 0 {
		return []byte(text), nil
	}
	return addUserData(text, data.UserData)
}

// startCommand starts the unit. Where there is no systemd the script is run once, and does nothing but to report that.
func startCommand(unit string) string {
	return "command -v systemctl >/dev/null || exec sh " + bootstrapdata.Script + "; systemctl enable --now " + unit
}

func systemOf(system bootstrapv1.SystemSpec) cloudConfig {
	config := cloudConfig{BootCmd: system.BootCommands, Mounts: system.Mounts}
	for _, partition := range system.DiskSetup.Partitions {
		if config.DiskSetup == nil {
			config.DiskSetup = map[string]diskSetup{}
		}
		config.DiskSetup[partition.Device] = diskSetup{
			Layout: *partition.Layout, Overwrite: partition.Overwrite, TableType: partition.TableType,
		}
	}
	for _, fs := range system.DiskSetup.Filesystems {
		config.FSSetup = append(config.FSSetup, fsSetup{
			Device: fs.Device, Filesystem: fs.Filesystem, Label: fs.Label, Partition: partitionOf(fs.Partition),
			Overwrite: fs.Overwrite, ReplaceFS: fs.ReplaceFS, ExtraOpts: fs.ExtraOpts,
		})
	}
	if len(system.NTP.Servers) > 0 || system.NTP.Enabled != nil {
		config.NTP = &ntp{Enabled: system.NTP.Enabled, Servers: system.NTP.Servers}
	}
	for _, u := range system.Users {
		config.Users = append(config.Users, user{
			Name: u.Name, Gecos: u.Gecos, Groups: u.Groups, HomeDir: u.HomeDir, Shell: u.Shell, Passwd: u.Passwd,
			PrimaryGroup: u.PrimaryGroup, LockPasswd: u.LockPassword, Sudo: u.Sudo, SSHAuthorizedKeys: u.SSHAuthorizedKeys,
		})
	}
	return config
}

func partitionOf(text string) any {
	if text == "" {
		return nil
	}
	if number, err := strconv.Atoi(text); err == nil {
		return number
	}
	return text
}

func encodeFile(file bootstrapdata.File) (writeFile, error) {
	encoded := writeFile{
		Path: file.Path, Permissions: file.Permissions, Append: file.Append, Content: string(file.Content),
		Owner: file.Owner, Defer: file.Owner != "" && !strings.HasPrefix(file.Owner+":", "root:"),
	}
	template, packed := hasInstanceData(encoded.Content), compress(file.Content)
	switch {
	case isPlain(file.Content) && (template || packed == nil):
		return encoded, nil
	case template:
		return writeFile{}, fmt.Errorf("spec.files: %s: a file with instance data has to be text in ASCII", file.Path)
	case packed != nil:
		encoded.Encoding, encoded.Content = "gz+b64", base64.StdEncoding.EncodeToString(packed)
	default:
		encoded.Encoding, encoded.Content = "b64", base64.StdEncoding.EncodeToString(file.Content)
	}
	return encoded, nil
}

// isPlain tells whether every YAML parser reads the content alike when it is
// written as text: printable ASCII and line feeds, beginning with neither.
func isPlain(content []byte) bool {
	for i, b := range content {
		if b == '\n' && i > 0 || b == '\t' && i > 0 {
			continue
		}
		if b < ' ' || b > '~' || b == ' ' && i == 0 {
			return false
		}
	}
	return true
}
