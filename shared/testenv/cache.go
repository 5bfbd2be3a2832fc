// SPDX-License-Identifier: Apache-2.0

package testenv

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// LikeCache returns a client whose Get hides Secrets without a cluster name label, like a manager's cache.
func LikeCache(c client.WithWatch) client.WithWatch {
	return interceptor.NewClient(c, interceptor.Funcs{Get: func(
		ctx context.Context, c client.WithWatch, key client.ObjectKey, object client.Object, options ...client.GetOption,
	) error {
		if err := c.Get(ctx, key, object, options...); err != nil {
			return err
		}
		_, labeled := object.GetLabels()[clusterv1.ClusterNameLabel]
		if _, isSecret := object.(*corev1.Secret); isSecret && !labeled {
			return apierrors.NewNotFound(corev1.Resource("secrets"), key.Name)
		}
		return nil
	}})
}
