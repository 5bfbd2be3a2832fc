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

// buildProviders renders Cluster API and all providers, as the source tree has them now, into the local repository of
// clusterctl, and builds their images.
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
	return labels(l.providers), repository.WriteConfig(l.Paths, l.providers)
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

// updateProviders brings those that are installed to what would be installed now. One of which only the program has changed
// is restarted, which takes seconds; one whose objects have changed is deleted, without its CRDs, to be installed again.
// Clusters stay as they are.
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

// restart gives the manager in a namespace a new pod, which runs the image that was imported last. Without its Lease the new
// one leads at once, however the old one has ended.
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

// installProviders installs with the real clusterctl what is not in its inventory.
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
		return "all there", nil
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

// initRun says whether the core is installed already: that is what clusterctl goes by.
type initRun string

const (
	firstRun initRun = "first"
	laterRun initRun = "later"
)

// initArguments mention every type on a first run, since clusterctl then adds kubeadm's for those that are not.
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
	// To clusterctl every variable of the environment is a setting: one called PROVIDERS would replace our list.
	arguments = append([]string{
		"-i", "PATH=" + os.Getenv("PATH"), "HOME=" + os.Getenv("HOME"), "KUBECONFIG=" + l.Paths.Kubeconfig(),
		"CLUSTERCTL_DISABLE_VERSIONCHECK=true", program,
	}, arguments...)
	return command.Output(ctx, "env", append(arguments, "--config="+l.Paths.ClusterctlConfig())...)
}

// inventory is the namespaces of the installed providers by their labels, from clusterctl's own records.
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

// record remembers what of a provider is installed.
func (l *Lab) record(provider repository.Provider) error {
	content, err := provider.Fingerprint(l.Paths)
	if err != nil {
		return err
	}
	text, err := json.Marshal(content)
	if err != nil {
		return fmt.Errorf("recording what is installed: %w", err)
	}
	return layout.Write(l.installedFile(provider), text, 0o644)
}

// contents are what is recorded of a provider, if anything, and what would be installed now.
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
		return recorded, desired, fmt.Errorf("reading what is installed: %w", err)
	}
	return recorded, desired, nil
}
