// SPDX-License-Identifier: Apache-2.0

package k0snode

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// Autopilot contains the objects that are read only for in-place updates.
type Autopilot struct {
	// Observed is false if the objects were not read.
	Observed bool
	// Plan is the cluster's only Plan.
	Plan autopilot.Plan
	// UpdateConfig is the name of an UpdateConfig, or "" if there is none.
	UpdateConfig string
	// Nodes contains the Nodes of the controllers by Machine name.
	Nodes map[string]Node
}

// Node contains the relevant fields of a controller's Node.
type Node struct {
	Name            string
	Cordoned, Ready bool
	// Kubelet is the version of the kubelet, or zero if it is unknown.
	Kubelet k0sversion.Version
}

// ReadForUpdate rereads the ControlNodes and adds the Nodes and the UpdateConfig. nodeNames maps Machine names to Node
// names. The reader must not be a cache, because a watch can stall while an API server restarts.
func (o *Objects) ReadForUpdate(ctx context.Context, live client.Reader, nodeNames map[string]string) error {
	controlNodes, err := list(ctx, live, controlNodeKind(), parseControlNode)
	if err != nil {
		return err
	}
	o.ControlNodes, o.Autopilot.Nodes = controlNodes, map[string]Node{}
	for machine, name := range nodeNames {
		node := &corev1.Node{}
		if err := live.Get(ctx, client.ObjectKey{Name: name}, node); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("getting Node %s: %w", name, err)
		}
		kubelet, _ := k0sversion.Parse(node.Status.NodeInfo.KubeletVersion)
		o.Autopilot.Nodes[machine] = Node{
			Name: name, Cordoned: node.Spec.Unschedulable, Kubelet: kubelet,
			Ready: slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
				return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
			}),
		}
	}
	o.Autopilot.UpdateConfig, err = autopilot.FindUpdateConfig(ctx, live)
	return err
}
