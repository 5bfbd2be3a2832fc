// SPDX-License-Identifier: Apache-2.0

package autopilot_test

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/shared/autopilot"
)

// releaseServer never responds if status is zero.
type releaseServer struct {
	status   int
	body     string
	err      error
	requests []string
}

func (s *releaseServer) RoundTrip(request *http.Request) (*http.Response, error) {
	s.requests = append(s.requests, request.URL.String())
	if s.err != nil {
		return nil, s.err
	}
	if s.status == 0 {
		<-request.Context().Done()
		return nil, request.Context().Err()
	}
	return &http.Response{StatusCode: s.status, Body: io.NopCloser(strings.NewReader(s.body))}, nil
}

func TestLookup_CachesAndRetries(t *testing.T) {
	list := checksum + " *k0s-v1.36.3+k0s.2-amd64\n" + strings.Repeat("b", 64) + " *k0s-v1.36.3+k0s.2-amd64.exe\n"
	for _, server := range []*releaseServer{
		{},
		{status: http.StatusNotFound, body: list},
		{status: http.StatusOK, body: "<html>"},
		{status: http.StatusOK, body: list + strings.Repeat("\n", 1<<20)},
	} {
		synctest.Test(t, func(t *testing.T) {
			checksums := autopilot.NewChecksums(server, clock.RealClock{})
			lookup := func(after time.Duration, arch string) (string, error) {
				defer synctest.Wait()
				time.Sleep(after)
				return checksums.Lookup(t.Context(), binary(t).Version, arch)
			}
			_, err := lookup(0, "amd64")
			require.ErrorIs(t, err, autopilot.ErrLookupPending)
			server.status, server.body = http.StatusOK, list
			for _, after := range []time.Duration{time.Minute, time.Hour} {
				_, err = lookup(after, "amd64")
				require.ErrorContains(t, err, "set downloadOptions.checksums")
			}
			sum, err := lookup(time.Hour, "amd64")
			require.NoError(t, err)
			assert.Equal(t, checksum, sum)
			_, err = lookup(0, "arm")
			require.ErrorContains(t, err, "checksum for arm")
			const source = "https://github.com/k0sproject/k0s/releases/download/v1.36.3%2Bk0s.2/sha256sums.txt"
			assert.Equal(t, []string{source, source}, server.requests)
		})
	}
}

func TestLookup_ReportsCause(t *testing.T) {
	address := &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 443}
	for want, server := range map[string]*releaseServer{
		"txt: 404 Not Found; check the version":   {status: http.StatusNotFound},
		"txt: the file does not list this binary": {status: http.StatusOK},
		"unknown authority; if a proxy intercepts TLS": {
			err: &tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}},
		},
		"txt: read tcp 192.0.2.1:443: EOF; check the manager's internet access": {
			err: &net.OpError{Op: "read", Net: "tcp", Source: address, Addr: address, Err: io.EOF},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			checksums := autopilot.NewChecksums(server, clock.RealClock{})
			_, err := checksums.Lookup(t.Context(), binary(t).Version, "amd64")
			require.ErrorIs(t, err, autopilot.ErrLookupPending)
			synctest.Wait()
			_, err = checksums.Lookup(t.Context(), binary(t).Version, "amd64")
			require.ErrorContains(t, err, want)
		})
	}
}
