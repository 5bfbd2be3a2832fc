// SPDX-License-Identifier: Apache-2.0

package datastore

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"k8s.io/utils/ptr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// managedEtcd runs etcd in the management cluster, with one StatefulSet and one volume per member.
type managedEtcd struct{ *state.State }

func (managedEtcd) Requirements() Requirements { return Requirements{ManagedEtcd: true} }

func (e managedEtcd) Plan(p *plan.Plan, issuer pki.Issuer) {
	if e.Etcd.UnrelatedClaim {
		p.Failed[condition] = conditions.NameInUse("PersistentVolumeClaim", e.Names().EtcdClaim(0))
		return
	}
	ca, err := pki.ParseCA(p.Pairs[pki.EtcdCA])
	if err != nil {
		p.Block(condition, controlplanev1.WaitingReason, "Waiting for the etcd CA")
		e.planDisruptionBudget(p, e.desiredMembers())
		return
	}
	if err := e.planServerCertificates(p, issuer, ca); err != nil {
		p.Failed[condition] = err
		return
	}
	spec := desired.Etcd{
		Names:        e.Names(),
		Settings:     desired.EtcdSettings(e.ControlPlane.Spec.ControlPlaneSettings),
		Pods:         e.PodSettings(),
		Members:      e.replicas(),
		Claim:        e.SmallestClaim(),
		CurrentImage: e.currentImage(),
		ForceRollout: e.forceRollout(),
		Reinitialize: !e.Initialized() && e.Annotation(controlplanev1.ReinitializeAnnotation) != "",
		CAExpiry:     ca.Certificate.NotAfter,
	}
	p.EtcdReplicas = spec.Members
	spec.KeepTemplates = e.Settings.Err != nil
	if image, err := spec.Image(); err != nil {
		p.Block(controlplanev1.ConfigurationAppliedCondition, controlplanev1.InvalidConfigurationReason, err.Error())
	} else if etcd.MinorsAhead(spec.CurrentImage, image) > 0 {
		p.EtcdMinorUpgrade = image
	}
	p.Apply(condition, spec.Service(), spec.PeerService())
	backup.PlanRestore(e.State, p, spec)
	members := e.desiredMembers()
	e.releaseDeletedVolumes(p, members)
	if err := e.planStatefulSets(p, spec, members); err != nil {
		p.Failed[condition] = err
		return
	}
	e.planMembershipStep(p, members)
}

func (e managedEtcd) Connection() Connection {
	connection := Connection{
		Usable: !backup.WaitingForRecord(e.State),
		Prefix: e.Identity.KeyPrefix(e.Names().Cluster),
		// The relay is never removed, so that scaling down and hibernating do not cause a k0s rollout.
		Relayed: ptr.Deref(e.ControlPlane.Spec.Storage.Etcd.Replicas, e.SpecReplicas()) > 1 || e.K0s.Revision.Relayed(),
	}
	if record := e.Backup.Record; record != nil && record.Prefix != "" {
		connection.Prefix = record.Prefix
	}
	return connection
}

// ClientCertificate renews the certificate with every scheduled restart, which avoids a separate rollout for it.
func (e managedEtcd) ClientCertificate(p *plan.Plan, issuer pki.Issuer) (pki.Pair, error) {
	pair := e.K0s.Revision.EtcdClient()
	if !e.K0s.RestartAt.IsZero() {
		return pair, nil
	}
	ca, err := pki.ParseCA(p.Pairs[pki.EtcdCA])
	if err != nil {
		return pki.Pair{}, fmt.Errorf("parsing the etcd CA: %w", err)
	}
	renewal := pki.RenewalOf(pki.RenewalInput{Now: e.Now, CA: ca, Desired: pki.EtcdClient(), Current: pair})
	if renewal.Due() || e.RestartDue() {
		pair, err = issuer.Issue(ca, pki.EtcdClient())
	}
	p.TrackCertificate(pair)
	return pair, err
}

// planServerCertificates issues and renews the server and peer certificates. etcd reloads them without a restart.
func (e managedEtcd) planServerCertificates(p *plan.Plan, issuer pki.Issuer, ca pki.CA) error {
	data, event := map[string][]byte{}, plan.Event{}
	if e.Etcd.ServerSecret != nil {
		maps.Copy(data, e.Etcd.ServerSecret.Data)
	}
	for _, certificate := range desired.EtcdCertificates(e.Names()) {
		pair := pki.Pair{Cert: data[certificate.CertKey], Key: data[certificate.PrivateKeyKey]}
		renewal := pki.RenewalOf(pki.RenewalInput{Now: e.Now, CA: ca, Desired: certificate.Leaf, Current: pair})
		if renewal.Due() {
			issued, err := issuer.Issue(ca, certificate.Leaf)
			if err != nil {
				return err
			}
			pair, event = issued, plan.RenewalEvent(e.Names().EtcdServer(), renewal)
		}
		data[certificate.CertKey], data[certificate.PrivateKeyKey] = pair.Cert, pair.Key
		p.TrackCertificate(pair)
	}
	p.AddWithEvent(condition, event, plan.Apply{Object: desired.EtcdServerSecret(e.Names(), ca, data)})
	return nil
}

// replicas returns the desired number of members.
func (e managedEtcd) replicas() int {
	switch explicit := e.ControlPlane.Spec.Storage.Etcd.Replicas; {
	case !e.Initialized(): // Start with one member, or with the members whose volumes were retained.
		return max(1, len(e.Probe.Etcd.Members))
	case explicit != nil:
		return int(*explicit)
	case e.RetainedEtcdSize() > 0:
		return e.RetainedEtcdSize()
	case e.SpecReplicas() > 1 && !e.ScaledToZero():
		return 3
	}
	return 1
}

// currentImage returns the oldest etcd image that is serving the cluster's data, or "" before initialization.
func (e managedEtcd) currentImage() string {
	oldest := ""
	for _, m := range e.Etcd.Members {
		if m.StatefulSet == nil || !e.Initialized() {
			continue
		}
		if image, _ := desired.EtcdImages(m.StatefulSet); oldest == "" || etcd.MinorsAhead(oldest, image) < 0 {
			oldest = image
		}
	}
	return oldest
}

// forceRollout reports whether spec.rollout.after applies to etcd. The canary records the request, because RolloutDue
// becomes false as soon as k0s has its new revision.
func (e managedEtcd) forceRollout() bool {
	recorded := e.Etcd.Canary != nil && stored.Rollout.Get(e.Etcd.Canary).Forced ||
		e.AnyMember(func(m *state.Member) bool { return m.Enabled() && stored.Rollout.Get(m.StatefulSet).Forced })
	return e.RolloutDue() || (recorded || e.partiallyForced()) && !e.ControlPlane.Spec.Rollout.After.IsZero()
}

// partiallyForced reports whether members with the same settings have different pod templates. A forced rollout has
// then reached only some of them.
func (e managedEtcd) partiallyForced() bool {
	members := e.MembersWhere((*state.Member).Enabled)
	return slices.ContainsFunc(members, func(m *state.Member) bool {
		own, first := stored.Rollout.Get(m.StatefulSet), stored.Rollout.Get(members[0].StatefulSet)
		return own.InputsHash == first.InputsHash && !bytes.Equal(own.Template, first.Template)
	})
}
