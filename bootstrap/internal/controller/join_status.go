// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"slices"

	certificatesv1 "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/limits"
)

// getJoinStatus reads the machine's Node and its latest failure report from the workload cluster.
//
// When a step fails, report_failure in bootstrap.sh sets [bootstrapdata.ErrorAnnotation] on the machine's Node. Before the
// join, it annotates a CertificateSigningRequest instead, because a join token can create nothing else. The report sets
// ControlPlaneJoinable and Ready to False with the reason BootstrapFailed, and Cluster API mirrors Ready to the Machine.
// The first controller has no token, so until it has a Node it reports only to its console and log file.
func (r *Reconciler) getJoinStatus(
	ctx context.Context,
	reader client.Reader,
	s *state.State,
) (state.JoinStatus, error) {
	owner := s.Owner.Value
	if owner.NodeName != "" {
		node, err := getIfExists(ctx, reader, client.ObjectKey{Name: owner.NodeName}, &corev1.Node{})
		if err != nil || node == nil {
			return state.JoinStatus{}, err
		}
		return state.JoinStatus{Failure: failureReport(node, "the machine")}, nil
	}
	selector := client.MatchingLabels{contract.MachineNameLabel: contract.MachineNameValue(owner.GetName())}
	nodes := &corev1.NodeList{}
	if err := reader.List(ctx, nodes, selector); err != nil {
		return state.JoinStatus{}, fmt.Errorf("listing Nodes: %w", err)
	}
	if len(nodes.Items) > 0 {
		node := &nodes.Items[0]
		// Any kubelet can set the label, so the report is not attributed to the machine.
		failure := failureReport(node, "unverified Node "+limits.Line(node.Name))
		return state.JoinStatus{UnmatchedNode: node, Failure: failure}, nil
	}
	if owner.Joined || s.Token.Value == nil {
		return state.JoinStatus{}, nil // Reports are obsolete after the join, and cannot be authenticated without a token.
	}
	live, err := r.Workload.Live(ctx, s.ClusterKey())
	if err != nil {
		return state.JoinStatus{}, err
	}
	reports := &certificatesv1.CertificateSigningRequestList{}
	if err := live.List(ctx, reports, selector); err != nil {
		return state.JoinStatus{}, fmt.Errorf("listing bootstrap failure reports: %w", err)
	}
	// Any token holder can set the label, but the API server sets the username.
	reports.Items = slices.DeleteFunc(reports.Items, func(request certificatesv1.CertificateSigningRequest) bool {
		return request.Spec.Username != "system:bootstrap:"+s.Token.Value.Token.ID
	})
	if len(reports.Items) == 0 {
		return state.JoinStatus{}, nil
	}
	latest := slices.MaxFunc(reports.Items, func(a, b certificatesv1.CertificateSigningRequest) int {
		return a.CreationTimestamp.Compare(b.CreationTimestamp.Time)
	})
	return state.JoinStatus{Failure: failureReport(&latest, "the machine")}, nil
}

// failureReport returns the failure report on an object, limited to 600 printable characters, or "" if there is none.
func failureReport(object client.Object, sender string) string {
	message := object.GetAnnotations()[bootstrapdata.ErrorAnnotation]
	if message == "" {
		return ""
	}
	return fmt.Sprintf("%s reports: %.600s", sender, limits.Line(message))
}
