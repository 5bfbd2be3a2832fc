// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
)

// discoveryTimeout is how long a ready API server may take to publish all of its resources.
const discoveryTimeout = 2 * time.Minute

// discover returns the resources that can be listed. It returns an error if the discovery remains incomplete, because
// the objects of a missing resource would not be verified.
func (i inventory) discover(
	ctx context.Context,
	config *rest.Config,
	timeout time.Duration,
) ([]schema.GroupVersionResource, error) {
	api, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("connecting to the API server: %w", err)
	}
	retry, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		kinds, err := listableKinds(api)
		if err == nil {
			err = i.checkCustomKinds(ctx, api.RESTClient(), kinds)
		}
		if err == nil || retry.Err() != nil {
			return kinds, err
		}
		<-time.After(readyPollInterval)
	}
}

// listableKinds tolerates failures of groups that are not built in, because aggregated API servers do not run here.
func listableKinds(api *discovery.DiscoveryClient) ([]schema.GroupVersionResource, error) {
	lists, err := api.ServerPreferredResources()
	failed, partial := discovery.GroupDiscoveryFailedErrorGroups(err)
	if err != nil && !partial {
		return nil, fmt.Errorf("discovering API resources: %w", err)
	}
	for version, cause := range failed {
		if scheme.Scheme.IsGroupRegistered(version.Group) || isExtensionGroup(version.Group) {
			return nil, fmt.Errorf("discovering the resources of %s: %w", version, cause)
		}
	}
	kinds, err := discovery.GroupVersionResources(
		discovery.FilteredBy(discovery.SupportsAllVerbs{Verbs: []string{"list"}}, lists))
	if err != nil {
		return nil, fmt.Errorf("parsing the discovered API versions: %w", err)
	}
	return slices.Collect(maps.Keys(kinds)), nil
}

func isExtensionGroup(group string) bool {
	return group == "apiextensions.k8s.io" || group == "apiregistration.k8s.io"
}

// checkCustomKinds returns an error if kinds lacks a custom resource that has objects and a served version.
func (i inventory) checkCustomKinds(
	ctx context.Context,
	api rest.Interface,
	kinds []schema.GroupVersionResource,
) error {
	for _, key := range i.keysOf(schema.ParseGroupResource("customresourcedefinitions.apiextensions.k8s.io")) {
		kind := schema.ParseGroupResource(path.Base(key))
		found := slices.ContainsFunc(
			kinds,
			func(other schema.GroupVersionResource) bool { return other.GroupResource() == kind },
		)
		if found || len(i.keysOf(kind)) == 0 {
			continue
		}
		var crd apiextensionsv1.CustomResourceDefinition
		text, err := api.Get().AbsPath("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", kind.String()).DoRaw(ctx)
		if err := cmp.Or(err, json.Unmarshal(text, &crd)); err != nil {
			return fmt.Errorf("reading CustomResourceDefinition %s: %w", kind, err)
		}
		if slices.ContainsFunc(
			crd.Spec.Versions,
			func(v apiextensionsv1.CustomResourceDefinitionVersion) bool { return v.Served },
		) {
			return fmt.Errorf("the snapshot contains %s, but the API server does not serve them; check the "+
				"CustomResourceDefinition and the APIService of its group", kind)
		}
	}
	return nil
}
