// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"context"
	"slices"

	"github.com/k0smotron/k0smotron/e2e/image"
	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/repository"
	"github.com/k0smotron/k0smotron/e2e/lab/step"
	"github.com/k0smotron/k0smotron/e2e/lab/workerimages"
)

// ImageArchives returns the image archives that the nodes of a second management cluster need. It writes the k0s, etcd
// and add-on images to file, which is the first archive returned.
func (l *Lab) ImageArchives(file string) ([]string, error) {
	if err := l.loadProviders(); err != nil {
		return nil, err
	}
	all := []image.Image{k0s.Image(l.Paths, l.k0s), k0s.EtcdImage(l.Paths)}
	for _, addon := range l.addons() {
		if addon.Image.Name != all[len(all)-1].Name {
			all = append(all, addon.Image)
		}
	}
	for i := range all {
		all[i] = workerimages.WithLinkedBinaries(l.Paths.Programs(), all[i])
	}
	archives := []string{file}
	for _, provider := range l.providers {
		archives = append(archives, provider.Archive)
	}
	return archives, image.Write(file, all...)
}

// SetUpSecondCluster installs the lab's add-ons and providers in the given cluster, and returns a Lab that uses it as
// the management cluster. Its nodes must have imported ImageArchives. It skips the providers that are named in omit.
func (l *Lab) SetUpSecondCluster(ctx context.Context, kubeconfig string, omit ...string) (*Lab, error) {
	other := *l
	other.Paths.SecondKubeconfig = kubeconfig
	// CAPD needs the Docker socket, which exists only on the first management cluster's node.
	other.providers = slices.DeleteFunc(slices.Clone(l.providers), func(provider repository.Provider) bool {
		return provider.Name == repository.DockerProvider().Name || slices.Contains(omit, provider.Name)
	})
	return &other, l.Printer.Run(ctx,
		step.Step{Name: "applying addons", Run: other.applyAddons},
		step.Step{Name: "waiting for addons", Run: other.waitAddons},
		step.Step{Name: "installing providers", Run: other.installProviders},
	)
}
