// SPDX-License-Identifier: Apache-2.0

package k0snode

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/limits"
)

// Objects are what k0s has written into its cluster.
type Objects struct {
	// Cluster is the UID of the namespace kube-system, which tells one cluster from any other.
	Cluster types.UID
	// Members are the EtcdMembers: none where k0s runs no etcd.
	Members []EtcdMember
	// ControlNodes are the ControlNodes: none where autopilot is disabled.
	ControlNodes []ControlNode
	// Leases are those of controllers.
	Leases []Lease
	// List is etcd's own list of members, as far as it was asked for; see [Reader.MemberList].
	List MemberList
}

// Reader reads from a workload cluster.
type Reader struct {
	// Objects reads EtcdMembers and ControlNodes, as unstructured objects: a cache serves well.
	Objects client.Reader
	// Leases reads Leases. It must not be a cache: that a lease is not renewed is evidence, and a cache whose watch has
	// stopped looks the same; besides, it would receive an event of every Node every 10 seconds. The leases that EtcdMembers
	// name are read one by one, so the size of the cluster does not matter.
	Leases client.Reader
}

// Read reads everything. A kind that is not served is not there: k0s runs no etcd, or autopilot is disabled, or neither
// has been started yet.
func (r Reader) Read(ctx context.Context) (Objects, error) {
	members, err := Members(ctx, r.Objects)
	if err != nil {
		return Objects{}, err
	}
	nodes, err := list(ctx, r.Objects, controlNodeKind(), controlNodeOf)
	if err != nil {
		return Objects{}, err
	}
	leases, err := r.leases(ctx, members)
	if err != nil {
		return Objects{}, err
	}
	system := &metav1.PartialObjectMetadata{}
	system.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Namespace"))
	err = r.Leases.Get(ctx, client.ObjectKey{Name: metav1.NamespaceSystem}, system)
	if client.IgnoreNotFound(err) != nil {
		return Objects{}, fmt.Errorf("getting the namespace %s: %w", metav1.NamespaceSystem, err)
	}
	return Objects{Cluster: system.UID, Members: members, ControlNodes: nodes, Leases: leases}, nil
}

// Members reads the EtcdMembers alone.
func Members(ctx context.Context, reader client.Reader) ([]EtcdMember, error) {
	return list(ctx, reader, etcdMemberKind(), etcdMemberOf)
}

func list[T any](
	ctx context.Context, c client.Reader, kind schema.GroupVersionKind, read func(*unstructured.Unstructured) T,
) ([]T, error) {
	objects := &unstructured.UnstructuredList{}
	objects.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))
	err := c.List(ctx, objects)
	if meta.IsNoMatchError(err) || apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("listing %ss: %w", kind.Kind, err)
	}
	values := make([]T, 0, len(objects.Items))
	for i := range objects.Items {
		values = append(values, read(&objects.Items[i]))
	}
	return values, nil
}

// leases reads those that the members name, or looks through all of them where a member names none.
func (r Reader) leases(ctx context.Context, members []EtcdMember) ([]Lease, error) {
	names, all := leaseNames(members)
	if !all {
		return r.allLeases(ctx)
	}
	leases := make([]Lease, 0, len(names))
	for _, name := range names {
		object := LeaseObject(name)
		err := r.Leases.Get(ctx, client.ObjectKeyFromObject(object), object)
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("getting lease %s: %w", name, err)
		}
		leases = append(leases, leaseOf(object))
	}
	return leases, nil
}

// leaseNames are the leases that members name, and whether these are all leases that matter.
func leaseNames(members []EtcdMember) ([]string, bool) {
	names := make([]string, 0, len(members))
	for _, member := range members {
		switch {
		case member.Lease != "":
			names = append(names, member.Lease)
		case member.Joined != JoinedFalse:
			return nil, false
		}
	}
	slices.Sort(names)
	return slices.Compact(names), len(names) > 0
}

func (r Reader) allLeases(ctx context.Context) ([]Lease, error) {
	objects := &coordinationv1.LeaseList{}
	if err := r.Leases.List(ctx, objects, client.InNamespace(corev1.NamespaceNodeLease)); err != nil {
		return nil, fmt.Errorf("listing leases: %w", err)
	}
	var leases []Lease
	for i := range objects.Items {
		if strings.HasPrefix(objects.Items[i].Name, LeasePrefix) {
			leases = append(leases, leaseOf(&objects.Items[i]))
		}
	}
	return leases, nil
}

// MemberList is what etcd itself says about its members. It listens on the controllers alone, so it is asked through a
// ConfigMap, which the service k0smotron-etcd on each of them reads and answers. A question is known by its time, by our
// clock, so an answer is never older than it seems.
type MemberList struct {
	// Asked is when the last question was asked; zero when none was.
	Asked time.Time
	// Removes is the address of the member that is removed before the answer; empty when there is none.
	Removes string
	// Answered is when the question was asked that Peers answer; zero when there is no answer.
	Answered time.Time
	// Peers are all members: learners and those that have never served, too.
	Peers []Peer
}

// Peer is a member in etcd's own list.
type Peer struct {
	// Name is that of its Machine; empty until the member has started.
	Name string
	// Address is where the other members reach it.
	Address string
	// Alive tells that its etcd answered there, whatever its API server does.
	Alive bool
}

// Keys of the ConfigMap, as the service knows them.
const (
	askedKey    = "asked"
	removeKey   = "remove"
	answeredKey = "answered"
	membersKey  = "members"
	aliveKey    = "alive"
)

// Question is the intent to apply to the ConfigMap, to have the member at an address removed, if there is one, and all
// members listed.
func Question(now time.Time, remove string) *corev1.ConfigMap {
	question := &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "k0smotron-etcd"},
		Data:       map[string]string{askedKey: now.UTC().Format(time.RFC3339)},
	}
	if remove != "" {
		question.Data[removeKey] = remove
	}
	return question
}

// MemberList reads the last question and its answer.
func (r Reader) MemberList(ctx context.Context) (MemberList, error) {
	object := Question(time.Time{}, "")
	err := r.Leases.Get(ctx, client.ObjectKeyFromObject(object), object)
	if apierrors.IsNotFound(err) {
		return MemberList{}, nil
	}
	if err != nil {
		return MemberList{}, fmt.Errorf("getting ConfigMap %s: %w", object.Name, err)
	}
	return memberListOf(object.Data), nil
}

// memberListOf reads the ConfigMap. What cannot be read is no answer.
func memberListOf(data map[string]string) MemberList {
	list := MemberList{Asked: timeOf(data[askedKey]), Removes: data[removeKey]}
	var answer struct {
		Members map[string]string `json:"members"`
	}
	if json.Unmarshal([]byte(data[membersKey]), &answer) != nil || len(answer.Members) == 0 {
		return list
	}
	alive := strings.Fields(data[aliveKey])
	for _, name := range slices.Sorted(maps.Keys(answer.Members)) {
		peer, err := url.Parse(answer.Members[name])
		if err != nil {
			return list
		}
		list.Peers = append(list.Peers, Peer{
			Name: limits.Line(name), Address: limits.Line(peer.Hostname()),
			Alive: slices.Contains(alive, answer.Members[name]),
		})
	}
	list.Answered = timeOf(data[answeredKey])
	return list
}

func timeOf(text string) time.Time {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return time.Time{}
	}
	return t
}
