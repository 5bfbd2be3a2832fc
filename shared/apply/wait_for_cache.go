// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
)

// cacheBackoff polls the cache 15 times in about 0.6 seconds.
func cacheBackoff() wait.Backoff {
	return wait.Backoff{Duration: time.Millisecond, Factor: 1.5, Steps: 15}
}

// WaitForCache waits until the cache has the object's resourceVersion or a newer one, or no longer has the object.
// Timeouts and read errors are ignored: at worst, the next reconcile reads a stale object and retries after a conflict.
func (a *Applier) WaitForCache(ctx context.Context, object client.Object) {
	gvk, err := apiutil.GVKForObject(object, a.client.Scheme())
	if err != nil {
		return
	}
	read, err := a.empty(object, gvk)
	if err != nil {
		return
	}
	_ = wait.ExponentialBackoffWithContext(ctx, cacheBackoff(), func(ctx context.Context) (bool, error) {
		err := a.client.Get(ctx, client.ObjectKeyFromObject(object), read)
		if err != nil {
			return apierrors.IsNotFound(err), client.IgnoreNotFound(err)
		}
		age, err := resourceversion.CompareResourceVersion(read.GetResourceVersion(), object.GetResourceVersion())
		return age >= 0, err
	})
}
