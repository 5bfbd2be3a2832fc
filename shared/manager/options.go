// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"time"

	"github.com/spf13/pflag"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/controller"
)

// Options contains the settings that all managers share. The flags have the same names as in Cluster API.
type Options struct {
	// LeaderElect enables leader election.
	LeaderElect bool
	// LeaseDuration, RenewDeadline and RetryPeriod are the timing of the leader election.
	LeaseDuration, RenewDeadline, RetryPeriod time.Duration
	// LeaderElectionNamespace is the namespace of the Lease. Defaults to the manager's namespace.
	LeaderElectionNamespace string
	// LeaderElectionID overrides [Provider.LeaderElectionID]. It has no flag.
	LeaderElectionID string
	// DiagnosticsAddress is where metrics are served.
	DiagnosticsAddress string
	// InsecureDiagnostics serves metrics over HTTP without authentication.
	InsecureDiagnostics bool
	// ProfilerAddress is where pprof is served without authentication. If it is empty, pprof is disabled.
	ProfilerAddress string
	// HealthAddress is where /healthz and /readyz are served.
	HealthAddress string
	// WebhookPort is where webhooks are served, if the provider has any.
	WebhookPort int
	// WebhookCertDir contains tls.crt and tls.key for the webhook server.
	WebhookCertDir string
	// WatchFilter limits the manager to objects with this value of the label cluster.x-k8s.io/watch-filter.
	WatchFilter string
	// Namespace limits the manager to one namespace; empty means all.
	Namespace string
	// KubeAPIQPS limits the request rate to the management API server.
	KubeAPIQPS float32
	// KubeAPIBurst is the maximum burst of requests above KubeAPIQPS.
	KubeAPIBurst int
	// ClusterCacheQPS limits the request rate to each workload API server.
	ClusterCacheQPS float32
	// ClusterCacheBurst is the maximum burst of requests above ClusterCacheQPS.
	ClusterCacheBurst int
	// CacheLimitMiB limits the size of the cached objects of built-in kinds. One namespace can use half of it.
	CacheLimitMiB int
	// SyncPeriod is the interval at which every object is reconciled even if it has not changed.
	SyncPeriod time.Duration
	// LogLevel is the log verbosity, from 0 to 10.
	LogLevel int8
	// LogFormat is "json" or "text".
	LogFormat string

	concurrency map[string]*int
}

// NewOptions returns the defaults. kinds are the lower-case kinds that the manager reconciles: each gets a flag
// --<kind>-concurrency.
func NewOptions(kinds ...string) *Options {
	options := &Options{
		LeaseDuration: 15 * time.Second, RenewDeadline: 10 * time.Second, RetryPeriod: 2 * time.Second,
		DiagnosticsAddress: ":8443",
		HealthAddress:      ":9440",
		WebhookPort:        9443,
		WebhookCertDir:     "/tmp/k8s-webhook-server/serving-certs/",
		KubeAPIQPS:         100, KubeAPIBurst: 200,
		ClusterCacheQPS: 20, ClusterCacheBurst: 30,
		SyncPeriod: 10 * time.Minute, CacheLimitMiB: 128,
		LogLevel: 2, LogFormat: logJSON,
		concurrency: make(map[string]*int, len(kinds)),
	}
	for _, kind := range kinds {
		options.concurrency[kind] = new(defaultConcurrency)
	}
	return options
}

const defaultConcurrency = 10

// Concurrency returns controller options with the configured number of concurrent reconciles for a kind.
func (o *Options) Concurrency(kind string) controller.Options {
	n := defaultConcurrency
	if value, ok := o.concurrency[kind]; ok {
		n = *value
	}
	return controller.Options{MaxConcurrentReconciles: n}
}

// AddFlags adds a flag for every option, with the current value as the default.
func (o *Options) AddFlags(fs *pflag.FlagSet) {
	o.addElectionFlags(fs)
	o.addServerFlags(fs)
	fs.StringVar(&o.Namespace, "namespace", o.Namespace,
		"Namespace that the controllers watch. If unspecified, they watch all namespaces.")
	fs.StringVar(&o.WatchFilter, "watch-filter", o.WatchFilter,
		"Value of the label "+clusterv1.WatchLabel+" that objects must have to be reconciled. Defaults to no filter.")
	fs.IntVar(&o.CacheLimitMiB, "cache-limit-mib", o.CacheLimitMiB,
		"Memory for cached Secrets and other built-in kinds, half of it per namespace. Further objects are read on demand.")
	fs.DurationVar(&o.SyncPeriod, "sync-period", o.SyncPeriod,
		"The interval at which all watched objects are reconciled even if nothing has changed.")
	fs.Float32Var(&o.KubeAPIQPS, "kube-api-qps", o.KubeAPIQPS,
		"Queries per second allowed to the management API server.")
	fs.IntVar(&o.KubeAPIBurst, "kube-api-burst", o.KubeAPIBurst,
		"Maximum burst of queries to the management API server.")
	fs.Float32Var(&o.ClusterCacheQPS, "clustercache-client-qps", o.ClusterCacheQPS,
		"Queries per second allowed to the API server of a workload cluster.")
	fs.IntVar(&o.ClusterCacheBurst, "clustercache-client-burst", o.ClusterCacheBurst,
		"Maximum burst of queries to the API server of a workload cluster.")
	fs.Int8VarP(&o.LogLevel, "v", "v", o.LogLevel, "Log verbosity: 0 terse, 2 normal, 4 debug, 6 trace.")
	fs.StringVar(&o.LogFormat, "logging-format", o.LogFormat, "Log format: json or text.")
	for kind, value := range o.concurrency {
		fs.IntVar(value, kind+"-concurrency", *value, "Number of objects of kind "+kind+" to reconcile concurrently.")
	}
}

func (o *Options) addElectionFlags(fs *pflag.FlagSet) {
	fs.BoolVar(&o.LeaderElect, "leader-elect", o.LeaderElect,
		"Enable leader election, so that only one replica is active.")
	fs.StringVar(&o.LeaderElectionNamespace, "leader-election-namespace", o.LeaderElectionNamespace,
		"Namespace of the leader election Lease. Defaults to the manager's namespace.")
	fs.DurationVar(&o.LeaseDuration, "leader-elect-lease-duration", o.LeaseDuration,
		"How long standby replicas wait before taking over a Lease that has not been renewed.")
	fs.DurationVar(&o.RenewDeadline, "leader-elect-renew-deadline", o.RenewDeadline,
		"How long the leader tries to renew its Lease before it exits.")
	fs.DurationVar(&o.RetryPeriod, "leader-elect-retry-period", o.RetryPeriod,
		"Interval between attempts to acquire or renew the Lease.")
}

func (o *Options) addServerFlags(fs *pflag.FlagSet) {
	fs.StringVar(&o.DiagnosticsAddress, "diagnostics-address", o.DiagnosticsAddress,
		"Address of the metrics endpoint: HTTPS with authentication and authorization, unless --insecure-diagnostics.")
	fs.BoolVar(&o.InsecureDiagnostics, "insecure-diagnostics", o.InsecureDiagnostics,
		"Serve metrics over HTTP without authentication and authorization.")
	fs.StringVar(&o.ProfilerAddress, "profiler-address", o.ProfilerAddress,
		"Address at which pprof is served without authentication, such as localhost:6060. Disabled by default.")
	fs.StringVar(&o.HealthAddress, "health-addr", o.HealthAddress, "Address of /healthz and /readyz.")
	fs.IntVar(&o.WebhookPort, "webhook-port", o.WebhookPort, "Port of the webhook server.")
	fs.StringVar(&o.WebhookCertDir, "webhook-cert-dir", o.WebhookCertDir,
		"Directory with tls.crt and tls.key of the webhook server.")
}
