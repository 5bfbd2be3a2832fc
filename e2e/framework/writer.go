// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// writtenLabel marks the ConfigMaps that a Writer creates.
const writtenLabel = "lab.k0smotron.io/written"

const (
	// writeInterval is the delay between writes.
	writeInterval = 100 * time.Millisecond
	// writeTimeout limits a single attempt. etcd never responds to a request that was in flight on a failed leader, so
	// this is also the resolution of outage measurements.
	writeTimeout = 2 * time.Second
)

// Writer continuously creates ConfigMaps in a workload cluster to measure outages and detect lost writes.
type Writer struct {
	client       client.Client
	interval     time.Duration
	stop         context.CancelFunc
	done         chan struct{}
	acknowledged map[string]bool
	// prefix is unique, so that objects from an earlier Writer are not mistaken for successful writes.
	prefix string

	mutex   sync.Mutex
	outages outages
}

// StartWriter starts a Writer, which runs until [Writer.Stop] is called or the test ends.
func (c Cluster) StartWriter(t *testing.T) *Writer {
	t.Helper()
	return startWriter(t, c.Workload(t))
}

// StartWriterWith is like [Cluster.StartWriter], but uses a kubeconfig file.
func StartWriterWith(t *testing.T, kubeconfig string) *Writer {
	t.Helper()
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	require.NoError(t, err)
	config.QPS, config.Timeout = -1, 30*time.Second
	workload, err := client.New(config, client.Options{})
	require.NoError(t, err)
	return startWriter(t, workload)
}

func startWriter(t *testing.T, workload client.Client) *Writer {
	t.Helper()
	w := newWriter(workload, writeInterval)
	ctx, stop := context.WithCancel(t.Context())
	w.stop = stop
	go w.run(ctx)
	t.Cleanup(stop)
	return w
}

func newWriter(c client.Client, interval time.Duration) *Writer {
	return &Writer{
		client:       c,
		interval:     interval,
		done:         make(chan struct{}),
		acknowledged: map[string]bool{},
		prefix:       "written-" + rand.String(5),
	}
}

// run writes until ctx is canceled. It retries a failed write under the same name, because the write may have been committed.
func (w *Writer) run(ctx context.Context) {
	defer close(w.done)
	w.withOutages(func(o *outages) { o.start(time.Now()) })
	for number := 0; ctx.Err() == nil; {
		name := fmt.Sprintf("%s-%06d", w.prefix, number)
		err := w.write(ctx, name)
		if ctx.Err() != nil {
			return
		}
		w.withOutages(func(o *outages) { o.record(time.Now(), err) })
		if err == nil {
			w.acknowledged[name] = true
			number++
		}
		select {
		case <-ctx.Done():
		case <-time.After(w.interval):
		}
	}
}

func (w *Writer) withOutages(do func(*outages)) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	do(&w.outages)
}

// LongestOutage waits for the next successful write and returns the longest outage since the previous call.
func (w *Writer) LongestOutage(t *testing.T, timeout time.Duration) time.Duration {
	t.Helper()
	var longest time.Duration
	from := time.Now()
	Eventually(t, timeout, func() (err error) {
		w.withOutages(func(o *outages) {
			if !o.since.After(from) {
				err = errors.Join(errors.New("nothing has been written since "+o.since.Format(time.TimeOnly)), o.lastErr)
				return
			}
			longest = o.maxDuration
			o.maxDuration, o.maxErr = 0, nil
		})
		return err
	})
	return longest
}

func (w *Writer) write(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	err := w.client.Create(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{
		Namespace: metav1.NamespaceDefault, Name: name, Labels: map[string]string{writtenLabel: ""},
	}})
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	return err
}

// Stop stops the Writer and fails the test if an acknowledged write was lost. It returns the longest outage since the last
// call to [Writer.LongestOutage].
func (w *Writer) Stop(t *testing.T) time.Duration {
	t.Helper()
	w.stop()
	<-w.done
	longest, err := w.outages.longest(time.Now())
	t.Logf("%d writes were acknowledged, %d failed; the longest outage lasted %.1f s: %v",
		len(w.acknowledged), w.outages.failures, longest.Seconds(), err)
	require.NotEmpty(t, w.acknowledged, "no write was acknowledged")
	var lost []string
	Eventually(t, time.Minute, func() (err error) {
		lost, err = w.lost(t.Context())
		return err
	})
	assert.Empty(t, lost, "acknowledged writes were lost")
	return longest
}

// lost returns the names of the acknowledged ConfigMaps that do not exist.
func (w *Writer) lost(ctx context.Context) ([]string, error) {
	list := &corev1.ConfigMapList{}
	if err := w.client.List(ctx, list, client.HasLabels{writtenLabel}); err != nil {
		return nil, fmt.Errorf("listing the written ConfigMaps: %w", err)
	}
	missing := maps.Clone(w.acknowledged)
	for i := range list.Items {
		delete(missing, list.Items[i].Name)
	}
	return slices.Sorted(maps.Keys(missing)), nil
}

// outages measures periods in which every attempt failed.
type outages struct {
	// since is the time of the last success, or the start time if no attempt has succeeded.
	since time.Time
	// lastErr is the latest error of the current outage, or nil if there is no outage.
	lastErr     error
	failures    int
	maxDuration time.Duration
	maxErr      error
}

func (o *outages) start(now time.Time) { o.since = now }

// record records the result of an attempt.
func (o *outages) record(now time.Time, err error) {
	if err != nil {
		o.failures++
		o.lastErr = err
		return
	}
	o.close(now)
	o.since = now
}

// close finishes the current outage, if any, and updates the maximum.
func (o *outages) close(now time.Time) {
	if elapsed := now.Sub(o.since); o.lastErr != nil && elapsed > o.maxDuration {
		o.maxDuration, o.maxErr = elapsed, oneLine(o.lastErr)
	}
	o.lastErr = nil
}

// longest returns the duration and the last error of the longest outage.
func (o *outages) longest(now time.Time) (time.Duration, error) {
	o.close(now)
	return o.maxDuration, o.maxErr
}

func oneLine(err error) error { return errors.New(strings.Join(strings.Fields(err.Error()), " ")) }
