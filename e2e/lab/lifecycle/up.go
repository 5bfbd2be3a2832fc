// SPDX-License-Identifier: Apache-2.0

// Package lifecycle implements the lab's up, down and status commands.
package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/e2e/image"
	"github.com/k0smotron/k0smotron/e2e/lab/addons"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/host"
	"github.com/k0smotron/k0smotron/e2e/lab/images"
	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/lifecycle/footprint"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
	"github.com/k0smotron/k0smotron/e2e/lab/network"
	"github.com/k0smotron/k0smotron/e2e/lab/process"
	"github.com/k0smotron/k0smotron/e2e/lab/repository"
	"github.com/k0smotron/k0smotron/e2e/lab/step"
	"github.com/k0smotron/k0smotron/e2e/pinned"
)

// Lab manages the lab on this host.
type Lab struct {
	Paths   layout.Paths
	Printer *step.Printer
	Clock   clock.PassiveClock
	// Out receives progress output from long-running steps.
	Out io.Writer

	// k0s is set by selectK0s, and providers by buildProviders.
	k0s       k0s.Binary
	providers []repository.Provider
	// otherK0s contains the releases for upgrade scenarios, by environment variable.
	otherK0s map[string]k0s.Binary
}

// families returns the modules in e2e/lab/binaries that every lab needs.
func families() []string {
	return []string{"kubernetes", "etcd", "konnectivity", "coredns", "certmanager", "capi"}
}

// Up creates or updates the lab, including Cluster API and the providers from the source tree. It is idempotent and can
// be rerun after an interruption.
func (l *Lab) Up(ctx context.Context) error { return l.withLock(ctx, l.up) }

func (l *Lab) up(ctx context.Context) error {
	err := l.Printer.Run(ctx,
		step.Step{Name: "running preflight checks", Run: l.preflight},
		step.Step{Name: "selecting k0s", Run: l.selectK0s},
		step.Step{Name: "installing packages", Run: l.installPackages},
		step.Step{Name: "building binaries", Run: l.buildPrograms},
		step.Step{Name: "setting up the network", Run: l.setUpNetwork},
		step.Step{Name: "writing configuration and certificates", Run: l.configure},
	)
	if err != nil {
		return err
	}
	if err := l.Printer.Parallel(ctx,
		step.Step{Name: "starting etcd and the API server", Run: l.startAPIServer},
		step.Step{Name: "starting containerd, importing images", Run: l.startContainerd},
		step.Step{Name: "preparing machines", Run: l.prepareMachines},
		step.Step{Name: "building providers", Run: l.buildProviders},
	); err != nil {
		return err
	}
	if err := l.Printer.Parallel(ctx,
		step.Step{Name: "starting the node", Run: l.startNode},
		step.Step{Name: "applying addons", Run: l.applyAddons},
		step.Step{Name: "importing k0s", Run: l.importK0s},
		step.Step{Name: "importing providers", Run: l.importProviders},
		step.Step{Name: "starting the machine agent", Run: l.startAgent},
	); err != nil {
		return err
	}
	return l.Printer.Run(ctx,
		step.Step{Name: "waiting for addons", Run: l.waitAddons},
		step.Step{Name: "updating providers", Run: l.updateProviders},
		step.Step{Name: "installing providers", Run: l.installProviders},
	)
}

func (l *Lab) preflight(ctx context.Context) (string, error) {
	hostInfo, err := host.Gather(l.Paths)
	if err != nil {
		return "", err
	}
	if err := host.Check(hostInfo); err != nil {
		return "", err
	}
	if len(hostInfo.StateEntries) == 0 {
		if err := l.listChanges(ctx); err != nil {
			return "", err
		}
	}
	return l.Paths.State, host.ClaimStateDir(l.Paths)
}

// listChanges prints how a new lab changes the host.
func (l *Lab) listChanges(ctx context.Context) error {
	packages, err := host.MissingPackages(ctx, host.Packages())
	if err != nil {
		return err
	}
	fmt.Fprintf(l.Out, `The lab changes this host until you run "make demo-clean":
  - It adds the bridge %s (%s), iptables rules for it, network namespaces, cgroups and mounts.
  - It enables IP forwarding, and its kubelet sets %s.
  - It starts processes, which store their files in %s and %s.
These changes remain afterward:
  - New packages, with their dependencies: %s
  - The cache in %s, and kernel modules such as br_netfilter until the next reboot.
`, layout.Bridge, layout.Subnet, strings.Join(footprint.KubeletSysctls(), ", "), l.Paths.State, l.Paths.Run,
		cmp.Or(strings.Join(packages, " "), "none"), l.Paths.Cache)
	return nil
}

func (l *Lab) buildPrograms(ctx context.Context) (string, error) {
	// The components that k0s runs must report a version with the suffix +k0s, which official binaries lack.
	builder := l.builder()
	builder.FromSource = slices.ContainsFunc(l.allK0s(), func(binary k0s.Binary) bool { return !binary.HasComponents() })
	if _, err := builder.Binaries(ctx, "kubernetes:kube-apiserver,kubelet"); err != nil {
		return "", err
	}
	if err := l.buildFamilies(ctx, families()...); err != nil {
		return "", err
	}
	return l.Paths.Cache, l.buildLabBinaries(ctx, "./lab/cmd/...")
}

// buildFamilies builds the pinned modules of e2e/lab/binaries that are not cached yet.
func (l *Lab) buildFamilies(ctx context.Context, names ...string) error {
	for _, name := range names {
		if _, err := l.builder().Binaries(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

func (l *Lab) builder() pinned.Builder {
	return pinned.Builder{Repo: l.Paths.Repo, Cache: l.Paths.Cache, Progress: l.Out}
}

// buildLabBinaries builds packages of the e2e module. It relies on the Go build cache to skip unchanged packages.
func (l *Lab) buildLabBinaries(ctx context.Context, packages ...string) error {
	arguments := []string{
		"CGO_ENABLED=0", "go", "build", "-C", filepath.Join(l.Paths.Repo, "e2e"),
		"-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", filepath.Dir(l.labBinary("pause")) + "/",
	}
	return command.Run(ctx, "env", append(arguments, packages...)...)
}

func (l *Lab) labBinary(name string) string {
	return filepath.Join(l.Paths.Cache, "bin", "lab", name)
}

func (l *Lab) setUpNetwork(ctx context.Context) (string, error) {
	if err := errors.Join(l.saveSysctls(), host.EnableForwarding(l.Paths)); err != nil {
		return "", err
	}
	if err := network.EnsureBridge(ctx); err != nil {
		return "", err
	}
	if err := network.Ensure(ctx, network.Mgmt()); err != nil {
		return "", err
	}
	if err := network.EnsureRouting(ctx); err != nil {
		return "", err
	}
	return layout.Bridge + " " + layout.Subnet, network.EnsureBalancers(ctx)
}

func (l *Lab) configure(context.Context) (string, error) {
	if err := mgmt.WriteConfig(l.Paths); err != nil {
		return "", err
	}
	if err := os.MkdirAll(l.Paths.Volumes(), 0o755); err != nil {
		return "", fmt.Errorf("creating directory: %w", err)
	}
	return l.Paths.Kubeconfig(), mgmt.WriteCredentials(l.Paths, l.Clock)
}

func (l *Lab) startAPIServer(ctx context.Context) (string, error) {
	if err := mgmt.Start(ctx, l.Paths, mgmt.Etcd(l.Paths), mgmt.APIServer(l.Paths)); err != nil {
		return "", err
	}
	return layout.APIServerURL, mgmt.WaitAPIServer(ctx, l.Paths)
}

func (l *Lab) startContainerd(ctx context.Context) (string, error) {
	if err := host.NewMountNamespace(l.Paths).Ensure(ctx); err != nil {
		return "", err
	}
	if err := mgmt.Start(ctx, l.Paths, mgmt.Containerd(l.Paths)); err != nil {
		return "", err
	}
	if err := mgmt.WaitContainerd(ctx, l.Paths); err != nil {
		return "", err
	}
	required := []image.Image{images.Program(mgmt.PauseImage, l.labBinary("pause"), "")}
	for _, addon := range l.addons() {
		required = append(required, addon.Image)
	}
	for _, img := range required {
		if err := images.Ensure(ctx, l.Paths, img); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("%d images", len(required)), nil
}

func (l *Lab) startNode(ctx context.Context) (string, error) {
	if err := host.CreateCgroup(layout.CgroupRoot); err != nil {
		return "", err
	}
	err := mgmt.Start(ctx, l.Paths,
		l.controllerManager(), mgmt.Scheduler(l.Paths), mgmt.Kubelet(l.Paths), mgmt.KubeProxy(l.Paths))
	if err != nil {
		return "", err
	}
	return layout.NodeName, mgmt.WaitNode(ctx, l.Paths)
}

// controllerManager overrides the FlexVolume plugin directory, which kube-controller-manager would otherwise create
// outside the lab's directories.
func (l *Lab) controllerManager() process.Spec {
	spec := mgmt.ControllerManager(l.Paths)
	spec.Args = append(spec.Args, "--flex-volume-plugin-dir="+filepath.Join(l.Paths.State, "controller-manager-plugins"))
	return spec
}

func (l *Lab) addons() []addons.Addon {
	return slices.DeleteFunc(addons.All(l.Paths, l.labBinary("lab-controller")), func(addon addons.Addon) bool {
		return l.Paths.SecondKubeconfig != "" && addon.Name == "coredns" // k0s deploys CoreDNS.
	})
}

func (l *Lab) applyAddons(ctx context.Context) (string, error) {
	manifests, err := l.renderAddons(ctx, l.addons()...)
	if err != nil {
		return "", err
	}
	return "", mgmt.Apply(ctx, l.Paths, manifests)
}

// renderAddons returns cert-manager's CRDs and the objects of the add-ons.
func (l *Lab) renderAddons(ctx context.Context, selected ...addons.Addon) (string, error) {
	module, err := ModuleDir(ctx, l.Paths, "certmanager", "github.com/cert-manager/cert-manager")
	if err != nil {
		return "", err
	}
	crds, err := addons.CertManagerCRDs(module)
	if err != nil {
		return "", err
	}
	documents := []string{crds}
	for _, addon := range selected {
		rendered, err := addon.Render(l.Paths)
		if err != nil {
			return "", err
		}
		documents = append(documents, rendered)
	}
	return strings.Join(documents, "\n---\n"), nil
}

func (l *Lab) waitAddons(ctx context.Context) (string, error) {
	var names []string
	for _, addon := range l.addons() {
		if err := mgmt.WaitDeployment(ctx, l.Paths, addon.Namespace, addon.Name); err != nil {
			return "", err
		}
		names = append(names, addon.Name)
	}
	return strings.Join(names, " "), nil
}

// ModuleDir returns the source directory of a module at the version pinned in e2e/lab/binaries/<family>.
func ModuleDir(ctx context.Context, p layout.Paths, family, module string) (string, error) {
	dir := filepath.Join(p.Repo, "e2e", "lab", "binaries", family)
	output, err := command.Output(ctx, "env", "GOWORK=off", "go", "-C", dir, "mod", "download", "-json", module)
	if err != nil {
		return "", err
	}
	return parseModuleDir(output)
}
