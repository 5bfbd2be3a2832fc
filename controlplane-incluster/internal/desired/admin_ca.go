// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

const (
	adminCAPrefix = "k0smotron-admin-ca-"
	flagClientCA  = "client-ca-file"
	// fileClientCA contains the cluster CA and the admin CA.
	fileClientCA = "client-ca.crt"
)

// AdminCA returns the CA that signs admin kubeconfigs. It depends on the namespace and name of the Cluster, so a cluster
// and its restored copy reject each other's kubeconfigs, whichever client uses them. It is derived instead of stored,
// so it survives every operation that the cluster CA survives. For an empty generation, it returns the cluster CA.
func AdminCA(names Names, cluster pki.Pair, generation string) (pki.CA, error) {
	ca, err := pki.ParseCA(cluster)
	if err != nil || generation == "" {
		return ca, err
	}
	return ca.Derive(adminCAName(names) + generation)
}

func adminCAName(names Names) string {
	return adminCAPrefix + instance.Hash(names.Namespace+"/"+names.Cluster) + "-"
}

// IssuedForOtherCluster reports whether a PEM client certificate is from the admin CA of another Cluster.
func IssuedForOtherCluster(names Names, cert []byte) bool {
	parsed, err := pki.ParseCertificate(cert)
	return err == nil && strings.HasPrefix(parsed.Issuer.CommonName, adminCAPrefix) &&
		!strings.HasPrefix(parsed.Issuer.CommonName, adminCAName(names))
}

// KubeconfigGeneration returns the generation for [AdminCA]. It is empty if the user has replaced the client CAs of the
// API server. In that case, spec.kubeconfigGeneration is an error.
func KubeconfigGeneration(spec controlplanev1.K0smotronControlPlaneSpec) (string, error) {
	user, _ := k0sconfig.Parse(spec.K0sConfig.Raw) // K0s.Config reports the error.
	switch {
	case k0sconfig.Flags(user, "api")[flagClientCA] == "":
		return strconv.Itoa(int(max(1, spec.KubeconfigGeneration))), nil
	case spec.KubeconfigGeneration != 0:
		return "", fmt.Errorf("kubeconfigGeneration %d has no effect while spec.k0sConfig sets the API server flag "+
			"%s; remove one of them", spec.KubeconfigGeneration, flagClientCA)
	}
	return "", nil
}

// WithAdminCA returns k with the admin CA that spec selects.
func (k K0s) WithAdminCA(spec controlplanev1.K0smotronControlPlaneSpec) (K0s, error) {
	generation, err := KubeconfigGeneration(spec)
	if err != nil {
		return k, err
	}
	admin, err := AdminCA(k.Names, k.Pairs[pki.KubernetesCA], generation)
	k.KubeconfigGeneration, k.AdminCA = generation, admin.PEM
	return k, err
}

// trustAdminCA adds the admin CA to a revision, and records its generation on the pods.
func (k K0s) trustAdminCA(revision *Revision) *Revision {
	if k.KubeconfigGeneration != "" {
		revision.Files[fileClientCA] = slices.Concat(bytes.TrimSpace(k.Pairs[pki.KubernetesCA].Cert), []byte("\n"), k.AdminCA)
		stored.Inputs.Set(&revision.Template, stored.InputsRecord{KubeconfigGeneration: k.KubeconfigGeneration})
	}
	return revision
}
