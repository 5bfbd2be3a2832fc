// SPDX-License-Identifier: Apache-2.0

package state

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/shared/backup/catalog"
)

// RecordedRestores returns the restores that are recorded on the identity Secret, which may be nil, and on the control
// plane. It returns an error if either record is unreadable.
func RecordedRestores(identity *corev1.Secret, controlPlane metav1.Object) (catalog.Restores, error) {
	mirrored, err := catalog.ResultsFormat().Read(controlPlane)
	if err != nil || identity == nil || identity.Annotations[catalog.ResultAnnotation] == "" {
		return mirrored.Restores, err
	}
	results, err := catalog.ResultsFormat().Read(identity)
	return results.Restores.Merge(mirrored.Restores), err
}
