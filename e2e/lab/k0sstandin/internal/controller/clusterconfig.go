// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"os"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/k0smotron/k0smotron/e2e/lab/k0sstandin/internal/clusterconfig"
)

func clusterConfigCRD() *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
		"metadata": map[string]any{"name": configResource.GroupResource().String()},
		"spec": map[string]any{
			"group": configResource.Group, "scope": "Namespaced",
			"names": map[string]any{
				"kind": clusterconfig.Kind, "listKind": clusterconfig.Kind + "List",
				"plural": configResource.Resource, "singular": "clusterconfig",
			},
			"versions": []any{map[string]any{
				"name": configResource.Version, "served": true, "storage": true,
				"schema": map[string]any{"openAPIV3Schema": clusterconfig.Schema()},
			}},
		},
	}}
}

// report emits an Event with the result of reconciling the ClusterConfig. k0s reports the result nowhere else.
func (r *configReconciler) report(ctx context.Context, object *unstructured.Unstructured, reconcileErr error) {
	hostname, _ := os.Hostname()
	now := metav1.Now()
	event := &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{GenerateName: "k0s.", Namespace: clusterconfig.Namespace},
		EventTime:  metav1.NowMicro(), FirstTimestamp: now, LastTimestamp: now,
		InvolvedObject: corev1.ObjectReference{
			APIVersion: clusterconfig.APIVersion, Kind: clusterconfig.Kind, Namespace: object.GetNamespace(),
			Name: object.GetName(), UID: object.GetUID(), ResourceVersion: object.GetResourceVersion(),
		},
		Action: "ConfigReconciling", ReportingController: "k0s-controller", ReportingInstance: hostname,
		Type: corev1.EventTypeNormal, Reason: "SuccessfulReconcile", Message: "Successfully reconciled cluster config",
	}
	if reconcileErr != nil {
		event.Type, event.Reason, event.Message = corev1.EventTypeWarning, "FailedReconciling", reconcileErr.Error()
	}
	if _, err := r.Controller.client.CoreV1().
		Events(clusterconfig.Namespace).
		Create(ctx, event, metav1.CreateOptions{}); err != nil {
		r.Log.Warn("Failed to create ClusterConfig Event", "error", err)
	}
}
