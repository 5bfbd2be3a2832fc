// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/sidecar"
)

func prepareVerifyCommand(flags *pflag.FlagSet) func(context.Context) error {
	certificates := flags.String("certificates", "", "Directory with the etcd certificates.")
	prefix := flags.String("prefix", "", "Key prefix of the cluster in etcd.")
	config := flags.String("config", "", "Configuration file of k0s in this pod.")
	return func(ctx context.Context) error {
		// The address is not a flag, because this command deletes keys and must never reach a serving etcd.
		client, err := sidecar.ConnectToEtcd(etcd.URL("127.0.0.1", etcd.ClientPort), *certificates)
		if err != nil {
			return err
		}
		defer func() { _ = client.Close() }()
		ctx, cancel := context.WithTimeout(ctx, verifyTimeout)
		defer cancel()
		if err := checkIsCopy(ctx, client); err != nil {
			return err
		}
		return errors.Join(hideCachedObjects(ctx, client, *prefix), configureAPIServer(*config))
	}
}

// checkIsCopy waits for etcd, and checks that it was restored with the default peer URL of etcdutl, which no serving
// member has. With hostNetwork, the loopback address could belong to a serving member.
func checkIsCopy(ctx context.Context, client clientv3.Cluster) error {
	list, err := client.MemberList(ctx)
	if err != nil {
		return fmt.Errorf("etcd did not start with the restored snapshot; see the log of container etcd: %w", err)
	}
	if len(list.Members) != 1 || !slices.Equal(list.Members[0].PeerURLs, []string{"http://localhost:2380"}) {
		return errors.New("the etcd on the loopback address is not the restored copy; do not use hostNetwork")
	}
	return nil
}

// hideCachedObjects deletes objects from the temporary etcd before the API server starts. They remain readable at the
// revision of the snapshot, where the verification reads them page by page.
func hideCachedObjects(ctx context.Context, client clientv3.KV, prefix string) error {
	for _, dir := range []string{
		// The informers of the API server would keep all of these in memory, even without a watch cache.
		"secrets", "configmaps", "pods", "minions", "serviceaccounts", "roles", "rolebindings", "endpointslices",
		"persistentvolumes", "volumeattachments", "resourceslices",
		// Admission would call the cluster's webhooks, and start informers for the parameters of policies.
		"mutatingwebhookconfigurations", "validatingwebhookconfigurations",
		"mutatingadmissionpolicybindings", "validatingadmissionpolicybindings",
	} {
		if err := deletePrefix(ctx, client, path.Join("/", prefix, dir)+"/"); err != nil {
			return fmt.Errorf("hiding %s from the informers of the API server: %w", dir, err)
		}
	}
	return nil
}

// deletePrefix retries until ctx expires, because etcd reports a timeout after seconds while it continues to delete.
func deletePrefix(ctx context.Context, client clientv3.KV, prefix string) error {
	for {
		_, err := client.Delete(ctx, prefix, clientv3.WithPrefix())
		if _, fromEtcd := errors.AsType[rpctypes.EtcdError](err); !fromEtcd || ctx.Err() != nil {
			return err
		}
		<-time.After(readyPollInterval)
	}
}

// configureAPIServer overrides flags of the temporary API server in a k0s configuration file.
func configureAPIServer(file string) error {
	text, err := os.ReadFile(file) //nolint:gosec // The path comes from the pod template.
	config := map[string]any{}
	if err != nil || yaml.Unmarshal(text, &config) != nil { // The parser's error may quote credentials.
		return errors.Join(errors.New("cannot read the k0s configuration"), err)
	}
	raw, _, err := unstructured.NestedStringSlice(config, "spec", "api", "rawArgs")
	for _, flag := range []string{
		"watch-cache=false",
		"etcd-compaction-interval=0",      // Compaction would remove the revision of the snapshot.
		"etcd-count-metric-poll-period=0", // The metric is not scraped.
		"audit-policy-file=",              // An audit log of all objects would fill the disk.
	} {
		name, value, _ := strings.Cut(flag, "=")
		err = errors.Join(err, unstructured.SetNestedField(config, value, "spec", "api", "extraArgs", name))
		if len(raw) > 0 { // k0s passes them last, so they take precedence.
			raw = append(raw, "--"+flag)
			err = errors.Join(err, unstructured.SetNestedStringSlice(config, raw, "spec", "api", "rawArgs"))
		}
	}
	if err == nil {
		text, err = yaml.Marshal(config)
	}
	if err != nil {
		return fmt.Errorf("editing the k0s configuration: %w", err)
	}
	return os.WriteFile(file, text, modeFile) //nolint:gosec // The path is a flag that the manager sets.
}
