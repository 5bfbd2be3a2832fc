// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/record"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestRevision_RoundTripsThroughSecret(t *testing.T) {
	t.Parallel()
	in := readInput(t, "etcd-loadbalancer")
	revision, _ := in.revision(t)
	secret, err := revision.Secret(in.names())
	require.NoError(t, err)
	assert.True(t, *secret.Immutable)
	read, err := desired.ReadRevision(secret)
	require.NoError(t, err)
	again, err := read.Secret(in.names())
	require.NoError(t, err)
	assert.Empty(t, cmp.Diff(secret, again))
	for _, purpose := range pki.Purposes() {
		assert.Equal(t, string(purpose)+" key", string(read.Pair(purpose).Key))
	}
	assert.Equal(t, "client key", string(read.EtcdClient().Key))

	deployment, err := desired.Deployment(in.names(), 3, secret)
	require.NoError(t, err)
	assert.Equal(t, secret.Name, desired.RevisionName(deployment.Spec.Template.Spec))
	for _, volume := range deployment.Spec.Template.Spec.Volumes {
		if volume.Secret != nil {
			for _, item := range volume.Secret.Items {
				assert.NotEqual(t, "etcd-ca.key", item.Key, "the etcd CA key must not be mounted")
			}
		}
	}
}

func TestRevision_NameDependsOnContent(t *testing.T) {
	t.Parallel()
	in := readInput(t, "etcd-loadbalancer")
	name := func(revision *desired.Revision) string {
		secret, err := revision.Secret(in.names())
		require.NoError(t, err)
		return secret.Name
	}
	revision, _ := in.revision(t)
	same, _ := in.revision(t)
	assert.Equal(t, name(revision), name(same))
	assert.NotEqual(t, name(revision), name(revision.Renewed(revision.EtcdClient(), testenv.Now.Add(time.Hour))))
	in.ControlPlane.Spec.K0sConfig.Raw = []byte(
		`{"spec":{"api":{"extraArgs":{"audit-log-path":"-"}},"network":{"provider":"custom"}}}`,
	)
	clusterWide, _ := in.revision(t)
	assert.Equal(t, name(revision), name(clusterWide), "cluster-wide values must not change the revision")
	in.ControlPlane.Spec.ControlPlaneFlags = nil
	other, _ := in.revision(t)
	assert.NotEqual(t, name(revision), name(other))
}

func TestInputsHash_CoversPodSettings(t *testing.T) {
	t.Parallel()
	hash := func(change func(*desired.K0s)) string {
		k0s := readInput(t, "kine-clusterip").k0s(t)
		change(&k0s)
		inputs, err := k0s.InputsHash()
		require.NoError(t, err)
		return inputs
	}
	before := hash(func(*desired.K0s) {})
	for name, change := range map[string]func(*desired.K0s){
		"Flags":      func(k *desired.K0s) { k.Settings.ControlPlaneFlags = []string{"--debug"} },
		"Image":      func(k *desired.K0s) { k.Release.Image = "mirror/k0s:v1.36.3-k0s.2" },
		"Resources":  func(k *desired.K0s) { k.Settings.Resources = corev1.ResourceRequirements{} },
		"Endpoint":   func(k *desired.K0s) { k.Endpoint.Host = "a.example.org" },
		"DataSource": func(k *desired.K0s) { k.DataSource = "other" },
		"Config":     func(k *desired.K0s) { k.Settings.K0sConfig.Raw = []byte(`{"spec":{}}`) },
		"CA":         func(k *desired.K0s) { k.Pairs[pki.KubernetesCA] = pki.Pair{} },
	} {
		assert.NotEqual(t, before, hash(change), name)
	}
	assert.Equal(t, before, hash(func(k *desired.K0s) { k.Settings.Service.Annotations = map[string]string{"a": "b"} }))
}

func TestRevision_LeafValidity(t *testing.T) {
	t.Parallel()
	for config, want := range map[string]time.Duration{
		"":                         pki.LeafValidity,
		"spec: {api: {port: 443}}": pki.LeafValidity,
		"spec: {api: {ca: {certificatesExpireAfter: 720h}}}":   720 * time.Hour,
		"spec: {api: {ca: {certificatesExpireAfter: 17520h}}}": pki.LeafValidity,
		"spec: {api: {ca: {certificatesExpireAfter: 0s}}}":     pki.LeafValidity,
		"spec: {api: {ca: {certificatesExpireAfter: soon}}}":   pki.LeafValidity,
		"spec: [": pki.LeafValidity,
	} {
		revision := &desired.Revision{Files: map[string][]byte{"k0s.yaml": []byte(config)}}
		assert.Equal(t, want, revision.LeafValidity(), config)
	}
}

func TestRecordedIdentity(t *testing.T) {
	t.Parallel()
	tiger, lion := &metav1.ObjectMeta{Name: "tiger"}, &metav1.ObjectMeta{Name: "lion"}
	recorded := desired.Identity{
		Cluster: identity.For(tiger).Cluster, Storage: "uid",
		Keys: map[pki.Purpose]string{pki.KubernetesCA: "a"}, Endpoint: desired.Endpoint{Host: "h", Port: 1},
	}
	in := readInput(t, "etcd-loadbalancer")
	secret := desired.IdentitySecret(in.names(), recorded, "uid")
	assert.Equal(t, "uid", string(secret.Data[desired.KeyStorage]))
	read, err := desired.RecordedIdentity(tiger, in.ControlPlane, secret)
	require.NoError(t, err)
	assert.Equal(t, recorded, read, "must fall back to the Secret without the annotation")
	in.ControlPlane.Annotations = map[string]string{"k0smotron.io/identity": recorded.String()}
	read, err = desired.RecordedIdentity(lion, in.ControlPlane, nil)
	require.NoError(t, err)
	assert.Zero(t, read, "must ignore an annotation copied from another cluster")
	in.ControlPlane.Annotations = map[string]string{"k0smotron.io/identity": "{"}
	_, err = desired.RecordedIdentity(tiger, in.ControlPlane, secret)
	require.Error(t, err)
	assert.NotContains(
		t,
		desired.IdentitySecret(in.names(), desired.Identity{}, "uid").Data,
		desired.KeyStorage,
		"an uninitialized cluster has no storage ID",
	)
}

func TestReadRevision_RejectsHugeQuantity(t *testing.T) {
	t.Parallel()
	secret, err := (&desired.Revision{Files: map[string][]byte{}}).Secret(tiger)
	require.NoError(t, err)
	secret.Data["revision.json"] = []byte(`{"v":1,"template":{"spec":{"overhead":{"cpu":"1e-99999"}}}}`)
	_, err = desired.ReadRevision(secret)
	require.ErrorIs(t, err, record.ErrUnreadable)
}
