// SPDX-License-Identifier: Apache-2.0

// Package app wires the manager of the bootstrap provider.
package app

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"

	k0smotronv1 "github.com/k0smotron/k0smotron/bootstrap/api/k0smotron/v1beta2"
	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/controller"
	"github.com/k0smotron/k0smotron/bootstrap/internal/controller/nodeidentity"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/manager"
	"github.com/k0smotron/k0smotron/shared/metrics"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// ProviderName identifies the provider as a field owner, user agent and Event source.
const ProviderName = "k0smotron-bootstrap"

// Kinds that have a concurrency flag.
const (
	kindWorkerConfig     = "k0sworkerconfig"
	kindControllerConfig = "k0scontrollerconfig"
	kindMachine          = "machine"
	kindTokenRequest     = "jointokenrequest"
)

// minTokenTTL gives a machine time to boot between two token extensions.
const minTokenTTL = 2 * time.Minute

const defaultJoinTimeout = 15 * time.Minute

// Options are the settings of the manager.
type Options struct {
	// Manager contains the settings common to all providers.
	Manager *manager.Options
	// TokenTTL is how long a join token is valid unless it is extended.
	TokenTTL time.Duration
	// JoinTimeout is how long a Machine may take to join before its config reports a timeout.
	JoinTimeout time.Duration
}

// Main runs the manager with the given command-line arguments until ctx is canceled.
func Main(ctx context.Context, args []string) error {
	provider, err := Provider()
	if err != nil {
		return err
	}
	if len(args) > 0 && args[0] == inPlaceCommand {
		return inPlaceProgram(provider).Main(ctx, args[1:])
	}
	options := newOptions()
	return manager.Program{
		Provider: provider, Options: options.Manager,
		AddFlags: options.addFlags, Check: options.check, Setup: options.setup,
	}.Main(ctx, args)
}

func newOptions() *Options {
	return &Options{
		Manager:     manager.NewOptions(kindWorkerConfig, kindControllerConfig, kindMachine, kindTokenRequest),
		TokenTTL:    jointoken.DefaultTTL,
		JoinTimeout: defaultJoinTimeout,
	}
}

func (o *Options) addFlags(flags *pflag.FlagSet) {
	flags.DurationVar(&o.TokenTTL, "bootstrap-token-ttl", o.TokenTTL,
		"How long a join token is valid. The token is extended until its machine joins and is then revoked.")
	flags.DurationVar(&o.JoinTimeout, "join-timeout", o.JoinTimeout,
		"How long a Machine may take to join before its config reports JoinTimeout. 0 disables the report.")
}

func (o *Options) check() error {
	if o.JoinTimeout < 0 {
		return fmt.Errorf("--join-timeout is %s, but it must not be negative", o.JoinTimeout)
	}
	if o.TokenTTL < minTokenTTL {
		return fmt.Errorf("--bootstrap-token-ttl is %s, but it must be at least %s", o.TokenTTL, minTokenTTL)
	}
	return nil
}

// The manager checks the ownership of its CRDs at startup, and authenticates and authorizes metrics requests.
//
// +kubebuilder:rbac:groups=apiextensions.k8s.io,resources=customresourcedefinitions,verbs=get
// +kubebuilder:rbac:groups=authentication.k8s.io,resources=tokenreviews,verbs=create
// +kubebuilder:rbac:groups=authorization.k8s.io,resources=subjectaccessreviews,verbs=create

// Provider describes this provider.
func Provider() (manager.Provider, error) {
	scheme, err := manager.NewScheme(bootstrapv1.AddToScheme, k0smotronv1.AddToScheme)
	if err != nil {
		return manager.Provider{}, err
	}
	return manager.Provider{
		Name:             ProviderName,
		LeaderElectionID: ProviderName,
		Label:            "bootstrap-k0smotron",
		Scheme:           scheme,
		CRDs: append(
			manager.CRDs(bootstrapv1.GroupVersion, "k0sworkerconfigs", "k0sworkerconfigtemplates", "k0scontrollerconfigs"),
			manager.CRDs(k0smotronv1.GroupVersion, "jointokenrequests")...),
		BootstrapData: true,
	}, nil
}

func (o *Options) setup(ctx context.Context, mgr ctrl.Manager) error {
	clusters, err := o.Manager.SetupWorkloadCache(mgr, ProviderName)
	if err != nil {
		return err
	}
	identity := &nodeidentity.Reconciler{
		Client: mgr.GetClient(), Workload: clusters, FieldOwner: ProviderName, WatchFilter: o.Manager.WatchFilter,
		Recorder: events.NewRecorder(mgr.GetClient(), ProviderName),
	}
	requests := &controller.TokenRequestReconciler{
		Client: mgr.GetClient(), Live: mgr.GetAPIReader(), Workload: clusters, FieldOwner: ProviderName,
		Applier:  apply.New(mgr.GetClient(), ProviderName).WithLive(mgr.GetAPIReader()),
		Recorder: identity.Recorder, Clock: clock.RealClock{}, Random: rand.Reader, WatchFilter: o.Manager.WatchFilter,
	}
	source := metricsSource{cache: mgr.GetCache(), clock: clock.RealClock{}, watchFilter: o.Manager.WatchFilter}
	return errors.Join(
		metrics.Setup(mgr, manager.Version(), source),
		o.configReconciler(mgr, clusters, state.Worker).
			SetupWithManager(ctx, mgr, clusters, o.Manager.Concurrency(kindWorkerConfig)),
		o.configReconciler(mgr, clusters, state.Controller).
			SetupWithManager(ctx, mgr, clusters, o.Manager.Concurrency(kindControllerConfig)),
		identity.SetupWithManager(mgr, clusters, o.Manager.Concurrency(kindMachine)),
		requests.SetupWithManager(mgr, clusters, o.Manager.Concurrency(kindTokenRequest)),
	)
}

// configReconciler returns the reconciler for one kind of config.
func (o *Options) configReconciler(
	mgr ctrl.Manager,
	clusters workload.Clusters,
	kind state.Kind,
) *controller.Reconciler {
	realClock := clock.RealClock{}
	applier := apply.New(mgr.GetClient(), ProviderName).WithLive(mgr.GetAPIReader())
	return &controller.Reconciler{
		Kind:        kind,
		Client:      mgr.GetClient(),
		Live:        mgr.GetAPIReader(),
		Applier:     applier,
		Recorder:    events.NewRecorder(mgr.GetClient(), ProviderName),
		Workload:    clusters,
		Clock:       realClock,
		JoinTimeout: o.JoinTimeout,
		WatchFilter: o.Manager.WatchFilter,
		Tokens: jointoken.Store{
			Reader: mgr.GetClient(), Live: mgr.GetAPIReader(), Management: applier,
			FieldOwner: ProviderName, Clock: realClock, Random: rand.Reader, TTL: o.TokenTTL,
		},
	}
}
