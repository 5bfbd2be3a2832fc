// SPDX-License-Identifier: Apache-2.0

package docker

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/machine"
	"github.com/k0smotron/k0smotron/e2e/lab/workerimages"
)

// The local images are tagged with the official names, which the cluster templates and CAPD use by default.
const (
	NodeImage         = "kindest/node:v1.36.4"
	LoadBalancerImage = "kindest/haproxy:v20230606-42a2262b"
)

// BuildImages builds NodeImage and LoadBalancerImage from the root file system and the image archives of lab machines.
func BuildImages(ctx context.Context, p layout.Paths, machines machine.Config) error {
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
	for target, tag := range map[string]string{"node": NodeImage, "load-balancer": LoadBalancerImage} {
		err := run(ctx, p, "build", "--network=none", "--target="+target, "--tag="+tag,
			"--build-arg=BASE="+base, "--build-arg=NAMESERVER="+layout.HostIP, buildContext)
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
	for target, source := range files {
		if err := command.Run(ctx, "install", "-D", source, filepath.Join(dir, "root", target)); err != nil {
			return err
		}
	}
	return layout.Write(filepath.Join(dir, "root/etc/cni/lab.conflist"), []byte(machine.CNIConfig("POD_SUBNET")), 0o644)
}
