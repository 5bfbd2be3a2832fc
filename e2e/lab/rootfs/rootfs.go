// SPDX-License-Identifier: Apache-2.0

// Package rootfs builds the root file system that all lab machines share: Debian with systemd, cloud-init, and the host
// dependencies of a k0s worker.
//
// The result is cached by a hash of its inputs. Machines use it as the read-only lower layer of an overlay.
package rootfs

import (
	"cmp"
	"context"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
)

// Suite returns the code name of the Debian release: LAB_DEBIAN_SUITE, or bookworm (Debian 12) by default.
func Suite() string { return cmp.Or(os.Getenv("LAB_DEBIAN_SUITE"), "bookworm") }

// packages are installed on top of a minimal Debian. python3-cffi-backend is listed because cloud-init depends on it
// through a virtual package, which debootstrap does not resolve.
var packages = []string{
	"systemd", "systemd-sysv", "systemd-container", "dbus", "cloud-init", "python3-cffi-backend",
	"iproute2", "iptables", "conntrack", "kmod", "mount", "netbase", "procps", "ca-certificates", "curl",
	"containerd", "runc", "containernetworking-plugins", "haproxy", "keepalived",
}

var (
	//go:embed all:files
	files embed.FS
	//go:embed setup.sh
	setup string
)

// Name returns the name of the cache directory, which includes a hash of all inputs.
func Name() (string, error) {
	hash := sha256.New()
	fmt.Fprintln(hash, Suite(), strings.Join(packages, ","), setup)
	err := fs.WalkDir(files, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := files.ReadFile(path)
		fmt.Fprintln(hash, path, string(content))
		return err
	})
	if err != nil {
		return "", fmt.Errorf("hashing the files of the root file system: %w", err)
	}
	return "rootfs-" + hex.EncodeToString(hash.Sum(nil))[:12], nil
}

// Ensure returns the directory of the cached root file system, building it if necessary. A build requires root and a
// Debian mirror, takes several minutes, and prints its steps to progress.
func Ensure(ctx context.Context, cache string, progress io.Writer) (string, error) {
	name, err := Name()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, name)
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return "", fmt.Errorf("creating the cache directory: %w", err)
	}
	tempDir, err := os.MkdirTemp(cache, name+".building-")
	if err != nil {
		return "", fmt.Errorf("creating the build directory: %w", err)
	}
	defer os.RemoveAll(tempDir)
	if err := build(ctx, tempDir, progress); err != nil {
		return "", fmt.Errorf("building the root file system: %w", err)
	}
	if err := os.Rename(tempDir, dir); err != nil {
		return "", fmt.Errorf("moving the root file system into the cache: %w", err)
	}
	return dir, nil
}

func build(ctx context.Context, root string, progress io.Writer) error {
	if err := os.Chmod(root, 0o755); err != nil {
		return err
	}
	fmt.Fprintf(
		progress,
		"machine image: installing Debian %s with %d packages and their dependencies\n",
		Suite(),
		len(packages),
	)
	err := command.Run(ctx, "debootstrap", "--variant=minbase", "--include="+strings.Join(packages, ","), Suite(), root)
	if err != nil {
		return err
	}
	fmt.Fprintln(progress, "machine image: configuring")
	if err := copyFiles(root); err != nil {
		return err
	}
	return command.RunWithStdin(ctx, strings.NewReader(setup), "chroot", root, "sh", "-s")
}

func copyFiles(root string) error {
	return fs.WalkDir(files, "files", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		target := filepath.Join(root, strings.TrimPrefix(path, "files"))
		if entry.IsDir() {
			return os.MkdirAll(target, 0o755)
		}
		content, err := files.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(target, content, 0o644)
	})
}
