// SPDX-License-Identifier: Apache-2.0

// Package metrics defines and exports the Prometheus metrics of all providers. Gauges are computed from the manager's
// cache on every scrape, so no series outlives its cluster.
package metrics

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	ctrlmanager "sigs.k8s.io/controller-runtime/pkg/manager"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
)

// timeout limits how long a scrape waits for the cache to sync.
const timeout = 5 * time.Second

// Source provides the metrics of one provider.
type Source interface {
	// Collect writes the current gauges. It must read only from caches.
	Collect(ctx context.Context, scrape Scrape) error
	// Watch returns a kind and a handler that records durations from its events. histogram creates a histogram.
	Watch(histogram func(Name) prometheus.Observer) (client.Object, toolscache.ResourceEventHandler)
}

// Setup exports the metrics of source while the manager is the leader, so that replicas do not report duplicates.
func Setup(mgr ctrlmanager.Manager, version string, source Source) error {
	return mgr.Add(ctrlmanager.RunnableFunc(func(ctx context.Context) error {
		collector := NewCollector(ctx, version, source)
		informer, err := mgr.GetCache().GetInformer(ctx, collector.kind, cache.BlockUntilSynced(false))
		if err == nil {
			_, err = informer.AddEventHandler(collector)
		}
		if err == nil {
			err = ctrlmetrics.Registry.Register(collector)
		}
		if err != nil && ctx.Err() == nil {
			return fmt.Errorf("registering metrics: %w", err)
		}
		<-ctx.Done()
		ctrlmetrics.Registry.Unregister(collector)
		return nil
	}))
}

// Collector adapts a [Source] to Prometheus and to an informer.
type Collector struct {
	toolscache.ResourceEventHandler

	kind       client.Object
	collect    func(Scrape) error
	version    string
	gauges     map[Name]*prometheus.Desc
	histograms []prometheus.Histogram
}

// NewCollector returns a collector that reads from source until ctx is canceled. version is the manager's version.
func NewCollector(ctx context.Context, version string, source Source) *Collector {
	c := &Collector{version: version, gauges: map[Name]*prometheus.Desc{}}
	c.collect = func(scrape Scrape) error {
		scrapeCtx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return source.Collect(scrapeCtx, scrape)
	}
	help := map[Name]string{}
	for _, group := range Definitions() {
		for _, d := range group.Metrics {
			help[d.Name] = d.Help
			if !d.Histogram && d.Name != WorkloadConnected {
				c.gauges[d.Name] = prometheus.NewDesc(string(d.Name), d.Help, d.Labels, nil)
			}
		}
	}
	c.kind, c.ResourceEventHandler = source.Watch(func(name Name) prometheus.Observer {
		created := prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: string(name), Help: help[name], Buckets: []float64{10, 20, 30, 60, 120, 300, 600, 1200, 1800, 3600, 7200},
		})
		c.histograms = append(c.histograms, created)
		return created
	})
	return c
}

// Describe implements prometheus.Collector.
func (c *Collector) Describe(out chan<- *prometheus.Desc) {
	for _, description := range c.gauges {
		out <- description
	}
	for _, h := range c.histograms {
		h.Describe(out)
	}
}

// Collect implements prometheus.Collector. If the cache cannot be read, it logs the error and omits [ManagerLeader],
// which raises an alert and keeps the runtime metrics available for the diagnosis.
func (c *Collector) Collect(out chan<- prometheus.Metric) {
	for _, h := range c.histograms {
		h.Collect(out)
	}
	scrape := Scrape{gauges: c.gauges, out: out}
	if err := c.collect(scrape); err != nil {
		log.Log.Error(err, "Failed to collect metrics")
		return
	}
	scrape.Gauge(ManagerLeader, 1, c.version)
}

// Scrape receives the gauges of one scrape.
type Scrape struct {
	gauges map[Name]*prometheus.Desc
	out    chan<- prometheus.Metric
	labels []string
}

// For returns a Scrape that labels its gauges with a Cluster.
func (s Scrape) For(cluster types.NamespacedName) Scrape {
	s.labels = []string{cluster.Namespace, cluster.Name}
	return s
}

// Gauge writes a value. labels are the values of the metric's remaining labels; a wrong number fails the scrape.
func (s Scrape) Gauge(name Name, value float64, labels ...string) {
	metric, err := prometheus.NewConstMetric(
		s.gauges[name],
		prometheus.GaugeValue,
		value,
		slices.Concat(s.labels, labels)...)
	if err != nil {
		metric = prometheus.NewInvalidMetric(s.gauges[name], err)
	}
	s.out <- metric
}

// Timestamp writes a time in seconds since the Unix epoch. It writes nothing for the zero time.
func (s Scrape) Timestamp(name Name, at time.Time) {
	if !at.IsZero() {
		s.Gauge(name, float64(at.Unix()))
	}
}
