// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"

	"github.com/spf13/pflag"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/k0smotron/k0smotron/shared/workload"
)

// Program is the command that runs a provider's manager.
type Program struct {
	// Provider contains the provider-specific settings.
	Provider Provider
	// Options contains the shared settings, which flags override.
	Options *Options
	// AddFlags, if set, adds provider-specific flags.
	AddFlags func(*pflag.FlagSet)
	// Check, if set, validates the provider-specific flags. It may derive Options from them.
	Check func() error
	// Setup adds the controllers.
	Setup func(ctx context.Context, mgr ctrl.Manager) error
}

// Main parses the flags, loads the kubeconfig or in-cluster configuration, and runs the manager until ctx is canceled.
// It returns nil for --help.
func (p Program) Main(ctx context.Context, args []string) error {
	flags := pflag.NewFlagSet(p.Provider.Name, pflag.ContinueOnError)
	p.Options.AddFlags(flags)
	if p.AddFlags != nil {
		p.AddFlags(flags)
	}
	if err := flags.Parse(args); err != nil {
		return IgnoreHelp(err)
	}
	if p.Check != nil {
		if err := p.Check(); err != nil {
			return err
		}
	}
	config, err := ctrl.GetConfig()
	if err != nil {
		return fmt.Errorf("finding the management cluster: %w", err)
	}
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(gcPercent)
	}
	return Run(ctx, config, p.Provider, p.Options, p.Setup)
}

// gcPercent is the default for GOGC. A manager is mostly idle and its heap is mostly caches, so Go's default of 100
// would let the heap double for little benefit.
const gcPercent = 50

// IgnoreHelp returns nil for pflag.ErrHelp, and err otherwise.
func IgnoreHelp(err error) error {
	if errors.Is(err, pflag.ErrHelp) {
		return nil
	}
	return err
}

// NewScheme returns a scheme with the built-in kinds, CRDs, Cluster API's core kinds and the provider's kinds.
func NewScheme(add ...func(*runtime.Scheme) error) (*runtime.Scheme, error) {
	scheme := runtime.NewScheme()
	known := []func(*runtime.Scheme) error{
		clientgoscheme.AddToScheme, apiextensionsv1.AddToScheme, clusterv1.AddToScheme,
	}
	for _, f := range append(known, add...) {
		if err := f(scheme); err != nil {
			return nil, fmt.Errorf("building scheme: %w", err)
		}
	}
	return scheme, nil
}

// CRDs describes the CRDs with the given plural names, each of which serves a single version.
func CRDs(served schema.GroupVersion, plurals ...string) []CRD {
	crds := make([]CRD, 0, len(plurals))
	for _, plural := range plurals {
		crds = append(crds, CRD{Name: plural + "." + served.Group, Versions: []string{served.Version}})
	}
	return crds
}

// SetupWorkloadCache adds the cache of workload clusters to the manager.
func (o *Options) SetupWorkloadCache(mgr ctrl.Manager, provider string) (*workload.Cache, error) {
	return workload.SetupCache(mgr, workload.CacheOptions{
		UserAgent:   UserAgent(provider),
		WatchFilter: o.WatchFilter,
		QPS:         o.ClusterCacheQPS,
		Burst:       o.ClusterCacheBurst,
	})
}
