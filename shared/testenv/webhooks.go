// SPDX-License-Identifier: Apache-2.0

package testenv

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
	"sigs.k8s.io/yaml"
)

// patchWebhooks applies the patches from the kustomization.yaml next to a webhook configuration file, so that the
// webhooks receive the same requests as in a real installation.
func (e *Environment) patchWebhooks(ctx context.Context, manifests string) error {
	text, err := os.ReadFile(filepath.Join(filepath.Dir(manifests), "kustomization.yaml"))
	if err != nil {
		return err
	}
	var kustomization struct {
		Patches []struct {
			Target metav1.TypeMeta `json:"target"`
			Patch  string          `json:"patch"`
		} `json:"patches"`
	}
	if err := yaml.Unmarshal(text, &kustomization); err != nil {
		return err
	}
	for _, entry := range kustomization.Patches {
		var target client.Object = e.Webhooks.ValidatingWebhooks[0]
		if entry.Target.Kind == "MutatingWebhookConfiguration" {
			target = e.Webhooks.MutatingWebhooks[0]
		}
		patch, err := yaml.YAMLToJSON([]byte(entry.Patch))
		if err != nil {
			return err
		}
		if err := e.Client.Patch(ctx, target, client.RawPatch(types.JSONPatchType, patch)); err != nil {
			return fmt.Errorf("patching the %s: %w", entry.Target.Kind, err)
		}
	}
	return nil
}

// serveWebhooks starts a manager with the webhooks and waits until they are served.
func (e *Environment) serveWebhooks(ctx context.Context, register func(ctrl.Manager) error) error {
	mgr, err := ctrl.NewManager(e.Config, ctrl.Options{
		Scheme:  e.Scheme,
		Metrics: metricsserver.Options{BindAddress: "0"},
		WebhookServer: webhook.NewServer(webhook.Options{
			Host: e.Webhooks.LocalServingHost, Port: e.Webhooks.LocalServingPort, CertDir: e.Webhooks.LocalServingCertDir,
		}),
	})
	if err != nil {
		return fmt.Errorf("creating the webhook manager: %w", err)
	}
	if err := register(mgr); err != nil {
		return err
	}
	go func() {
		if err := mgr.Start(ctx); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
	}()
	started := mgr.GetWebhookServer().StartedChecker()
	return waitFor(
		ctx,
		"the webhook server to start",
		func(context.Context) (bool, error) { return started(nil) == nil, nil },
	)
}
