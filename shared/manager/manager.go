// SPDX-License-Identifier: Apache-2.0

// Package manager sets up the controller manager for all providers: flags, logging, the cache, metrics, health checks,
// leader election and the CRD ownership check.
package manager

import (
	"cmp"
	"context"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
)

// version is the release, set by -ldflags "-X github.com/k0smotron/k0smotron/shared/manager.version=v1.2.3".
var version = "v0.0.0-dev"

// Version returns the release version of this binary.
func Version() string { return version }

// Provider contains the provider-specific settings of a manager.
type Provider struct {
	// Name is used as the field owner and user agent, for example "k0smotron-bootstrap".
	Name string
	// LeaderElectionID names the Lease in the manager's namespace.
	LeaderElectionID string
	// Label is the value of the label cluster.x-k8s.io/provider on the provider's CRDs: "bootstrap-k0smotron".
	Label string
	// Scheme must contain CRDs and every kind that the provider uses; see NewScheme. The manager does not modify it.
	Scheme *runtime.Scheme
	// CRDs are the provider's own CRDs.
	CRDs []CRD
	// Webhooks enables the webhook server. The manager is not ready until that server has started.
	Webhooks bool
	// Cache restricts which objects are cached. Secrets and ConfigMaps are restricted by default.
	Cache map[client.Object]cache.ByObject
	// Uncached lists kinds that the provider has no permission to watch. A cached read of such a kind would block forever.
	Uncached []client.Object
	// Packed lists the kinds, besides Secrets and ConfigMaps, that the cache compresses and limits in size. Reads return
	// complete objects. These kinds cannot be indexed, and can only be watched with [Watch].
	Packed []Packable
	// BootstrapData keeps the content of bootstrap data Secrets in the cache. It is dropped by default because it accounts
	// for most of the size of a Cluster's Secrets.
	BootstrapData bool
	// Controllers contains the default options for all controllers.
	Controllers config.Controller
}

// Run runs a manager until ctx is canceled. It calls setup to add the controllers only if the provider owns its CRDs.
// Otherwise the manager logs the cause, remains unready and rechecks every 30 seconds. When that check succeeds, Run
// returns an error so that the container restarts.
func Run(
	ctx context.Context, cluster *rest.Config, provider Provider, options *Options,
	setup func(ctx context.Context, mgr ctrl.Manager) error,
) error {
	logger, err := options.Logger()
	if err != nil {
		return err
	}
	ctrl.SetLogger(logger)
	klog.SetLogger(logger)
	ctx = ctrl.LoggerInto(ctx, logger)
	mgr, err := New(cluster, provider, options)
	if err != nil {
		return err
	}
	ownership := NewOwnership(mgr.GetAPIReader(), provider, clock.RealClock{})
	if err := ownership.Check(ctx); err != nil {
		logger.Error(err, "Not starting controllers because the CRD ownership check failed")
		err = standBy(mgr, ownership, err)
		if err != nil {
			return err
		}
	} else if err := setup(ctx, mgr); err != nil {
		return fmt.Errorf("setting up controllers: %w", err)
	}
	logger.Info("Starting manager", "provider", provider.Name, "version", version)
	if err := mgr.Start(ctx); err != nil {
		return fmt.Errorf("running manager: %w", err)
	}
	return nil
}

// New builds a manager with health checks and without controllers. cluster is not changed.
func New(cluster *rest.Config, provider Provider, options *Options) (ctrl.Manager, error) {
	restConfig := rest.CopyConfig(cluster)
	restConfig.QPS, restConfig.Burst = options.KubeAPIQPS, options.KubeAPIBurst
	restConfig.UserAgent = UserAgent(provider.Name)
	packing := &packer{
		kinds:             append([]Packable{&corev1.Secret{}, &corev1.ConfigMap{}}, provider.Packed...),
		keepBootstrapData: provider.BootstrapData,
		budget:            newBudget(options.CacheLimitMiB << 20),
	}
	settings := ctrl.Options{
		Scheme:                        provider.Scheme,
		LeaderElection:                options.LeaderElect,
		LeaderElectionID:              cmp.Or(options.LeaderElectionID, provider.LeaderElectionID),
		LeaderElectionNamespace:       options.LeaderElectionNamespace,
		LeaderElectionReleaseOnCancel: true,
		LeaseDuration:                 &options.LeaseDuration,
		RenewDeadline:                 &options.RenewDeadline,
		RetryPeriod:                   &options.RetryPeriod,
		PprofBindAddress:              options.ProfilerAddress,
		Metrics:                       metricsserver.Options{BindAddress: disabledAddress},
		Cache:                         options.cache(provider, packing),
		NewCache:                      packing.newCache,
		Controller:                    provider.Controllers,
		Client: client.Options{
			Cache: &client.CacheOptions{Unstructured: true, DisableFor: provider.Uncached},
		},
	}
	if provider.Webhooks {
		settings.WebhookServer = newWebhookServer(options)
	}
	mgr, err := ctrl.NewManager(restConfig, settings)
	if err != nil {
		return nil, fmt.Errorf("creating manager: %w", err)
	}
	probed := &probedManager{
		Manager: mgr, options: options, liveness: map[string]healthz.Checker{}, readiness: map[string]healthz.Checker{},
	}
	return probed, addChecks(probed, provider)
}

// UserAgent returns the user agent for a provider's API requests.
func UserAgent(provider string) string { return provider + "/" + version }

func addChecks(mgr ctrl.Manager, provider Provider) error {
	check := healthz.Ping
	if provider.Webhooks {
		check = mgr.GetWebhookServer().StartedChecker()
	}
	if err := mgr.AddHealthzCheck("manager", healthz.Ping); err != nil {
		return fmt.Errorf("adding health check: %w", err)
	}
	if err := mgr.AddReadyzCheck("manager", check); err != nil {
		return fmt.Errorf("adding ready check: %w", err)
	}
	return nil
}

// cache returns options that exclude Secrets and ConfigMaps without a cluster name label, and that pack objects.
func (o *Options) cache(provider Provider, packing *packer) cache.Options {
	labeled := cache.ByObject{Label: HasLabel(clusterv1.ClusterNameLabel)}
	byObject := map[client.Object]cache.ByObject{&corev1.Secret{}: labeled, &corev1.ConfigMap{}: labeled}
	maps.Copy(byObject, provider.Cache)
	settings := cache.Options{
		SyncPeriod:       &o.SyncPeriod,
		ByObject:         byObject,
		DefaultTransform: packing.transform,
		NewInformer:      packing.newInformer,
	}
	if o.Namespace != metav1.NamespaceAll {
		settings.DefaultNamespaces = map[string]cache.Config{o.Namespace: {}}
	}
	return settings
}

// HasLabel selects objects that have a label with any value. An invalid key selects nothing.
func HasLabel(key string) labels.Selector {
	requirement, err := labels.NewRequirement(key, selection.Exists, nil)
	if err != nil {
		return labels.Nothing()
	}
	return labels.NewSelector().Add(*requirement)
}
