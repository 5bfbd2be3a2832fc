// SPDX-License-Identifier: Apache-2.0

package prober

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcdclient"
	"github.com/k0smotron/k0smotron/shared/limits"
	"github.com/k0smotron/k0smotron/shared/quorum"
)

const (
	// etcdProbeTimeout limits each request. If a NetworkPolicy blocks the manager, every request takes this long.
	etcdProbeTimeout = 2 * time.Second
	// forwardedProbeTimeout replaces etcdProbeTimeout on a remote host, where a request takes about five round trips.
	forwardedProbeTimeout = 4 * time.Second
	// etcdProbesToSkip is the number of probes that are skipped after no member has responded.
	etcdProbesToSkip = 3
	// maxProbedMembers limits the duration of a probe if many pods have the labels of etcd.
	maxProbedMembers = 5
)

// etcdProbe reads the status of one etcd from its maintenance sidecars, which work independently of the manager.
type etcdProbe struct {
	addresses []string
	report    etcd.Report
	skip      int
}

// run queries the members until one returns the member list. If none responds, it returns the previous report without
// the member list, which is only valid while a quorum confirms it. Changed addresses discard the previous report.
func (p *etcdProbe) run(ctx context.Context, sidecars *http.Client, addresses []string) etcd.Report {
	if !slices.Equal(addresses, p.addresses) {
		*p = etcdProbe{addresses: addresses}
	}
	if p.skip > 0 {
		p.skip--
		return p.report
	}
	ctx, cancel := context.WithTimeout(ctx, maxProbedMembers*etcdProbeTimeout)
	defer cancel()
	responded := len(addresses) == 0
	p.report.Members, p.report.Newest = nil, ""
	newest := uint64(0)
	for _, address := range addresses {
		report, err := getReport(ctx, sidecars, "http://"+address)
		if err != nil {
			continue
		}
		report.Newest = p.report.Newest
		if report.Index > newest {
			newest, report.Newest = report.Index, address
		}
		report.Index = 0
		p.report, responded = report, true
		if len(report.Members) > 0 {
			break
		}
	}
	if !responded {
		p.skip = etcdProbesToSkip
	}
	return p.report
}

func podClient(dial etcdclient.Dialer) *http.Client {
	timeout := etcdProbeTimeout
	if dial != nil {
		timeout = forwardedProbeTimeout
	}
	return &http.Client{
		Timeout: timeout,
		Transport: &http.Transport{
			DialContext: dial, DisableKeepAlives: true, MaxResponseHeaderBytes: etcdclient.MaxResponse,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

func getReport(ctx context.Context, sidecars *http.Client, url string) (etcd.Report, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return etcd.Report{}, err
	}
	response, err := sidecars.Do(request)
	if err != nil {
		return etcd.Report{}, err
	}
	defer func() { _ = response.Body.Close() }()
	report := etcd.Report{}
	return report, json.NewDecoder(limits.JSONReader(response.Body, etcdclient.MaxResponse)).Decode(&report)
}

// RecordQuorum stores the etcd members that a reconcile has counted, for [Prober.EtcdStatus].
func (p *Prober) RecordQuorum(controlPlane client.ObjectKey, votes quorum.Votes) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if probed, found := p.clusters[controlPlane]; found {
		probed.votes = votes
	}
}

// EtcdStatus returns the last known members and database usage of a managed etcd. Unknown values are zero.
func (p *Prober) EtcdStatus(controlPlane client.ObjectKey) (quorum.Votes, etcd.Usage) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if probed, found := p.clusters[controlPlane]; found {
		return probed.votes, probed.usage
	}
	return quorum.Votes{}, etcd.Usage{}
}
