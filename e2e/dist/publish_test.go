// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package dist_test

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/dist"
	"github.com/k0smotron/k0smotron/e2e/dist/githubtest"
	"github.com/k0smotron/k0smotron/e2e/dist/release"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
)

// builtRelease returns the output of `make dist`.
func builtRelease(t *testing.T) dist.Layout {
	t.Helper()
	if os.Getenv("RELEASE_DIR") == "" {
		t.Skip("RELEASE_DIR is not set; run make test-release")
	}
	return dist.Layout{Out: os.Getenv("RELEASE_DIR")}
}

// shell runs programs with a fixed directory and environment.
type shell struct {
	dir string
	env []string
}

func (s shell) command(t *testing.T, program string, arguments ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, arguments...)
	cmd.Dir, cmd.Env = s.dir, s.env
	return cmd
}

// run requires the program to succeed and returns its standard output.
func (s shell) run(t *testing.T, program string, arguments ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := s.command(t, program, arguments...)
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	require.NoError(t, err, "%s\n%s%s", cmd, stdout, &stderr)
	return string(stdout)
}

// fail requires the program to fail and returns its combined output.
func (s shell) fail(t *testing.T, program string, arguments ...string) string {
	t.Helper()
	output, err := s.command(t, program, arguments...).CombinedOutput()
	require.Error(t, err, "%s", output)
	return string(output)
}

// published is a release on the local server.
type published struct {
	release.Release
	shell

	server githubtest.Server
}

// TestRelease_Publish runs the publishing command against a local server and uses the result as docs/install.md does.
func TestRelease_Publish(t *testing.T) {
	layout := builtRelease(t)
	publisher := filepath.Join(t.TempDir(), "release")
	shell{}.run(t, "go", "build", "-o", publisher, "./cmd/release")
	for _, provider := range dist.Providers() {
		t.Run(provider.Directory, func(t *testing.T) {
			p := published{
				Release: release.Release{Provider: provider, Version: render(t, repository, provider).Version},
				server:  githubtest.Start(t),
			}
			p.shell = shell{dir: t.TempDir(), env: slices.Concat(p.server.Env, []string{
				"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "RELEASE_TOKEN=" + githubtest.Token,
				"COSIGN_PASSWORD=", "CLUSTERCTL_DISABLE_VERSIONCHECK=true",
			})}
			// A signing config without services disables the transparency log.
			p.run(t, "cosign", "signing-config", "create", "--out=signing.json")
			p.run(t, "cosign", "trusted-root", "create", "--out=root.json")
			publish := []string{
				"publish", p.Tag(), layout.Out, "--key=cosign.key", "--signing-config=signing.json", "--trusted-root=root.json",
			}

			// The first run fails after it has pushed the image, because the key does not exist yet.
			assert.Contains(t, p.fail(t, publisher, publish...), "open cosign.key")
			p.run(t, "cosign", "generate-key-pair")
			p.run(t, publisher, publish...)
			assert.Contains(t, p.fail(t, publisher, publish...), "already published")

			t.Run("Assets", p.testAssets)
			t.Run("Image", p.testImage)
			t.Run("SBOMs", p.testSBOMs)
			t.Run("Chart", p.testChart)
			t.Run("Components", p.testComponents)
			if provider.Type == "ControlPlaneProvider" {
				t.Run("Templates", p.testTemplates)
			}
		})
	}
}

func (p published) url(asset string) string {
	return "https://github.com/k0smotron/k0smotron-" + p.Provider.Directory + "/releases/download/" + p.Version + "/" + asset
}

// download saves an asset in the working directory and returns its content.
func (p published) download(t *testing.T, asset string) []byte {
	t.Helper()
	response, err := (&http.Client{Transport: p.server.Transport}).Get(p.url(asset))
	require.NoError(t, err)
	defer response.Body.Close()
	require.Equal(t, http.StatusOK, response.StatusCode, asset)
	content, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(p.dir, asset), content, 0o600))
	return content
}

func withLocalKey(arguments ...string) []string {
	return append(arguments, "--key=cosign.pub", "--trusted-root=root.json", "--insecure-ignore-tlog")
}

func (p published) testAssets(t *testing.T) {
	found, _, err := p.server.Client().Repositories.GetReleaseByTag(
		t.Context(),
		"k0smotron",
		p.Provider.Product,
		p.Version,
	)
	require.NoError(t, err)
	for _, asset := range found.Assets {
		p.download(t, asset.GetName())
	}
	verified := strings.Count(p.run(t, "sha256sum", "--check", "--strict", "checksums.txt"), ": OK\n")
	assert.Len(t, found.Assets, verified+2, "only checksums.txt and its signature have no checksum")
	p.run(t, "cosign", withLocalKey("verify-blob", "--bundle=checksums.txt.sigstore.json", "checksums.txt")...)
	p.fail(t, "cosign", withLocalKey("verify-blob", "--bundle=checksums.txt.sigstore.json", "metadata.yaml")...)
}

func (p published) testImage(t *testing.T) {
	tag, err := name.NewTag(p.Provider.ImageRepository() + ":" + p.Version)
	require.NoError(t, err)
	p.run(t, "cosign", withLocalKey("verify", tag.Name())...)
	for _, arch := range []string{"amd64", "arm64"} {
		platform := v1.Platform{OS: "linux", Architecture: arch}
		img, err := remote.Image(tag, remote.WithPlatform(platform), remote.WithTransport(p.server.Transport),
			remote.WithAuth(&authn.Basic{Username: "user", Password: githubtest.Token}))
		require.NoError(t, err)
		config, err := img.ConfigFile()
		require.NoError(t, err)
		assert.Equal(t, &platform, config.Platform())
		binaries, err := filepath.Glob(filepath.Join(unpack(t, img), "*"))
		require.NoError(t, err)
		require.NotEmpty(t, binaries)
		for _, binary := range binaries {
			assertStatic(t, binary, arch)
		}
	}
}

// unpack extracts an image and returns its root directory.
func unpack(t *testing.T, img v1.Image) string {
	t.Helper()
	dir, content := t.TempDir(), mutate.Extract(img)
	defer content.Close()
	require.NoError(t, command.RunWithStdin(t.Context(), content, "tar", "-xf", "-", "-C", dir))
	return dir
}

func (p published) testSBOMs(t *testing.T) {
	type spdxPackage struct{ Name string }
	for _, arch := range dist.Architectures() {
		var sbom struct{ Packages []spdxPackage }
		require.NoError(t, json.Unmarshal(p.download(t, "sbom-linux-"+arch+".spdx.json"), &sbom))
		assert.Subset(t, sbom.Packages,
			[]spdxPackage{{"stdlib"}, {"sigs.k8s.io/controller-runtime"}, {release.ModulePrefix + p.Provider.Directory}})
	}
}

func (p published) testChart(t *testing.T) {
	chart, version := "ghcr.io/k0smotron/charts/"+p.Provider.Product, dist.ChartVersion(p.Version)
	p.run(t, "cosign", withLocalKey("verify", chart+":"+version)...)
	p.run(t, "helm", "pull", "oci://"+chart, "--version="+version, "--untar", "--untardir=pulled")
	objects, err := dist.Parse([]byte(p.run(t, "helm", "template", "./pulled/"+p.Provider.Product)))
	require.NoError(t, err)
	assertSame(t, render(t, repository, p.Provider).Objects, objects)
}

// testComponents covers both ways in which clusterctl resolves "latest": the Go proxy and the GitHub API.
func (p published) testComponents(t *testing.T) {
	config, err := filepath.Abs("../../docs/clusterctl.yaml")
	require.NoError(t, err)
	flag := "--" + strings.TrimSuffix(p.Provider.Label, "-"+p.Provider.Name)
	for _, proxy := range []string{"GOPROXY=", "GOPROXY=off"} {
		components := p.run(t, "env", proxy, "clusterctl", "generate", "provider", "--config", config, flag, p.Provider.Name)
		assert.Contains(t, components, "image: "+p.Provider.ImageRepository()+":"+p.Version)
	}
}

var templateVariable = regexp.MustCompile(`\$\{(\w+)\}`)

func (p published) testTemplates(t *testing.T) {
	templates := readDir(t, filepath.Join(repository, p.Provider.Directory, "templates"))
	require.NotEmpty(t, templates)
	for asset, content := range templates {
		if matched, _ := filepath.Match("*.yaml", asset); !matched {
			continue
		}
		assert.Equal(t, string(content), string(p.download(t, asset)))
		if !strings.HasPrefix(asset, "cluster-template") {
			continue
		}
		var arguments []string
		for _, match := range templateVariable.FindAllStringSubmatch(string(content), -1) {
			arguments = append(arguments, match[1]+"=1")
		}
		arguments = append(arguments, "clusterctl", "generate", "cluster", "example", "--target-namespace=default",
			"--kubernetes-version=v1.36.3", "--from="+p.url(asset))
		objects, err := dist.Parse([]byte(p.run(t, "env", arguments...)))
		require.NoError(t, err, asset)
		assert.Equal(t, "example", find(t, objects, "Cluster").GetName(), asset)
	}
}
