// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"text/template"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate/planner"
)

const namespace = "default"

func mustParse(t *testing.T, text string) planner.Objects {
	t.Helper()
	objects, err := parse([]byte(text))
	require.NoError(t, err)
	return objects
}

// newComponents returns the real CRDs of all providers and one manager.
func newComponents(t *testing.T) planner.Objects {
	t.Helper()
	files, err := filepath.Glob("testdata/crds/*/*.yaml")
	require.NoError(t, err)
	objects, err := ReadComponents(append(files, "testdata/components.yaml")...)
	require.NoError(t, err)
	return objects
}

func oldCRD(t *testing.T, kind planner.Kind) planner.Object {
	t.Helper()
	gvk := kind.GVK()
	plural := strings.ToLower(gvk.Kind) + "s"
	const schema = "subresources: {status: {}}, " +
		"schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}"
	return mustParse(t, `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition,
  metadata: {name: `+plural+`.`+gvk.Group+`, labels: {cluster.x-k8s.io/provider: old}},
  status: {storedVersions: [v1beta1, v1beta2]},
  spec: {group: `+gvk.Group+`, scope: Namespaced, names: {kind: `+gvk.Kind+`, plural: `+plural+`},
    conversion: {strategy: Webhook, webhook: {conversionReviewVersions: [v1],
      clientConfig: {service: {namespace: default, name: webhooks}}}},
    versions: [{name: v1beta1, served: false, storage: false, `+schema+`},
      {name: v1beta2, served: true, storage: true, `+schema+`}]}}`)[0]
}

// oldObjects returns the management cluster in testdata. create must set the UID of an object.
func oldObjects(t *testing.T, create func(planner.Object), replacements ...string) planner.Objects {
	t.Helper()
	var text strings.Builder
	parsed, err := template.New("management.yaml.tmpl").Funcs(template.FuncMap{
		"fields": strings.Fields,
		"values": func(a, b, c, d string) map[string]string { return map[string]string{a: b, c: d} },
	}).ParseFiles("testdata/management.yaml.tmpl")
	require.NoError(t, err)
	require.NoError(t, parsed.Execute(&text, nil))
	var objects planner.Objects
	for _, kind := range planner.UpstreamKinds() {
		objects = append(objects, oldCRD(t, kind))
	}
	objects = append(objects, mustParse(t, strings.NewReplacer(replacements...).Replace(text.String()))...)
	owners := map[string]planner.Object{}
	for _, object := range objects {
		if kind := planner.KindOf(object); kind != planner.CRD && kind != planner.ValidatingWebhooks {
			object.SetNamespace(namespace)
		}
		if owner := owners[planner.Text(object, "owner")]; owner != nil {
			gvk := owner.GroupVersionKind().GroupKind().WithVersion("v1beta1")
			object.SetOwnerReferences([]metav1.OwnerReference{*metav1.NewControllerRef(owner, gvk)})
		}
		delete(object.Object, "owner")
		create(object)
		owners[object.GetKind()+" "+object.GetName()] = object
	}
	return objects
}

// offlineObjects is oldObjects without an API server.
func offlineObjects(t *testing.T, replacements ...string) planner.Objects {
	t.Helper()
	uid := 0
	return append(oldObjects(t, func(object planner.Object) {
		uid++
		object.SetUID(types.UID(strconv.Itoa(uid)))
	}, replacements...), oldCRD(t, planner.CAPICluster))
}
