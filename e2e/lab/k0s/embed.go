// SPDX-License-Identifier: Apache-2.0

package k0s

import (
	"archive/zip"
	"crypto/sha256"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// Payload returns the executables that an official k0s release embeds, as host paths by name. The container runtime,
// iptables and keepalived are Debian's builds from the machine image at rootfs.
func Payload(p layout.Paths, rootfs string) map[string]string {
	payload := MachineComponents(p)
	for _, file := range []string{
		"usr/bin/containerd", "usr/bin/containerd-shim-runc-v2", "usr/sbin/runc",
		"usr/sbin/keepalived", "usr/sbin/xtables-legacy-multi", "usr/sbin/xtables-nft-multi",
	} {
		payload[filepath.Base(file)] = filepath.Join(rootfs, file)
	}
	return payload
}

// Embed packages a bare k0s binary like an official release: the binary followed by a deflated zip archive of the
// payload (see pkg/assets/stage.go in k0s). The result is cached in dir. The stand-in, and a binary that already has a
// payload, are returned unchanged.
func Embed(binary Binary, payload map[string]string, dir string) (Binary, error) {
	if binary.StandIn || binary.HasComponents() {
		return binary, nil
	}
	if !strings.HasPrefix(binary.Version, layout.KubernetesVersion+"+") {
		return Binary{}, fmt.Errorf("%s has no embedded components, and the lab can only add those of Kubernetes %s; "+
			"use a complete k0s release", binary.Origin, layout.KubernetesVersion)
	}
	archive, err := cached(filepath.Join(dir, "payload"), slices.Sorted(maps.Values(payload)), func(w io.Writer) error {
		return writeZip(w, payload)
	})
	if err != nil {
		return Binary{}, fmt.Errorf("compressing the k0s components: %w", err)
	}
	packaged, err := cached(filepath.Join(dir, binary.Version), []string{binary.Path, archive}, func(w io.Writer) error {
		return errors.Join(copyFile(w, binary.Path), copyFile(w, archive))
	})
	if err != nil {
		return Binary{}, fmt.Errorf("packaging %s: %w", binary.Path, err)
	}
	return Binary{Path: packaged, Version: binary.Version, Origin: binary.Origin + ", with embedded components"}, nil
}

// HasComponents reports whether the binary embeds Kubernetes and its other components, as official releases do.
func (b Binary) HasComponents() bool {
	archive, err := zip.OpenReader(b.Path)
	if err != nil {
		return hasTrailingData(b.Path)
	}
	defer archive.Close()
	return true
}

// hasTrailingData reports whether an ELF executable is followed by a payload. Before 1.36, k0s appends its components
// as gzip streams instead of a zip archive.
func hasTrailingData(path string) bool {
	executable, err := elf.Open(path)
	if err != nil {
		return false
	}
	defer executable.Close()
	var end uint64
	for _, section := range executable.Sections {
		if section.Type != elf.SHT_NOBITS {
			end = max(end, section.Offset+section.FileSize)
		}
	}
	const maxHeaderSize = 1 << 20 // The section headers may follow the last section.
	info, err := os.Stat(path)
	return err == nil && uint64(info.Size()) > end+maxHeaderSize
}

// cached returns the only file in dir, and replaces it with the output of write if an input file has changed.
func cached(dir string, inputs []string, write func(io.Writer) error) (string, error) {
	key := sha256.New()
	for _, input := range inputs {
		info, err := os.Stat(input)
		if err != nil {
			return "", err
		}
		fmt.Fprintln(key, input, info.Size(), info.ModTime().UnixNano())
	}
	target := filepath.Join(dir, fmt.Sprintf("k0s-%x", key.Sum(nil)[:6]))
	if _, err := os.Stat(target); err == nil {
		return target, nil
	}
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755)); err != nil {
		return "", err
	}
	file, err := os.CreateTemp(dir, "partial-")
	if err != nil {
		return "", err
	}
	if err := errors.Join(write(file), file.Chmod(0o755), file.Close()); err != nil {
		return "", err
	}
	return target, os.Rename(file.Name(), target)
}

func writeZip(w io.Writer, files map[string]string) error {
	archive := zip.NewWriter(w)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		entry, err := archive.Create(name)
		if err != nil {
			return err
		}
		if err := copyFile(entry, files[name]); err != nil {
			return err
		}
	}
	return archive.Close()
}

func copyFile(w io.Writer, name string) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = io.Copy(w, file)
	return err
}
