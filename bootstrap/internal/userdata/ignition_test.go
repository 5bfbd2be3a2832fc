// SPDX-License-Identifier: Apache-2.0

package userdata_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coreos/ignition/v2/config/v3_3"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/vincent-petithory/dataurl"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/bootstrap/internal/userdata"
	"github.com/k0smotron/k0smotron/shared/testenv/sandbox"
)

// ignitionCases returns the golden cases that use Ignition.
func ignitionCases(t *testing.T) map[string]bootstrapdata.Data {
	t.Helper()
	all := map[string]bootstrapdata.Data{}
	for _, name := range cases(t) {
		if data := build(t, name); userdata.FormatOf(data.System.Provisioner) == userdata.Ignition {
			all[name] = data
		}
	}
	require.NotEmpty(t, all)
	return all
}

func TestIgnition_ParsesWithoutWarnings(t *testing.T) {
	t.Parallel()
	for name, data := range ignitionCases(t) {
		userData, err := userdata.Encode(data)
		require.NoError(t, err, name)
		_, report, err := v3_3.Parse(userData)
		require.NoError(t, err, "%s: %s", name, report.String())
		assert.Empty(t, report.Entries, name)
	}
}

// /usr is read-only on Flatcar.
func TestIgnition_DoesNotWriteUnderUsr(t *testing.T) {
	t.Parallel()
	data := ignitionCases(t)["ignition-system"]
	for _, file := range data.Files {
		assert.NotRegexp(t, "^/usr/", file.Path)
		if strings.HasSuffix(file.Path, "/parameters") {
			assert.Contains(t, string(file.Content), "\nbinary=/opt/bin/k0s\n")
		}
	}
}

// The test applies the config to a temporary directory with the real Ignition binary.
func TestIgnition_InstallsFiles(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	if os.Geteuid() != 0 {
		t.Skip("needs root to apply an Ignition config")
	}
	ignition := sandbox.Validator(t, "/usr/lib/dracut/modules.d/30ignition/ignition")
	data := ignitionCases(t)["ignition"]
	data = withFiles(data, unusualFiles()...)
	root := h.root
	config := filepath.Join(t.TempDir(), "config.ign")
	userData, err := userdata.Encode(data)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(config, userData, 0o600))
	apply := filepath.Join(t.TempDir(), "ignition-apply") // The binary selects its mode from its name.
	require.NoError(t, os.Symlink(ignition, apply))
	require.NoError(t, os.MkdirAll(filepath.Join(root, "etc"), 0o700))
	out, err := sandbox.Run(t, nil, apply, "--root", root, config)
	require.NoError(t, err, out)

	assert.FileExists(t, root+"/srv/yaml", "Ignition writes ordinary files itself")
	h.start()
	h.assertInstalled(data.Files)
	preset, err := os.ReadFile(filepath.Join(root, "etc/systemd/system-preset/20-ignition.preset"))
	require.NoError(t, err)
	assert.Contains(t, string(preset), "enable k0smotron-install.service")
	customContent, err := os.ReadFile(filepath.Join(root, "etc/mine"))
	require.NoError(t, err)
	assert.Equal(t, "mine", string(customContent), "the custom config must be merged")
}

func TestIgnition_RejectsUnsupportedInput(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change  func(*bootstrapdata.Data)
		wantErr string
	}{
		"InstanceData": {func(data *bootstrapdata.Data) {
			data.Files = []bootstrapdata.File{{Path: "/a", Permissions: "0644", Content: []byte("{{ ds.x }}")}}
		}, "/a contains instance data ({{ ds.… }}), which Ignition does not support"},
		"Butane": {func(data *bootstrapdata.Data) {
			data.UserData = []byte("variant: fcos\nversion: 1.5.0\n")
		}, "spec.provisioner.customUserDataRef: must be an Ignition config of version 3.3.0 or earlier"},
		"TooNew": {func(data *bootstrapdata.Data) {
			data.UserData = []byte(`{"ignition":{"version":"3.5.0"}}`)
		}, "must be an Ignition config of version 3.3.0 or earlier"},
		"TooManyEntries": {func(data *bootstrapdata.Data) {
			data.UserData = []byte(`{"ignition":{"version":"3.3.0"},"storage":{"files":[` + strings.Repeat("{},", 50_000) + `{}]}}`)
		}, "size limit exceeded"},
		"FileConflict": {func(data *bootstrapdata.Data) {
			data.Files = []bootstrapdata.File{{Path: "/a", Permissions: "0644"}}
			data.UserData = []byte(`{"ignition":{"version":"3.3.0"},"storage":{"files":[{"path":"/a"}]}}`)
		}, "/a is already written by k0smotron"},
		"UnitConflict": {func(data *bootstrapdata.Data) {
			data.UserData = []byte(`{"ignition":{"version":"3.3.0"},"systemd":{"units":[{"name":"k0smotron-bootstrap.service","mask":true}]}}`)
		}, "unit k0smotron-bootstrap.service is reserved by k0smotron"},
		"AutoPartition": {func(data *bootstrapdata.Data) {
			data.System.DiskSetup.Filesystems = []bootstrapv1.Filesystem{{Device: "/dev/sdb", Filesystem: "ext4", Partition: "auto"}}
		}, "spec.diskSetup.filesystems[/dev/sdb].partition: auto is not supported with Ignition"},
		"ReplaceFS": {func(data *bootstrapdata.Data) {
			data.System.DiskSetup.Filesystems = []bootstrapv1.Filesystem{{Device: "/dev/sdb", Filesystem: "ext4", ReplaceFS: "ntfs"}}
		}, "replaceFS is not supported with Ignition"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			data := bootstrapdata.Data{}
			data.System.Provisioner.Type = "ignition"
			test.change(&data)
			_, err := userdata.Encode(data)
			require.ErrorContains(t, err, test.wantErr)
		})
	}
}

// FuzzIgnition checks that file content is preserved byte for byte.
func FuzzIgnition(f *testing.F) {
	for _, seed := range []string{"", "a+b c%20\n", "\x00\xff", "für", strings.Repeat("long ", 2000)} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		data := bootstrapdata.Data{
			Files: []bootstrapdata.File{{Path: "/a", Permissions: "0644", Content: content}},
		}
		data.System.Provisioner.Type = "ignition"
		userData, err := userdata.Encode(data)
		if strings.Contains(string(content), "{{") {
			return
		}
		require.NoError(t, err)
		config, _, err := v3_3.Parse(userData)
		require.NoError(t, err)
		resource, staged := config.Storage.Files[0].Contents, config.Storage.Files[0].Path == installer
		if staged {
			resource = config.Storage.Files[1].Contents
		}
		source, err := dataurl.DecodeString(*resource.Source)
		require.NoError(t, err)
		got := string(source.Data)
		if staged {
			got = unpack(t, got)
		}
		assert.Equal(t, string(content), got)
	})
}
