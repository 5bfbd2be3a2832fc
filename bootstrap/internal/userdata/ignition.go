// SPDX-License-Identifier: Apache-2.0

package userdata

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/coreos/ignition/v2/config/v3_3"
	"github.com/coreos/ignition/v2/config/v3_3/types"
	"github.com/coreos/ignition/v2/config/validate"
	"k8s.io/utils/lru"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/shared/limits"
)

const (
	// maxIgnitionSize limits the decoded size of a custom config, in bytes.
	maxIgnitionSize = 1 << 20
	// maxReportEntries limits the reported validation errors, because Ignition formats them in quadratic time.
	maxReportEntries = 50
)

// encodeIgnition returns a config for Ignition 2.14 and later. Features that Ignition lacks, such as boot commands, are
// implemented with files and systemd units.
func encodeIgnition(data bootstrapdata.Data) ([]byte, error) {
	config := types.Config{Ignition: types.Ignition{Version: types.MaxVersion.String()}}
	if err := addSystem(&config, data.System); err != nil {
		return nil, err
	}
	if err := addFiles(&config, data); err != nil {
		return nil, err
	}
	for _, custom := range []struct {
		field string
		text  []byte
	}{
		{"spec.provisioner.ignition.additionalConfig", []byte(data.System.Provisioner.Ignition.AdditionalConfig)},
		{"spec.provisioner.customUserDataRef", data.UserData},
	} {
		if len(custom.text) == 0 {
			continue
		}
		merged, err := mergeIgnition(custom.text, config, data)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", custom.field, err)
		}
		config = merged
	}
	if report := validate.ValidateWithContext(config, nil); report.IsFatal() {
		report.Entries = report.Entries[:min(len(report.Entries), maxReportEntries)]
		return nil, fmt.Errorf("the resulting Ignition config is invalid: %s", strings.TrimSpace(report.String()))
	}
	text, err := json.Marshal(config)
	if err != nil {
		return nil, fmt.Errorf("encoding user data: %w", err)
	}
	return text, nil
}

// installUnit runs the installer. The Docker provider overwrites a unit that has no inline contents with an empty file.
const installUnit = `[Unit]
Description=Install the k0smotron bootstrap files

[Service]
Type=oneshot
ExecStart=/bin/sh ` + installerPath + ` start

[Install]
WantedBy=multi-user.target
`

var shellSafePath = regexp.MustCompile(`^[\w./@:+=,-]+$`)

// needsStaging reports whether the installer has to write a file. Ignition writes the user's other files before systemd
// starts. The Docker provider implements no appending, owners or compression, and passes paths to a shell unquoted.
func needsStaging(file bootstrapdata.File) bool {
	ownedByRoot := file.Owner == "" || file.Owner == "root" || file.Owner == "root:root"
	return file.Generated || file.Append || !ownedByRoot || len(file.Content) > maxPlainSize ||
		!shellSafePath.MatchString(file.Path)
}

func addFiles(config *types.Config, data bootstrapdata.Data) error {
	var early, late []bootstrapdata.File
	for _, file := range data.Files {
		switch {
		case hasInstanceData(string(file.Content)):
			return fmt.Errorf("%s contains instance data ({{ ds.… }}), which Ignition does not support; "+
				"remove it from spec.args, spec.files and commands, and look up the value in a command instead", file.Path)
		case needsStaging(file):
			late = append(late, file)
		default:
			early = append(early, file)
		}
	}
	staged, err := stage(late, data.DataDir)
	if err != nil {
		return err
	}
	config.Systemd.Units = append(config.Systemd.Units, types.Unit{
		Name: "k0smotron-install.service", Enabled: new(true), Contents: new(installUnit),
	})
	return writeFiles(config, append(early, staged...))
}

// parsedConfigs caches parsed custom configs. All machines of a template use the same config, and parsing takes a third of
// the encoding time.
var parsedConfigs = lru.New(16) //nolint:gochecknoglobals // Cached configs are never modified.

func parseIgnition(custom []byte) (types.Config, error) {
	cached, _ := parsedConfigs.Get(string(custom))
	if parsed, found := cached.(types.Config); found {
		return parsed, nil
	}
	if err := limits.CheckJSON(custom, maxIgnitionSize); err != nil {
		return types.Config{}, err
	}
	parsed, report, err := v3_3.ParseCompatibleVersion(custom)
	if err != nil {
		report.Entries = report.Entries[:min(len(report.Entries), maxReportEntries)]
		return types.Config{}, errors.Join(
			fmt.Errorf(
				"must be an Ignition config of version %s or earlier; generate it with butane --strict from a Butane config of "+
					"version 1.0.0 (flatcar) or 1.4.0 (fcos): %w",
				types.MaxVersion.String(),
				err,
			),
			reportError(report.String()),
		)
	}
	parsedConfigs.Add(string(custom), parsed)
	return parsed, nil
}

// mergeIgnition merges a custom config with the generated one. It rejects files and units that both define, because
// Ignition would mix their fields.
func mergeIgnition(custom []byte, generated types.Config, data bootstrapdata.Data) (types.Config, error) {
	parsed, err := parseIgnition(custom)
	if err != nil {
		return types.Config{}, err
	}
	known := map[string]bool{bootstrapdata.Unit: true}
	for _, file := range data.Files {
		known[file.Path] = true
	}
	for _, file := range generated.Storage.Files {
		known[file.Path] = true
	}
	for _, unit := range generated.Systemd.Units {
		known[unit.Name] = true
	}
	for _, file := range parsed.Storage.Files {
		if known[file.Path] {
			return types.Config{}, fmt.Errorf("%s is already written by k0smotron; choose another path", file.Path)
		}
	}
	for _, unit := range parsed.Systemd.Units {
		if known[unit.Name] {
			return types.Config{}, fmt.Errorf("unit %s is reserved by k0smotron; choose another name", unit.Name)
		}
	}
	return withDefaultModes(v3_3.Merge(parsed, generated)), nil
}

// withDefaultModes sets Ignition's default mode explicitly, because the Docker provider panics on a file without one.
func withDefaultModes(config types.Config) types.Config {
	result := config
	result.Storage.Files = slices.Clone(config.Storage.Files)
	for i, file := range result.Storage.Files {
		if file.Mode == nil && file.Contents.Source != nil {
			result.Storage.Files[i].Mode = new(0o644)
		}
	}
	return result
}

func reportError(text string) error {
	if text = strings.TrimSpace(text); text != "" {
		return errors.New(text)
	}
	return nil
}

func ignitionFile(file bootstrapdata.File) (types.File, error) {
	mode, err := strconv.ParseInt(file.Permissions, 8, 32)
	if err != nil {
		return types.File{}, fmt.Errorf("permissions of %s: %w", file.Path, err)
	}
	encoded := types.File{Node: types.Node{Path: file.Path}, FileEmbedded1: types.FileEmbedded1{Mode: new(int(mode))}}
	encoded.Overwrite, encoded.Contents = new(true), resourceOf(file.Content)
	return encoded, nil
}

// resourceOf encodes the content as a data URL.
func resourceOf(content []byte) types.Resource {
	// Percent-encoding is readable, but larger than base64 for scripts.
	if isPlain(content) && !bytes.Equal(content, installer) {
		return types.Resource{Source: new("data:," + url.PathEscape(string(content)))}
	}
	return types.Resource{Source: new("data:;base64," + base64.StdEncoding.EncodeToString(content))}
}

func textFile(path, permissions, text string) bootstrapdata.File {
	return bootstrapdata.File{Path: path, Permissions: permissions, Content: []byte(text)}
}

// addSystem adds the disks, users, NTP settings and boot commands to the config.
func addSystem(config *types.Config, system bootstrapv1.SystemSpec) error {
	if err := addDisks(config, system); err != nil {
		return err
	}
	files := addUsers(config, system.Users)
	if len(system.NTP.Servers) > 0 && (system.NTP.Enabled == nil || *system.NTP.Enabled) {
		files = append(files, ntpConfigFile(system))
	}
	return writeFiles(config, append(files, addBootCommands(config, system.BootCommands)...))
}

func writeFiles(config *types.Config, files []bootstrapdata.File) error {
	for _, file := range files {
		encoded, err := ignitionFile(file)
		if err != nil {
			return err
		}
		config.Storage.Files = append(config.Storage.Files, encoded)
	}
	return nil
}

func addUsers(config *types.Config, users []bootstrapv1.User) []bootstrapdata.File {
	var files []bootstrapdata.File
	for _, u := range users {
		added := types.PasswdUser{
			Name: u.Name, Gecos: optional(u.Gecos), HomeDir: optional(u.HomeDir), Shell: optional(u.Shell),
			PrimaryGroup: optional(u.PrimaryGroup),
		}
		if u.LockPassword != nil && !*u.LockPassword {
			added.PasswordHash = optional(u.Passwd)
		}
		for _, group := range strings.FieldsFunc(u.Groups, func(r rune) bool { return r == ',' || r == ' ' }) {
			added.Groups = append(added.Groups, types.Group(group))
		}
		for _, key := range u.SSHAuthorizedKeys {
			added.SSHAuthorizedKeys = append(added.SSHAuthorizedKeys, types.SSHAuthorizedKey(key))
		}
		config.Passwd.Users = append(config.Passwd.Users, added)
		if u.Sudo != "" {
			files = append(files, textFile("/etc/sudoers.d/k0smotron-"+u.Name, "0440", u.Name+" "+u.Sudo+"\n"))
		}
	}
	return files
}

// ntpConfigFile returns the configuration of systemd-timesyncd on Flatcar, or of chrony on the other variants.
func ntpConfigFile(system bootstrapv1.SystemSpec) bootstrapdata.File {
	if system.Provisioner.IsFlatcar() {
		return textFile("/etc/systemd/timesyncd.conf.d/k0smotron.conf", "0644",
			"[Time]\nNTP="+strings.Join(system.NTP.Servers, " ")+"\n")
	}
	return textFile("/etc/chrony.conf", "0644", "server "+strings.Join(system.NTP.Servers, " iburst\nserver ")+
		" iburst\ndriftfile /var/lib/chrony/drift\nmakestep 1.0 3\nrtcsync\n")
}

const bootUnit = "k0smotron-boot-commands.service"

// addBootCommands adds a unit that runs the commands on every boot, before networking starts. It returns their scripts.
func addBootCommands(config *types.Config, commands []string) []bootstrapdata.File {
	if len(commands) == 0 {
		return nil
	}
	unit := strings.Builder{}
	unit.WriteString("# SPDX-License-Identifier: Apache-2.0\n[Unit]\nDescription=Run the boot commands of this machine\n" +
		"DefaultDependencies=no\nAfter=local-fs.target\nBefore=network-pre.target sysinit.target\nWants=network-pre.target\n\n" +
		"[Service]\nType=oneshot\n")
	files := make([]bootstrapdata.File, 0, len(commands))
	for i, command := range commands {
		path := fmt.Sprintf("/etc/k0smotron/boot/%03d.sh", i+1)
		files = append(files, textFile(path, "0700", strings.TrimSuffix(command, "\n")+"\n"))
		unit.WriteString("ExecStart=-/bin/sh " + path + "\n")
	}
	unit.WriteString("\n[Install]\nWantedBy=sysinit.target\n")
	config.Systemd.Units = append(config.Systemd.Units, types.Unit{
		Name: bootUnit, Enabled: new(true), Contents: new(unit.String()),
	})
	return files
}

func optional(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}
