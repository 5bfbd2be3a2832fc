// SPDX-License-Identifier: Apache-2.0

package inplace

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/api/runtime/catalog"
	hooksv1 "sigs.k8s.io/cluster-api/api/runtime/hooks/v1alpha1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/limits"
)

const retryAfterSeconds = 5

// errReplace marks the reasons why Machines must be replaced, as opposed to failed reads.
var errReplace = errors.New("cannot update in place")

// Hooks serves Cluster API's in-place update hooks. Requests are untrusted, and responses contain only data from the
// request.
type Hooks struct {
	// Cache and Live read the management cluster with and without a cache.
	Cache, Live client.Reader
	// Namespace and WatchFilter limit the Clusters that are updated in place. Empty values select all Clusters.
	Namespace, WatchFilter string
}

// Register adds the hooks to a server. Cluster API's extension server is not used because it does not limit connections
// or the decoded size of requests.
func (h Hooks) Register(register func(path string, handler http.Handler)) {
	path := func(hook, name string) string {
		group := hooksv1.GroupVersion
		return catalog.GVHToPath(catalog.GroupVersionHook{Group: group.Group, Version: group.Version, Hook: hook}, name)
	}
	discovery := &hooksv1.DiscoveryResponse{}
	discovery.SetStatus(hooksv1.ResponseStatusSuccess)
	add := func(hook, name string, handler http.Handler) {
		register(path(hook, name), handler)
		discovery.Handlers = append(discovery.Handlers, hooksv1.ExtensionHandler{
			Name: name, RequestHook: hooksv1.GroupVersionHook{APIVersion: hooksv1.GroupVersion.String(), Hook: hook},
		})
	}
	add("CanUpdateMachineSet", "can-update", serve(h.canUpdateMachineSet))
	add("UpdateMachine", "update", serve(updateMachine))
	register(path("Discovery", ""), serve(func(context.Context, *hooksv1.DiscoveryRequest) *hooksv1.DiscoveryResponse {
		return discovery
	}))
}

func serve[Request, Response any](hook func(context.Context, *Request) Response) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request := new(Request)
		if err := json.NewDecoder(r.Body).Decode(request); err != nil {
			http.Error(w, "the request is not valid for this hook", http.StatusBadRequest)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		if err := json.NewEncoder(w).Encode(hook(r.Context(), request)); err != nil {
			ctrl.LoggerFrom(r.Context()).V(4).Info("Cannot send the hook response", "reason", err.Error())
		}
	})
}

// updateMachine reports failures as progress, because Cluster API does not show the message of a failed hook.
func updateMachine(_ context.Context, request *hooksv1.UpdateMachineRequest) *hooksv1.UpdateMachineResponse {
	response := &hooksv1.UpdateMachineResponse{}
	response.SetStatus(hooksv1.ResponseStatusSuccess)
	if progress := readRecord(&request.Desired.Machine); progress.Phase != done {
		response.SetRetryAfterSeconds(retryAfterSeconds)
		response.SetMessage(limits.Line(cmp.Or(progress.Message, "waiting for the k0smotron extension to start the update")))
	}
	return response
}

// canUpdateMachineSet returns patches for the changes that autopilot can apply. Cluster API updates in place if the
// patched objects equal the desired ones.
func (h Hooks) canUpdateMachineSet(
	ctx context.Context, request *hooksv1.CanUpdateMachineSetRequest,
) *hooksv1.CanUpdateMachineSetResponse {
	set := &request.Current.MachineSet
	log := ctrl.LoggerFrom(ctx).WithValues("MachineSet", limits.Line(set.Namespace+"/"+set.Name))
	response := &hooksv1.CanUpdateMachineSetResponse{}
	response.SetStatus(hooksv1.ResponseStatusSuccess)
	err := h.check(ctx, request)
	switch {
	case err == nil:
		err = acceptRelease(request, response)
	case errors.Is(err, errReplace):
		log.Info("Machines will be replaced", "reason", limits.Line(err.Error()))
		// An empty response would accept a renamed template with the same content, even for another provider.
		response.MachineSetPatch, err = versionPatch(request.Desired.MachineSet.Spec.Template.Spec.Version + "-replace")
	}
	if err != nil {
		log.Info("Cannot evaluate an in-place update", "reason", limits.Line(err.Error()))
		response.SetStatus(hooksv1.ResponseStatusFailure)
		response.SetMessage("cannot evaluate the update; see the log of the k0smotron in-place extension")
	}
	return response
}

func replace(reason error) error { return fmt.Errorf("%w: %w", errReplace, reason) }

func (h Hooks) check(ctx context.Context, request *hooksv1.CanUpdateMachineSetRequest) error {
	target, err := requestedRelease(request)
	if err != nil {
		return replace(err)
	}
	set, cluster := &request.Current.MachineSet, &clusterv1.Cluster{}
	if h.Namespace != "" && set.Namespace != h.Namespace {
		return replace(errors.New("the Cluster does not match --namespace"))
	}
	if err := get(ctx, h.Cache, set.Namespace, set.Spec.ClusterName, cluster); err != nil {
		return err
	}
	if !contract.IsWatched(cluster, h.WatchFilter) {
		return replace(errors.New("the Cluster does not match --watch-filter"))
	}
	plane, err := readControlPlane(ctx, h.Live, cluster)
	if err != nil {
		return err
	}
	if plane.optInErr != nil {
		return replace(plane.optInErr)
	}
	return h.checkMachines(ctx, set, target)
}

// requestedRelease returns the desired release, or an error if the template has other changes.
func requestedRelease(request *hooksv1.CanUpdateMachineSetRequest) (release, error) {
	from, to := request.Current.MachineSet.Spec.Template.Spec, request.Desired.MachineSet.Spec.Template.Spec
	if !isBootstrapKind(from.Bootstrap.ConfigRef, templateKind) || !isBootstrapKind(to.Bootstrap.ConfigRef, templateKind) {
		return release{}, errors.New("the MachineSet does not use a " + templateKind)
	}
	var current, desired bootstrapv1.K0sWorkerConfigTemplate
	if err := errors.Join(json.Unmarshal(request.Current.BootstrapConfigTemplate.Raw, &current),
		json.Unmarshal(request.Desired.BootstrapConfigTemplate.Raw, &desired)); err != nil {
		return release{}, fmt.Errorf("decoding the templates: %w", err)
	}
	before, after := current.Spec.Template.Spec, desired.Spec.Template.Spec
	target, err := newRelease(to.Version, after)
	return target, cmp.Or(err, target.checkConfig(before))
}

// checkMachines compares the release with the Machines, which differ from their MachineSet after a failed update or an
// edit of the template.
func (h Hooks) checkMachines(ctx context.Context, set *clusterv1.MachineSet, target release) error {
	machines, err := listMachines(ctx, h.Cache, set.Namespace, set.Spec.ClusterName)
	if err != nil {
		return err
	}
	machines = slices.DeleteFunc(machines, func(machine clusterv1.Machine) bool {
		owner := metav1.GetControllerOf(&machine)
		return owner == nil || owner.Name != set.Name || !machine.DeletionTimestamp.IsZero()
	})
	for _, machine := range machines {
		config, node := &bootstrapv1.K0sWorkerConfig{}, machine.Status.NodeInfo
		if err := get(ctx, h.Cache, set.Namespace, machine.Spec.Bootstrap.ConfigRef.Name, config); err != nil {
			return err
		}
		err := target.checkConfig(config.Spec)
		// A Node's report can prevent a replacement after a revert, but cannot cause one.
		if node != nil && target.checkStep(cmp.Or(machine.Spec.Version, config.Spec.Version)) != nil {
			err = cmp.Or(err, target.checkStep(node.KubeletVersion))
		}
		if err != nil {
			return replace(fmt.Errorf("%s: %w", machine.Name, err))
		}
	}
	return h.checkJoined(ctx, machines)
}

// checkJoined requests a replacement if no Machine has ever joined, because Cluster API neither updates nor deletes a
// Machine without a Node during an in-place rollout.
//
// A missing nodeRef is not sufficient, because a move or a restore discards the status. Two other facts are retained: a
// Machine has a providerID before it has a Node, and the Secret with its join token is deleted after the join.
func (h Hooks) checkJoined(ctx context.Context, machines []clusterv1.Machine) error {
	hasNode := func(machine clusterv1.Machine) bool { return machine.Status.NodeRef.IsDefined() }
	if len(machines) == 0 || slices.ContainsFunc(machines, hasNode) {
		return nil
	}
	for _, machine := range machines {
		if machine.Spec.ProviderID == "" {
			continue
		}
		token := jointoken.RecordName(machine.Spec.Bootstrap.ConfigRef.Name)
		if err := get(ctx, h.Live, machine.Namespace, token, &corev1.Secret{}); err != nil {
			return client.IgnoreNotFound(err)
		}
	}
	return replace(errors.New("no Machine of the MachineSet has joined the cluster"))
}

// acceptRelease patches the version and the whole template, which check has compared.
func acceptRelease(request *hooksv1.CanUpdateMachineSetRequest, response *hooksv1.CanUpdateMachineSetResponse) error {
	var desired map[string]json.RawMessage
	err := json.Unmarshal(request.Desired.BootstrapConfigTemplate.Raw, &desired)
	if err != nil {
		return fmt.Errorf("decoding the template: %w", err)
	}
	if response.BootstrapConfigTemplatePatch, err = setField("/spec", desired["spec"]); err != nil {
		return err
	}
	response.MachineSetPatch, err = versionPatch(request.Desired.MachineSet.Spec.Template.Spec.Version)
	return err
}

func versionPatch(version string) (hooksv1.Patch, error) {
	return setField("/spec/template/spec/version", version)
}

func setField(path string, value any) (hooksv1.Patch, error) {
	patch, err := json.Marshal([]map[string]any{{"op": "add", "path": path, "value": value}})
	if err != nil {
		return hooksv1.Patch{}, fmt.Errorf("encoding the patch of %s: %w", path, err)
	}
	return hooksv1.Patch{PatchType: hooksv1.JSONPatchType, Patch: patch}, nil
}
