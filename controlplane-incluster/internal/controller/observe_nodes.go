// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
)

// maxClaims limits the number of requests that the volumes of the k0s pods cause in each reconcile.
const maxClaims = 64

// readClaims reads the PVCs of the k0s pods. They belong to the user, so they are neither cached nor watched.
func readClaims(ctx context.Context, live client.Reader, s *state.State) error {
	claims := map[string]*corev1.PersistentVolumeClaim{}
	for _, volume := range s.Settings.Draft.K0s.Spec.Template.Spec.Volumes {
		if source := volume.PersistentVolumeClaim; source != nil {
			claims[source.ClaimName] = nil
		}
	}
	if len(claims) > maxClaims {
		return fmt.Errorf("spec.mounts, spec.manifests and spec.patches reference %d PersistentVolumeClaims; use at most %d",
			len(claims), maxClaims)
	}
	for name := range claims {
		claim, err := find[corev1.PersistentVolumeClaim](ctx, named(s, name), live)
		if claims[name] = claim; claim == nil {
			poll(s, maxBackoff)
		}
		if err != nil {
			return err
		}
	}
	s.Settings.Claims = claims
	return nil
}

// readZones finds the zones of the etcd pods. Kubernetes 1.35 and later copy the zone label to each pod. Otherwise it
// is read from the Node's metadata, which a remote host may not permit.
func readZones(ctx context.Context, live client.Reader, s *state.State) {
	if state.CountReady(s.Etcd.Pods) < 3 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	s.Etcd.Zones = map[string]string{}
	for _, m := range s.MembersWhere(func(m *state.Member) bool { return m.Enabled() && m.Ready() }) {
		name, zone := m.Pod.Spec.NodeName, m.Pod.Labels[corev1.LabelTopologyZone]
		if _, known := s.Etcd.Zones[name]; known || name == "" {
			continue
		}
		node := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}}
		if zone == "" && client.IgnoreNotFound(live.Get(ctx, client.ObjectKey{Name: name}, node)) != nil {
			s.Etcd.UnreadableNode = name
			poll(s, maxBackoff)
		}
		s.Etcd.Zones[name] = cmp.Or(zone, node.Labels[corev1.LabelTopologyZone])
	}
}
