// SPDX-License-Identifier: Apache-2.0

// Package workerimages builds the container images that a k0s cluster pulls onto its workers, under the names k0s
// gives them, from programs of this machine. Machines of the lab import them and so need no registry.
//
// kube-router and metrics-server cannot be built this way; the lab's test data switches them off.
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

// The names k0s v1.36.3 gives its images when spec.images of its configuration says nothing else.
const (
	Pause     = "quay.io/k0sproject/pause:3.10.2-0"
	Agent     = "quay.io/k0sproject/apiserver-network-proxy-agent:v0.36.0-k0s.0"
	CoreDNS   = "quay.io/k0sproject/coredns:1.14.6-k0s.0"
	KubeProxy = "quay.io/k0sproject/kube-proxy:v1.36.3-1"
)

// Hello is what the demo runs on the new cluster. It is on the machines too, since they need no registry.
const Hello = "lab.k0smotron.io/hello:v1"

// nobody runs what needs no rights. A number, since pods that must not run as root cannot check a name.
const nonroot = "65532:65532"

// Programs are the binaries the images are made from.
type Programs struct {
	Pause, Agent, CoreDNS, KubeProxy, Hello string
	// Folder has all of them.
	Dir string
}

// DefaultPrograms finds the programs where the lab's builds put them. kube-proxy is of the Kubernetes that k0s is.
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

// Ensure returns an archive of all images, building it in dir unless it is there. rootfs is the machines' root file
// system, from which kube-proxy gets iptables.
func Ensure(ctx context.Context, dir, rootfs string, programs Programs) (string, error) {
	iptables, err := iptablesFiles(ctx, rootfs)
	if err != nil {
		return "", fmt.Errorf("collecting iptables for kube-proxy: %w", err)
	}
	all := imageSpecs(programs, iptables)
	name, err := archiveName(all)
	if err != nil {
		return "", fmt.Errorf("building worker images: %w", err)
	}
	archive := filepath.Join(dir, name)
	if _, err := os.Stat(archive); err == nil {
		return archive, nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", fmt.Errorf("making room for worker images: %w", err)
	}
	return archive, image.Write(archive, all...)
}

// describe says what is in each image.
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

// Shared is where machines, and all containers in them, see the folder with the lab's programs.
const SharedDir = "/opt/lab"

// Linked is an image for machines that has links in place of the programs from that folder. A machine writes every image three
// times before it runs it, which would be a third of all that it costs.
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

// archiveName changes when the images would.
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
