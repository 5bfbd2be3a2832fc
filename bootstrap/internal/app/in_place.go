// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/k0smotron/k0smotron/bootstrap/internal/inplace"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/manager"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// inPlaceCommand is the subcommand that runs the in-place update extension. Its permissions are in config/in-place.
const inPlaceCommand = "in-place"

const defaultDownloadTimeout = 30 * time.Minute

type inPlaceOptions struct {
	manager         *manager.Options
	downloadTimeout time.Duration
}

func inPlaceProgram(provider manager.Provider) manager.Program {
	provider.Name, provider.LeaderElectionID, provider.Webhooks = inplace.Name, inplace.Name, true
	o := &inPlaceOptions{manager: manager.NewOptions(kindMachine)}
	return manager.Program{Provider: provider, Options: o.manager, AddFlags: o.addFlags, Check: o.check, Setup: o.setup}
}

func (o *inPlaceOptions) addFlags(flags *pflag.FlagSet) {
	flags.DurationVar(&o.downloadTimeout, "download-timeout", defaultDownloadTimeout,
		"How long a worker may take to download k0s before the attempt is aborted.")
}

func (o *inPlaceOptions) check() error {
	if o.downloadTimeout <= 0 {
		return fmt.Errorf("--download-timeout is %s, but it must be positive", o.downloadTimeout)
	}
	return nil
}

func (o *inPlaceOptions) setup(_ context.Context, mgr ctrl.Manager) error {
	cache, live := mgr.GetClient(), mgr.GetAPIReader()
	hooks := inplace.Hooks{Cache: cache, Live: live, Namespace: o.manager.Namespace, WatchFilter: o.manager.WatchFilter}
	hooks.Register(mgr.GetWebhookServer().Register)
	reconciler := &inplace.Reconciler{
		Cache: cache, Live: live, Applier: apply.New(cache, inplace.Name),
		Connect: inplace.NewConnector(live, workload.DirectOptions{
			Scheme: mgr.GetScheme(), UserAgent: manager.UserAgent(inplace.Name), Proxy: http.ProxyFromEnvironment,
		}),
		Checksums:       autopilot.NewChecksums(nil, clock.RealClock{}),
		Recorder:        events.NewRecorder(cache, inplace.Name),
		Clock:           clock.RealClock{},
		DownloadTimeout: o.downloadTimeout,
		WatchFilter:     o.manager.WatchFilter,
	}
	return reconciler.SetupWithManager(mgr, o.manager.Concurrency(kindMachine))
}
