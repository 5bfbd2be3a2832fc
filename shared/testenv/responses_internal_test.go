// SPDX-License-Identifier: Apache-2.0

package testenv

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestReuseResponses_RepeatsReadsUntilWrite(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, requests.Add(1))
	}))
	t.Cleanup(server.Close)
	wrap := reuseResponses()
	for _, step := range []struct{ method, path, user, want string }{
		{"GET", "a/pods", "", "1"},
		{"PUT", "b/pods/x", "", "2"},
		{"PUT", "a/secrets/x", "", "3"},
		{"GET", "a/pods", "", "1"},
		{"GET", "a/pods", "manager", "4"},
		{"PATCH", "a/pods/x/status", "manager", "5"},
		{"GET", "a/pods", "", "6"},
		{"GET", "a/pods?watch=true", "", "7"},
		{"GET", "a/pods?watch=true", "", "8"},
	} {
		request, err := http.NewRequest(step.method, server.URL+"/api/v1/namespaces/"+step.path, http.NoBody)
		require.NoError(t, err)
		request.Header.Set("Impersonate-User", step.user)
		response, err := wrap(server.Client().Transport).RoundTrip(request)
		require.NoError(t, err)
		body, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		assert.Equal(t, step.want, string(body), step)
	}
}
