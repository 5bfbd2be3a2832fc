// SPDX-License-Identifier: Apache-2.0

// Package repository writes the lab's local clusterctl repository and configuration. The k0smotron and lab providers
// come from the source tree, and Cluster API comes from its pinned module.
package repository

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/e2e/dist"
	"github.com/k0smotron/k0smotron/e2e/image"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/images"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// CoreImage is the name under which the lab builds Cluster API's manager.
const CoreImage = "registry.k8s.io/cluster-api/cluster-api-controller"

// DockerImage is the name under which the lab builds the manager of Cluster API's Docker provider.
const DockerImage = "gcr.io/k8s-staging-cluster-api/capd-manager"

// InfrastructureImage is the image of the lab's own infrastructure provider.
const InfrastructureImage = "lab.k0smotron.io/infrastructure:v0.1.0"

// Provider is one provider in the repository.
type Provider struct {
	// Name and Type identify the provider to clusterctl.
	Name, Type string
	// The provider's manifest is at <Label>/<Version>/<Components> in the repository.
	Label, Version, Components string
	// Archive is the path of the image archive, whose name includes a content hash. It is empty until the image is built.
	Archive string
}

// FromSource renders the k0smotron providers from the current source tree into the repository and builds their images,
// using the release code. Unchanged images come from the cache.
func FromSource(ctx context.Context, p layout.Paths) ([]Provider, error) {
	released := dist.Providers()
	built := make([]Provider, len(released))
	work, ctx := errgroup.WithContext(ctx)
	for i := range released {
		work.Go(func() (err error) {
			built[i], err = fromSource(ctx, p, released[i])
			return err
		})
	}
	return built, work.Wait()
}

func fromSource(ctx context.Context, p layout.Paths, released dist.Provider) (Provider, error) {
	manifests, err := dist.Render(p.Repo, released)
	if err != nil {
		return Provider{}, err
	}
	if err := dist.WriteRepository(p.Repo, dist.Layout{Out: p.Repository()}, released, manifests); err != nil {
		return Provider{}, err
	}
	img, err := dist.BuildImage(ctx, p.Repo, released, manifests.Version, runtime.GOARCH)
	if err != nil {
		return Provider{}, err
	}
	img.Compression = image.Uncompressed
	archive, err := images.Build(p, img)
	return Provider{
		Name: released.Name, Type: released.Type, Label: released.Label, Version: manifests.Version,
		Components: released.Components, Archive: archive,
	}, err
}

// Core renders Cluster API from the source of its module. It changes only the image name and the fields in
// managerPatch.
func Core(ctx context.Context, p layout.Paths, module string) (Provider, error) {
	provider := Provider{
		Name: "cluster-api", Type: "CoreProvider", Label: "cluster-api", Version: layout.ClusterAPIVersion,
		Components: "core-components.yaml",
	}
	overlay := map[string]any{
		"images": []map[string]string{{
			"name":    "gcr.io/k8s-staging-cluster-api/cluster-api-controller",
			"newName": CoreImage, "newTag": layout.ClusterAPIVersion,
		}},
		"patches": deploymentPatches(managerPatch),
	}
	source := kustomization{base: filepath.Join(module, "core", "config", "default"), overlay: overlay}
	return provider, provider.render(ctx, p, source, filepath.Join(module, "metadata.yaml"))
}

// managerPatch adapts a Cluster API manager to the lab. Without a CPU request it would lose its lease on a busy host.
const managerPatch = `[
	{"op": "replace", "path": "/spec/template/spec/containers/0/imagePullPolicy", "value": "IfNotPresent"},
	{"op": "add", "path": "/spec/template/spec/containers/0/readinessProbe/periodSeconds", "value": 1},
	{"op": "add", "path": "/spec/template/spec/containers/0/readinessProbe/timeoutSeconds", "value": 5},
	{"op": "add", "path": "/spec/template/spec/containers/0/resources", "value": {"requests": {"cpu": "100m"}}}]`

func deploymentPatches(patches ...string) []map[string]any {
	entries := make([]map[string]any, 0, len(patches))
	for _, patch := range patches {
		entries = append(entries, map[string]any{"target": map[string]string{"kind": "Deployment"}, "patch": patch})
	}
	return entries
}

// DockerProvider returns the repository entry of Cluster API's Docker provider (CAPD).
func DockerProvider() Provider {
	return Provider{
		Name: "docker", Type: "InfrastructureProvider", Label: "infrastructure-docker", Version: layout.ClusterAPIVersion,
		Components: "infrastructure-components.yaml",
	}
}

// Docker renders CAPD from the directories of Cluster API's core and test modules. In addition to the changes that Core
// makes, the manager uses the given Docker socket.
func Docker(ctx context.Context, p layout.Paths, coreModule, testModule, socket string) (Provider, error) {
	provider := DockerProvider()
	// Mount the directory: a mount of the socket itself becomes stale when the engine restarts.
	socketPatch := fmt.Sprintf(
		`{apiVersion: apps/v1, kind: Deployment, metadata: {name: manager}, spec: {template: {spec: {
		volumes: [{name: dockersock, hostPath: {path: %[1]q, type: Directory}}],
		containers: [{name: manager, env: [{name: DOCKER_HOST, value: %[2]q}], volumeMounts: [
			{mountPath: /var/run/docker.sock, $patch: delete}, {mountPath: %[1]q, name: dockersock}]}]}}}}`,
		filepath.Dir(socket),
		"unix://"+socket,
	)
	source := kustomization{
		base: filepath.Join(testModule, "infrastructure", "docker", "config", "default"),
		overlay: map[string]any{
			"images":  []map[string]string{{"name": DockerImage, "newTag": layout.ClusterAPIVersion}},
			"patches": deploymentPatches(managerPatch, socketPatch),
		},
	}
	return provider, provider.render(ctx, p, source, filepath.Join(coreModule, "metadata.yaml"))
}

// Infrastructure renders the lab's own infrastructure provider.
func Infrastructure(ctx context.Context, p layout.Paths) (Provider, error) {
	provider := Provider{
		Name: "lab", Type: "InfrastructureProvider", Label: "infrastructure-lab", Version: "v0.1.0",
		Components: "infrastructure-components.yaml",
	}
	root := filepath.Join(p.Repo, "e2e", "infra")
	source := kustomization{base: filepath.Join(root, "config", "default")}
	if err := writeTemplates(filepath.Join(p.Repo, "e2e", "testdata"), provider.Dir(p)); err != nil {
		return provider, err
	}
	return provider, provider.render(ctx, p, source, filepath.Join(root, "metadata.yaml"))
}

// Dir returns the directory of the provider's version in the repository.
func (r Provider) Dir(p layout.Paths) string {
	return filepath.Join(p.Repository(), r.Label, r.Version)
}

// kustomization is a kustomize base and overlay.
type kustomization struct {
	base    string
	overlay map[string]any
}

func (r Provider) render(ctx context.Context, p layout.Paths, source kustomization, metadata string) error {
	dir := filepath.Join(p.State, "kustomize", r.Label)
	base, err := filepath.Rel(dir, source.base) // kustomize rejects absolute paths.
	if err != nil {
		return fmt.Errorf("rendering %s: %w", r.Label, err)
	}
	overlay := map[string]any{"resources": []string{base}}
	maps.Copy(overlay, source.overlay)
	content, err := yaml.Marshal(overlay)
	if err != nil {
		return fmt.Errorf("rendering %s: %w", r.Label, err)
	}
	if err := layout.Write(filepath.Join(dir, "kustomization.yaml"), content, 0o644); err != nil {
		return err
	}
	components, err := command.Output(ctx, p.Kubernetes("kubectl"), "kustomize", dir)
	if err != nil {
		return fmt.Errorf("rendering %s: %w", r.Label, err)
	}
	if err := layout.Write(filepath.Join(r.Dir(p), r.Components), []byte(components), 0o644); err != nil {
		return err
	}
	metadataYAML, err := os.ReadFile(metadata)
	if err != nil {
		return fmt.Errorf("reading metadata of %s: %w", r.Label, err)
	}
	return layout.Write(filepath.Join(r.Dir(p), "metadata.yaml"), metadataYAML, 0o644)
}

// WriteConfig writes a clusterctl configuration that lists the given providers.
func WriteConfig(p layout.Paths, providers []Provider) error {
	entries := make([]map[string]string, 0, len(providers))
	for _, provider := range providers {
		entries = append(entries, map[string]string{
			"name": provider.Name, "type": provider.Type,
			"url": "file://" + filepath.Join(p.Repository(), provider.Label, "latest", provider.Components),
		})
	}
	content, err := yaml.Marshal(map[string]any{
		"providers":    entries,
		"cert-manager": map[string]string{"externallyProvisioned": "true"},
		// Enables ClusterClass support in Cluster API.
		"CLUSTER_TOPOLOGY": "true",
		"EXP_RUNTIME_SDK":  "true", "EXP_IN_PLACE_UPDATES": "true",
		// A lab machine that has not joined within this time has failed.
		"K0SMOTRON_JOIN_TIMEOUT": cmp.Or(os.Getenv("K0SMOTRON_JOIN_TIMEOUT"), "6m"),
	})
	if err != nil {
		return fmt.Errorf("writing clusterctl configuration: %w", err)
	}
	return layout.Write(p.ClusterctlConfig(), content, 0o644)
}

// Fingerprint identifies a build of a provider.
type Fingerprint struct {
	// Components is the hash of the manifest. Image is the archive name, which includes a content hash.
	Components, Image string
}

// Fingerprint returns the fingerprint of the provider's current build.
func (r Provider) Fingerprint(p layout.Paths) (Fingerprint, error) {
	components, err := os.ReadFile(filepath.Join(r.Dir(p), r.Components))
	if err != nil {
		return Fingerprint{}, fmt.Errorf("reading components: %w", err)
	}
	return Fingerprint{Components: fmt.Sprintf("%x", sha256.Sum256(components)), Image: filepath.Base(r.Archive)}, nil
}

// Names returns the sorted names of the providers of one type for a clusterctl flag. If there are none, it returns "-",
// which prevents clusterctl from defaulting to kubeadm.
func Names(providers []Provider, kind string) []string {
	var names []string
	for _, provider := range providers {
		if provider.Type == kind {
			names = append(names, provider.Name)
		}
	}
	if len(names) == 0 {
		return []string{"-"}
	}
	slices.Sort(names)
	return names
}
