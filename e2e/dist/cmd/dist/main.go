// SPDX-License-Identifier: Apache-2.0

// Command dist builds the release artifacts.
//
//	dist [-root .] [-out dist] all     the complete release; requires syft in PATH
//	dist [-root .] [-out dist] local   the host's architecture only, without the CLI, SBOMs and checksums
//	dist [-root .] [-out dist] update <provider directory>   like local, but for one provider in existing output
//	dist [-root .] chart               the charts in the provider directories
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/k0smotron/k0smotron/e2e/dist"
	"github.com/k0smotron/k0smotron/e2e/image"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stderr)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

// job contains the source and output locations of a build.
type job struct {
	root      string
	layout    dist.Layout
	progress  io.Writer
	providers []dist.Provider
}

func run(ctx context.Context, arguments []string, progress io.Writer) error {
	flags := flag.NewFlagSet("dist", flag.ContinueOnError)
	flags.SetOutput(progress)
	root := flags.String("root", ".", "repository root")
	out := flags.String("out", "dist", "output directory")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	j := job{root: *root, layout: dist.Layout{Out: *out}, progress: progress, providers: dist.Providers()}
	switch flags.Arg(0) {
	case "all":
		steps := []buildStep{j.repository, j.chartArchive}
		for _, arch := range dist.Architectures() {
			steps = append(steps, j.image(arch), j.sbom(arch))
		}
		return j.replaceOutput(ctx, append(steps, j.cli, j.checksums)...)
	case "local":
		return j.replaceOutput(ctx, j.repository, j.chartArchive, j.image(runtime.GOARCH))
	case "update":
		j.providers = slices.DeleteFunc(j.providers, func(p dist.Provider) bool { return p.Directory != flags.Arg(1) })
		if len(j.providers) == 0 {
			return fmt.Errorf("%q is not the directory of a provider", flags.Arg(1))
		}
		return j.each(ctx, j.repository, j.chartArchive, j.image(runtime.GOARCH))
	case "chart":
		return j.each(ctx, j.chart)
	default:
		return errors.New("the command must be all, local, update or chart")
	}
}

func (j job) replaceOutput(ctx context.Context, steps ...buildStep) error {
	if err := j.layout.Clean(); err != nil {
		return err
	}
	if err := j.each(ctx, steps...); err != nil {
		return err
	}
	return dist.WriteClusterctl(j.layout, dist.Providers())
}

// buildStep builds one artifact of a provider and returns its path.
type buildStep func(ctx context.Context, p dist.Provider, manifests dist.Manifests) (string, error)

func (j job) each(ctx context.Context, steps ...buildStep) error {
	for _, p := range j.providers {
		manifests, err := dist.Render(j.root, p)
		if err != nil {
			return err
		}
		for _, build := range steps {
			started := time.Now()
			path, err := build(ctx, p, manifests)
			if err != nil {
				return err
			}
			fmt.Fprintf(j.progress, "    %s (%s)\n", path, time.Since(started).Round(100*time.Millisecond))
		}
	}
	return nil
}

func (j job) repository(_ context.Context, p dist.Provider, manifests dist.Manifests) (string, error) {
	return j.layout.Repository(p, manifests.Version), dist.WriteRepository(j.root, j.layout, p, manifests)
}

func (j job) chart(_ context.Context, p dist.Provider, manifests dist.Manifests) (string, error) {
	chart, err := dist.NewChart(p, manifests)
	if err != nil {
		return "", err
	}
	return p.ChartDir(j.root), chart.WriteDir(p.ChartDir(j.root))
}

func (j job) chartArchive(_ context.Context, p dist.Provider, manifests dist.Manifests) (string, error) {
	chart, err := dist.NewChart(p, manifests)
	if err != nil {
		return "", err
	}
	path := j.layout.Chart(p, manifests.Version)
	return path, chart.WriteArchive(path)
}

func (j job) image(arch string) buildStep {
	return func(ctx context.Context, p dist.Provider, manifests dist.Manifests) (string, error) {
		fmt.Fprintf(j.progress, "    compiling %s for linux/%s\n", p.Directory, arch)
		img, err := dist.BuildImage(ctx, j.root, p, manifests.Version, arch)
		if err != nil {
			return "", err
		}
		path := j.layout.Image(p, manifests.Version, arch)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return "", fmt.Errorf("creating the image directory: %w", err)
		}
		return path, image.Write(path, img)
	}
}

func (j job) cli(ctx context.Context, p dist.Provider, manifests dist.Manifests) (string, error) {
	for _, platform := range p.CLIPlatforms() {
		fmt.Fprintf(j.progress, "    compiling %s for %s/%s\n", p.CLI, platform.OS, platform.Arch)
		if err := dist.BuildCLI(ctx, j.root, p, platform, j.layout.CLI(p, manifests.Version, platform)); err != nil {
			return "", err
		}
	}
	return j.layout.Repository(p, manifests.Version), nil
}

func (j job) sbom(arch string) buildStep {
	return func(ctx context.Context, p dist.Provider, manifests dist.Manifests) (string, error) {
		return j.layout.SBOM(p, manifests.Version, arch), dist.WriteSBOM(ctx, j.layout, p, manifests.Version, arch)
	}
}

func (j job) checksums(_ context.Context, p dist.Provider, manifests dist.Manifests) (string, error) {
	return j.layout.Checksums(p, manifests.Version), dist.WriteChecksums(j.layout, p, manifests.Version)
}
