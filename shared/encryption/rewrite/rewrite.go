// SPDX-License-Identifier: Apache-2.0

// Package rewrite stores all Secrets of a workload cluster again, so that they are encrypted with the current write key.
// It runs in the background, because it depends on the cluster's admission webhooks and on the size of its data.
package rewrite

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/flowcontrol"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/limits"
	"github.com/k0smotron/k0smotron/shared/record"
)

const (
	// pageSize keeps a page below the response size limit, even with the largest annotations.
	pageSize = 20
	// scanTime is the time after which a step requests no further page. An interruption discards that much work.
	scanTime = 15 * time.Second
	// secretsPerSecond limits the load on the API server and on clients that watch Secrets.
	secretsPerSecond = 50
)

// AddKinds adds the kinds that a [Task] uses to a mapper.
func AddKinds(mapper *meta.DefaultRESTMapper) {
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Namespace"), meta.RESTScopeRoot)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Secret"), meta.RESTScopeNamespace)
}

// Task describes the rewrite of one cluster. Only the metadata of its Secrets is transferred.
type Task struct {
	// ControlPlane receives the Events.
	ControlPlane client.Object
	// Rotation is in effect on all API servers.
	Rotation encryption.Rotation
	// Storage is the UID of the cluster's kube-system namespace.
	Storage string
	// Connect returns an uncached client, and a function that closes it.
	Connect func() (client.Client, func(), error)
	// Purge removes old versions of Secrets from the datastore. It is nil if the provider has no access to it.
	Purge func(context.Context) error
	// PostponePurge is true while the members of the datastore are changing or unhealthy.
	PostponePurge bool
}

// Step performs a limited amount of work and stores the progress. It reports whether this call completed the rewrite.
func (t Task) Step(ctx context.Context) (completed bool, _ error) {
	cluster, disconnect, err := t.Connect()
	if err != nil {
		return false, err
	}
	defer disconnect()
	system := &metav1.PartialObjectMetadata{}
	system.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Namespace"))
	if err := cluster.Get(ctx, client.ObjectKey{Name: metav1.NamespaceSystem}, system); err != nil {
		return false, fmt.Errorf("getting the namespace kube-system: %w", err)
	}
	if string(system.UID) != t.Storage {
		return false, errors.New("another cluster responds at the endpoint")
	}
	before, err := encryption.ProgressFormat().Read(system)
	if err := record.IgnoreMalformed(err); err != nil {
		return false, err
	}
	progress := before
	if progress.ID != t.Rotation.ID {
		progress = encryption.Progress{ID: t.Rotation.ID}
	}
	if err = t.advance(ctx, cluster, &progress); progress == before {
		return false, err
	}
	// The lock fails if the cluster was restored in the meantime.
	patch := client.MergeFromWithOptions(system.DeepCopy(), client.MergeFromWithOptimisticLock{})
	encryption.ProgressFormat().Set(system, progress)
	if err := cluster.Patch(ctx, system, patch); err != nil { //nolint:forbidigo // This is not a child object.
		return false, fmt.Errorf("annotating the namespace kube-system: %w", err)
	}
	return progress.Done, err
}

func (t Task) advance(ctx context.Context, cluster client.Client, progress *encryption.Progress) error {
	if !progress.Rewritten {
		return scan(ctx, cluster, progress)
	}
	if !progress.Done && t.Purge != nil && t.Rotation.WriteKey != "" {
		if t.PostponePurge {
			return nil
		}
		if err := t.Purge(ctx); err != nil {
			return fmt.Errorf("purging the old versions of Secrets from etcd: %w", err)
		}
	}
	progress.Done = true
	return nil
}

// scan continues after a rejected Secret, so that it does not keep the other Secrets from being encrypted.
func scan(ctx context.Context, cluster client.Client, progress *encryption.Progress) error {
	limiter := flowcontrol.NewTokenBucketRateLimiter(secretsPerSecond, secretsPerSecond)
	budget, cancel := context.WithTimeout(ctx, scanTime)
	defer cancel()
	for budget.Err() == nil {
		page := &metav1.PartialObjectMetadataList{}
		page.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("SecretList"))
		err := cluster.List(ctx, page, client.Limit(pageSize), client.Continue(progress.Continue))
		if err != nil {
			return resume(progress, err)
		}
		if err := rewritePage(ctx, cluster, limiter, page.Items, progress); err != nil {
			return err
		}
		switch progress.Continue = page.Continue; {
		case page.Continue != "":
		case progress.Repeat:
			progress.Repeat = false
			return errors.New(progress.Rejected)
		default:
			progress.Rewritten, progress.Rejected = true, ""
			return nil
		}
	}
	return nil
}

// resume replaces a token that has expired or is invalid. The list need not be consistent, because every Secret that
// has changed since the scan started has the current key.
func resume(progress *encryption.Progress, err error) error {
	status, responded := errors.AsType[*apierrors.StatusError](err)
	if !responded || progress.Continue == "" || !apierrors.IsResourceExpired(err) && !apierrors.IsBadRequest(err) {
		return fmt.Errorf("listing Secrets: %w", err)
	}
	progress.Continue = status.ErrStatus.Continue
	return nil
}

// rewritePage sends empty patches. The API server stores an unchanged object only if it has another key.
func rewritePage(
	ctx context.Context, cluster client.Client, limiter flowcontrol.RateLimiter,
	secrets []metav1.PartialObjectMetadata, progress *encryption.Progress,
) error {
	for _, secret := range secrets {
		if err := limiter.Wait(ctx); err != nil {
			return fmt.Errorf("rewriting Secrets: %w", err)
		}
		secret.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Secret"))
		//nolint:forbidigo // This is not a child object.
		err := client.IgnoreNotFound(cluster.Patch(ctx, &secret, client.RawPatch(types.MergePatchType, []byte("{}"))))
		if err != nil && !progress.Repeat {
			progress.Repeat, progress.Rejected = true, limits.Line(
				"rewriting Secret "+secret.Namespace+"/"+secret.Name+": "+conditions.Stable(err.Error()))
		}
	}
	return nil
}
