// SPDX-License-Identifier: Apache-2.0

package dist

import "path/filepath"

// Organization is the GitHub organization that owns the release repositories and the registry.
const Organization = "k0smotron"

// registry is where the images of all providers are published.
const registry = "ghcr.io/" + Organization + "/"

// ChartRegistry is where the charts of all providers are published.
const ChartRegistry = registry + "charts"

// Provider is one released provider and its names.
type Provider struct {
	// Directory is the provider's module directory, relative to the repository root.
	Directory string
	// Product is the name of the namespace, chart, image and release repository, and the prefix of object names.
	Product string
	// Name and Type identify the provider to clusterctl.
	Name, Type string
	// Label is the value of clusterctl's provider label and the directory name in a local repository.
	Label string
	// Components is the name of the components file.
	Components string
	// Summary is a one-line description for the chart, the image and the release notes.
	Summary string
	// CLI is a command in the provider's cmd directory that is released for users' computers instead of in the image.
	CLI string
}

// Providers returns all providers in this repository.
func Providers() []Provider {
	return []Provider{
		{
			Directory: "bootstrap", Product: "k0smotron-bootstrap",
			Name: "k0smotron", Type: "BootstrapProvider", Label: "bootstrap-k0smotron",
			Components: "bootstrap-components.yaml",
			Summary:    "Cluster API bootstrap provider that turns machines into k0s nodes",
		},
		{
			Directory:  "controlplane-incluster",
			Product:    "k0smotron-controlplane-incluster",
			Name:       "k0smotron",
			Type:       "ControlPlaneProvider",
			Label:      "control-plane-k0smotron",
			Components: "control-plane-components.yaml",
			Summary:    "Cluster API control plane provider that runs k0s control planes as pods in the management cluster",
			CLI:        "k0smotron-migrate",
		},
		{
			Directory:  "controlplane-machines",
			Product:    "k0smotron-controlplane-machines",
			Name:       "k0smotron-machines",
			Type:       "ControlPlaneProvider",
			Label:      "control-plane-k0smotron-machines",
			Components: "control-plane-components.yaml",
			Summary:    "Cluster API control plane provider that runs k0s control planes on machines",
		},
	}
}

// ImageRepository returns the provider's image reference without a tag.
func (p Provider) ImageRepository() string { return registry + p.Product }

// ChartDir returns the provider's chart directory in the repository at root.
func (p Provider) ChartDir(root string) string {
	return filepath.Join(root, p.Directory, "charts", p.Product)
}

// Layout computes the paths of artifacts in the output directory.
type Layout struct {
	// Out is the output directory.
	Out string
}

// Repository returns the clusterctl repository directory for one version of a provider.
func (l Layout) Repository(p Provider, version string) string {
	return filepath.Join(l.Out, p.Label, version)
}

// Clusterctl returns the path of the clusterctl configuration that lists all providers.
func (l Layout) Clusterctl() string { return filepath.Join(l.Out, "clusterctl.yaml") }

// Chart returns the path of a provider's chart archive.
func (l Layout) Chart(p Provider, version string) string {
	return filepath.Join(l.Out, "charts", p.Product+"-"+ChartVersion(version)+".tgz")
}

// Image returns the path of a provider's image archive for one architecture.
func (l Layout) Image(p Provider, version, arch string) string {
	return filepath.Join(l.Out, "images", p.Product+"-"+version+"-linux-"+arch+".tar")
}

// SBOM returns the path of the SPDX document of a provider's image for one architecture.
func (l Layout) SBOM(p Provider, version, arch string) string {
	return filepath.Join(l.Repository(p, version), "sbom-linux-"+arch+".spdx.json")
}

// Checksums returns the path of the file that lists the SHA-256 of every asset.
func (l Layout) Checksums(p Provider, version string) string {
	return filepath.Join(l.Repository(p, version), "checksums.txt")
}
