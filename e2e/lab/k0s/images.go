// SPDX-License-Identifier: Apache-2.0

package k0s

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/k0smotron/k0smotron/e2e/image"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// ImageName is the repository of the k0s image that the demo manifests use.
const ImageName = "ghcr.io/k0sproject/k0s"

// EtcdImageName is the default etcd image of a hosted control plane.
const EtcdImageName = "quay.io/coreos/etcd"

const (
	binDir  = "/usr/local/bin/"
	pathEnv = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
)

// Components returns the host paths of the control plane executables, by name.
func Components(p layout.Paths) map[string]string {
	components := map[string]string{
		"konnectivity-server": p.Bin("konnectivity", "v0.36.0", "konnectivity-server"),
	}
	for _, name := range []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		components[name] = p.Bin("kubernetes", layout.KubernetesVersion, name)
	}
	if _, err := os.Stat(Kine(p)); err == nil {
		components["kine"] = Kine(p)
	}
	return components
}

// Kine returns the path of the kine binary. It takes minutes to build and only the database scenarios need it, so it is
// built by `make e2e` and may not exist.
func Kine(p layout.Paths) string { return p.Bin("kine", "v0.16.3", "kine") }

// MachineComponents returns Components plus etcd and the kubelet, which k0s runs only on machines.
func MachineComponents(p layout.Paths) map[string]string {
	components := Components(p)
	components["etcd"] = p.Bin("etcd", layout.EtcdVersion, "etcd")
	components["kubelet"] = p.Kubernetes("kubelet")
	return components
}

// imageUsers lists the users of the official k0s image. k0s runs a component as root if its user does not exist.
const imageUsers = `root:x:0:0:root:/root:/sbin/nologin
etcd:x:100:65533::/var/lib/k0s:/sbin/nologin
kube-apiserver:x:101:65533::/var/lib/k0s:/sbin/nologin
kube-scheduler:x:102:65533::/var/lib/k0s:/sbin/nologin
konnectivity-server:x:103:65533::/var/lib/k0s:/sbin/nologin
`

// Image returns the k0s image for hosted control planes. Like the official image, it contains the k0s binary and one user
// per component. Only the stand-in needs the components as separate files.
func Image(p layout.Paths, binary Binary) image.Image {
	files := []image.File{
		{Path: binDir + "k0s", Source: binary.Path, Mode: 0o755},
		{Path: "/etc/passwd", Content: []byte(imageUsers)},
	}
	if binary.StandIn {
		components := Components(p)
		for _, name := range slices.Sorted(maps.Keys(components)) {
			files = append(files, image.File{Path: binDir + name, Source: components[name], Mode: 0o755})
		}
	}
	return image.Image{
		Name:  ImageName + ":" + ImageTag(binary.Version),
		Env:   []string{pathEnv},
		Files: files,
		Dirs:  tmpDirs(),
	}
}

// EtcdImage returns the etcd image for hosted control planes.
func EtcdImage(p layout.Paths) image.Image {
	return etcdImage(p.Bin("etcd", layout.EtcdVersion, "etcd"), layout.EtcdVersion)
}

// NextEtcdEnvVar is the environment variable with the path of an etcd binary of the next minor version. Its directory
// must also contain etcdutl.
const NextEtcdEnvVar = "ETCD_NEXT_BINARY"

// NextEtcdImage returns the image for [NextEtcdEnvVar], tagged with the version of the binary, if that variable is set.
func NextEtcdImage(ctx context.Context) (next image.Image, found bool, err error) {
	binary := os.Getenv(NextEtcdEnvVar)
	if binary == "" {
		return image.Image{}, false, nil
	}
	var version string
	output, err := command.Output(ctx, binary, "--version")
	if err == nil {
		_, err = fmt.Sscanf(output, "etcd Version: %s", &version)
	}
	if err != nil {
		return image.Image{}, false, fmt.Errorf("getting the version of %s=%s: %w", NextEtcdEnvVar, binary, err)
	}
	return etcdImage(binary, "v"+version), true, nil
}

func etcdImage(binary, version string) image.Image {
	return image.Image{
		Name: EtcdImageName + ":" + version, Env: []string{pathEnv}, Dirs: tmpDirs(),
		Files: []image.File{
			{Path: binDir + "etcd", Source: binary, Mode: 0o755},
			{Path: binDir + "etcdutl", Source: filepath.Join(filepath.Dir(binary), "etcdutl"), Mode: 0o755},
		},
	}
}

func tmpDirs() []image.Dir { return []image.Dir{{Path: "/tmp", Mode: 0o1777 | os.ModeSticky}} }
