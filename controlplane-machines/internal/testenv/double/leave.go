// SPDX-License-Identifier: Apache-2.0

package double

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
)

// Status messages that k0s sets on EtcdMembers.
const (
	messageOnlyOne = "The only active controller cannot leave the etcd cluster" +
		"; either bring another controller online or clear spec.leave"
	messageYields      = "Waiting for another controller to take over"
	messageNoLease     = "No k0s controller lease found"
	messageActive      = "Member is still active; waiting for it to shutdown"
	messageOtherHolder = "Unexpected lease holder"
	messageOffline     = "Member is offline; waiting for it to leave"
	messageRemoved     = "Member removed from cluster"
	messageUnknown     = "No such member ID"
)

// offlineTimeout is how old a lease must be before the leader removes its member.
const offlineTimeout = 5 * time.Minute

// runningNames returns the sorted names of the healthy controllers.
func (d *Double) runningNames() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d.controllers)), func(name string) bool {
		return !d.controllers[name].isRunning()
	})
}

// stepLeader advances the k0s leader.
func (d *Double) stepLeader(ctx context.Context) error {
	names := d.runningNames()
	if len(names) == 0 || len(d.etcd.members) == 0 || !d.hasQuorum() {
		return nil
	}
	if !slices.Contains(names, d.leader) {
		d.leader = names[0]
	}
	if err := d.serveMemberList(ctx); err != nil {
		return err
	}
	objects, err := k0scluster.List(ctx, d.options.Workload, k0scluster.EtcdMemberKind)
	if err != nil {
		return err
	}
	for i := range objects {
		if err := d.reconcileMember(ctx, &objects[i]); err != nil {
			return fmt.Errorf("reconciling member %s: %w", objects[i].GetName(), err)
		}
	}
	return nil
}

// reconcileMember processes the leave request of one EtcdMember.
func (d *Double) reconcileMember(ctx context.Context, object *unstructured.Unstructured) error {
	id, _, _ := unstructured.NestedString(object.Object, "status", "memberID")
	leave, _, _ := unstructured.NestedBool(object.Object, "spec", "leave")
	switch {
	case id == "":
		return nil
	case !d.etcd.knows(id):
		return d.setMemberStatus(ctx, object, messageUnknown)
	case !leave:
		return nil
	case object.GetName() == d.leader:
		return d.setMemberStatus(ctx, object, d.yield())
	}
	waits, err := d.leaveBlocker(ctx, object)
	if err != nil {
		return err
	}
	if waits != "" {
		return d.setMemberStatus(ctx, object, waits)
	}
	return d.removeMember(ctx, object)
}

// yield transfers leadership to another controller.
func (d *Double) yield() string {
	others := slices.DeleteFunc(d.runningNames(), func(name string) bool { return name == d.leader })
	if len(others) == 0 {
		return messageOnlyOne
	}
	d.leader = others[0]
	return messageYields
}

// leaveBlocker returns the reason why a removal must wait, or "". A member without an invocation label never waits.
func (d *Double) leaveBlocker(ctx context.Context, object *unstructured.Unstructured) (string, error) {
	labels := object.GetLabels()
	invocation := labels[invocationLabel]
	if invocation == "" {
		return "", nil
	}
	lease := &coordinationv1.Lease{}
	key := client.ObjectKey{
		Namespace: corev1.NamespaceNodeLease, Name: cmp.Or(labels[leaseLabel], "k0s-ctrl-"+object.GetName()),
	}
	err := d.options.Workload.Get(ctx, key, lease)
	if apierrors.IsNotFound(err) {
		return messageNoLease, nil
	}
	if err != nil {
		return "", fmt.Errorf("getting lease %s: %w", key.Name, err)
	}
	return d.leaseBlocker(ctx, object, lease)
}

func (d *Double) leaseBlocker(
	ctx context.Context, object *unstructured.Unstructured, lease *coordinationv1.Lease,
) (string, error) {
	holder, age := *lease.Spec.HolderIdentity, d.now().Sub(lease.Spec.RenewTime.Time)
	labels := object.GetLabels()
	switch {
	case holder == "" || age > leaseDuration:
		if age < offlineTimeout {
			return messageOffline, nil
		}
		return "", nil
	case holder != labels[invocationLabel]:
		return messageOtherHolder, nil
	case labels[shutdownLabel] == holder:
		return messageActive, nil
	}
	return messageActive, patch(ctx, d.options.Workload, object, func() error {
		labels[shutdownLabel] = holder
		object.SetLabels(labels)
		return nil
	})
}

// removeMember removes a member from etcd on behalf of the leader.
func (d *Double) removeMember(ctx context.Context, object *unstructured.Unstructured) error {
	name := object.GetName()
	watch := d.watchQuorum()
	delete(d.etcd.members, name)
	if c := d.controllers[name]; c != nil {
		c.state = left
	}
	watch("member " + name + " was removed")
	return d.setMemberStatus(ctx, object, messageRemoved)
}

// setMemberStatus sets the status message, and marks the member as left if it is no longer in etcd.
func (d *Double) setMemberStatus(ctx context.Context, object *unstructured.Unstructured, message string) error {
	status := statusOf(object)
	return patchStatus(ctx, d.options.Workload, object, func() {
		status["message"] = message
		delete(status, "reconcileStatus")
		if message == messageUnknown || message == messageRemoved {
			status["reconcileStatus"] = "Success"
			d.setJoined(status, "False", message)
		}
	})
}

// shutdownRequested reports whether the leader has requested the shutdown of the current k0s process.
func (d *Double) shutdownRequested(ctx context.Context, c *controller) (bool, error) {
	if !c.member || c.name == d.leader {
		return false, nil
	}
	object := k0scluster.Empty(k0scluster.EtcdMemberKind, c.name)
	if err := d.options.Workload.Get(ctx, client.ObjectKey{Name: c.name}, object); err != nil {
		return false, client.IgnoreNotFound(err)
	}
	leave, _, _ := unstructured.NestedBool(object.Object, "spec", "leave")
	return leave && object.GetLabels()[shutdownLabel] == c.invocation(), nil
}

// leave stops a controller, releases its lease and removes it from etcd.
func (d *Double) leave(ctx context.Context, c *controller) error {
	watch := d.watchQuorum()
	if err := d.renew(ctx, c.lease(), ""); err != nil {
		return err
	}
	c.state = left
	delete(d.etcd.members, c.name)
	watch("member " + c.name + " has left")
	return nil
}
