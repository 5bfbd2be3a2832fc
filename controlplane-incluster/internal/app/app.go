// SPDX-License-Identifier: Apache-2.0

// Package app wires up the manager of the hosted control plane provider and the subcommands that run in its pods.
package app

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/controller"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcdclient"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/prober"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remote"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/shard"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/webhook"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/backup/runner"
	"github.com/k0smotron/k0smotron/shared/command"
	"github.com/k0smotron/k0smotron/shared/encryption/rewrite"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/manager"
	"github.com/k0smotron/k0smotron/shared/metrics"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// providerName is the name of the chart, the image, the namespace and the field owner.
const providerName = "k0smotron-controlplane-incluster"

// Options are the settings of the manager.
type Options struct {
	// Manager contains the settings that all providers share.
	Manager *manager.Options
	// Shards lists the values of --watch-filter that have a manager of their own.
	Shards []string
	// PodEnv contains environment variables for every k0s container.
	PodEnv map[string]string
	// AllowUnsafePatches lets control planes use host access, ServiceAccount tokens and externalIPs.
	AllowUnsafePatches bool
	// MetricsClientsFile contains the certificates of the clients that may read component metrics.
	MetricsClientsFile string
	// Jobs contains the limit for backup Jobs and the image of all helper containers.
	Jobs runner.Options
}

// Main runs the manager or a subcommand until ctx is canceled.
func Main(ctx context.Context, args []string) error {
	if pod.IsCommand(args) {
		return pod.Run(ctx, args)
	}
	provider, err := Provider()
	if err != nil {
		return err
	}
	options := &Options{Manager: manager.NewOptions(controller.Kind, controller.BackupKind)}
	return manager.Program{
		Provider: provider, Options: options.Manager, AddFlags: options.addFlags, Setup: options.setup,
		Check: options.selectShard,
	}.Main(ctx, args)
}

func (o *Options) addFlags(flags *pflag.FlagSet) {
	flags.StringSliceVar(&o.Shards, "shards", nil,
		"Values of --watch-filter that have a manager of their own. Pass the same list to every manager. The manager "+
			"without --watch-filter reconciles all other control planes.")
	flags.StringToStringVar(&o.PodEnv, "pod-env", nil,
		"Environment variables for every k0s container, for example HTTPS_PROXY=http://proxy:3128. Existing control "+
			"planes pick up changes with their next rollout.")
	flags.BoolVar(&o.AllowUnsafePatches, "allow-unsafe-patches", false,
		"Allow host access, ServiceAccount tokens and externalIPs in the patches, mounts and manifests of control planes. "+
			"Anyone who can edit a control plane can then take over the management cluster.")
	flags.StringVar(&o.MetricsClientsFile, "component-metrics-clients", "/etc/k0smotron/metrics-client/tls.crt",
		"PEM file with the certificates of the clients that may scrape control planes with spec.monitoring.")
	o.Jobs.AddFlags(flags)
}

func (o *Options) shard() shard.Shard { return shard.Shard{Name: o.Manager.WatchFilter, All: o.Shards} }

// selectShard validates the flags, and gives each shard its own leader election.
func (o *Options) selectShard() error {
	if len(o.Shards) > 0 && !o.Manager.LeaderElect {
		return errors.New("--shards requires --leader-elect, because the Leases show which shards are running")
	}
	o.Manager.LeaderElectionID = shard.LeaseName(providerName, o.Manager.WatchFilter)
	return errors.Join(o.Jobs.Check(), o.shard().Validate())
}

// Provider returns the provider's name, CRDs and cache options.
func Provider() (manager.Provider, error) {
	scheme, err := manager.NewScheme(controlplanev1.AddToScheme)
	if err != nil {
		return manager.Provider{}, err
	}
	provider := manager.Provider{
		Name:             providerName,
		LeaderElectionID: providerName,
		Label:            "control-plane-k0smotron",
		Scheme:           scheme,
		CRDs: manager.CRDs(
			controlplanev1.GroupVersion,
			"k0smotroncontrolplanes",
			"k0smotroncontrolplanetemplates",
			"k0smotronbackups",
			"k0smotronrestores",
		),
		Webhooks: true,
	}
	controller.ConfigureCache(&provider)
	return provider, nil
}

func (o *Options) setup(ctx context.Context, mgr ctrl.Manager) error {
	image, err := o.Jobs.ManagerImage(ctx, mgr.GetAPIReader())
	if err != nil {
		return err
	}
	realClock := clock.RealClock{}
	direct := workload.DirectOptions{Scheme: mgr.GetScheme(), UserAgent: manager.UserAgent(providerName)}
	probes := prober.New(direct, providerName)
	probes.Events = events.NewRecorder(mgr.GetClient(), providerName)
	pods, err := corev1client.NewForConfigAndClient(mgr.GetConfig(), mgr.GetHTTPClient())
	if err != nil {
		return fmt.Errorf("connecting to the management cluster: %w", err)
	}
	reconciler := &controller.Reconciler{
		Client:    mgr.GetClient(),
		Live:      mgr.GetAPIReader(),
		Applier:   apply.New(mgr.GetClient(), providerName),
		Logs:      controller.PodLogs{Client: pods},
		Workloads: probes,
		Restarts:  &controller.RestartSchedule{},
		Members:   etcdclient.Client{Issuer: pki.Issuer{Clock: realClock, Random: rand.Reader}},
		Issuer:    pki.Issuer{Clock: realClock, Random: rand.Reader},
		Clock:     realClock,
		Provider: desired.Provider{
			Image:              image,
			Namespace:          os.Getenv(command.EnvNamespace),
			Env:                o.env(),
			AllowUnsafePatches: o.AllowUnsafePatches,
		},
		Namespace: o.Manager.Namespace,
		Shard:     o.shard(),
		DefaultLease: client.ObjectKey{
			Namespace: cmp.Or(o.Manager.LeaderElectionNamespace, os.Getenv(command.EnvNamespace)), Name: providerName,
		},
		Events:     events.NewRecorder(mgr.GetClient(), providerName),
		SyncPeriod: o.Manager.SyncPeriod,
	}
	if reconciler.Rewrites, err = rewrite.AddQueue(mgr, reconciler.Events); err != nil {
		return err
	}
	reconciler.Management, reconciler.Hosts = mgr.GetClient(), remote.NewPool(direct, controller.WatchedOnHost())
	reconciler.Hosts.MaxWorkers = max(1, o.Manager.Concurrency(controller.Kind).MaxConcurrentReconciles*2/3)
	reconciler.MetricsClientsFile, reconciler.RecordQuorum = o.MetricsClientsFile, probes.RecordQuorum
	reconciler.EtcdStatus = probes.EtcdStatus
	admission := webhook.ControlPlane{
		Namespace:          os.Getenv(command.EnvNamespace),
		AllowUnsafePatches: o.AllowUnsafePatches,
		Preview:            reconciler.Preview,
		PreviewRestore:     reconciler.PreviewRestore,
	}
	if err := admission.SetupWithManager(mgr); err != nil {
		return err
	}
	source := newMetricsSource(mgr.GetCache(), o.shard(), probes.EtcdStatus)
	if err := metrics.Setup(mgr, manager.Version(), source); err != nil {
		return err
	}
	backups := reconciler.Backups(queue.New(o.Jobs.MaxBackups))
	if err := backups.SetupWithManager(mgr, o.Manager.Concurrency(controller.BackupKind)); err != nil {
		return err
	}
	if err := reconciler.SetupFinalizers(mgr); err != nil {
		return err
	}
	return reconciler.SetupWithManager(mgr, probes, o.Manager.Concurrency(controller.Kind))
}

func (o *Options) env() []corev1.EnvVar {
	env := make([]corev1.EnvVar, 0, len(o.PodEnv))
	for _, name := range slices.Sorted(maps.Keys(o.PodEnv)) {
		env = append(env, corev1.EnvVar{Name: name, Value: o.PodEnv[name]})
	}
	return env
}
