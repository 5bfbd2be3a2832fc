// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// decideEtcd decides about the storage: the etcd of this provider, or the data source of kine. Pods learn first which data
// they must find. k0s does not wait for etcd to be ready: it takes longer to start, and waits itself.
func decideEtcd(s *state, p *plan, issuer pki.Issuer, provider desired.Provider) {
	const part = controlplanev1.EtcdClusterHealthyCondition
	p.apply(part, desired.IdentitySecret(s.names(), s.identity, s.controlPlane.UID))
	switch s.controlPlane.Spec.Storage.Type {
	case controlplanev1.StorageTypeKine:
		decideKine(s, p)
		return
	case controlplanev1.StorageTypeExternal:
		decideExternal(s, p)
		return
	case controlplanev1.StorageTypeEtcd:
	}
	ca, err := pki.ParseCA(p.pairs[pki.EtcdCA])
	if err != nil {
		p.block(part, controlplanev1.WaitingReason, "waiting for the CA of etcd")
		return
	}
	certificates, err := etcdCertificates(s, p, issuer, ca)
	if err != nil {
		p.failed[part] = err
		return
	}
	spec := s.controlPlane.Spec
	rendering := desired.Etcd{
		Names:        s.names(),
		Settings:     spec.Storage.Etcd,
		Pods:         spec.PodSettings,
		Members:      s.etcdMembers(),
		Claim:        s.smallestClaim(),
		CurrentImage: servedImage(s),
		ForceRollout: etcdRolloutDue(s),
		Reinitialize: s.identity.IsZero() && s.controlPlane.Annotations[contract.ReinitializeAnnotation] != "",
		CAExpiry:     ca.Certificate.NotAfter,
	}
	if _, err := rendering.Image(); err != nil {
		p.block(controlplanev1.ConfigurationAppliedCondition, controlplanev1.InvalidConfigurationReason, err.Error())
	}
	p.apply(part, desired.EtcdServerSecret(s.names(), ca, certificates), rendering.Service(), rendering.PeerService())
	decideRestore(s, p, rendering, provider)
	if err := decideMembers(s, p, rendering, provider); err != nil {
		p.failed[part] = err
		return
	}
	if max(rendering.Members, len(p.etcd)) > 1 {
		p.apply(part, desired.PodDisruptionBudget(s.names(), desired.RoleEtcd, s.names().Etcd()))
	}
}

// decideMembers decides what each member of etcd runs, and the one thing that changes next about who they are.
func decideMembers(s *state, p *plan, rendering desired.Etcd, provider desired.Provider) error {
	cluster := etcd.Cluster{Now: s.now, Replicas: rendering.Members, Listed: len(s.answer.Etcd.Members) > 0}
	seats := s.membersToRun()
	cluster.NextOrdinal = s.freeSeat()
	for _, one := range seats {
		set, pending, err := rendering.StatefulSet(provider, desired.EtcdMember{
			Ordinal: one.number, InitialCluster: s.joins(one, len(seats)), Live: one.set,
		})
		if err != nil {
			return err
		}
		if pending && !slices.Contains(p.pending, "etcd") {
			p.pending = append(p.pending, "etcd")
		}
		p.etcd = append(p.etcd, set)
		cluster.Members = append(cluster.Members, s.describe(one, set))
	}
	if err := p.changeEtcd(s, seats, cluster, rendering); err != nil {
		return err
	}
	releaseClaims(s, p, seats)
	for i, one := range seats {
		desired.ApplyStartMode(one.set, p.etcd[i])
		if s.mustNotRun(one) {
			p.etcd[i].Spec.Replicas = new(int32(0))
		}
		p.applyMember(one, p.etcd[i])
		decideClaim(s, p, rendering, one)
	}
	return nil
}

// mustNotRun tells that a member has no data yet, has left, or sleeps. It outlives the API servers, which cannot end in good order
// without it.
func (s *state) mustNotRun(one *seat) bool {
	hasLeft := one.set != nil && desired.IsLeaving(one.set) && len(s.answer.Etcd.Members) > 0 && s.member(one) == nil
	sleeps := s.hibernates && len(s.pods) == 0 && (!s.leaves() || s.movedData() != "")
	return one.isUnfilled() || hasLeft || sleeps
}

// changeEtcd decides what comes next of all that is wanted.
func (p *plan) changeEtcd(s *state, seats []*seat, cluster etcd.Cluster, rendering desired.Etcd) error {
	switch {
	case s.hibernates:
		return p.putToSleep(seats, rendering)
	case len(seats) == 1 && rendering.Members == 1 && !seats[0].isStopped() &&
		s.controlPlane.Annotations[contract.RecoverFromAnnotation] == "":
		return tryEtcd(s, p, rendering, seats[0].set, p.etcd[0])
	default:
		return p.changeMembers(seats, cluster, rendering)
	}
}

// putToSleep lets every member keep what it runs: nobody could tell whether another rendering works.
func (p *plan) putToSleep(seats []*seat, rendering desired.Etcd) error {
	for i, one := range seats {
		if one.set == nil {
			continue
		}
		if err := rendering.KeepTemplate(one.set, p.etcd[i]); err != nil {
			return err
		}
	}
	return nil
}

// applyMember makes no StatefulSet again that somebody has just deleted: the member may be one that was given up.
func (p *plan) applyMember(one *seat, wanted *appsv1.StatefulSet) {
	const part = controlplanev1.EtcdClusterHealthyCondition
	if one.set == nil {
		p.apply(part, wanted)
		return
	}
	p.steps = append(p.steps, step{part, func(ctx context.Context, writer *apply.Applier, owner client.Object) error {
		return writer.ApplyExistingOwned(ctx, owner, one.set, wanted)
	}})
}

// changeMembers takes the next step, and lets every member keep what it runs that has not its turn.
func (p *plan) changeMembers(seats []*seat, cluster etcd.Cluster, rendering desired.Etcd) error {
	p.members = cluster.Next()
	for i, one := range seats {
		keeps := one.set
		if keeps == nil { // A new one begins with what works elsewhere.
			keeps = provenSet(seats)
		}
		if keeps == nil || p.members.Kind == etcd.Roll && p.members.Ordinal == one.number {
			continue
		}
		if err := rendering.KeepTemplate(keeps, p.etcd[i]); err != nil {
			return err
		}
	}
	return nil
}

func provenSet(seats []*seat) *appsv1.StatefulSet {
	for _, one := range seats {
		if one.set != nil && one.pod != nil && podReady(one.pod) {
			return one.set
		}
	}
	return nil
}

// servedImage is the oldest image of etcd that has served the data of the cluster; empty while there is none to lose.
func servedImage(s *state) string {
	oldest := ""
	if s.identity.IsZero() {
		return oldest
	}
	for _, one := range s.seats {
		if one.set == nil {
			continue
		}
		if served, _ := desired.EtcdImages(one.set); oldest == "" || etcd.MinorsAhead(oldest, served) < 0 {
			oldest = served
		}
	}
	return oldest
}

// etcdCertificates are good certificates of the members: those at hand, or new ones where less than a third of the life is
// left. etcd reads them again by itself.
func etcdCertificates(s *state, p *plan, issuer pki.Issuer, ca pki.CA) (map[string][]byte, error) {
	data := map[string][]byte{}
	if s.etcdServer != nil {
		data = maps.Clone(s.etcdServer.Data)
	}
	for _, wanted := range desired.EtcdCertificates(s.names()) {
		pair, err := goodLeaf(s, p, issuer, pki.RenewalInput{
			Now: s.now, CA: ca, Desired: wanted.Leaf,
			Current: pki.Pair{Cert: data[wanted.CertKey], Key: data[wanted.PrivateKeyKey]},
		})
		if err != nil {
			return nil, err
		}
		data[wanted.CertKey], data[wanted.PrivateKeyKey] = pair.Cert, pair.Key
	}
	return data, nil
}

// goodLeaf is the current certificate while it is good, else a new one.
func goodLeaf(s *state, p *plan, issuer pki.Issuer, standing pki.RenewalInput) (pki.Pair, error) {
	pair := standing.Current
	if pki.RenewalOf(standing).Due() {
		issued, err := issuer.Issue(standing.CA, standing.Desired)
		if err != nil {
			return pki.Pair{}, err
		}
		pair = issued
	}
	certificate, err := pki.ParseCertificate(pair.Cert)
	if err != nil {
		return pki.Pair{}, fmt.Errorf(
			"reading certificate %s of cluster %s: %w",
			standing.Desired.CommonName,
			s.cluster.Name,
			err,
		)
	}
	p.expires(certificate.NotAfter)
	return pair, nil
}
