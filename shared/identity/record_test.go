// SPDX-License-Identifier: Apache-2.0

package identity_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/record"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

var tiger = &metav1.ObjectMeta{Namespace: "zoo", Name: "tiger", UID: "1"}

func recordFor(namespace, name string, uid types.UID) identity.Record {
	result := identity.For(&metav1.ObjectMeta{Namespace: namespace, Name: name, UID: uid})
	result.Storage = "storage"
	return result
}

func TestRecord_Format(t *testing.T) {
	t.Parallel()
	sample := recordFor("zoo", "tiger", "1")
	sample.Keys, sample.Prefix, sample.Database = map[pki.Purpose]string{pki.KubernetesCA: "ab"}, "/lion", "cd"
	sample.Endpoint = identity.Endpoint{Host: "a", Port: 1, KonnectivityHost: "b", KonnectivityPort: 2, Source: "User"}
	sample.EncryptionKeys = []string{"key-1-66687aad"}
	testenv.GoldenRecord(t, identity.Format(), sample)
}

func TestClassify(t *testing.T) {
	t.Parallel()
	edited := recordFor("park", "tiger", "2")
	edited.Namespace = "zoo"
	for name, tc := range map[string]struct {
		record                  identity.Record
		class                   identity.Class
		onControlPlane, onChild string
	}{
		"NoRecord":          {class: identity.New},
		"SameObject":        {recordFor("zoo", "tiger", "1"), identity.Same, "", ""},
		"OtherUID":          {recordFor("zoo", "tiger", "2"), identity.Restored, "", ""},
		"OtherNamespace":    {recordFor("park", "tiger", "2"), identity.Copied, "Cluster park/tiger", "Cluster park/tiger"},
		"OtherName":         {recordFor("zoo", "lion", "2"), identity.New, "", identity.UnknownOriginal},
		"ReplacedNamespace": {edited, identity.New, "", identity.UnknownOriginal},
	} {
		assert.Equal(t, tc.class, tc.record.Classify(tiger), name)
		assert.Equal(t, tc.onControlPlane, identity.CopyOf(tiger, tc.record), name)
		assert.Equal(t, tc.onChild, identity.CopyOf(tiger, identity.Record{}, identity.For(tiger), tc.record), name)
	}
}

func TestCheck(t *testing.T) {
	t.Parallel()
	own, newer := recordFor("zoo", "tiger", "1").String(), `{"v":2}`
	for name, tc := range map[string]struct {
		annotated, stored string
		want              error
	}{
		"NoRecords":               {},
		"Readable":                {own, own, nil},
		"NewerAnnotation":         {newer, own, record.ErrNewer},
		"NewerSecret":             {own, newer, record.ErrNewer},
		"MalformedAnnotation":     {"{", own, record.ErrUnreadable},
		"RepairableSecret":        {own, "{", nil},
		"UninitializedAnnotation": {identity.For(tiger).String(), "{", record.ErrUnreadable},
		"CopiedAnnotation":        {recordFor("park", "tiger", "2").String(), "{", record.ErrUnreadable},
	} {
		controlPlane := &metav1.ObjectMeta{Annotations: map[string]string{"k0smotron.io/identity": tc.annotated}}
		secret := &corev1.Secret{Data: map[string][]byte{"identity.json": []byte(tc.stored)}}
		assert.ErrorIs(t, identity.Check(tiger, controlPlane, secret), tc.want, name)
	}
}
