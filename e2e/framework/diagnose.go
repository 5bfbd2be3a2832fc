// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/k0smotron/k0smotron/e2e/lab/machine"
)

// diagnose logs the conditions, objects, recent Events, and machine and manager logs for a failed test.
func (l *Lab) diagnose(t *testing.T, cluster string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), time.Minute)
	defer cancel()
	conditions, err := l.Clusterctl(ctx, "describe", "cluster", cluster, "--namespace="+Namespace,
		"--show-conditions=all", "--grouping=false")
	logSection(t, "conditions of "+cluster, conditions, err)
	objects, err := l.kubectl(
		ctx,
		"get",
		"cluster-api,deployments,statefulsets,pods,persistentvolumeclaims,services",
		"-o",
		"wide",
	)
	logSection(t, "objects", objects, err)
	events, err := l.kubectl(ctx, "get", "events", "--sort-by=.metadata.creationTimestamp")
	logSection(t, "last events", tail(events, 60), err)
	l.machineLogs(ctx, t, cluster)
	l.managerLogs(t)
}

// machineLogs logs the most recent output of a cluster's machines and the state of the load balancers.
func (l *Lab) machineLogs(ctx context.Context, t *testing.T, cluster string) {
	t.Helper()
	const script = "tail -n 20 /var/log/k0smotron-bootstrap.log; " +
		"journalctl --no-pager --lines=60 --unit=k0scontroller --unit=k0sworker"
	states, err := l.Agent.List(ctx)
	logSection(t, "machines", fmt.Sprintf("%+v", states), err)
	host := machine.NewHost(machine.DefaultConfig(l.Paths))
	for _, state := range states {
		if state.Running && namedAfter(state.Name, cluster) {
			log, err := host.Exec(ctx, state.Name, "sh", "-c", script)
			logSection(t, "log of "+state.Name, log, err)
		}
	}
	balancers, err := l.Agent.ListBalancers(ctx)
	logSection(t, "load balancers", fmt.Sprintf("%+v", balancers), err)
}

// managerLogs logs the most recent output of each manager, including its previous container.
func (l *Lab) managerLogs(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), time.Minute)
	defer cancel()
	managers, err := l.installedManagers(ctx)
	if err != nil {
		logSection(t, "managers", "", err)
	}
	for _, manager := range append(managers, "capi", "infrastructure-lab") {
		namespace := manager
		if manager == "capi" {
			namespace = "capi-system"
		}
		logs, err := l.kubectl(ctx, "logs", "--namespace", namespace, "deployment/"+deployment(manager), "--tail=60")
		logSection(t, "log of "+manager, logs, err)
		previous, err := l.kubectl(ctx, "logs", "--namespace", namespace, "deployment/"+deployment(manager), "--tail=30",
			"--previous")
		if err == nil { // There is no previous log unless the container restarted.
			logSection(t, "log of "+manager+" before its restart", previous, nil)
		}
	}
}

func logSection(t *testing.T, title, text string, err error) {
	t.Helper()
	if err != nil {
		text += err.Error()
	}
	t.Logf("---- %s:\n%s", title, text)
}

// tail returns the last limit lines of text.
func tail(text string, limit int) string {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	return strings.Join(lines[max(0, len(lines)-limit):], "\n")
}
