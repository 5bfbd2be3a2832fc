// SPDX-License-Identifier: Apache-2.0

package remotehost

import (
	"testing"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestStoredFormats(t *testing.T) {
	t.Parallel()
	testenv.GoldenRecord(t, recordFormat(),
		state.HostRecord{ClusterUID: "cluster", SecretUID: "secret", OwnerUID: "owner", DeleteVolumes: true})
	testenv.GoldenObjects(t, testenv.MustScheme(), "testdata/owner.yaml",
		Owner(desired.Names{Namespace: "zoo", Cluster: "tiger"}, "cluster"))
}
