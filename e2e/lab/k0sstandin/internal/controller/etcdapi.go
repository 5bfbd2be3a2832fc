// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"
)

// etcdMember is an entry in the etcd member list.
type etcdMember struct {
	// ID is a decimal number.
	ID        string `json:"ID"`
	Name      string `json:"name"`
	IsLearner bool   `json:"isLearner"`
}

// hexID returns the member ID in hexadecimal, as k0s reports it.
func (m etcdMember) hexID() (string, error) {
	id, err := strconv.ParseUint(m.ID, 10, 64)
	if err != nil {
		return "", fmt.Errorf("parsing the ID of member %s: %w", m.Name, err)
	}
	return strconv.FormatUint(id, 16), nil
}

// etcdAPI is a client for the etcd HTTP gateway.
type etcdAPI struct {
	client *http.Client
	server string
}

// newEtcdAPI returns a client for the local etcd member. It uses the API server's client certificate.
func (c *Controller) newEtcdAPI() (etcdAPI, error) {
	certificate, err := tls.LoadX509KeyPair(
		c.Layout.pki("apiserver-etcd-client.crt"),
		c.Layout.pki("apiserver-etcd-client.key"),
	)
	if err != nil {
		return etcdAPI{}, fmt.Errorf("reading the etcd client certificate: %w", err)
	}
	authority, err := os.ReadFile(c.Layout.pki("etcd/ca.crt"))
	if err != nil {
		return etcdAPI{}, fmt.Errorf("reading the etcd CA: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(authority) {
		return etcdAPI{}, errors.New("reading the etcd CA: no certificate")
	}
	return etcdAPI{server: "https://127.0.0.1:2379", client: &http.Client{
		Timeout: 10 * time.Second,
		Transport: &http.Transport{TLSClientConfig: &tls.Config{
			Certificates: []tls.Certificate{certificate}, RootCAs: roots, MinVersion: tls.VersionTLS12,
		}},
	}}, nil
}

// members returns the member list. The request succeeds only on a voting member of a cluster that has quorum.
func (a etcdAPI) members(ctx context.Context) ([]etcdMember, error) {
	request, err := http.NewRequestWithContext(
		ctx, http.MethodPost, a.server+"/v3/cluster/member/list", strings.NewReader(`{"linearizable":true}`))
	if err != nil {
		return nil, fmt.Errorf("listing etcd members: %w", err)
	}
	response, err := a.client.Do(request)
	if err != nil {
		return nil, fmt.Errorf("listing etcd members: %w", err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("listing etcd members: %s", response.Status)
	}
	var list struct {
		Members []etcdMember `json:"members"`
	}
	if err := json.NewDecoder(response.Body).Decode(&list); err != nil {
		return nil, fmt.Errorf("listing etcd members: %w", err)
	}
	return list.Members, nil
}
