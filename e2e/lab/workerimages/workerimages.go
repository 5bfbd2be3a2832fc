// SPDX-License-Identifier: Apache-2.0

// Package workerimages builds the images that k0s runs on workers from local binaries, and tags them with k0s's default
// names. Lab machines import them, so no registry is needed.
//
// kube-router and metrics-server take minutes to build, so the lab's manifests disable them; see package testimages.
package workerimages

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/image"
	"github.com/k0smotron/k0smotron/e2e/lab/images"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// The default image names of k0s v1.36.3.
const (
	Pause     = "quay.io/k0sproject/pause:3.10.2-0"
	Agent     = "quay.io/k0sproject/apiserver-network-proxy-agent:v0.36.0-k0s.0"
	CoreDNS   = "quay.io/k0sproject/coredns:1.14.6-k0s.0"
	KubeProxy = "quay.io/k0sproject/kube-proxy:v1.36.3-1"
)

// Hello is the image of the demo workload. It is also preloaded on machines.
const Hello = "lab.k0smotron.io/hello:v1"

// nonroot is the user of unprivileged containers. It is numeric because runAsNonRoot cannot verify a user name.
const nonroot = "65532:65532"

// Programs contains the paths of the binaries in the images.
type Programs struct {
	Pause, Agent, CoreDNS, KubeProxy, Hello string
	// Dir is a directory that contains all the binaries.
	Dir string
}

// DefaultPrograms returns the paths of the binaries in the lab's cache.
func DefaultPrograms(paths layout.Paths) Programs {
	return Programs{
		Dir:       paths.Programs(),
		Pause:     filepath.Join(paths.Cache, "bin", "lab", "pause"),
		Agent:     paths.Bin("konnectivity", "v0.36.0", "proxy-agent"),
		CoreDNS:   paths.Bin("coredns", layout.CoreDNSVersion, "coredns"),
		KubeProxy: paths.Bin("kubernetes", layout.KubernetesVersion, "kube-proxy"),
		Hello:     filepath.Join(paths.Cache, "bin", "lab", "hello"),
	}
}

// Ensure returns the path of an archive with all images, building it in dir if necessary. The kube-proxy image includes
// iptables from rootfs, the machines' root file system. Each image is also tagged with those of names that are in its
// repository, so that all k0s versions in the lab find their default images.
func Ensure(ctx context.Context, dir, rootfs string, programs Programs, names []string) (string, error) {
	specs, err := Images(ctx, rootfs, programs)
	if err != nil {
		return "", err
	}
	all := withTags(specs, names)
	name, err := archiveName(all)
	if err != nil {
		return "", fmt.Errorf("building worker images: %w", err)
	}
	archive := filepath.Join(dir, name)
	if _, err := os.Stat(archive); err == nil {
		return archive, nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", fmt.Errorf("creating the image directory: %w", err)
	}
	return archive, image.Write(archive, all...)
}

// Images returns the definitions of the images in the archive that [Ensure] builds.
func Images(ctx context.Context, rootfs string, programs Programs) ([]image.Image, error) {
	iptables, err := IptablesFiles(ctx, rootfs)
	if err != nil {
		return nil, fmt.Errorf("collecting iptables for kube-proxy: %w", err)
	}
	return imageSpecs(programs, iptables), nil
}

func withTags(specs []image.Image, names []string) []image.Image {
	all := slices.Clone(specs)
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		repository, _, _ := strings.Cut(name, ":")
		for _, img := range specs {
			if img.Name != name && strings.HasPrefix(img.Name, repository+":") {
				img.Name = name
				all = append(all, img)
			}
		}
	}
	return all
}

func imageSpecs(programs Programs, iptables []image.File) []image.Image {
	return []image.Image{
		program(Pause, "/pause", programs.Pause),
		WithLinkedBinaries(programs.Dir, program(Agent, "/proxy-agent", programs.Agent)),
		WithLinkedBinaries(programs.Dir, program(CoreDNS, "/coredns", programs.CoreDNS)),
		program(Hello, "/hello", programs.Hello),
		WithLinkedBinaries(programs.Dir, image.Image{
			Name:  KubeProxy,
			Files: append(iptables, image.File{Path: "/usr/local/bin/kube-proxy", Source: programs.KubeProxy, Mode: 0o755}),
			Env:   []string{"PATH=/usr/local/bin:/usr/sbin"},
			Dirs:  []image.Dir{{Path: "/run"}, {Path: "/tmp", Mode: 0o1777 | fs.ModeSticky}},
		}),
	}
}

// SharedDir is the mount point of the lab's binaries in every machine and in the containers that run there.
const SharedDir = "/opt/lab"

// WithLinkedBinaries returns img with the files from dir replaced by symbolic links into SharedDir. A machine writes
// each image three times before running it, so full images would account for a third of the machine's cost.
func WithLinkedBinaries(dir string, img image.Image) image.Image {
	img.Files = slices.Clone(img.Files)
	for i, file := range img.Files {
		if relative, shared := strings.CutPrefix(file.Source, dir+"/"); shared {
			img.Files[i] = image.File{Path: file.Path, Link: filepath.Join(SharedDir, relative)}
		}
	}
	return img
}

func program(name, path, source string) image.Image {
	return image.Image{
		Name: name, User: nonroot, Entrypoint: []string{path},
		Files: []image.File{{Path: path, Source: source, Mode: 0o755}},
	}
}

// archiveName returns a file name that includes a hash of the images.
func archiveName(all []image.Image) (string, error) {
	hash := sha256.New()
	for _, img := range all {
		key, err := images.Key(img)
		if err != nil {
			return "", err
		}
		fmt.Fprintln(hash, key)
	}
	return "worker-" + hex.EncodeToString(hash.Sum(nil))[:12] + ".tar", nil
}
