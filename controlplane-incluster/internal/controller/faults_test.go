// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/faults"
)

// The API server of these tests is the fake one, which is enough for the order of reads and writes, and fast: some
// hundred runs are made.

// TestFaults brings a control plane up with every single fault that can happen on the way. It always ends as if nothing
// had happened, and no pair is ever made twice.
func TestFaults(t *testing.T) {
	t.Parallel()
	faults.Run(t, (&play{}).scenario())
}

// TestFaultsOfDeletion does the same for the end of its life.
func TestFaultsOfDeletion(t *testing.T) {
	t.Parallel()
	faults.Run(t, (&play{user: deleteWhenUp}).scenario())
}

// play is the outside world of all runs of a scenario.
type play struct {
	// wants changes the control plane that is asked for. Optional.
	wants func(*controlplanev1.K0smotronControlPlane)
	// user is what somebody does between two passes. Optional.
	user func(ctx context.Context, world faults.Environment) error
	// begins tells when faults begin to happen. Optional: at once.
	begins func(*controlplanev1.K0smotronControlPlane) bool
	// moves tells that there is another management cluster. It takes the place of the workload cluster, which is played anyway.
	moves bool
	// snapshots are there from the beginning, and record is what they hold besides data.
	snapshots map[string]int
	record    *snapshots.Record

	pairs map[string]string
	data  ledger
	// lost tells that the user has lost the data.
	lost bool
}

func (p *play) scenario() faults.Scenario {
	scenario := faults.Scenario{
		NewEnvironment: p.newWorld,
		Start:          p.start,
		Advance:        p.advance,
		Normalize:      normalise,
		Kinds: []client.ObjectList{
			&controlplanev1.K0smotronControlPlaneList{},
			&corev1.SecretList{},
			&corev1.ServiceList{},
			&appsv1.DeploymentList{},
			&appsv1.StatefulSetList{},
			&policyv1.PodDisruptionBudgetList{},
			&corev1.PersistentVolumeClaimList{},
		},
	}
	if p.moves {
		scenario.WorkloadKinds = scenario.Kinds
	}
	if p.begins != nil || p.record != nil { // Each run takes its time, and the other scenarios have all faults.
		scenario.Only = regexp.MustCompile(`^(FailWrite|KillBefore|KillAfter)/|^StaleRead/.* get Cluster `)
	}
	return scenario
}

func (p *play) newWorld(tb testing.TB) faults.Environment {
	tb.Helper()
	namespace := theControlPlane.Namespace
	cluster := testenv.Cluster(namespace)
	cluster.UID = "cluster"
	controlPlane := newControlPlane(namespace, cluster.Name)
	controlPlane.UID = "control-plane"
	if p.wants != nil {
		p.wants(controlPlane)
	}
	testenv.OwnedBy(controlPlane, cluster, clusterv1.GroupVersion.WithKind("Cluster"))
	world := faults.Environment{Management: newManagement(tb, cluster, controlPlane), Namespace: namespace}
	p.pairs, p.data, p.lost = map[string]string{}, newLedger(), false
	if p.moves {
		names := desired.Names{Namespace: namespace, Cluster: cluster.Name}
		world.Workload = newManagement(tb, newClaim(names, names.EtcdClaim(0)))
		p.data.volumes["there/"+names.EtcdClaim(0)] = 0
	}
	for name, has := range p.snapshots {
		p.data.snapshots[name], p.data.acknowledged = has, has
	}
	if p.record != nil {
		for purpose, pair := range p.record.Pairs {
			p.pairs[purpose.SecretName(cluster.Name)] = string(pair.Cert)
		}
	}
	if p.begins != nil {
		p.bringUp(tb, world)
	}
	return world
}

// newManagement is the API server of a management cluster. It knows few kinds: the fake client goes through all of them at every write.
func newManagement(tb testing.TB, begins ...client.Object) client.WithWatch {
	tb.Helper()
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{
		corev1.AddToScheme, appsv1.AddToScheme, batchv1.AddToScheme, policyv1.AddToScheme, clusterv1.AddToScheme,
		controlplanev1.AddToScheme,
	} {
		require.NoError(tb, add(scheme))
	}
	played := []client.Object{
		&controlplanev1.K0smotronControlPlane{}, &appsv1.Deployment{}, &appsv1.StatefulSet{},
		&batchv1.Job{}, &corev1.Service{}, &corev1.Pod{},
	}
	return faults.CacheReads(
		fake.NewClientBuilder().WithScheme(scheme).WithObjects(begins...).WithStatusSubresource(played...).Build())
}

// bringUp plays without faults until they begin.
func (p *play) bringUp(tb testing.TB, world faults.Environment) {
	tb.Helper()
	pass := p.start(tb, faults.Clients{
		Namespace: world.Namespace, Management: world.Management, ManagementLive: world.Management,
		Workload: world.Workload, WorkloadLive: world.Workload,
	})
	controlPlane := &controlplanev1.K0smotronControlPlane{}
	for range 30 {
		require.NoError(tb, pass(tb.Context()))
		require.NoError(tb, p.others(tb.Context(), world))
		var err error
		controlPlane, err = controlPlaneIn(tb.Context(), sitesOf(world)[0])
		require.NoError(tb, err)
		if p.begins(controlPlane) {
			return
		}
		require.NoError(tb, p.user(tb.Context(), world))
	}
	require.Failf(tb, "the faults never begin", "%v", controlPlane.Status.Conditions)
}

func isUp(controlPlane *controlplanev1.K0smotronControlPlane) bool {
	return conditions.IsTrue(controlPlane, controlplanev1.ConfigurationAppliedCondition)
}

// start makes a manager with nothing but its clients in each management cluster: a power cut ends both.
func (p *play) start(_ testing.TB, clients faults.Clients) faults.Reconcile {
	here := p.manager("here", clients.Management, clients.ManagementLive)
	if !p.moves {
		return here
	}
	there := p.manager("there", clients.Workload, clients.WorkloadLive)
	return func(ctx context.Context) error { return errors.Join(here(ctx), there(ctx)) }
}

func (p *play) manager(site string, management client.Client, live client.Reader) faults.Reconcile {
	cluster := &fakeClusters{}
	cluster.up()
	reconciler := newReconciler(management, testenv.Clock(), cluster)
	reconciler.Live, reconciler.Members = live, &fakeMembers{hosted: cluster, record: p.record}
	return func(ctx context.Context) error {
		cluster.answer.Etcd.Members = p.data.members[site]
		_, err := reconciler.Reconcile(ctx, ctrl.Request{NamespacedName: theControlPlane})
		return err
	}
}

// advance is a turn of everybody else.
func (p *play) advance(ctx context.Context, world faults.Environment) error {
	if err := p.others(ctx, world); err != nil || p.user == nil {
		return err
	}
	return p.user(ctx, world)
}

// others are all but people.
func (p *play) others(ctx context.Context, world faults.Environment) error {
	for _, at := range sitesOf(world) {
		if err := p.checkPairs(ctx, at); err != nil {
			return err
		}
		if err := p.data.run(ctx, at); err != nil {
			return err
		}
	}
	return p.data.write(ctx, sitesOf(world))
}

// checkPairs remembers every pair that was ever seen: a cluster must never have a second one.
func (p *play) checkPairs(ctx context.Context, at site) error {
	for _, purpose := range pki.Purposes() {
		secret, name := &corev1.Secret{}, purpose.SecretName(testenv.ClusterName)
		if err := at.Get(ctx, client.ObjectKey{Namespace: theControlPlane.Namespace, Name: name}, secret); err != nil {
			continue
		}
		known, seen := p.pairs[name]
		if seen && known != string(secret.Data[pki.CertKey]) {
			return fmt.Errorf("pair %s was made a second time", purpose)
		}
		p.pairs[name] = string(secret.Data[pki.CertKey])
	}
	return nil
}

func deleteWhenUp(ctx context.Context, world faults.Environment) error {
	controlPlane, err := controlPlaneIn(ctx, sitesOf(world)[0])
	if err == nil && isUp(controlPlane) && controlPlane.DeletionTimestamp.IsZero() {
		return world.Management.Delete(ctx, controlPlane)
	}
	return client.IgnoreNotFound(err)
}

// normalise takes out what is drawn by lot: keys, certificates, and what is computed from them.
func normalise(object *unstructured.Unstructured) {
	if object.GetKind() == "Secret" {
		data, _, _ := unstructured.NestedMap(object.Object, "data")
		for key := range data {
			data[key] = "<drawn>"
		}
		_ = unstructured.SetNestedMap(object.Object, data, "data")
	}
	object.Object = undrawn(object.Object).(map[string]any)
}

// revisionName is a name that is computed from drawn content.
var revisionName = regexp.MustCompile(`-k0s-[0-9a-f]{10}$`)

// undrawn is a value without what is computed from keys.
func undrawn(value any) any {
	switch v := value.(type) {
	case string:
		return revisionName.ReplaceAllString(v, "-k0s-<drawn>")
	case []any:
		for i := range v {
			v[i] = undrawn(v[i])
		}
	case map[string]any:
		for key, field := range v {
			v[key] = undrawn(field)
			switch key {
			case contract.InputsHashAnnotation, contract.IdentityAnnotation, contract.AppliedConfigAnnotation:
				v[key] = "<drawn>"
			}
		}
	}
	return value
}
