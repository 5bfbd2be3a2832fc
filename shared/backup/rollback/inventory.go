// SPDX-License-Identifier: Apache-2.0

package rollback

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/version"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/limits"
)

const (
	// A page must fit the response size limit. Kubernetes supports 5,000 Nodes.
	nodesPerPage, maxNodes = 50, 5000
	// maxNames limits the names in a message.
	maxNames = 5
)

// Inventory contains the Machines and Nodes of a cluster, including those of controllers.
type Inventory struct {
	Machines []clusterv1.Machine
	Nodes    []Node
}

// Node is the sanitized summary of a Node.
type Node struct {
	// Machine is empty for a Node that Cluster API does not manage.
	Name, Machine string
	// Minor is the minor version of the kubelet.
	Minor int
}

// ListNodes reads the Nodes of a workload cluster. It is the only function of this package that performs I/O.
func ListNodes(ctx context.Context, workload client.Reader) ([]Node, error) {
	var nodes []Node
	for next, pages := "", 0; len(nodes) <= maxNodes && pages <= maxNodes/nodesPerPage; pages++ {
		page := &corev1.NodeList{}
		if err := workload.List(ctx, page, client.Limit(nodesPerPage), client.Continue(next)); err != nil {
			return nil, fmt.Errorf("listing Nodes: %w", err)
		}
		for _, node := range page.Items {
			nodes = append(nodes, Node{
				Name: limits.Line(node.Name), Machine: limits.Line(node.Annotations[clusterv1.MachineAnnotation]),
				Minor: minorOf(node.Status.NodeInfo.KubeletVersion),
			})
		}
		if next = page.Continue; next == "" {
			return nodes, nil
		}
	}
	return nil, fmt.Errorf("listing Nodes: the cluster has more than %d", maxNodes)
}

func minorOf(text string) int {
	parsed, err := version.ParseGeneric(text)
	if err != nil {
		return 0
	}
	return int(min(parsed.Minor(), 999))
}

func isController(machine *clusterv1.Machine) bool {
	_, found := machine.Labels[clusterv1.MachineControlPlaneLabel]
	return found
}

// CheckDowngrade returns an error if a worker has, or is about to get, a kubelet that is newer than minor.
func (i Inventory) CheckDowngrade(minor int) error {
	var newer []string
	covered := map[string]bool{}
	for _, machine := range i.Machines {
		info := machine.Status.NodeInfo
		upgraded := minorOf(machine.Spec.Version) > minor || info != nil && minorOf(info.KubeletVersion) > minor
		covered[machine.Status.NodeRef.Name] = upgraded || isController(&machine)
		if upgraded && !isController(&machine) {
			newer = append(newer, "Machine "+machine.Name)
		}
	}
	for _, node := range i.Nodes {
		if node.Minor > minor && !covered[node.Name] {
			newer = append(newer, "Node "+node.Name)
		}
	}
	if len(newer) == 0 {
		return nil
	}
	return fmt.Errorf("workers have already been upgraded (%s), and a kubelet must not be newer than the API server; "+
		"replace them with v1.%d workers first, or remove spec.version from the restore", summarize(newer), minor)
}

func (i Inventory) createdAfter(taken time.Time) (names []string) {
	for _, machine := range i.Machines {
		if machine.CreationTimestamp.After(taken) && !isController(&machine) {
			names = append(names, machine.Name)
		}
	}
	return names
}

// Mismatches describes the Machines and Nodes that do not match after a restore, or returns "".
func (i Inventory) Mismatches() string {
	var missing, orphaned, messages []string
	nodes, machines, referenced := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, node := range i.Nodes {
		nodes[node.Name] = true
	}
	for _, machine := range i.Machines {
		node := machine.Status.NodeRef.Name
		machines[machine.Name], referenced[node] = true, true
		if node != "" && !nodes[node] && machine.DeletionTimestamp.IsZero() {
			missing = append(missing, machine.Name)
		}
	}
	for _, node := range i.Nodes {
		if node.Machine != "" && !machines[node.Machine] && !referenced[node.Name] {
			orphaned = append(orphaned, node.Name)
		}
	}
	if len(missing) > 0 {
		messages = append(messages, "The snapshot had no Node for these Machines: "+summarize(missing)+
			"; restart k0s on them, or replace them")
	}
	if len(orphaned) > 0 {
		messages = append(messages, "The Machines of these restored Nodes no longer exist: "+summarize(orphaned)+
			"; delete the Nodes")
	}
	return strings.Join(messages, ". ")
}

func summarize(names []string) string {
	slices.Sort(names)
	text := fmt.Sprintf("%.400s", strings.Join(names[:min(maxNames, len(names))], ", "))
	if len(names) > maxNames {
		text += fmt.Sprintf(" and %d more", len(names)-maxNames)
	}
	return text
}
