// SPDX-License-Identifier: Apache-2.0

// Package expiry exports certificate expiry and other status fields of control planes as Prometheus metrics. It reads
// from the cache on every scrape, so no series outlives its control plane. It exports nothing until the cache has
// started.
package expiry

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// timeout limits how long a scrape waits for the cache to sync.
const timeout = 5 * time.Second

// ControlPlane is a control plane that reports certificate expiry in its status.
type ControlPlane interface {
	client.Object
	// CertificatesExpire returns the earliest expiry time, or the zero time if it is unknown.
	CertificatesExpire() time.Time
}

// Collector is a prometheus.Collector.
type Collector struct {
	reader  client.Reader
	newList func() client.ObjectList
	ctx     func() (context.Context, context.CancelFunc)
	gauges  []describedGauge
}

// Gauge is a metric derived from the status of a control plane.
type Gauge struct {
	// Name and Help describe the metric to Prometheus.
	Name, Help string
	// Value returns the current value, or false if there is none.
	Value func(ControlPlane) (float64, bool)
}

type describedGauge struct {
	Gauge

	description *prometheus.Desc
}

var _ prometheus.Collector = &Collector{}

// NewCollector returns a collector that lists control planes from a cache until ctx is canceled. newList returns an
// empty list of the control plane kind.
func NewCollector(
	ctx context.Context, reader client.Reader, newList func() client.ObjectList, additional ...Gauge,
) *Collector {
	collector := &Collector{
		reader: reader, newList: newList,
		ctx: func() (context.Context, context.CancelFunc) { return context.WithTimeout(ctx, timeout) },
	}
	certificates := Gauge{
		Name:  "k0smotron_controlplane_certificates_expiry_timestamp_seconds",
		Help:  "Earliest expiry time of the certificates that a control plane uses, in seconds since the Unix epoch.",
		Value: func(c ControlPlane) (float64, bool) { return Timestamp(c.CertificatesExpire()) },
	}
	for _, gauge := range append([]Gauge{certificates}, additional...) {
		collector.gauges = append(collector.gauges, describedGauge{
			gauge, prometheus.NewDesc(gauge.Name, gauge.Help, []string{"namespace", "name"}, nil),
		})
	}
	return collector
}

// Timestamp returns a time in seconds since the Unix epoch, or false for the zero time.
func Timestamp(at time.Time) (float64, bool) { return float64(at.Unix()), !at.IsZero() }

// Describe implements prometheus.Collector.
func (c *Collector) Describe(descriptions chan<- *prometheus.Desc) {
	for _, gauge := range c.gauges {
		descriptions <- gauge.description
	}
}

// Collect implements prometheus.Collector.
func (c *Collector) Collect(metrics chan<- prometheus.Metric) {
	ctx, cancel := c.ctx()
	defer cancel()
	list := c.newList()
	err := c.reader.List(ctx, list, client.UnsafeDisableDeepCopy)
	if err == nil {
		err = meta.EachListItem(list, func(object runtime.Object) error { return c.collect(object, metrics) })
	}
	if _, notStarted := errors.AsType[*cache.ErrCacheNotStarted](err); err != nil && !notStarted {
		metrics <- prometheus.NewInvalidMetric(c.gauges[0].description, err)
	}
}

func (c *Collector) collect(object runtime.Object, metrics chan<- prometheus.Metric) error {
	controlPlane, ok := object.(ControlPlane)
	if !ok {
		return fmt.Errorf("%T does not implement expiry.ControlPlane", object)
	}
	for _, gauge := range c.gauges {
		if value, known := gauge.Value(controlPlane); known {
			metrics <- prometheus.MustNewConstMetric(gauge.description, prometheus.GaugeValue, value,
				controlPlane.GetNamespace(), controlPlane.GetName())
		}
	}
	return nil
}
