// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
)

func TestWebhookServer_LimitsConcurrentRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var started atomic.Int32
		server, release := newWebhookServer(nil), make(chan struct{})
		server.mux.HandleFunc("/", func(http.ResponseWriter, *http.Request) {
			started.Add(1)
			<-release
		})
		for range 10 {
			go server.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", strings.NewReader("{}")))
		}
		synctest.Wait()
		assert.EqualValues(t, 4, started.Load())
		close(release)
		synctest.Wait()
		assert.EqualValues(t, 10, started.Load())
	})
}
