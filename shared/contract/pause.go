// SPDX-License-Identifier: Apache-2.0

package contract

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// PauseCauses returns the reasons why reconciliation is paused, or nil if it is not. It checks the Cluster's
// spec.paused, the annotation cluster.x-k8s.io/paused and DeleteForMoveAnnotation. cluster may be nil.
func PauseCauses(cluster *clusterv1.Cluster, object metav1.Object) []string {
	var causes []string
	if cluster != nil && cluster.Spec.Paused != nil && *cluster.Spec.Paused {
		causes = append(causes, "Cluster spec.paused is set to true")
	}
	if _, annotated := object.GetAnnotations()[clusterv1.PausedAnnotation]; annotated {
		causes = append(causes, "this object has the annotation "+clusterv1.PausedAnnotation)
	}
	// The cached Cluster may not show yet that clusterctl has paused it.
	if _, moved := object.GetAnnotations()[DeleteForMoveAnnotation]; moved {
		causes = append(causes, "clusterctl has moved this object and is deleting this copy")
	}
	return causes
}
