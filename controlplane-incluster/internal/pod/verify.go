// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"time"

	"github.com/spf13/pflag"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/metadata"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/sidecar"
	"github.com/k0smotron/k0smotron/shared/backup/etcdsnapshot"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/command"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

const (
	// verifyTimeout allows for a large database, which takes minutes to load.
	verifyTimeout = 15 * time.Minute
	// readyPollInterval is the interval between readiness checks of the API server.
	readyPollInterval = 500 * time.Millisecond
)

func verifyCommand(flags *pflag.FlagSet) func(context.Context) error {
	v := Verifier{}
	flags.StringVar(&v.Endpoint, "endpoint", "", "Client URL of the restored etcd.")
	flags.StringVar(&v.Certificates, "certificates", "", "Directory with the etcd certificates.")
	flags.StringVar(&v.Prefix, "prefix", "", "Key prefix of the cluster in etcd.")
	port := flags.Int("api-port", 0, "Port of the API server that was started from the snapshot.")
	pkiDir := flags.String("pki", "", "Directory with the cluster CA.")
	storage := flags.String("storage", "", "File with the storage ID.")
	flags.StringVar(&v.Work, "work", "", "Directory with the snapshot metadata.")
	flags.StringVar(&v.Volume, "volume", "", "Directory that stores the snapshots.")
	flags.IntVar(&v.Retention.Latest, "keep", 0, "Number of verified snapshots to retain.")
	flags.IntVar(&v.Retention.Days, "keep-days", 0, "Number of days whose first snapshot is also retained.")
	flags.StringArrayVar(&v.Retention.Pinned, "pin", nil, "Snapshot that must be retained.")
	command.Optional(flags, "pin")
	return func(ctx context.Context) error {
		var err error
		if v.Health, err = sidecar.NewHealth(*pkiDir, *port, *storage); err != nil {
			return err
		}
		if v.Admin, err = localAdmin(*pkiDir, *port); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, verifyTimeout)
		defer cancel()
		return v.Check(ctx)
	}
}

// Verifier checks that a temporary control plane restored from a snapshot has all the data.
type Verifier struct {
	// Endpoint is the client URL of the restored etcd. Certificates is the directory with its certificates.
	Endpoint, Certificates string
	// Prefix is the key prefix of the cluster in etcd.
	Prefix string
	// Admin is a kubeconfig for the temporary API server.
	Admin []byte
	// Health checks the readiness and storage ID of that API server.
	Health *sidecar.Health
	// Work is the directory with the snapshot's metadata. Volume is the directory that stores all snapshots.
	Work, Volume string
	// Retention selects the verified snapshots to retain.
	Retention snapshots.Retention

	stored inventory
}

// Check returns an error if the snapshot is incomplete or unreadable. Otherwise it marks the snapshot as verified and
// deletes expired snapshots.
func (v *Verifier) Check(ctx context.Context) error {
	info, err := snapshots.ReadInfo(v.Work)
	if err != nil {
		return err
	}
	for _, check := range []func(context.Context) error{
		func(context.Context) error { return etcdsnapshot.CheckRecord(v.Work, v.Prefix) },
		v.waitForAPIServer, func(ctx context.Context) error { return v.compareKeyCount(ctx, info) },
		func(context.Context) error { return v.listStored(info) }, v.readAll,
	} {
		if err := check(ctx); err != nil {
			return err
		}
	}
	volume := snapshots.SealedVolume{Volume: snapshots.Volume(v.Volume), Required: info.AgeKeyID}
	return snapshots.MarkVerified(ctx, volume, info.Name, v.Retention)
}

// waitForAPIServer waits until the API server is ready and serves this cluster's data.
func (v *Verifier) waitForAPIServer(ctx context.Context) error {
	for {
		err := v.Health.Ready(context.WithoutCancel(ctx)) // Report the real failure instead of a context error.
		if err == nil {
			return nil
		}
		if ctx.Err() != nil || errors.Is(err, sidecar.ErrStorageMismatch) {
			return fmt.Errorf("the API server did not become ready with the restored snapshot: %w", err)
		}
		<-time.After(readyPollInterval)
	}
}

// localAdmin returns an admin kubeconfig for the API server in this pod. Its private key never leaves the process.
func localAdmin(pkiDir string, port int) ([]byte, error) {
	pair, err := etcdsnapshot.ReadPair(pkiDir, pki.KubernetesCA)
	if err != nil {
		return nil, err
	}
	ca, err := pki.ParseCA(pair)
	if err != nil {
		return nil, err
	}
	return kubeconfig.Build(pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}, ca,
		kubeconfig.Admin{Cluster: "local", Server: fmt.Sprintf("https://127.0.0.1:%d", port)})
}

// compareKeyCount compares the number of restored keys with the number recorded when the snapshot was taken.
func (v *Verifier) compareKeyCount(ctx context.Context, info snapshots.Info) error {
	client, err := sidecar.ConnectToEtcd(v.Endpoint, v.Certificates)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	return etcdsnapshot.CheckKeyCount(ctx, client, info)
}

// listStored reads the keys that the API server must return from the snapshot file.
func (v *Verifier) listStored(info snapshots.Info) (err error) {
	v.stored, err = readInventory(filepath.Join(v.Work, etcdsnapshot.File), v.Prefix)
	v.stored.revision = max(v.stored.revision, info.Revision) // Compaction can remove the latest deletions.
	if err == nil && len(v.stored.keys) == 0 {
		return fmt.Errorf("the snapshot has no objects with the key prefix %s", v.Prefix)
	}
	return err
}

// readAll reads every object through the API server.
func (v *Verifier) readAll(ctx context.Context) error {
	config, err := kubeconfig.RESTConfig(v.Admin)
	if err != nil {
		return fmt.Errorf("connecting to the API server: %w", err)
	}
	config.QPS = -1
	reader, err := metadata.NewForConfig(config)
	if err != nil {
		return fmt.Errorf("connecting to the API server: %w", err)
	}
	kinds, err := v.stored.discover(ctx, config, discoveryTimeout)
	if err != nil {
		return err
	}
	for _, kind := range v.prepareKinds(ctx, reader, kinds) {
		if err := v.readKind(ctx, reader, kind); err != nil {
			return fmt.Errorf("the API server cannot read all %s of the snapshot: %w", kind.GroupResource(), err)
		}
	}
	return nil
}

// prepareKinds disables the conversion webhooks, which do not run here, and returns the resources to read. Custom
// resources come last, when the API server has observed the change. Those without objects would only cost memory.
func (v *Verifier) prepareKinds(
	ctx context.Context, client metadata.Interface, kinds []schema.GroupVersionResource,
) []schema.GroupVersionResource {
	const noConversion = `{"spec": {"conversion": {"strategy": "None", "webhook": null}}}`
	crds := client.Resource(
		schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"})
	var builtIn, custom []schema.GroupVersionResource
	for _, kind := range kinds {
		switch name := kind.GroupResource(); {
		case !v.stored.isCustom(name):
			builtIn = append(builtIn, kind)
		case len(v.stored.keysOf(name)) > 0:
			_, err := crds.Patch(ctx, name.String(), types.MergePatchType, []byte(noConversion), metav1.PatchOptions{})
			if err != nil { // This only matters if the objects need a conversion, and reading them then fails.
				klog.FromContext(ctx).Info("Failed to disable conversion", "crd", name.String(), "err", err.Error())
			}
			custom = append(custom, kind)
		}
	}
	return append(builtIn, custom...)
}

// readKind lists the objects of a resource at the revision of the snapshot, and checks that none is missing.
func (v *Verifier) readKind(ctx context.Context, reader metadata.Interface, kind schema.GroupVersionResource) error {
	unread, options := v.stored.keysOf(kind.GroupResource()), metav1.ListOptions{}
	if len(unread) > 0 { // Some resources are not stored in this etcd.
		options.ResourceVersion = strconv.FormatInt(v.stored.revision, 10)
		options.ResourceVersionMatch = metav1.ResourceVersionMatchExact
	}
	for more := true; more; more = options.Continue != "" {
		options.Limit = v.stored.pageLimit(unread)
		list, err := reader.Resource(kind).List(ctx, options)
		if err != nil {
			return err
		}
		unread, options = unread[min(len(unread), len(list.Items)):], metav1.ListOptions{Continue: list.Continue}
	}
	if len(unread) > 0 {
		return fmt.Errorf("%d stored objects were not returned", len(unread))
	}
	return nil
}
