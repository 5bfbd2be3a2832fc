// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	certificatesv1 "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/limits"
)

// arrivalInterval is how often a machine is looked for that has its data and has not joined.
const arrivalInterval = time.Minute

// arrival is what the workload cluster knows of a machine.
type arrival struct {
	// node is its Node as long as core has not found it; nil when there is none.
	node *corev1.Node
	// problem is what the machine has reported last.
	problem string
}

// mayArrive tells whether the workload cluster may know something about the machine: why it does not join, or its Node.
func (s *state) mayArrive() bool {
	machine := s.owner.value
	switch {
	case machine.Object == nil, machine.isPool(), !machine.GetDeletionTimestamp().IsZero():
		return false
	case machine.joined:
		return s.controller == nil || s.controller.RunsWorker()
	}
	return s.hasData()
}

// awaitsArrival tells whether the machine has to be looked for. A controller has joined before it is a Node. Once core has
// found the Node, events tell what changes there.
func (s *state) awaitsArrival() bool { return s.mayArrive() && s.owner.value.node == "" }

// observeArrival finds the Node by its label, and what the machine has to say. Before it has a Node, it can do no more with
// its token than ask for certificates, so it says it in a request that nobody signs, and that Kubernetes removes after a day.
func (r *Reconciler) observeArrival(ctx context.Context, s *state) (arrival, error) {
	if name := s.owner.value.node; name != "" {
		node, err := find(ctx, s.workload.value, client.ObjectKey{Name: name}, &corev1.Node{})
		if err != nil || node == nil {
			return arrival{}, err
		}
		return arrival{problem: problemOf(node, "the machine")}, nil
	}
	ofMachine := client.MatchingLabels{contract.MachineNameLabel: contract.MachineNameValue(s.owner.value.GetName())}
	nodes := &corev1.NodeList{}
	if err := s.workload.value.List(ctx, nodes, ofMachine); err != nil {
		return arrival{}, fmt.Errorf("listing Nodes: %w", err)
	}
	if len(nodes.Items) > 0 {
		node := &nodes.Items[0]
		// Any kubelet can set the label, so the report is not attributed to the machine.
		return arrival{node: node, problem: problemOf(node, "unverified Node "+limits.Line(node.Name))}, nil
	}
	if s.owner.value.joined || s.token.value == nil {
		return arrival{}, nil // Reports are obsolete after the join, and cannot be authenticated without a token.
	}
	live, err := r.Workload.Live(ctx, s.clusterKey())
	if err != nil {
		return arrival{}, err
	}
	reports := &certificatesv1.CertificateSigningRequestList{}
	if err := live.List(ctx, reports, ofMachine); err != nil {
		return arrival{}, fmt.Errorf("listing what machines report: %w", err)
	}
	// Any token holder can set the label, but the API server sets the username.
	reports.Items = slices.DeleteFunc(reports.Items, func(request certificatesv1.CertificateSigningRequest) bool {
		return request.Spec.Username != "system:bootstrap:"+s.token.value.Token.ID
	})
	if len(reports.Items) == 0 {
		return arrival{}, nil
	}
	last := slices.MaxFunc(reports.Items, func(a, b certificatesv1.CertificateSigningRequest) int {
		return a.CreationTimestamp.Compare(b.CreationTimestamp.Time)
	})
	return arrival{problem: problemOf(&last, "the machine")}, nil
}

// problemOf returns the failure report on an object, limited to 600 printable characters, or "" if there is none.
func problemOf(object client.Object, sender string) string {
	problem := object.GetAnnotations()[bootstrapdata.ErrorAnnotation]
	if problem == "" {
		return ""
	}
	return fmt.Sprintf("%s reports: %.600s", sender, limits.Line(problem))
}

// arrives says why a machine that has its data does not become a Node of the Cluster, or not one that is set up.
func arrives(s *state) []blocker {
	node, wanted := s.arrival.value.node, s.owner.value.providerID
	switch problem := s.arrival.value.problem; {
	case s.arrival.err != nil:
		return append(checkJoinTimeout(s), blocker{joinableCondition, s.arrival.err})
	case problem != "":
		return []blocker{{joinableCondition, conditions.Waiting(bootstrapv1.BootstrapFailedReason, problem, 0)}}
	case node == nil || wanted == "" || node.Spec.ProviderID == "" || node.Spec.ProviderID == wanted:
		return checkJoinTimeout(s)
	}
	return []blocker{{joinableCondition, conditions.Waiting(bootstrapv1.ProviderIDMismatchReason, fmt.Sprintf(
		"Node %s has the providerID %s, but the infrastructure provider reports %s for the Machine, so Cluster API does not find "+
			"the Node: let the cloud controller manager write the same form, then delete the Machine and this Node",
		limits.Line(node.Name),
		limits.Line(node.Spec.ProviderID),
		wanted,
	), 0)}}
}

// settingsOfWorkers are the names of the ConfigMaps in which k0s keeps the settings of workers, by profile and minor version.
// There are none while k0s comes up, nor where the control plane is none of k0s.
func settingsOfWorkers(ctx context.Context, from client.Reader) ([]string, error) {
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("ConfigMapList"))
	err := from.List(ctx, list, client.InNamespace(metav1.NamespaceSystem),
		client.MatchingLabels{"app.kubernetes.io/component": "worker-config", "app.kubernetes.io/managed-by": "k0s"})
	if err != nil {
		return nil, fmt.Errorf("listing the settings of workers: %w", err)
	}
	names := make([]string, 0, len(list.Items))
	for i := range list.Items {
		names = append(names, list.Items[i].Name)
	}
	slices.Sort(names)
	return names, nil
}

// settingsKnown spares a machine that k0s would not take: it has settings for workers of its own minor version alone.
func settingsKnown(s *state) error {
	if s.worker == nil || s.settings.err != nil || len(s.settings.value) == 0 {
		return s.settings.err
	}
	version, err := bootstrapdata.ResolveVersion(s.version, s.owner.value.version, *s.install)
	if err != nil || version.IsZero() {
		return nil //nolint:nilerr // It is reported by whoever renders the data.
	}
	minor := "1." + strconv.Itoa(version.Minor())
	if slices.Contains(s.settings.value, "worker-config-"+bootstrapdata.WorkerProfile(*s.worker)+"-"+minor) {
		return nil
	}
	return conditions.Waiting(bootstrapv1.WorkerProfileNotFoundReason, fmt.Sprintf(
		"the control plane has no settings for workers of k0s v%s with the profile %s, only %s: a worker has the minor version "+
			"of its control plane, and its profile stands in spec.workerProfiles of the k0s configuration",
		minor,
		bootstrapdata.WorkerProfile(*s.worker),
		limits.Line(strings.Join(s.settings.value, ", ")),
	), settingsDelay)
}

// settingsDelay is when to look again for settings that are missing: nothing tells when they appear.
const settingsDelay = 30 * time.Second
