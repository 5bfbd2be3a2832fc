// SPDX-License-Identifier: Apache-2.0

// Package components lets the k0s pods on a node share the executables that are embedded in k0s.
//
// k0s unpacks each component into <data-dir>/bin, unless the file there already has the component's size and the
// modification time of the k0s executable (see pkg/assets/stage.go in k0s). [Unpack] writes such files into an image, and
// [Link] points the pod's data directory to them. With any other image the links dangle, and k0s replaces them with copies.
package components

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// imageDir is the directory of the components in an image. Users' images outlive provider versions, so it must not change.
const imageDir = "/usr/local/lib/k0s"

// executable is the mode of the components and their directories. The components run as different users.
const executable fs.FileMode = 0o755

const (
	konnectivity = "konnectivity-server"
	kine         = "kine"
	etcd         = "etcd"
)

// names returns the components that k0s unpacks in a hosted control plane. That includes etcd, which it does not run.
func names() []string {
	return []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", konnectivity, kine, etcd}
}

// Link creates a symbolic link to each component of the image in a k0s data directory. It keeps existing files.
func Link(dataDir string) error {
	bin := filepath.Join(dataDir, "bin")
	if err := os.MkdirAll(bin, executable); err != nil {
		return fmt.Errorf("linking the k0s components: %w", err)
	}
	for _, name := range names() {
		err := os.Symlink(filepath.Join(imageDir, name), filepath.Join(bin, name))
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("linking the k0s components: %w", err)
		}
	}
	return nil
}
