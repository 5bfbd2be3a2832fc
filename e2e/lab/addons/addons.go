// SPDX-License-Identifier: Apache-2.0

// Package addons defines the add-ons of the management cluster: DNS, a volume provisioner, load balancer addresses and
// cert-manager. Each runs as a Deployment with a locally built image.
package addons

import (
	"bytes"
	"embed"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"text/template"

	"github.com/k0smotron/k0smotron/e2e/image"
	"github.com/k0smotron/k0smotron/e2e/lab/images"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

//go:embed manifests
var manifests embed.FS

// nonroot is the uid:gid of unprivileged containers.
const nonroot = "65532:65532"

// Addon is a Deployment and its supporting objects.
type Addon struct {
	// Name and Namespace identify the Deployment.
	Name, Namespace string
	Image           image.Image
	// manifests lists the embedded manifest files. It is empty if another add-on's manifests include the objects.
	manifests []string
}

// All returns all add-ons. labController is the path of the lab-controller binary.
func All(p layout.Paths, labController string) []Addon {
	certManager := images.Program("lab.k0smotron.io/cert-manager:"+layout.CertManagerVersion,
		p.Bin("certmanager", layout.CertManagerVersion, "certmanager"), nonroot)
	return []Addon{
		{
			Name: "coredns", Namespace: "kube-system", manifests: []string{"coredns.yaml"},
			Image: images.Program("lab.k0smotron.io/coredns:"+layout.CoreDNSVersion,
				p.Bin("coredns", layout.CoreDNSVersion, "coredns"), ""),
		},
		{
			Name: "lab-controller", Namespace: "kube-system", manifests: []string{"lab-controller.yaml"},
			Image: images.Program("lab.k0smotron.io/lab-controller:v1", labController, ""),
		},
		{
			Name: "cert-manager", Namespace: "cert-manager", Image: certManager,
			manifests: []string{"cert-manager-rbac.yaml", "cert-manager.yaml"},
		},
		{Name: "cert-manager-cainjector", Namespace: "cert-manager", Image: certManager},
	}
}

// Render returns the objects of the add-on as YAML documents.
func (a Addon) Render(p layout.Paths) (string, error) {
	key, err := images.Key(a.Image)
	if err != nil {
		return "", err
	}
	var documents []string
	for _, name := range a.manifests {
		parsed, err := template.New(name).Option("missingkey=error").ParseFS(manifests, "manifests/"+name)
		if err != nil {
			return "", fmt.Errorf("parsing manifest of %s: %w", a.Name, err)
		}
		var out bytes.Buffer
		err = parsed.Execute(&out, map[string]string{
			"Image": a.Image.Name, "Build": key, "Volumes": p.Volumes(), "DNSServiceIP": layout.DNSServiceIP,
			"ClusterDomain": layout.ClusterDomain,
		})
		if err != nil {
			return "", fmt.Errorf("rendering manifest of %s: %w", a.Name, err)
		}
		documents = append(documents, out.String())
	}
	return strings.Join(documents, "---\n"), nil
}

// CertManagerCRDs reads the CRDs from the source directory of the cert-manager module.
func CertManagerCRDs(module string) (string, error) {
	files, err := filepath.Glob(filepath.Join(module, "deploy", "crds", "*.yaml"))
	if err != nil {
		return "", fmt.Errorf("listing cert-manager CRDs: %w", err)
	}
	if len(files) == 0 {
		return "", fmt.Errorf("listing cert-manager CRDs: none found in %s", module)
	}
	var documents []string
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			return "", fmt.Errorf("reading a cert-manager CRD: %w", err)
		}
		documents = append(documents, string(content))
	}
	return strings.Join(documents, "\n---\n"), nil
}
