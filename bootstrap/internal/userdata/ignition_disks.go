// SPDX-License-Identifier: Apache-2.0

package userdata

import (
	"fmt"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"
	"github.com/coreos/ignition/v2/config/v3_3/types"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
)

// addDisks adds the partitions, file systems and mount units to the config.
func addDisks(config *types.Config, system bootstrapv1.SystemSpec) error {
	for _, partition := range system.DiskSetup.Partitions {
		if *partition.Layout {
			config.Storage.Disks = append(config.Storage.Disks, types.Disk{
				Device: partition.Device, WipeTable: partition.Overwrite, Partitions: []types.Partition{{Number: 1}},
			})
		}
	}
	for _, fs := range system.DiskSetup.Filesystems {
		added, err := ignitionFilesystem(fs, system.Mounts)
		if err != nil {
			return err
		}
		config.Storage.Filesystems = append(config.Storage.Filesystems, added)
	}
	for _, mount := range system.Mounts {
		config.Systemd.Units = append(config.Systemd.Units, mountUnit(mount))
	}
	return nil
}

// ignitionFilesystem converts a file system. It sets the mount point so that Ignition writes files under that path to the
// new file system.
func ignitionFilesystem(fs bootstrapv1.Filesystem, mounts []bootstrapv1.MountPoint) (types.Filesystem, error) {
	field := "spec.diskSetup.filesystems[" + fs.Device + "]"
	if fs.ReplaceFS != "" {
		return types.Filesystem{}, fmt.Errorf("%s.replaceFS is not supported with Ignition; remove the field", field)
	}
	device, found := partitionDevice(fs.Device, fs.Partition)
	if !found {
		return types.Filesystem{}, fmt.Errorf(
			"%s.partition: %s is not supported with Ignition; specify the partition number",
			field,
			fs.Partition,
		)
	}
	added := types.Filesystem{
		Device: device, Format: &fs.Filesystem, Label: optional(fs.Label), WipeFilesystem: fs.Overwrite,
	}
	for _, option := range fs.ExtraOpts {
		added.Options = append(added.Options, types.FilesystemOption(option))
	}
	index := slices.IndexFunc(mounts, func(mount bootstrapv1.MountPoint) bool {
		return mount[0] == device || fs.Label != "" && mount[0] == "LABEL="+fs.Label
	})
	if index >= 0 {
		added.Path = &mounts[index][1]
	}
	return added, nil
}

// partitionDevice returns the udev path of a partition. It returns false for "auto" and "any".
func partitionDevice(disk, partition string) (string, bool) {
	switch {
	case partition == "" || partition == "none":
		return disk, true
	case strings.Trim(partition, "0123456789") != "":
		return "", false
	case strings.HasPrefix(disk, "/dev/disk/"):
		return disk + "-part" + partition, true
	case strings.ContainsRune("0123456789", rune(disk[len(disk)-1])):
		return disk + "p" + partition, true
	}
	return disk + partition, true
}

// mountUnit converts an /etc/fstab entry to a systemd mount unit.
func mountUnit(mount bootstrapv1.MountPoint) types.Unit {
	lines := []string{
		"# SPDX-License-Identifier: Apache-2.0", "[Unit]", "Before=local-fs.target", "", "[Mount]",
		"What=" + mount[0], "Where=" + mount[1],
	}
	for i, name := range []string{"Type=", "Options="} {
		if len(mount) > i+2 {
			lines = append(lines, name+mount[i+2])
		}
	}
	lines = append(lines, "", "[Install]", "RequiredBy=local-fs.target", "")
	text := strings.ReplaceAll(strings.Join(lines, "\n"), "%", "%%")
	return types.Unit{Name: unit.UnitNamePathEscape(mount[1]) + ".mount", Enabled: new(true), Contents: &text}
}
