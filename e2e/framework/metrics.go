// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	sampleLine = regexp.MustCompile(`(?m)^(\w+)\{([^}]*)\} ([0-9.e+]+)$`)
	labelPair  = regexp.MustCompile(`(\w+)="([^"]*)"`)
)

// queueStats counts a controller's enqueued items, successful reconciles, and items that are queued or in progress.
type queueStats struct{ added, succeeded, pending float64 }

// done reports whether the controller has drained its queue or never had any work.
func (p queueStats) done() bool { return p.pending == 0 && (p.succeeded > 0 || p.added == 0) }

// checkReconciled returns an error until a manager's metrics and log show that every controller has synced its caches and
// drained its queue.
func checkReconciled(metrics, log string) error {
	controllers := parseQueueStats(metrics)
	if len(controllers) == 0 {
		return errors.New("no controller has started")
	}
	var busy []string
	for _, name := range slices.Sorted(maps.Keys(controllers)) {
		switch c := controllers[name]; {
		case !hasWorkers(log, name):
			busy = append(busy, name+": caches not synced")
		case !c.done():
			busy = append(busy, fmt.Sprintf("%s: %.0f reconciled, %.0f pending", name, c.succeeded, c.pending))
		}
	}
	if len(busy) > 0 {
		return fmt.Errorf("controllers are busy: %s", strings.Join(busy, "; "))
	}
	return nil
}

// hasWorkers reports whether a controller has started its workers, which happens after all cached objects are enqueued.
// controller-runtime reports this only in the log.
func hasWorkers(log, controller string) bool {
	return strings.Contains(log, `"msg":"Starting workers","controller":"`+controller+`"`)
}

func parseQueueStats(metrics string) map[string]queueStats {
	controllers := map[string]queueStats{}
	for _, sample := range sampleLine.FindAllStringSubmatch(metrics, -1) {
		value, err := strconv.ParseFloat(sample[3], 64)
		if err != nil {
			continue // The metrics read below always have valid values.
		}
		labels := map[string]string{}
		for _, pair := range labelPair.FindAllStringSubmatch(sample[2], -1) {
			labels[pair[1]] = pair[2]
		}
		c := controllers[labels["controller"]]
		switch sample[1] {
		case "controller_runtime_reconcile_total":
			if labels["result"] != "error" {
				c.succeeded += value
			}
		case "workqueue_adds_total":
			c.added += value
		case "workqueue_depth", "controller_runtime_active_workers":
			c.pending += value
		default:
			continue
		}
		controllers[labels["controller"]] = c
	}
	return controllers
}
