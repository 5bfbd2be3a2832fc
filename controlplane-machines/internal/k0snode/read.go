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
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/limits"
)

// Objects contains the k0s objects of a workload cluster.
type Objects struct {
	// ClusterUID is the UID of the kube-system namespace, which identifies the cluster.
	ClusterUID types.UID
	// Encryption is the annotation of kube-system with the progress of a key rotation.
	Encryption string
	// Members are the EtcdMembers. There are none with external storage.
	Members []EtcdMember
	// ControlNodes is empty if autopilot is disabled.
	ControlNodes []ControlNode
	// Leases are the controller leases.
	Leases []Lease
	// List is etcd's member list, if it was read with [Reader.MemberList].
	List MemberList
	// Autopilot is set only for in-place updates.
	Autopilot Autopilot
}

// Reader reads from a workload cluster.
type Reader struct {
	// Objects reads EtcdMembers and ControlNodes as unstructured objects. It may be a cache.
	Objects client.Reader
	// Leases must not be a cache: a stalled watch would look like a lease that is not renewed, and a cache would receive
	// every Node's heartbeat. Leases that EtcdMembers refer to are read by name, so the cost does not depend on the
	// cluster size.
	Leases client.Reader
}

// Read reads all objects except the member list. A kind that is not served is treated as empty, because etcd or
// autopilot may be disabled or not started yet.
func (r Reader) Read(ctx context.Context) (Objects, error) {
	members, err := Members(ctx, r.Objects)
	if err != nil {
		return Objects{}, err
	}
	nodes, err := list(ctx, r.Objects, controlNodeKind(), parseControlNode)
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
	return Objects{
		ClusterUID: system.UID, Encryption: system.Annotations[encryption.ProgressAnnotation],
		Members: members, ControlNodes: nodes, Leases: leases,
	}, nil
}

// Members reads only the EtcdMembers.
func Members(ctx context.Context, reader client.Reader) ([]EtcdMember, error) {
	return list(ctx, reader, etcdMemberKind(), parseEtcdMember)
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

// leases reads the leases that the members refer to. It lists all leases if a member has no lease label.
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
		leases = append(leases, parseLease(object))
	}
	return leases, nil
}

// leaseNames returns the leases that the members refer to, and whether that list is complete.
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
		lease := parseLease(&objects.Items[i])
		isController := objects.Items[i].Labels[leaseTypeLabel] == "controller" || strings.HasPrefix(lease.Name, LeasePrefix)
		// A Lease that is held under its own name belongs to a Node.
		if isController && lease.Holder != lease.Name {
			leases = append(leases, lease)
		}
	}
	return leases, nil
}

// MemberList is the member list as reported by etcd. etcd accepts clients only on the controllers, so the manager
// writes a request to [MemberListObject], and the k0smotron-etcd service on the controllers responds there. A
// response carries the time of its request, so it is never older than it appears.
type MemberList struct {
	// RequestedAt is the time of the last request, or zero.
	RequestedAt time.Time
	// RemoveAddress is the peer address of the member to remove before listing. It may be empty.
	RemoveAddress string
	// AsOf is the time of the request that Peers responds to. It is zero if there is no response.
	AsOf time.Time
	// Peers lists all members, including learners and members without an EtcdMember.
	Peers []Peer
}

// Peer is an entry in etcd's member list.
type Peer struct {
	// Name is the name of the Machine. It is empty until the member has started.
	Name string
	// Address is the peer address.
	Address string
	// Alive is true if etcd responded at Address, regardless of the API server's health.
	Alive bool
}

// Annotations of [MemberListObject]. They must match etcd-members.sh.
const (
	requestedKey = "k0smotron-requested"
	removeKey    = "k0smotron-remove"
	completedKey = "k0smotron-completed"
	membersKey   = "k0smotron-members"
	aliveKey     = "k0smotron-alive"
)

// MemberListObject returns the empty object whose annotations contain the request and the response: the CRD of
// EtcdMember. A request can remove a member, so it must require at least the permissions that k0s requires for that.
func MemberListObject() *unstructured.Unstructured {
	return named(schema.GroupVersionKind{Group: "apiextensions.k8s.io", Version: "v1", Kind: "CustomResourceDefinition"},
		"etcdmembers."+etcdMemberKind().Group)
}

// RequestMemberList adds a request to a [MemberListObject]. If remove is not empty, the member with that peer address
// is removed first.
func RequestMemberList(object client.Object, now time.Time, remove string) {
	object.SetAnnotations(labels.Merge(object.GetAnnotations(),
		labels.Set{requestedKey: now.UTC().Format(time.RFC3339), removeKey: remove}))
}

// MemberList reads the last request and its response.
func (r Reader) MemberList(ctx context.Context) (MemberList, error) {
	object := MemberListObject()
	if err := r.Leases.Get(ctx, client.ObjectKeyFromObject(object), object); client.IgnoreNotFound(err) != nil {
		return MemberList{}, fmt.Errorf("getting the CRD of EtcdMember: %w", err)
	}
	return parseMemberList(object.GetAnnotations()), nil
}

// maxMemberList limits a response, in bytes. The time to evaluate it is quadratic.
const maxMemberList = 16 << 10

// parseMemberList parses the annotations. A response is ignored if it is malformed, too large or newer than the request.
func parseMemberList(data map[string]string) MemberList {
	list := MemberList{RequestedAt: parseTime(data[requestedKey]), RemoveAddress: limits.Line(data[removeKey])}
	if parseTime(data[completedKey]).After(list.RequestedAt) || len(data[membersKey])+len(data[aliveKey]) > maxMemberList {
		return list
	}
	var response struct {
		Members map[string]string `json:"members"`
	}
	if json.Unmarshal([]byte(data[membersKey]), &response) != nil || len(response.Members) == 0 {
		return list
	}
	alive := strings.Fields(data[aliveKey])
	for _, name := range slices.Sorted(maps.Keys(response.Members)) {
		peer, err := url.Parse(response.Members[name])
		if err != nil {
			return list
		}
		list.Peers = append(list.Peers, Peer{
			Name: limits.Line(name), Address: limits.Line(peer.Hostname()),
			Alive: slices.Contains(alive, response.Members[name]),
		})
	}
	list.AsOf = parseTime(data[completedKey])
	return list
}

func parseTime(text string) time.Time {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return time.Time{}
	}
	return t
}
