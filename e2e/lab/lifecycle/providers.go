// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/images"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
	"github.com/k0smotron/k0smotron/e2e/lab/repository"
)

// buildProviders renders Cluster API and all providers from the current source tree into the local clusterctl
// repository, and builds their images.
func (l *Lab) buildProviders(ctx context.Context) (string, error) {
	var core, infrastructure repository.Provider
	var k0smotron, capd []repository.Provider
	work, ctx := errgroup.WithContext(ctx)
	work.Go(func() (err error) { core, err = l.coreProvider(ctx); return err })
	work.Go(func() (err error) { k0smotron, err = repository.FromSource(ctx, l.Paths); return err })
	work.Go(func() (err error) { infrastructure, err = l.infrastructureProvider(ctx); return err })
	work.Go(func() (err error) { capd, err = l.dockerProvider(ctx); return err })
	if err := work.Wait(); err != nil {
		return "", err
	}
	l.providers = slices.Concat([]repository.Provider{core}, k0smotron, []repository.Provider{infrastructure}, capd)
	return labels(l.providers), errors.Join(repository.WriteConfig(l.Paths, l.providers), l.saveProviders())
}

func (l *Lab) providersFile() string { return filepath.Join(l.Paths.State, "providers.json") }

// saveProviders records the built providers for processes that attach to the lab.
func (l *Lab) saveProviders() error {
	text, err := json.Marshal(l.providers)
	if err != nil {
		return fmt.Errorf("encoding the providers: %w", err)
	}
	return layout.Write(l.providersFile(), text, 0o644)
}

func (l *Lab) loadProviders() error {
	text, err := os.ReadFile(l.providersFile())
	if err != nil {
		return fmt.Errorf("reading the providers (run `make lab-up`): %w", err)
	}
	return json.Unmarshal(text, &l.providers)
}

func labels(providers []repository.Provider) string {
	names := make([]string, 0, len(providers))
	for _, provider := range providers {
		names = append(names, provider.Label)
	}
	return strings.Join(names, " ")
}

func (l *Lab) coreProvider(ctx context.Context) (repository.Provider, error) {
	module, err := ModuleDir(ctx, l.Paths, "capi", "sigs.k8s.io/cluster-api")
	if err != nil {
		return repository.Provider{}, err
	}
	provider, err := repository.Core(ctx, l.Paths, module)
	if err != nil {
		return provider, err
	}
	program := l.Paths.Bin("capi", layout.ClusterAPIVersion, "capi-manager")
	provider.Archive, err = l.managerImage(repository.CoreImage, program, "65532:65532")
	return provider, err
}

// managerImage builds the image of one of Cluster API's managers and returns the path of the archive.
func (l *Lab) managerImage(name, program, user string) (string, error) {
	img := images.Program(name+":"+layout.ClusterAPIVersion, program, user)
	img.Files[0].Path, img.Entrypoint = "/manager", []string{"/manager"}
	return images.Build(l.Paths, img)
}

func (l *Lab) infrastructureProvider(ctx context.Context) (repository.Provider, error) {
	provider, err := repository.Infrastructure(ctx, l.Paths)
	if err != nil {
		return provider, err
	}
	if err := l.buildLabBinaries(ctx, "./infra"); err != nil {
		return provider, err
	}
	img := images.Program(repository.InfrastructureImage, l.labBinary("infra"), "")
	provider.Archive, err = images.Build(l.Paths, img)
	return provider, err
}

func (l *Lab) importProviders(ctx context.Context) (string, error) {
	work, ctx := errgroup.WithContext(ctx)
	for _, provider := range l.providers {
		work.Go(func() error { return images.Import(ctx, l.Paths, provider.Archive) })
	}
	return "", work.Wait()
}

// updateProviders updates the installed providers without affecting clusters. If only the image changed, it restarts
// the provider. If the manifests changed, it deletes the provider, except for its CRDs, so that installProviders
// reinstalls it.
func (l *Lab) updateProviders(ctx context.Context) (string, error) {
	inventory, err := l.inventory(ctx)
	if err != nil {
		return "", err
	}
	var notes []string
	for _, provider := range l.providers {
		namespace, installed := inventory[provider.Label]
		if !installed {
			continue
		}
		recorded, desired, err := l.fingerprints(provider)
		if err != nil {
			return "", err
		}
		switch {
		case recorded == desired:
		case recorded.Components == desired.Components:
			notes = append(notes, provider.Label+" restarted")
			err = errors.Join(l.restart(ctx, namespace), l.record(provider))
		default:
			notes = append(notes, provider.Label+" removed")
			_, err = l.Clusterctl(ctx, "delete", flagOf(provider.Type)+"="+provider.Name)
		}
		if err != nil {
			return "", err
		}
	}
	return strings.Join(notes, ", "), nil
}

// restart rolls the manager in a namespace to pick up the latest imported image. It deletes the Lease so that the new
// pod becomes leader immediately, even if the old pod did not release it.
func (l *Lab) restart(ctx context.Context, namespace string) error {
	for _, arguments := range [][]string{
		{"rollout", "restart", "deployment"},
		{"rollout", "status", "deployment", "--timeout=2m"},
		{"delete", "leases", "--all"},
	} {
		if _, err := mgmt.Kubectl(ctx, l.Paths, append(arguments, "--namespace="+namespace)...); err != nil {
			return fmt.Errorf("restarting a manager (see `kubectl logs --namespace=%s --selector=control-plane`): %w",
				namespace, err)
		}
	}
	return nil
}

// installProviders runs `clusterctl init` for the providers that are not installed.
func (l *Lab) installProviders(ctx context.Context) (string, error) {
	inventory, err := l.inventory(ctx)
	if err != nil {
		return "", err
	}
	var missing []repository.Provider
	for _, provider := range l.providers {
		if _, installed := inventory[provider.Label]; !installed {
			missing = append(missing, provider)
		}
	}
	if len(missing) == 0 {
		return "already installed", nil
	}
	run := laterRun
	if missing[0].Type == "CoreProvider" {
		run = firstRun
	}
	if _, err := l.Clusterctl(ctx, initArguments(missing, run)...); err != nil {
		return "", err
	}
	for _, provider := range missing {
		if err := l.record(provider); err != nil {
			return "", err
		}
	}
	return labels(missing), nil
}

// initRun distinguishes the `clusterctl init` that installs the core provider from later runs.
type initRun string

const (
	firstRun initRun = "first"
	laterRun initRun = "later"
)

// initArguments returns the arguments for `clusterctl init`. The first run passes "-" for an unused bootstrap or
// control plane type, because clusterctl would otherwise install the kubeadm provider.
func initArguments(missing []repository.Provider, run initRun) []string {
	arguments := []string{"init", "--wait-providers", "--wait-provider-timeout=90"}
	for _, kind := range []string{"CoreProvider", "BootstrapProvider", "ControlPlaneProvider", "InfrastructureProvider"} {
		names := repository.Names(missing, kind)
		if names[0] == "-" && (run == laterRun || kind == "InfrastructureProvider") {
			continue
		}
		arguments = append(arguments, flagOf(kind)+"="+strings.Join(names, ","))
	}
	return arguments
}

func flagOf(kind string) string {
	return map[string]string{
		"CoreProvider": "--core", "BootstrapProvider": "--bootstrap",
		"ControlPlaneProvider": "--control-plane", "InfrastructureProvider": "--infrastructure",
	}[kind]
}

// Clusterctl runs the real clusterctl with the lab's configuration and returns its output.
func (l *Lab) Clusterctl(ctx context.Context, arguments ...string) (string, error) {
	program := l.Paths.Bin("capi", layout.ClusterAPIVersion, "clusterctl")
	// Clear the environment, because clusterctl reads settings from it. For example, PROVIDERS would override the provider
	// list.
	arguments = append([]string{
		"-i", "PATH=" + os.Getenv("PATH"), "HOME=" + os.Getenv("HOME"), "KUBECONFIG=" + l.Paths.Kubeconfig(),
		"CLUSTERCTL_DISABLE_VERSIONCHECK=true", program,
	}, arguments...)
	return command.Output(ctx, "env", append(arguments, "--config="+l.Paths.ClusterctlConfig())...)
}

// inventory maps the labels of the providers in the clusterctl inventory to their namespaces.
func (l *Lab) inventory(ctx context.Context) (map[string]string, error) {
	const crd = "providers.clusterctl.cluster.x-k8s.io"
	found := map[string]string{}
	output, err := mgmt.Kubectl(ctx, l.Paths, "get", "crd", crd, "--ignore-not-found", "-o", "name")
	if err != nil || output == "" {
		return found, err
	}
	output, err = mgmt.Kubectl(ctx, l.Paths, "get", crd, "--all-namespaces", "-o",
		"jsonpath={range .items[*]}{.metadata.namespace}/{.metadata.name} {end}")
	for provider := range strings.FieldsSeq(output) {
		namespace, name, _ := strings.Cut(provider, "/")
		found[name] = namespace
	}
	return found, err
}

func (l *Lab) installedFile(provider repository.Provider) string {
	return filepath.Join(l.Paths.State, "installed", provider.Label)
}

// record saves the fingerprint of an installed provider.
func (l *Lab) record(provider repository.Provider) error {
	content, err := provider.Fingerprint(l.Paths)
	if err != nil {
		return err
	}
	text, err := json.Marshal(content)
	if err != nil {
		return fmt.Errorf("encoding the provider fingerprint: %w", err)
	}
	return layout.Write(l.installedFile(provider), text, 0o644)
}

// fingerprints returns the fingerprint recorded at installation, if any, and the fingerprint of the current build.
func (l *Lab) fingerprints(provider repository.Provider) (recorded, desired repository.Fingerprint, err error) {
	desired, err = provider.Fingerprint(l.Paths)
	if err != nil {
		return recorded, desired, err
	}
	text, err := os.ReadFile(l.installedFile(provider))
	if errors.Is(err, os.ErrNotExist) {
		return recorded, desired, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &recorded)
	}
	if err != nil {
		return recorded, desired, fmt.Errorf("reading the provider fingerprint: %w", err)
	}
	return recorded, desired, nil
}
