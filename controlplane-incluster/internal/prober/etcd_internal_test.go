// SPDX-License-Identifier: Apache-2.0

package prober

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/limits"
)

func TestGetReport_LimitsResponseSize(t *testing.T) {
	t.Parallel()
	pod := httptest.NewServer(http.HandlerFunc(func(f http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(f, `{"alarm":"`+strings.Repeat("x", 1<<20)+`"}`)
	}))
	defer pod.Close()
	_, err := getReport(t.Context(), pod.Client(), pod.URL)
	require.ErrorIs(t, err, limits.ErrTooLarge)
}

func TestGetReport_WaitsForDistantHost(t *testing.T) {
	t.Parallel()
	pod := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		time.Sleep(etcdProbeTimeout + time.Second/4)
		_, _ = io.WriteString(w, "{}")
	}))
	defer pod.Close()
	_, err := getReport(t.Context(), podClient((&net.Dialer{}).DialContext), pod.URL)
	require.NoError(t, err)
}
