// SPDX-License-Identifier: Apache-2.0

package health

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/limits"
)

const (
	webhookCheckInterval = 30 * time.Second
	// unblockInterval limits how often k0s loses its leadership if that does not help.
	unblockInterval = 5 * time.Minute
	// unblockSeconds exceeds k0s's renewal deadline of 15 seconds, plus its retry period and one blocked request.
	unblockSeconds int32 = 30
	k0sLeaderLease       = "k0s-endpoint-reconciler"

	mutatingKind, validatingKind = "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"
	clusterConfigs, leases       = "clusterconfigs", "leases"
)

// UnblockedReason is the reason of the Event for a successful [Monitor.Unblock].
const UnblockedReason = "K0sStartupUnblocked"

// Webhook is an admission webhook of the workload cluster that blocks k0s. Its fields are sanitized.
type Webhook struct {
	// Name is the name of the webhook. It is empty if no webhook blocks k0s.
	Name string
	// Configuration is the kind and name of the object that contains the webhook.
	Configuration string
	// Resource is the resource that k0s cannot write.
	Resource string
}

// Unblock lets k0s finish starting while a webhook blocks it. At every start, the k0s leader tries to create the
// ClusterConfig before it starts the scheduler and the controller manager, without which the webhook's pods cannot
// return. Other controllers only read the ClusterConfig, so Unblock takes k0s's leader lease for 30 seconds.
//
// It returns the message for an Event, or "" if there was nothing to do.
func (m *Monitor) Unblock(ctx context.Context, c client.Client, now time.Time, fieldOwner string) (string, error) {
	mayBeRunning := m.NeedsRecheck() && !m.awaitingStart
	if m.webhook.Resource != clusterConfigs || mayBeRunning || now.Sub(m.unblockedAt) < unblockInterval {
		return "", nil
	}
	live := &coordinationv1.Lease{}
	if err := c.Get(ctx, client.ObjectKey{Namespace: corev1.NamespaceNodeLease, Name: k0sLeaderLease}, live); err != nil {
		return "", fmt.Errorf("getting Lease %s: %w", k0sLeaderLease, err)
	}
	taken := live.DeepCopy()
	taken.Spec.HolderIdentity, taken.Spec.LeaseDurationSeconds = &fieldOwner, new(unblockSeconds)
	if err := apply.New(c, fieldOwner).PatchSpec(ctx, live, taken); err != nil {
		return "", err
	}
	m.unblockedAt = now
	return fmt.Sprintf("Suspended the k0s leader for %d seconds so that k0s can start although webhook %s of %s fails",
		unblockSeconds, m.webhook.Name, m.webhook.Configuration), nil
}

func clusterConfigKind() schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: "k0s.k0sproject.io", Version: "v1beta1", Kind: "ClusterConfig"}
}

func (m *Monitor) checkWebhooks(ctx context.Context, c client.Client, now time.Time) error {
	failed := slices.IndexFunc(m.components, func(known component) bool {
		return known.failure == stopped || m.awaitingStart
	})
	if failed < 0 {
		m.webhook, m.webhookCheckedAt, m.unblockedAt = Webhook{}, time.Time{}, time.Time{}
		return nil
	}
	if now.Sub(m.webhookCheckedAt) < webhookCheckInterval {
		return nil
	}
	m.webhookCheckedAt = now
	all, err := listWebhooks(ctx, c)
	if err != nil {
		return err
	}
	held := &coordinationv1.Lease{}
	held.Namespace, held.Name = metav1.NamespaceSystem, m.components[failed].name
	m.webhook = findBlocking(all, coordinationv1.Resource(leases), func() error {
		//nolint:forbidigo // A dry run changes nothing.
		return c.Patch(ctx, held, client.RawPatch(types.MergePatchType, []byte("{}")), client.DryRunAll)
	})
	// If one component is running, k0s has started and no longer needs to create the ClusterConfig.
	running := func(known component) bool { return known.failure == "" && !known.recheck }
	if m.webhook.Name != "" || slices.ContainsFunc(m.components, running) {
		return nil
	}
	config := &unstructured.Unstructured{}
	config.SetGroupVersionKind(clusterConfigKind())
	config.SetNamespace(metav1.NamespaceSystem)
	config.SetName("k0s")
	m.webhook = findBlocking(all, schema.GroupResource{Group: clusterConfigKind().Group, Resource: clusterConfigs},
		func() error {
			return c.Create(ctx, config, client.DryRunAll) //nolint:forbidigo // A dry run changes nothing.
		})
	return nil
}

// admissionWebhook contains the common fields of mutating and validating webhooks.
type admissionWebhook struct {
	name, configuration string
	rules               []admissionv1.RuleWithOperations
	namespaces          *metav1.LabelSelector
}

func listWebhooks(ctx context.Context, c client.Reader) ([]admissionWebhook, error) {
	mutating := &admissionv1.MutatingWebhookConfigurationList{}
	validating := &admissionv1.ValidatingWebhookConfigurationList{}
	if err := errors.Join(c.List(ctx, mutating), c.List(ctx, validating)); err != nil {
		return nil, fmt.Errorf("listing admission webhooks: %w", err)
	}
	var all []admissionWebhook
	for _, item := range mutating.Items {
		configuration := limits.Line(mutatingKind + " " + item.Name)
		for _, w := range item.Webhooks {
			all = append(all, admissionWebhook{w.Name, configuration, w.Rules, w.NamespaceSelector})
		}
	}
	for _, item := range validating.Items {
		configuration := limits.Line(validatingKind + " " + item.Name)
		for _, w := range item.Webhooks {
			all = append(all, admissionWebhook{w.Name, configuration, w.Rules, w.NamespaceSelector})
		}
	}
	return all, nil
}

// findBlocking returns the webhook that makes dryRun fail. A timeout names no webhook, so it is attributed to the first
// one that intercepts the resource in kube-system.
func findBlocking(all []admissionWebhook, resource schema.GroupResource, dryRun func() error) Webhook {
	candidates := slices.DeleteFunc(slices.Clone(all), func(w admissionWebhook) bool { return !w.intercepts(resource) })
	if len(candidates) == 0 {
		return Webhook{}
	}
	err := dryRun()
	if err == nil {
		return Webhook{}
	}
	message, timedOut := limits.Line(err.Error()), errors.Is(err, context.DeadlineExceeded) || apierrors.IsTimeout(err)
	for _, w := range candidates {
		if strings.Contains(message, "webhook "+strconv.Quote(w.name)) || timedOut && w.selectsKubeSystem() {
			return Webhook{Name: limits.Line(w.name), Configuration: w.configuration, Resource: resource.Resource}
		}
	}
	return Webhook{}
}

func (w admissionWebhook) intercepts(resource schema.GroupResource) bool {
	contains := func(values []string, value string) bool {
		return slices.Contains(values, value) || slices.Contains(values, "*") || slices.Contains(values, "*/*")
	}
	return slices.ContainsFunc(w.rules, func(rule admissionv1.RuleWithOperations) bool {
		return contains(rule.APIGroups, resource.Group) && contains(rule.Resources, resource.Resource)
	})
}

func (w admissionWebhook) selectsKubeSystem() bool {
	selector, err := metav1.LabelSelectorAsSelector(w.namespaces)
	return err == nil && selector.Matches(labels.Set{corev1.LabelMetadataName: metav1.NamespaceSystem})
}
