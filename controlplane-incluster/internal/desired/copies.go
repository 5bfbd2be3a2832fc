// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/shared/command"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// BoundToOtherNamespace reports whether a pod was rendered for another namespace.
func BoundToOtherNamespace(names Names, pod corev1.PodSpec) bool {
	return slices.ContainsFunc(slices.Concat(pod.InitContainers, pod.Containers), func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Env, func(variable corev1.EnvVar) bool {
			return variable.Name == command.EnvNamespaceHash && variable.Value != command.NamespaceHash(names.Namespace)
		})
	})
}

func envFromField(name, field string) corev1.EnvVar {
	return corev1.EnvVar{Name: name, ValueFrom: &corev1.EnvVarSource{
		FieldRef: &corev1.ObjectFieldSelector{APIVersion: "v1", FieldPath: field},
	}}
}

// withDatabaseClaim configures the health sidecar to claim the kine database, if there is one.
func (k K0s) withDatabaseClaim(container corev1.Container) corev1.Container {
	var location, owner string
	if k.DataSource != "" {
		location = instance.Hash(k0sconfig.Database(k.DataSource))
		// The CA distinguishes this cluster from a deleted one with the same name.
		owner = fmt.Sprintf("Cluster %s/%s with CA %s",
			k.Names.Namespace, k.Names.Cluster, k.Pairs[pki.KubernetesCA].Fingerprint())
		container.SecurityContext = rootWith("DAC_OVERRIDE") // The socket and its directory belong to kine's user.
	}
	container.Args = append(container.Args, "--database="+location, "--database-owner="+owner)
	return container
}

// Database identifies the kine database of the revision, or returns "". r may be nil.
func (r *Revision) Database() string {
	if r == nil {
		return ""
	}
	config, _ := r.Config() // An unreadable configuration has no data source.
	source, found, _ := unstructured.NestedString(config, "spec", "storage", "kine", "dataSource")
	if !found {
		return ""
	}
	return k0sconfig.Database(source)
}
