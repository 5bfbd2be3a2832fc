// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

func TestNames_AreValidAndUnique(t *testing.T) {
	t.Parallel()
	owners := map[string]string{}
	for _, cluster := range []string{
		"tiger", "a", "0", "0tiger", "k0s-0tiger", "2-tigers", "tiger.zoo", "tiger-zoo", "k0s-tiger-zoo", "1.tiger.zoo.example.org",
		"1-tiger.zoo.example.org", "0-name-that-has-exactly-sixty-three-characters-which-is-a-limit",
		"a.name.that.has.exactly.sixty.three.characters.which.is.a.limit",
		"a-name-that-has-exactly-sixty-three-characters-which-is-a-limit",
	} {
		names := desired.Names{Namespace: "zoo", Cluster: cluster}
		for name, limit := range map[string]int{
			names.Service(): 63, names.Deployment(): 46, names.EtcdService(): 63, names.EtcdPeers(): 63, names.EtcdMember(0): 54,
			names.EtcdMember(99): 54,
		} {
			assert.Empty(t, validation.IsDNS1035Label(name), "%s of %s", name, cluster)
			assert.LessOrEqual(t, len(name), limit)
			assert.NotContains(t, owners, name)
			owners[name] = cluster
		}
		assert.Equal(t, cluster+"-identity", names.Identity())
	}
	assert.Equal(t, "tiger-api", tiger.Service(), "valid names must not be rewritten")
	assert.Equal(t, "data-tiger-etcd-0", tiger.EtcdClaim(0))
}

func TestNames_EtcdOrdinal(t *testing.T) {
	t.Parallel()
	for _, ordinal := range []int{0, 1, 12} {
		for _, name := range []string{
			tiger.EtcdStatefulSet(ordinal), tiger.EtcdMember(ordinal), tiger.EtcdClaim(ordinal),
			"https://" + tiger.EtcdMemberHost(tiger.EtcdMember(ordinal)) + ":2380",
		} {
			got, found := tiger.EtcdOrdinal(name)
			assert.True(t, found, name)
			assert.Equal(t, ordinal, got, name)
		}
	}
	for _, name := range []string{"", "tiger", "tiger-etcd-x-0", "lion-etcd-0", "tiger-etcdx", "https://10.0.0.1:2380"} {
		_, found := tiger.EtcdOrdinal(name)
		assert.False(t, found, name)
	}
}

// A Cluster whose name extends another Cluster's name with a part of a role must not get the same child names.
func TestNames_DoNotCollideBetweenClusters(t *testing.T) {
	t.Parallel()
	owners := map[string]string{}
	for _, base := range []string{"finch", "data", "data-finch", "a-name-that-is-long-enough-to-be-truncated-in-names"} {
		for _, suffix := range []string{"", "-etcd", "-etcd-0", "-etcd-1", "-k0s", "-backup", "-api", "-etcd-etcd"} {
			n := desired.Names{Cluster: base + suffix}
			for kind, names := range map[string][]string{
				"Service":     {n.Service(), n.Peers(), n.EtcdService(), n.EtcdPeers()},
				"Deployment":  {n.Deployment(), n.EtcdCanary()},
				"StatefulSet": {n.EtcdStatefulSet(0), n.EtcdStatefulSet(1)},
				"Claim":       {n.EtcdClaim(0), n.EtcdClaim(1)},
				"Secret": {
					n.MetricsClients(),
					n.Identity(), n.EtcdServer(), n.Manifests(), n.BackupCatalog(), n.Cluster + "-ca", n.Cluster + "-etcd",
					n.Cluster + "-proxy", n.Cluster + "-sa", n.Cluster + "-kubeconfig", n.Cluster + "-k0s-join",
				},
			} {
				for _, name := range names {
					assert.Empty(t, owners[kind+name], "%s %s of Cluster %s", kind, name, n.Cluster)
					owners[kind+name] = n.Cluster
				}
			}
			for _, name := range []string{n.EtcdStatefulSet(1), n.EtcdMember(1), n.EtcdClaim(1)} {
				ordinal, _ := n.EtcdOrdinal(name)
				assert.Equal(t, 1, ordinal, name)
			}
		}
	}
}

var tiger = desired.Names{Namespace: namespace, Cluster: "tiger"}
