// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
	clientv3 "go.etcd.io/etcd/client/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/metadata"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/sidecar"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

const (
	// proofTime bounds a proof. A big database is read for minutes at a start.
	proofTime = 15 * time.Minute
	// proofPause is the pause between two looks whether the API server is ready.
	proofPause = 500 * time.Millisecond
	// page is how many objects are read at once.
	page = 500
)

func proveCommand(flags *pflag.FlagSet) func(context.Context) error {
	p := Verifier{}
	flags.StringVar(&p.Endpoint, "endpoint", "", "URL of the etcd that holds the snapshot.")
	flags.StringVar(&p.Certificates, "certificates", "", "Folder with a certificate for it.")
	port := flags.Int("api-port", 0, "Port of the API server that was started from the snapshot.")
	pkiDir := flags.String("pki", "", "Folder with the CA of the cluster.")
	storage := flags.String("storage", "", "File that names the storage of the cluster.")
	flags.StringVar(&p.Work, "work", "", "Folder that tells which snapshot it is.")
	flags.StringVar(&p.Volume, "volume", "", "Folder that keeps snapshots.")
	flags.IntVar(&p.Keep, "keep", 0, "How many of them stay.")
	return func(ctx context.Context) error {
		var err error
		if p.Health, err = sidecar.NewHealth(*pkiDir, *port, *storage); err != nil {
			return err
		}
		if p.Admin, err = localAdmin(*pkiDir, *port); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, proofTime)
		defer cancel()
		return p.Check(ctx)
	}
}

// Proof checks that a control plane which was started from a snapshot has everything that was there.
type Verifier struct {
	// Endpoint is where its etcd answers, Certificates the folder with a certificate for it.
	Endpoint, Certificates string
	// Admin is a kubeconfig for its API server.
	Admin []byte
	// Health tells whether that serves the data of the cluster.
	Health *sidecar.Health
	// Work tells which snapshot it is, Volume keeps all of them.
	Work, Volume string
	// Keep is how many stay.
	Keep int
}

// Check tells what is wrong with the snapshot. Older ones that are too many go when nothing is.
func (p *Verifier) Check(ctx context.Context) error {
	taken, err := snapshots.ReadInfo(p.Work)
	if err != nil {
		return err
	}
	for _, check := range []func(context.Context) error{
		p.awaitAPI, func(ctx context.Context) error { return p.compare(ctx, taken) }, p.readAll,
	} {
		if err := check(ctx); err != nil {
			return err
		}
	}
	return markProven(filepath.Join(p.Volume, taken.Name), p.Keep)
}

// awaitAPI waits until the API server serves the data of the cluster.
func (p *Verifier) awaitAPI(ctx context.Context) error {
	for {
		err := p.Health.Ready(context.WithoutCancel(ctx)) // The last answer is what people read.
		if err == nil {
			return nil
		}
		if ctx.Err() != nil || errors.Is(err, sidecar.ErrStorageMismatch) {
			return fmt.Errorf("an API server that was started from the snapshot does not become ready: %w", err)
		}
		<-time.After(proofPause)
	}
}

// localAdmin is a kubeconfig for the API server of this pod, with a certificate that is made here and never leaves the process.
func localAdmin(pkiDir string, port int) ([]byte, error) {
	pair, err := readPair(pkiDir, pki.KubernetesCA)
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

// compare counts what was there when the snapshot was taken.
func (p *Verifier) compare(ctx context.Context, taken snapshots.Info) error {
	client, err := sidecar.ConnectToEtcd(p.Endpoint, p.Certificates)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	found, err := count(ctx, clientv3.NewKV(client), taken.Revision)
	if err == nil && found.Keys != taken.Keys {
		err = fmt.Errorf("the snapshot has %d keys of revision %d, and %d were there", found.Keys, taken.Revision, taken.Keys)
	}
	return err
}

// readAll reads every object through the API server.
func (p *Verifier) readAll(ctx context.Context) error {
	config, err := kubeconfig.RESTConfig(p.Admin)
	if err != nil {
		return fmt.Errorf("connecting to the API server: %w", err)
	}
	config.QPS = -1
	discoverer, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return fmt.Errorf("connecting to the API server: %w", err)
	}
	reader, err := metadata.NewForConfig(config)
	if err != nil {
		return fmt.Errorf("connecting to the API server: %w", err)
	}
	kinds, err := discoverer.ServerPreferredResources()
	if err != nil && !discovery.IsGroupDiscoveryFailedError(err) { // Those are served by pods, and none runs here.
		return fmt.Errorf("asking for the kinds of objects: %w", err)
	}
	for _, list := range kinds {
		if err := readGroup(ctx, reader, list); err != nil {
			return err
		}
	}
	return nil
}

func readGroup(ctx context.Context, reader metadata.Interface, list *metav1.APIResourceList) error {
	group, err := schema.ParseGroupVersion(list.GroupVersion)
	if err != nil {
		return fmt.Errorf("reading the kinds of objects: %w", err)
	}
	for _, kind := range list.APIResources {
		if !slices.Contains(kind.Verbs, "list") {
			continue
		}
		if err := readKind(ctx, reader, group.WithResource(kind.Name)); err != nil {
			return fmt.Errorf("the API server cannot read all %s of the snapshot: %w", kind.Name, err)
		}
	}
	return nil
}

// readKind reads all objects of a kind, as far as that needs no pod of the workload cluster.
func readKind(ctx context.Context, reader metadata.Interface, kind schema.GroupVersionResource) error {
	options := metav1.ListOptions{Limit: page}
	for {
		list, err := reader.Resource(kind).List(ctx, options)
		if apierrors.IsServiceUnavailable(err) || err != nil && strings.Contains(err.Error(), "conversion webhook") {
			return nil
		}
		if err != nil {
			return err
		}
		if options.Continue = list.Continue; options.Continue == "" {
			return nil
		}
	}
}
