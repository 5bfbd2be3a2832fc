// SPDX-License-Identifier: Apache-2.0

package workerimages

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/image"
)

const listing = `	linux-vdso.so.1 (0x00007ffdde9b6000)
	libmnl.so.0 => /lib/x86_64-linux-gnu/libmnl.so.0 (0x00007f5e4b0d5000)
	libc.so.6 => /lib/x86_64-linux-gnu/libc.so.6 (0x00007f5e4aef4000)
	/lib64/ld-linux-x86-64.so.2 (0x00007f5e4b12f000)
`

func TestParseLibraries_SkipsEntriesWithoutPath(t *testing.T) {
	assert.Equal(t, []string{
		"/lib/x86_64-linux-gnu/libmnl.so.0", "/lib/x86_64-linux-gnu/libc.so.6", "/lib64/ld-linux-x86-64.so.2",
	}, parseLibraries(listing))
	assert.Empty(t, parseLibraries("	not a dynamic executable\n"))
}

func TestAssemble_UsesResolvedLibraryPaths(t *testing.T) {
	files := assemble("/root", "/usr/lib/x/xtables", []string{"/lib64/ld.so"}, []string{"/usr/lib/x/ld-2.36.so"})
	assert.Contains(t, files, image.File{Path: "/lib64/ld.so", Source: "/root/usr/lib/x/ld-2.36.so"})
	assert.Contains(t, files, image.File{Path: "/usr/sbin/iptables-restore", Link: "xtables-nft-multi"})
}

func TestImageSpecs_UseK0sImageNames(t *testing.T) {
	programs := fakePrograms(t)
	archive := filepath.Join(t.TempDir(), "images.tar")
	require.NoError(t, image.Write(archive, imageSpecs(programs, nil)...))

	for reference, want := range map[string]struct {
		entrypoint []string
		user       string
	}{
		Pause:     {[]string{"/pause"}, nonroot},
		Agent:     {[]string{"/proxy-agent"}, nonroot},
		CoreDNS:   {[]string{"/coredns"}, nonroot},
		Hello:     {[]string{"/hello"}, nonroot},
		KubeProxy: {nil, ""}, // Runs as root, and the pod specifies the command.
	} {
		tag, err := name.NewTag(reference, name.StrictValidation)
		require.NoError(t, err)
		img, err := tarball.ImageFromPath(archive, &tag)
		require.NoError(t, err, reference)
		config, err := img.ConfigFile()
		require.NoError(t, err)
		assert.Equal(t, want.entrypoint, config.Config.Entrypoint, reference)
		assert.Equal(t, want.user, config.Config.User, reference)
	}
}

func TestArchiveName_DependsOnBinaryContent(t *testing.T) {
	programs := fakePrograms(t)
	first, err := archiveName(imageSpecs(programs, nil))
	require.NoError(t, err)
	later := time.Now().Add(time.Hour) // Every build updates the modification time.
	require.NoError(t, os.Chtimes(programs.Hello, later, later))
	again, err := archiveName(imageSpecs(programs, nil))
	require.NoError(t, err)
	assert.Equal(t, first, again)

	require.NoError(t, os.WriteFile(programs.Hello, []byte("another"), 0o600))
	changed, err := archiveName(imageSpecs(programs, nil))
	require.NoError(t, err)
	assert.NotEqual(t, first, changed)
}

func TestArchiveName_ReportsMissingBinary(t *testing.T) {
	programs := fakePrograms(t)
	programs.Agent = filepath.Join(t.TempDir(), "proxy-agent")
	_, err := archiveName(imageSpecs(programs, nil))
	require.ErrorContains(t, err, "proxy-agent: no such file")
}

func TestPauseImage_MatchesContainerdConfig(t *testing.T) {
	config, err := os.ReadFile("../rootfs/files/etc/k0s/containerd.toml")
	require.NoError(t, err)
	assert.Contains(t, string(config), `sandbox_image = "`+Pause+`"`)
}

func fakePrograms(t *testing.T) Programs {
	t.Helper()
	dir := t.TempDir()
	path := func(program string) string {
		file := filepath.Join(dir, program)
		require.NoError(t, os.WriteFile(file, []byte(program), 0o600))
		return file
	}
	return Programs{
		Dir: dir,
		Pause: path(
			"pause",
		),
		Agent:     path("proxy-agent"),
		CoreDNS:   path("coredns"),
		KubeProxy: path("kube-proxy"),
		Hello:     path("hello"),
	}
}
