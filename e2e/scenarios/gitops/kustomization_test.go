// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package gitops

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/fluxcd/cli-utils/pkg/kstatus/polling"
	"github.com/fluxcd/pkg/ssa"
	"github.com/fluxcd/pkg/ssa/utils"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

// reconcileTimeout corresponds to spec.timeout of a Kustomization.
const reconcileTimeout = 3 * time.Minute

// kustomization calls Flux's engine as kustomize-controller does for a Kustomization with force and prune enabled.
type kustomization struct {
	name    string
	manager *ssa.ResourceManager
	// inventory holds the applied objects that have not been pruned, by kind and name.
	inventory map[string]*unstructured.Unstructured
}

func newKustomization(name string) *kustomization {
	poller := polling.NewStatusPoller(lab.Client, lab.Client.RESTMapper(), polling.Options{})
	owner := ssa.Owner{Field: "kustomize-controller", Group: "kustomize.toolkit.fluxcd.io"}
	return &kustomization{
		name:      name,
		manager:   ssa.NewResourceManager(lab.Client, poller, owner),
		inventory: map[string]*unstructured.Unstructured{},
	}
}

// reconcile applies the manifests of a commit and prunes the objects that it no longer contains. Flux prunes in the
// background, and Argo CD in the foreground. The result lists the applied objects.
func (k *kustomization) reconcile(
	ctx context.Context, commit string, prune metav1.DeletionPropagation,
) (*ssa.ChangeSet, error) {
	ctx, cancel := context.WithTimeout(ctx, reconcileTimeout)
	defer cancel()
	objects, err := utils.ReadObjects(strings.NewReader(commit))
	if err != nil {
		return nil, fmt.Errorf("parsing the commit: %w", err)
	}
	k.manager.SetOwnerLabels(objects, k.name, framework.Namespace)
	options := ssa.DefaultApplyOptions()
	options.Force = true
	applied, err := k.manager.ApplyAllStaged(ctx, objects, options)
	if err != nil {
		return nil, fmt.Errorf("applying: %w", err)
	}
	stale := maps.Clone(k.inventory)
	for _, object := range objects {
		k.inventory[utils.FmtUnstructured(object)] = object
		delete(stale, utils.FmtUnstructured(object))
	}
	_, err = k.manager.DeleteAll(ctx, slices.Collect(maps.Values(stale)), ssa.DeleteOptions{
		PropagationPolicy: prune, Inclusions: k.manager.GetOwnerLabels(k.name, framework.Namespace),
	})
	if err != nil {
		return nil, fmt.Errorf("pruning: %w", err)
	}
	for key := range stale {
		delete(k.inventory, key)
	}
	return applied, nil
}
