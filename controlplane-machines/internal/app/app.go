// SPDX-License-Identifier: Apache-2.0

// Package app wires the manager of the control plane provider for Machines.
package app

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/controller"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/pod"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/webhook"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/backup/runner"
	"github.com/k0smotron/k0smotron/shared/encryption/rewrite"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/manager"
	"github.com/k0smotron/k0smotron/shared/metrics"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/workload"
)

const (
	// ProviderName is the name of the provider, its field owner and user agent.
	ProviderName = "k0smotron-controlplane-machines"
	// metadataOwner is the field owner of user-specified labels and annotations.
	metadataOwner = ProviderName + "-metadata"
	// minJoinTimeout prevents a typo from causing every Machine to be replaced before it can join.
	minJoinTimeout = time.Minute
)

// Options are the settings of the manager.
type Options struct {
	// Manager holds the settings that all managers share.
	Manager *manager.Options
	// JoinTimeout is how long a Machine may take to become a member of etcd.
	JoinTimeout time.Duration
	// Jobs contains the settings of backup Jobs.
	Jobs runner.Options
}

// Main runs the manager with the given arguments until ctx is canceled.
func Main(ctx context.Context, args []string) error {
	if pod.Commands().Has(args) {
		return pod.Commands().Run(ctx, args)
	}
	provider, err := Provider()
	if err != nil {
		return err
	}
	options := &Options{Manager: manager.NewOptions(controller.Kind, controller.BackupKind)}
	return manager.Program{
		Provider: provider, Options: options.Manager, AddFlags: options.addFlags, Check: options.check, Setup: options.setup,
	}.Main(ctx, args)
}

func (o *Options) addFlags(flags *pflag.FlagSet) {
	flags.DurationVar(&o.JoinTimeout, "join-timeout", state.DefaultJoinTimeout,
		"Time that a provisioned Machine has to join the control plane before it is replaced. Increase it for machines "+
			"that boot slowly, such as bare metal.")
	o.Jobs.AddFlags(flags)
}

// Provider describes this provider.
func Provider() (manager.Provider, error) {
	scheme, err := manager.NewScheme(controlplanev1.AddToScheme, bootstrapv1.AddToScheme)
	if err != nil {
		return manager.Provider{}, err
	}
	return manager.Provider{
		Name:             ProviderName,
		LeaderElectionID: ProviderName,
		Label:            "control-plane-k0smotron-machines",
		Scheme:           scheme,
		CRDs: manager.CRDs(
			controlplanev1.GroupVersion,
			"k0scontrolplanes",
			"k0scontrolplanetemplates",
			"k0sbackups",
			"k0srestores",
		),
		Packed:   []manager.Packable{&corev1.Pod{}},
		Cache:    map[client.Object]cache.ByObject{&corev1.Pod{}: {Label: runner.PodSelector()}},
		Webhooks: true,
	}, nil
}

func (o *Options) check() error {
	if o.JoinTimeout < minJoinTimeout {
		return fmt.Errorf("--join-timeout is %s but must be %s or more, so that Machines have time to join",
			o.JoinTimeout, minJoinTimeout)
	}
	return o.Jobs.Check()
}

func (o *Options) setup(ctx context.Context, mgr ctrl.Manager) error {
	if err := metrics.Setup(mgr, manager.Version(), newMetricsSource(mgr.GetCache(), o.Manager.WatchFilter)); err != nil {
		return err
	}
	connections, err := o.Manager.SetupWorkloadCache(mgr, ProviderName)
	if err != nil {
		return err
	}
	pool := workload.NewPool(workload.DirectOptions{
		Scheme: mgr.GetScheme(), UserAgent: manager.UserAgent(ProviderName), Timeout: workloadclient.Timeout,
	})
	reconciler := o.reconciler(mgr, workloadclient.New(connections, pool))
	if reconciler.Image, err = o.Jobs.ManagerImage(ctx, mgr.GetAPIReader()); err != nil {
		return err
	}
	if reconciler.Logs, err = logReader(mgr); err != nil {
		return err
	}
	if reconciler.Rewrites, err = rewrite.AddQueue(mgr, reconciler.Events); err != nil {
		return err
	}
	backups := reconciler.Backups(queue.New(o.Jobs.MaxBackups))
	if err := backups.SetupWithManager(mgr, o.Manager.Concurrency(controller.BackupKind)); err != nil {
		return err
	}
	webhooks := webhook.ControlPlane{Preview: reconciler.Preview, PreviewRestore: reconciler.PreviewRestore}
	if err := webhooks.SetupWithManager(mgr); err != nil {
		return err
	}
	return reconciler.SetupWithManager(mgr, connections, o.Manager.Concurrency(controller.Kind))
}

func (o *Options) reconciler(mgr ctrl.Manager, workloads controller.Workloads) *controller.Reconciler {
	realClock := clock.RealClock{}
	applier := apply.New(mgr.GetClient(), ProviderName).WithLive(mgr.GetAPIReader())
	return &controller.Reconciler{
		Client:   mgr.GetClient(),
		Live:     mgr.GetAPIReader(),
		Applier:  applier,
		Metadata: apply.New(mgr.GetClient(), metadataOwner),
		Events:   events.NewRecorder(mgr.GetClient(), ProviderName),
		Tokens: jointoken.Store{
			Reader: mgr.GetClient(), Live: mgr.GetAPIReader(), Management: applier,
			FieldOwner: ProviderName, Clock: realClock, Random: rand.Reader,
		},
		Checksums:   autopilot.NewChecksums(nil, realClock),
		Workloads:   workloads,
		FieldOwner:  ProviderName,
		Issuer:      pki.Issuer{Clock: realClock, Random: rand.Reader},
		Clock:       realClock,
		Random:      rand.Reader,
		JoinTimeout: o.JoinTimeout,
		WatchFilter: o.Manager.WatchFilter,
	}
}

func logReader(mgr ctrl.Manager) (controller.LogReader, error) {
	core, err := typedcorev1.NewForConfigAndClient(mgr.GetConfig(), mgr.GetHTTPClient())
	if err != nil {
		return nil, fmt.Errorf("creating the client for pod logs: %w", err)
	}
	return func(ctx context.Context, key client.ObjectKey, options *corev1.PodLogOptions) ([]byte, error) {
		return core.Pods(key.Namespace).GetLogs(key.Name, options).DoRaw(ctx)
	}, nil
}
