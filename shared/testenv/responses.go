// SPDX-License-Identifier: Apache-2.0

package testenv

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"sync"
)

// collectionPath matches the group, namespace and resource in a URL path. It omits the groups whose CRDs the tests install
// and remove, because the API server does that asynchronously.
var collectionPath = regexp.MustCompile(
	`^/(api|apis/(?:apps|batch|policy|networking\.k8s\.io|[a-z.]*cluster\.x-k8s\.io))/[^/]+/namespaces/([^/]+/[^/]+)`)

// responseReuser is a transport that repeats the response to a read until the same resource in the same namespace is
// written. Unlike an informer it is never stale, provided that it receives all writes.
type responseReuser struct {
	next http.RoundTripper
	// collections is shared by all clients. Its values have the type *collection.
	collections *sync.Map
}

// collection contains the responses for one resource in one namespace.
type collection struct {
	mutex     sync.Mutex
	responses map[string]storedResponse
}

type storedResponse struct {
	status int
	header http.Header
	body   []byte
}

// reuseResponses returns a wrapper for the transports of all clients of an API server.
func reuseResponses() func(http.RoundTripper) http.RoundTripper {
	collections := &sync.Map{}
	return func(next http.RoundTripper) http.RoundTripper { return responseReuser{next, collections} }
}

// RoundTrip implements http.RoundTripper.
func (r responseReuser) RoundTrip(request *http.Request) (*http.Response, error) {
	match, query := collectionPath.FindStringSubmatch(request.URL.Path), request.URL.Query()
	if match == nil || query.Has("watch") || query.Has("resourceVersion") {
		return r.next.RoundTrip(request)
	}
	value, _ := r.collections.LoadOrStore(match[1]+"/"+match[2], &collection{responses: map[string]storedResponse{}})
	c, _ := value.(*collection)
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if request.Method != http.MethodGet {
		clear(c.responses)
		return r.next.RoundTrip(request)
	}
	key := fmt.Sprint(request.URL, request.Header) // The headers include the encoding and the impersonated user.
	stored, found := c.responses[key]
	if !found {
		response, err := r.next.RoundTrip(request)
		if err != nil || response.StatusCode != http.StatusOK && response.StatusCode != http.StatusNotFound {
			return response, err
		}
		body, err := io.ReadAll(response.Body)
		if err = errors.Join(err, response.Body.Close()); err != nil {
			return nil, err
		}
		stored = storedResponse{response.StatusCode, response.Header, body}
		c.responses[key] = stored
	}
	return &http.Response{
		Request: request, StatusCode: stored.status, Header: stored.header, Body: io.NopCloser(bytes.NewReader(stored.body)),
	}, nil
}
