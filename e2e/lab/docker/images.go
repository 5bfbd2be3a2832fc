// SPDX-License-Identifier: Apache-2.0

package docker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/image"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/images"
	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/machine"
	"github.com/k0smotron/k0smotron/e2e/lab/workerimages"
)

// The local images are tagged with the official names, which the cluster templates and CAPD use by default.
const (
	NodeImage         = "kindest/node:v1.36.4"
	LoadBalancerImage = "kindest/haproxy:v20230606-42a2262b"
)

// Kind contains the inputs that turn the node image into an image for kind.
type Kind struct {
	// Module is the source directory of kind.
	Module string
	// Archives are the images that a management cluster would pull, other than those of Kubernetes.
	Archives []string
	// Storage is the manifest of the default StorageClass and its provisioner.
	Storage string
}

// BuildImages builds NodeImage and LoadBalancerImage from the root file system and the image archives of lab machines.
func BuildImages(ctx context.Context, p layout.Paths, machines machine.Config, kind Kind) error {
	dir, err := os.MkdirTemp(p.State, "docker-build-")
	if err != nil {
		return fmt.Errorf("creating the build context: %w", err)
	}
	defer os.RemoveAll(dir)
	base, err := importRootfs(ctx, p, machines.Rootfs, filepath.Join(dir, "rootfs.tar"))
	if err != nil {
		return err
	}
	buildContext := filepath.Join(dir, "context")
	if err := writeContext(ctx, p, machines, buildContext); err != nil {
		return fmt.Errorf("writing the build context: %w", err)
	}
	if err := kind.write(ctx, p, machines.Rootfs, filepath.Join(buildContext, "root")); err != nil {
		return fmt.Errorf("adding kind to the build context: %w", err)
	}
	for target, tag := range map[string]string{"node": NodeImage, "load-balancer": LoadBalancerImage} {
		err := run(ctx, p, "build", "--network=none", "--target="+target, "--tag="+tag,
			"--build-arg=BASE="+base, buildContext)
		if err != nil {
			return err
		}
	}
	return nil
}

// importRootfs imports a root file system through a temporary archive, unless the engine has it, and returns the image name.
func importRootfs(ctx context.Context, p layout.Paths, rootfs, archive string) (string, error) {
	name := "lab.k0smotron.io/machine:" + filepath.Base(rootfs)
	if run(ctx, p, "image", "inspect", name) == nil {
		return name, nil
	}
	if err := command.Run(ctx, "tar", "--create", "--file="+archive, "--directory="+rootfs, "."); err != nil {
		return "", err
	}
	return name, run(ctx, p, "import", archive, name)
}

func writeContext(ctx context.Context, p layout.Paths, machines machine.Config, dir string) error {
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(p.Repo, "e2e", "lab", "docker", "image"))); err != nil {
		return err
	}
	files := map[string]string{"/usr/local/bin/crictl": p.Bin("capd", layout.ClusterAPIVersion, "crictl")}
	for _, archive := range machines.Images {
		files["/var/lib/k0s/images/"+filepath.Base(archive)] = archive
	}
	// The image archives contain symbolic links to these executables.
	programs := workerimages.DefaultPrograms(p)
	for _, program := range []string{programs.Agent, programs.CoreDNS, programs.KubeProxy} {
		files[workerimages.SharedDir+strings.TrimPrefix(program, programs.Dir)] = program
	}
	if err := install(ctx, files, filepath.Join(dir, "root")); err != nil {
		return err
	}
	return layout.Write(filepath.Join(dir, "root/etc/cni/lab.conflist"), []byte(machine.CNIConfig("POD_SUBNET")), 0o644)
}

// install copies files, which maps paths in the image to host paths, into root.
func install(ctx context.Context, files map[string]string, root string) error {
	for target, source := range files {
		if err := command.Run(ctx, "install", "-D", source, filepath.Join(root, target)); err != nil {
			return err
		}
	}
	return nil
}

// write adds the files that `kind build node-image` would add.
func (k Kind) write(ctx context.Context, p layout.Paths, rootfs, root string) error {
	files := map[string]string{}
	for _, name := range []string{"kubeadm", "kubelet", "kubectl"} {
		files["/usr/bin/"+name] = p.Kubernetes(name)
	}
	for _, archive := range k.Archives {
		files["/kind/images/"+filepath.Base(archive)] = archive
	}
	required, err := kubeadmImages(ctx, p, rootfs)
	if err != nil {
		return err
	}
	// The entrypoint sets up the pod network, but kind requires a manifest with at least one object.
	const cni = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: static-pod-network, namespace: kube-system}\n"
	return errors.Join(
		os.CopyFS(root, os.DirFS(filepath.Join(k.Module, "images", "base", "files"))),
		install(ctx, files, root),
		image.Write(filepath.Join(root, "kind/images/kubernetes.tar"), required...),
		layout.Write(filepath.Join(root, "kind/version"), []byte(layout.KubernetesVersion), 0o644),
		layout.Write(filepath.Join(root, "kind/manifests/default-cni.yaml"), []byte(cni), 0o644),
		layout.Write(filepath.Join(root, "kind/manifests/default-storage.yaml"), []byte(k.Storage), 0o644),
	)
}

// kindPauseImage is the sandbox image in kind's containerd configuration.
const kindPauseImage = "registry.k8s.io/pause:3.10"

// kubeadmImages returns the lab's builds of the images that kubeadm deploys, under their official names.
func kubeadmImages(ctx context.Context, p layout.Paths, rootfs string) ([]image.Image, error) {
	names, err := command.Output(ctx, p.Kubernetes("kubeadm"),
		"config", "images", "list", "--kubernetes-version="+layout.KubernetesVersion)
	if err != nil {
		return nil, err
	}
	available, err := workerimages.Images(ctx, rootfs, workerimages.DefaultPrograms(p))
	if err != nil {
		return nil, err
	}
	for name, source := range k0s.MachineComponents(p) {
		img := images.Program(name, source, "")
		img.Env = []string{"PATH=/"}
		available = append(available, img)
	}
	program := func(name string) string { return strings.Split(path.Base(name), ":")[0] }
	var required []image.Image
	for _, name := range append(strings.Fields(names), kindPauseImage) {
		i := slices.IndexFunc(available, func(img image.Image) bool { return program(img.Name) == program(name) })
		if i < 0 {
			return nil, fmt.Errorf("the lab has no replacement for the image %s", name)
		}
		img := available[i]
		img.Name, img.User = name, "" // Without file capabilities, CoreDNS needs root to bind port 53.
		required = append(required, img)
	}
	return required, nil
}
