// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"bufio"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/k0smotron/k0smotron/shared/limits"
)

const (
	// maxResponseSize limits the decoded size of a response or of one watch event.
	maxResponseSize = 16 << 20
	// maxErrorSize is lower because error responses are logged.
	maxErrorSize  = 64 << 10
	maxHeaderSize = 64 << 10
	maxTextSize   = 1 << 10
)

var errRedirect = errors.New("the API server returned a redirect, which is not followed")

func rejectRedirect(*http.Request, []*http.Request) error { return errRedirect }

// limitedTransport limits the responses of a workload cluster. It wraps http.Transport, so limits apply after
// decompression. Responses are decoded only as JSON, the one format whose decoded size is estimated.
type limitedTransport struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t limitedTransport) RoundTrip(original *http.Request) (*http.Response, error) {
	request := original.Clone(original.Context())
	accepted := slices.DeleteFunc(strings.Split(request.Header.Get("Accept"), ","), func(mediaType string) bool {
		return !strings.Contains(mediaType, runtime.ContentTypeJSON)
	})
	request.Header.Set("Accept", strings.Join(accepted, ","))
	response, err := t.next.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	// client-go selects the decoder by this header, regardless of the format that it requested.
	contentType := response.Header.Get("Content-Type")
	if !strings.HasPrefix(contentType, runtime.ContentTypeJSON) && !strings.HasPrefix(contentType, "text/") {
		response.Header.Set("Content-Type", runtime.ContentTypeJSON)
	}
	response.Header.Del("Warning") // client-go would log every warning.
	switch {
	case response.StatusCode >= http.StatusMultipleChoices:
		response.Body = limits.JSONReader(truncateUnlessJSON(response.Body), maxErrorSize)
	case response.StatusCode == http.StatusOK && request.URL.Query().Get("watch") == "true":
		response.Body = limits.JSONStreamReader(response.Body, maxResponseSize)
	default:
		response.Body = limits.JSONReader(truncateUnlessJSON(response.Body), maxResponseSize)
	}
	return response, nil
}

// truncateUnlessJSON truncates a body that is not a JSON object. The discovery client ignores the content type and would
// decode such a body as YAML or protobuf. Health checks and some errors are plain text, so the body is not rejected.
func truncateUnlessJSON(body io.ReadCloser) io.ReadCloser {
	buffered := bufio.NewReader(body)
	var content io.Reader = buffered
	if first, _ := buffered.Peek(1); string(first) != "{" {
		content = io.LimitReader(buffered, maxTextSize)
	}
	return struct {
		io.Reader
		io.Closer
	}{content, body}
}
