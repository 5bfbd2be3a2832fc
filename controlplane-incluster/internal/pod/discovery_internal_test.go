// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
)

func TestDiscover_FailsIfStoredKindIsMissing(t *testing.T) {
	t.Parallel()
	stored := inventory{
		keys:  []string{"a.io/cats/tom", crdDir + "cats.a.io"},
		sizes: map[string]int{crdDir + "cats.a.io": 1},
	}
	for name, tc := range map[string]struct {
		groups, failing, want string
		served                bool
	}{
		"AggregatedGroup": {"a.io metrics.k8s.io", "metrics.k8s.io", "", true},
		"BuiltInGroup":    {"a.io apps", "apps", "resources of apps/v1", true},
		"CustomGroup":     {"a.io", "a.io", "contains cats.a.io", true},
		"NotPublished":    {"apps", "", "contains cats.a.io", true},
		"NoServedVersion": {"apps", "", "", false},
	} {
		groups := metav1.APIGroupList{}
		for group := range strings.FieldsSeq(tc.groups) {
			groups.Groups = append(
				groups.Groups,
				metav1.APIGroup{
					Name:     group,
					Versions: []metav1.GroupVersionForDiscovery{{GroupVersion: group + "/v1", Version: "v1"}},
				},
			)
		}
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			switch r.URL.Path {
			case "/apis":
				assert.NoError(t, json.NewEncoder(w).Encode(groups))
			case "/apis/" + tc.failing + "/v1":
				w.WriteHeader(http.StatusServiceUnavailable)
			default: // Both a resource list and a CRD.
				_, _ = fmt.Fprintf(
					w,
					`{"resources": [{"name": "cats", "verbs": ["list"]}], "spec": {"versions": [{"served": %t}]}}`,
					tc.served,
				)
			}
		}))
		_, err := stored.discover(t.Context(), &rest.Config{Host: server.URL}, 0)
		if server.Close(); tc.want == "" {
			assert.NoError(t, err, name)
		} else {
			assert.ErrorContains(t, err, tc.want, name)
		}
	}
}
