// SPDX-License-Identifier: Apache-2.0

package double

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
)

// Labels of an EtcdMember.
const (
	leaseLabel      = "k0s.k0sproject.io/controller-lease"
	invocationLabel = "k0s.k0sproject.io/shutdown-on-leave"
	shutdownLabel   = "k0s.k0sproject.io/shutdown"
)

const (
	// clockSkew is how far the machines' clocks are behind the manager's.
	clockSkew     = time.Hour
	leaseDuration = time.Minute
)

// register creates the objects that a controller creates at startup.
func (d *Double) register(ctx context.Context, c *controller) error {
	if c.member && !d.hasQuorum() {
		return nil // There is no API server yet. The next step retries.
	}
	for _, register := range []func(context.Context, *controller) error{
		d.registerConfig, d.registerNode, d.registerControlNode, d.registerMember,
	} {
		if err := register(ctx, c); err != nil {
			return err
		}
	}
	if err := d.renew(ctx, c.lease(), c.invocation()); err != nil {
		return err
	}
	c.registered, c.joined = true, true
	return nil
}

// registerConfig creates the ClusterConfig if it does not exist.
func (d *Double) registerConfig(ctx context.Context, _ *controller) error {
	config := k0scluster.Empty(k0scluster.ClusterConfigKind, "k0s")
	config.SetNamespace(metav1.NamespaceSystem)
	return d.ensure(ctx, config, func() {})
}

func (d *Double) registerNode(ctx context.Context, c *controller) error {
	if !c.worker {
		return nil
	}
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: c.host}}
	return d.ensure(ctx, node, func() {
		node.Labels = map[string]string{
			contract.MachineNameLabel: contract.MachineNameValue(c.name), "node-role.kubernetes.io/control-plane": "true",
			"node.k0sproject.io/role": "control-plane",
		}
		node.Spec.ProviderID = c.providerID()
	})
}

func (d *Double) registerControlNode(ctx context.Context, c *controller) error {
	node := k0scluster.Empty(k0scluster.ControlNodeKind, c.name)
	if err := d.ensure(ctx, node, func() {
		node.SetLabels(map[string]string{
			"kubernetes.io/hostname": c.name, "kubernetes.io/os": "linux", "kubernetes.io/arch": "amd64",
		})
		annotate(node, "autopilot.k0sproject.io/mode", "controller")
	}); err != nil {
		return err
	}
	return patchStatus(ctx, d.options.Workload, node, func() {
		node.Object["status"] = map[string]any{
			"addresses":  []any{map[string]any{"type": "InternalIP", "address": c.address}},
			"k0sVersion": c.release.Release(),
		}
	})
}

// registerMember creates or updates the EtcdMember, which clears any leave request.
func (d *Double) registerMember(ctx context.Context, c *controller) error {
	if !c.member {
		return nil
	}
	own := d.etcd.members[c.name]
	object := k0scluster.Empty(k0scluster.EtcdMemberKind, c.name)
	if err := d.ensure(ctx, object, func() {
		object.SetLabels(c.labels(object.GetLabels()))
		object.Object["spec"] = map[string]any{"leave": false}
	}); err != nil {
		return err
	}
	return patchStatus(ctx, d.options.Workload, object, func() {
		status := statusOf(object)
		status["peerAddress"], status["memberID"] = own.address, own.id
		d.setJoined(status, "True", "Member joined")
	})
}

// labels returns the labels of the controller's EtcdMember.
func (c *controller) labels(existing map[string]string) map[string]string {
	labels := maps.Clone(existing)
	if labels == nil {
		labels = map[string]string{}
	}
	labels[invocationLabel], labels[leaseLabel] = c.invocation(), c.lease()
	delete(labels, shutdownLabel)
	return labels
}

// ensure creates or updates an object.
func (d *Double) ensure(ctx context.Context, object client.Object, change func()) error {
	err := d.options.Workload.Get(ctx, client.ObjectKeyFromObject(object), object)
	if apierrors.IsNotFound(err) {
		change()
		err = d.options.Workload.Create(ctx, object)
		if err != nil {
			return fmt.Errorf("creating %T %s: %w", object, object.GetName(), err)
		}
		return nil
	}
	if err != nil {
		return fmt.Errorf("getting %T %s: %w", object, object.GetName(), err)
	}
	return patch(ctx, d.options.Workload, object, func() error {
		change()
		return nil
	})
}

// renew writes a lease with a new time. No holder means that it is released.
func (d *Double) renew(ctx context.Context, name, holder string) error {
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: corev1.NamespaceNodeLease, Name: name}}
	d.renewals++
	return d.ensure(ctx, lease, func() {
		lease.Spec.HolderIdentity = new(holder)
		lease.Spec.LeaseDurationSeconds = new(int32(leaseDuration.Seconds()))
		// Make each renewal unique, even if the fake clock has not advanced.
		lease.Spec.RenewTime = new(metav1.NewMicroTime(d.now().Add(time.Duration(d.renewals) * time.Microsecond)))
	})
}

// renewComponents renews the leases of the scheduler and the controller manager.
func (d *Double) renewComponents(ctx context.Context) error {
	if d.paused[Leaders] || !d.serving() {
		return nil
	}
	for _, name := range []string{"kube-controller-manager", "kube-scheduler"} {
		lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: name}}
		if err := d.ensure(ctx, lease, func() {
			lease.Spec.HolderIdentity, lease.Spec.RenewTime = new("leader"), new(metav1.NewMicroTime(d.now()))
		}); err != nil {
			return err
		}
	}
	return nil
}

// now returns the time on the machines.
func (d *Double) now() time.Time { return d.options.Clock.Now().Add(-clockSkew) }

func statusOf(object *unstructured.Unstructured) map[string]any {
	status, ok := object.Object["status"].(map[string]any)
	if !ok {
		status = map[string]any{}
		object.Object["status"] = status
	}
	return status
}

// setJoined sets the Joined condition. The transition time changes only with the status.
func (d *Double) setJoined(status map[string]any, value, message string) {
	since := d.now().UTC().Format(time.RFC3339)
	if list, _ := status["conditions"].([]any); len(list) > 0 {
		if former, _ := list[0].(map[string]any); former["status"] == value {
			since, _ = former["lastTransitionTime"].(string)
		}
	}
	status["conditions"] = []any{map[string]any{
		"type": "Joined", "status": value, "message": message, "lastTransitionTime": since,
	}}
}

// member is an entry in etcd's member list.
type member struct {
	id      string
	address string
	learner bool
}

// etcd is the internal membership state, which the Kubernetes API does not expose.
type etcd struct {
	members map[string]*member
	issued  int
}

// add adds a member with a new ID.
func (e *etcd) add(name, address string) *member {
	e.issued++
	added := &member{id: fmt.Sprintf("%x", 0xa0000+e.issued), address: address}
	e.members[name] = added
	return added
}

func (e *etcd) learners() int {
	count := 0
	for _, m := range e.members {
		if m.learner {
			count++
		}
	}
	return count
}

// voters returns the sorted names of the voting members.
func (e *etcd) voters() []string {
	names := slices.Sorted(maps.Keys(e.members))
	return slices.DeleteFunc(names, func(name string) bool { return e.members[name].learner })
}

func (e *etcd) knows(id string) bool {
	for _, m := range e.members {
		if m.id == id {
			return true
		}
	}
	return false
}

// hasQuorum reports whether a majority of the voters is running.
func (d *Double) hasQuorum() bool {
	voters := d.etcd.voters()
	up := 0
	for _, name := range voters {
		if c := d.controllers[name]; c != nil && c.state == running {
			up++
		}
	}
	return len(voters) > 0 && up > len(voters)/2
}

// serveMemberList simulates the k0smotron-etcd service.
func (d *Double) serveMemberList(ctx context.Context) error {
	request := k0scluster.Empty(k0scluster.CRDKind, "etcdmembers.etcd.k0sproject.io")
	err := d.ensure(ctx, request, func() {})
	data := request.GetAnnotations()
	if err != nil || data["k0smotron-completed"] == data["k0smotron-requested"] {
		return err
	}
	peers := map[string]string{}
	for name, m := range d.etcd.members {
		if m.address == data["k0smotron-remove"] {
			watch := d.watchQuorum()
			delete(d.etcd.members, name)
			watch("member " + name + " was removed")
			continue
		}
		if m.learner {
			name = "" // It has not started yet.
		}
		peers[name] = "https://" + m.address + ":2380"
	}
	response, err := json.Marshal(map[string]any{"members": peers})
	if err != nil {
		return fmt.Errorf("writing the members: %w", err)
	}
	return patch(ctx, d.options.Workload, request, func() error {
		data["k0smotron-completed"], data["k0smotron-members"] = data["k0smotron-requested"], string(response)
		request.SetAnnotations(data)
		return nil
	})
}
