// SPDX-License-Identifier: Apache-2.0

//go:build templates

package templates_test

import (
	"cmp"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const crdDirectory = "config/crd/bases"

// infrastructureProviders pins the releases whose CRDs the templates are validated against.
var infrastructureProviders = []struct {
	repository, version, directory string
	resources                      []string
}{
	{
		"kubernetes-sigs/cluster-api-provider-aws", "v2.13.0", crdDirectory,
		[]string{"awsclusters", "awsmachinetemplates"},
	},
	{
		"kubernetes-sigs/cluster-api-provider-azure", "v1.26.0", crdDirectory,
		[]string{"azureclusters", "azuremachinetemplates"},
	},
	{
		"kubernetes-sigs/cluster-api-provider-openstack", "v0.14.7", crdDirectory,
		[]string{"openstackclusters", "openstackmachinetemplates"},
	},
	{
		"kubernetes-sigs/cluster-api-provider-vsphere", "v1.16.1", "config/default/crd/bases",
		[]string{"vsphereclusters", "vspheremachinetemplates"},
	},
	{
		"syself/cluster-api-provider-hetzner", "v1.1.8", crdDirectory,
		[]string{"hetznerclusters", "hcloudmachinetemplates"},
	},
	{
		"kubernetes-sigs/cluster-api-provider-kubevirt", "v0.11.2", crdDirectory,
		[]string{"kubevirtclusters", "kubevirtmachinetemplates"},
	},
	{
		"ionos-cloud/cluster-api-provider-proxmox", "v0.9.0", crdDirectory,
		[]string{"proxmoxclusters", "proxmoxmachinetemplates"},
	},
	{
		"k0sproject/k0smotron", "v2.1.0", "config/clusterapi/infrastructure/crd/bases",
		[]string{"remoteclusters", "remotemachinetemplates"},
	},
}

func TestDocs_ListValidatedReleases(t *testing.T) {
	index := readFile(t, filepath.Join(root, "docs/providers/README.md"))
	for _, provider := range infrastructureProviders {
		link := "[" + provider.version + "](https://github.com/" + provider.repository + ")"
		require.Contains(t, index, link)
	}
}

// infrastructureCRDs returns directories that contain the CRDs of all infrastructure providers.
func infrastructureCRDs(t *testing.T) []string {
	t.Helper()
	downloads := t.TempDir()
	for _, provider := range infrastructureProviders {
		for _, resource := range provider.resources {
			name := "infrastructure.cluster.x-k8s.io_" + resource + ".yaml"
			crd := download(t,
				path.Join("raw.githubusercontent.com", provider.repository, provider.version, provider.directory, name))
			require.NoError(t, os.WriteFile(filepath.Join(downloads, name), crd, 0o600))
		}
	}
	docker := filepath.Join(moduleDirectory(t, "sigs.k8s.io/cluster-api/test"), "infrastructure/docker", crdDirectory)
	return []string{downloads, docker}
}

// download returns the file at a host and path, from DOWNLOAD_MIRROR if that is set.
func download(t *testing.T, location string) []byte {
	t.Helper()
	url := strings.TrimSuffix(cmp.Or(os.Getenv("DOWNLOAD_MIRROR"), "https://"), "/") + "/" + location
	response, err := (&http.Client{Timeout: time.Minute}).Get(url)
	require.NoError(t, err, "set DOWNLOAD_MIRROR if GitHub is unreachable")
	defer response.Body.Close()
	require.Equal(t, http.StatusOK, response.StatusCode, url)
	content, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return content
}

// moduleDirectory returns the source directory of a required Go module, downloading the module if necessary.
func moduleDirectory(t *testing.T, module string) string {
	t.Helper()
	run(t, exec.Command("go", "mod", "download", module))
	return run(t, exec.Command("go", "list", "-m", "-f", "{{.Dir}}", module))
}
