// SPDX-License-Identifier: Apache-2.0

package userdata

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	goyaml "go.yaml.in/yaml/v3"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
)

// header identifies a cloud-config to cloud-init.
const header = "#cloud-config\n"

// cloudConfig contains the cloud-init modules that implement SystemSpec.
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
	Partition  any      `json:"partition,omitempty"` // A partition number or a keyword.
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

// encodeCloudConfig returns a single YAML document. Unless the spec requires other cloud-init modules, it contains only
// plain-text write_files and one runcmd string, the subset that every infrastructure provider implements.
func encodeCloudConfig(data bootstrapdata.Data) ([]byte, error) {
	custom, err := parseCustom(string(data.UserData))
	if err != nil {
		return nil, fmt.Errorf("spec.provisioner.customUserDataRef: %w", err)
	}
	if err := checkCustomPaths(data.Files, custom.files); err != nil {
		return nil, err
	}
	staged, err := stage(slices.Concat(data.Files, custom.files), data.DataDir)
	if err != nil {
		return nil, err
	}
	files := sequence()
	for _, file := range staged {
		files.Content = append(files.Content, mapping(
			scalar("path"), scalar(file.Path),
			scalar("permissions"), scalar(file.Permissions),
			scalar("content"), block(string(file.Content)),
		))
	}
	system, systemErr := yaml.Marshal(systemOf(data.System))
	document, err := parseMapping(string(system))
	if err := errors.Join(systemErr, err); err != nil {
		return nil, fmt.Errorf("encoding user data: %w", err)
	}
	merge(document, mapping(scalar("write_files"), files, scalar("runcmd"), sequence(scalar("sh "+installerPath))))
	merge(document, custom.modules)

	var text strings.Builder
	encoder := goyaml.NewEncoder(&text)
	encoder.SetIndent(2)
	encoder.CompactSeqIndent()
	if err := errors.Join(encoder.Encode(document), encoder.Close()); err != nil {
		return nil, fmt.Errorf("encoding user data: %w", err)
	}
	return []byte(custom.expressions.restore(asTemplate(header + text.String()))), nil
}

// checkCustomPaths rejects custom files that would modify a generated file.
func checkCustomPaths(files, custom []bootstrapdata.File) error {
	generated := map[string]bool{installerPath: true}
	for _, file := range files {
		generated[file.Path] = file.Generated
	}
	for _, file := range custom {
		if generated[file.Path] {
			return fmt.Errorf(
				"spec.provisioner.customUserDataRef: %s is already written by k0smotron; choose another path",
				file.Path,
			)
		}
	}
	return nil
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

// isPlain reports whether all YAML parsers read the content identically as a literal block. The content must consist of
// printable ASCII, tabs and newlines, and must not start with whitespace.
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
