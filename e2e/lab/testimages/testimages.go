// SPDX-License-Identifier: Apache-2.0

// Package testimages builds the images of kube-router, metrics-server and the Kubernetes conformance suite without a
// registry. The Go programs are unmodified. Shells and network tools come from the host.
package testimages

import (
	"context"
	"io/fs"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/image"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/workerimages"
)

// Family is the module in e2e/lab/binaries that pins the Go programs.
const Family = "kubetest"

// Packages returns the Debian packages that [Write] needs on the host.
func Packages() []string {
	return []string{"bind9-dnsutils", "busybox", "curl", "ipset", "netcat-openbsd"}
}

// Program returns the path of a cached binary of [Family].
func Program(p layout.Paths, name string) string {
	return p.Bin(Family, layout.KubernetesVersion, name)
}

// Write writes an archive with the images in names, and omits those that it cannot build. source is the directory of
// the module k8s.io/kubernetes.
func Write(ctx context.Context, p layout.Paths, archive, source string, names []string) error {
	busybox, err := userland(ctx, "busybox")
	if err != nil {
		return err
	}
	// The shell of a static BusyBox would run its own nc and nslookup, which lack options that the specs use.
	tools, err := userland(ctx, "bash", "busybox", "curl", "dig", "getent", "ipset", "nc.openbsd", "nslookup")
	if err != nil {
		return err
	}
	known := definitions(p, filepath.Join(source, "test", "images"), busybox, tools)
	var selected []image.Image
	for _, name := range slices.Sorted(slices.Values(names)) {
		repository, _, _ := strings.Cut(name, ":")
		if img, found := known[repository]; found {
			// The label gives each tag its own image ID, so that a container's status reports the requested tag.
			img.Name, img.Labels = name, map[string]string{"name": name}
			img.Env = []string{"PATH=/usr/local/bin:/usr/sbin:/usr/bin:/bin"}
			img.Dirs = []image.Dir{{Path: "/tmp", Mode: 0o777 | fs.ModeSticky}, {Path: "/run"}, {Path: "/root"}}
			selected = append(selected, img)
		}
	}
	return image.Write(archive, selected...)
}

// definitions returns the images by repository. Images with the same files share a layer.
func definitions(p layout.Paths, source string, busybox, tools []image.File) map[string]image.Image {
	const k0sproject, e2e = "quay.io/k0sproject/", "registry.k8s.io/e2e-test-images/"
	all := slices.Concat(tools, []image.File{
		{Path: "/agnhost-2", Link: "agnhost"},
		{Path: "/localhost.crt", Source: filepath.Join(source, "agnhost/porter/localhost.crt")},
		{Path: "/localhost.key", Source: filepath.Join(source, "agnhost/porter/localhost.key")},
		{Path: "/data.json", Source: filepath.Join(source, "nautilus/html/data.json")},
		{Path: "/etc/iproute2/rt_tables"},
	})
	for _, name := range []string{"agnhost", "kube-router", "metrics-server", "sample-apiserver"} {
		all = append(all, image.File{Path: "/" + name, Source: Program(p, name)})
	}
	run := func(entrypoint string, args ...string) image.Image {
		img := image.Image{Files: all, Entrypoint: strings.Fields(entrypoint), Cmd: args}
		return workerimages.WithLinkedBinaries(p.Programs(), img)
	}
	return map[string]image.Image{
		k0sproject + "kube-router":    run("/kube-router"),
		k0sproject + "metrics-server": run("/metrics-server"),
		k0sproject + "cni-node":       run("/bin/true"), // Lab machines already have the CNI plugins.

		e2e + "agnhost":           run("/agnhost", "pause"),
		e2e + "nautilus":          run("/agnhost", "test-webserver"),
		e2e + "sample-apiserver":  run("/sample-apiserver"),
		e2e + "glibc-dns-testing": run("", "bash"),
		e2e + "busybox":           {Files: busybox, Cmd: []string{"sh"}},
		e2e + "nginx":             {Files: busybox, Cmd: []string{"sh", "-c", "trap 'exit 0' TERM; httpd -f & wait"}},
		e2e + "nonewprivs": {
			Files: []image.File{{Path: "/nnp", Source: Program(p, "nnp"), Mode: 0o755 | fs.ModeSetuid}},
			Cmd:   []string{"/nnp"},
		},
		"registry.k8s.io/etcd": workerimages.WithLinkedBinaries(p.Programs(), k0s.EtcdImage(p)),
		"registry.k8s.io/pause": {
			Files: []image.File{{Path: "/pause", Source: workerimages.DefaultPrograms(p).Pause}},
			User:  "65535:65535", Entrypoint: []string{"/pause"},
		},
	}
}

// userland returns the host's iptables and the named programs, with their libraries and the BusyBox applets. The first
// program is the shell.
func userland(ctx context.Context, programs ...string) ([]image.File, error) {
	applets, err := command.Output(ctx, "busybox", "--list")
	if err != nil {
		return nil, err
	}
	files := []image.File{
		{Path: "/bin/sh", Link: programs[0]},
		{Path: "/etc/passwd", Content: []byte("root:x:0:0::/root:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n")},
		{Path: "/etc/group", Content: []byte("root:x:0:\nnobody:x:65534:\n")},
	}
	var sources []string
	for _, name := range programs {
		source, err := exec.LookPath(name)
		if err != nil {
			return nil, err
		}
		sources = append(sources, source)
		files = append(files, image.File{Path: "/bin/" + strings.TrimSuffix(name, ".openbsd"), Source: source})
	}
	for name := range strings.FieldsSeq(applets) {
		if !slices.ContainsFunc(files, func(file image.File) bool { return file.Path == "/bin/"+name }) {
			files = append(files, image.File{Path: "/bin/" + name, Link: "busybox"})
		}
	}
	libraries, err := workerimages.IptablesFiles(ctx, "/", sources...)
	return append(files, libraries...), err
}
