// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/limits"
)

const (
	// databaseTime bounds a question about a database: where the manager may not reach the pods, each one takes that long.
	databaseTime = 2 * time.Second
	// databaseRest is how many questions are left out after one that got no answer.
	databaseRest = 3
)

// database is what is known about the database of one control plane. Its helper maintain tells that, and works without being
// asked: a manager that cannot reach it only knows less.
type database struct {
	addresses []string
	report    etcd.Report
	rest      int
}

// ask asks the members until one answers that knows all others, and repeats the last answer when none does. Who the members are
// is not repeated: that is only good as long as a quorum says so. Other pods start anew.
func (d *database) ask(ctx context.Context, client *http.Client, addresses []string) etcd.Report {
	if !slices.Equal(addresses, d.addresses) {
		*d = database{addresses: addresses}
	}
	if d.rest > 0 {
		d.rest--
		return d.report
	}
	answered := len(addresses) == 0
	d.report.Members, d.report.Newest = nil, ""
	newest := uint64(0)
	for _, address := range addresses {
		report, err := getReport(ctx, client, "http://"+address)
		if err != nil {
			continue
		}
		report.Newest = d.report.Newest
		if report.Index > newest {
			newest, report.Newest = report.Index, address
		}
		report.Index = 0
		d.report, answered = report, true
		if len(report.Members) > 0 {
			break
		}
	}
	if !answered {
		d.rest = databaseRest
	}
	return d.report
}

// maxEtcdResponse limits responses from etcd pods, whose images the user controls, in bytes.
const maxEtcdResponse = 64 << 10

func getReport(ctx context.Context, client *http.Client, url string) (etcd.Report, error) {
	ctx, cancel := context.WithTimeout(ctx, databaseTime)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return etcd.Report{}, err
	}
	response, err := client.Do(request)
	if err != nil {
		return etcd.Report{}, err
	}
	defer func() { _ = response.Body.Close() }()
	report := etcd.Report{}
	return report, json.NewDecoder(limits.JSONReader(response.Body, maxEtcdResponse)).Decode(&report)
}
