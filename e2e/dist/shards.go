// SPDX-License-Identifier: Apache-2.0

package dist

import (
	"regexp"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/monitoring"
)

// shardsValue is the chart value that adds managers to the hosted provider.
const shardsValue = "shards"

var (
	leaderElectLine  = regexp.MustCompile(`(?m)^( *)- --leader-elect\n`)
	managerLabelLine = regexp.MustCompile(`(?m)^( *)control-plane: controller-manager\n`)
	managerNameLine  = regexp.MustCompile(`(?m)^  name: \S+`)
)

// addShards adds a copy of the manager's Deployment for each shard. The copies keep its pod label, which the webhook
// Service, the PodMonitor and the NetworkPolicies of etcd select.
func (c Chart) addShards(p Provider) {
	if p.Product != monitoring.Hosted {
		return
	}
	const file = "templates/deployment.yaml"
	text := leaderElectLine.ReplaceAllString(string(c.Files[file]),
		"${0}${1}{{- range .Values.shards }}\n${1}- --shards={{ . }}\n${1}{{- end }}\n")
	c.Files[file] = []byte(text)

	text = strings.ReplaceAll(strings.TrimPrefix(text, generated), " .Values.", " $.Values.")
	text = leaderElectLine.ReplaceAllString(text, "${0}${1}- --watch-filter={{ . }}\n")
	text = managerLabelLine.ReplaceAllString(text, "${0}${1}shard: {{ quote . }}\n")
	text = managerNameLine.ReplaceAllString(text, "${0}-{{ . }}")
	c.Files["templates/shards.yaml"] = []byte(generated + "{{- range .Values.shards }}\n" + text + "{{- end }}\n")
}

func shardsSchema() map[string]any {
	names := arrayOf(map[string]any{"type": "string", "pattern": "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$", "maxLength": 63})
	names["uniqueItems"] = true
	return described("Additional managers. Each reconciles the control planes that have its name in the label "+
		"cluster.x-k8s.io/watch-filter.", names)
}
