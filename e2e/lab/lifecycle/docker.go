// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"context"
	"errors"
	"path/filepath"
	"slices"

	"github.com/k0smotron/k0smotron/e2e/image"
	"github.com/k0smotron/k0smotron/e2e/lab/addons"
	"github.com/k0smotron/k0smotron/e2e/lab/docker"
	"github.com/k0smotron/k0smotron/e2e/lab/images"
	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/machines"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
	"github.com/k0smotron/k0smotron/e2e/lab/repository"
	"github.com/k0smotron/k0smotron/e2e/lab/step"
)

// AddDocker adds a Docker engine and Cluster API's Docker provider (CAPD) to the lab. Call it after Up. It is idempotent.
func (l *Lab) AddDocker(ctx context.Context) error {
	if l.k0s.StandIn {
		return errors.New(
			"the Docker provider requires a real k0s: set " + k0s.BinaryEnvVar + " or allow access to github.com",
		)
	}
	return l.withLock(ctx, func(ctx context.Context) error {
		return l.Printer.Run(ctx,
			step.Step{Name: "starting Docker", Run: l.startDocker},
			step.Step{Name: "building providers", Run: l.buildProviders},
			step.Step{Name: "building node and load balancer images", Run: l.buildDockerImages},
			step.Step{Name: "importing providers", Run: l.importProviders},
			step.Step{Name: "installing the Docker provider", Run: l.installProviders},
			step.Step{Name: "waiting for the Docker provider's webhook", Run: l.waitForDockerWebhook},
		)
	})
}

func (l *Lab) startDocker(ctx context.Context) (string, error) {
	if _, err := l.InstallPackages(ctx, []string{docker.Package}); err != nil {
		return "", err
	}
	if err := l.buildFamilies(ctx, "capd", "kind", "kubernetes:kubeadm"); err != nil {
		return "", err
	}
	if err := docker.Start(ctx, l.Paths); err != nil {
		return "", err
	}
	return "DOCKER_HOST=unix://" + docker.Socket(l.Paths), docker.EnableProvider(l.Paths)
}

func (l *Lab) buildDockerImages(ctx context.Context) (string, error) {
	config, err := machines.ReadConfig(machines.ConfigFile(l.Paths))
	if err != nil {
		return "", err
	}
	kind, err := l.kindInputs(ctx)
	if err != nil {
		return "", err
	}
	return docker.NodeImage + " " + docker.LoadBalancerImage, docker.BuildImages(ctx, l.Paths, config.Machine, kind)
}

// kindInputs collects the third-party images of a management cluster. The demo loads the k0smotron images itself.
func (l *Lab) kindInputs(ctx context.Context) (kind docker.Kind, err error) {
	if kind.Module, err = ModuleDir(ctx, l.Paths, "kind", "sigs.k8s.io/kind"); err != nil {
		return kind, err
	}
	provisioner := l.addon("lab-controller")
	if kind.Storage, err = provisioner.Render(l.Paths); err != nil {
		return kind, err
	}
	for _, img := range []image.Image{
		provisioner.Image, l.addon("cert-manager").Image, k0s.EtcdImage(l.Paths), k0s.Image(l.Paths, l.k0s),
	} {
		archive, err := images.Build(l.Paths, img)
		if err != nil {
			return kind, err
		}
		kind.Archives = append(kind.Archives, archive)
	}
	for _, provider := range l.providers {
		if provider.Version == layout.ClusterAPIVersion {
			kind.Archives = append(kind.Archives, provider.Archive)
		}
	}
	return kind, nil
}

func (l *Lab) addon(name string) addons.Addon {
	all := l.addons()
	return all[slices.IndexFunc(all, func(addon addons.Addon) bool { return addon.Name == name })]
}

// CertManagerManifest returns the lab's equivalent of cert-manager's released manifest.
func (l *Lab) CertManagerManifest(ctx context.Context) (string, error) {
	return l.renderAddons(ctx, l.addon("cert-manager"))
}

// waitForDockerWebhook waits until the API server can call the webhook, which is slightly later than its pod is Ready.
func (l *Lab) waitForDockerWebhook(ctx context.Context) (string, error) {
	const probe = `apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: DevCluster
metadata: {generateName: probe-, namespace: default}
spec: {backend: {docker: {}}}`
	file := filepath.Join(l.Paths.Config(), "docker-webhook-probe.yaml")
	if err := layout.Write(file, []byte(probe), 0o644); err != nil {
		return "", err
	}
	return "", mgmt.Wait(ctx, l.Paths, "kube-apiserver", func() error {
		_, err := mgmt.Kubectl(ctx, l.Paths, "create", "--dry-run=server", "--filename="+file)
		return err
	})
}

// dockerProvider renders CAPD and builds its image. It returns no provider unless AddDocker has been called.
func (l *Lab) dockerProvider(ctx context.Context) ([]repository.Provider, error) {
	if !docker.ProviderEnabled(l.Paths) {
		return nil, nil
	}
	core, coreErr := ModuleDir(ctx, l.Paths, "capd", "sigs.k8s.io/cluster-api")
	test, testErr := ModuleDir(ctx, l.Paths, "capd", "sigs.k8s.io/cluster-api/test")
	if err := errors.Join(coreErr, testErr); err != nil {
		return nil, err
	}
	provider, err := repository.Docker(ctx, l.Paths, core, test, docker.Socket(l.Paths))
	if err != nil {
		return nil, err
	}
	provider.Archive, err = l.managerImage(
		repository.DockerImage,
		l.Paths.Bin("capd", layout.ClusterAPIVersion, "capd-manager"),
		"",
	)
	return []repository.Provider{provider}, err
}
