// SPDX-License-Identifier: Apache-2.0

package filesource_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/bootstrap/internal/controller/filesource"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

func objects() []client.Object {
	return []client.Object{
		&corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "credentials"},
			Data:       map[string][]byte{"password": []byte("s3cret\xff"), "user": []byte("me")},
		},
		&corev1.ConfigMap{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "settings"},
			Data:       map[string]string{"text": "a"},
			BinaryData: map[string][]byte{"binary": {0, 1}},
		},
		&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "empty"}},
		&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "other", Name: "elsewhere"}},
	}
}

func fromSecret(name, key string) bootstrapv1.FileSource {
	return bootstrapv1.FileSource{SecretRef: bootstrapv1.KeyReference{Name: name, Key: key}}
}

func fromConfigMap(name, key string) bootstrapv1.FileSource {
	return bootstrapv1.FileSource{ConfigMapRef: bootstrapv1.KeyReference{Name: name, Key: key}}
}

func TestResolve_ReadsAndDecodesFiles(t *testing.T) {
	t.Parallel()
	reads := 0
	live := fake.NewClientBuilder().WithObjects(objects()...).WithInterceptorFuncs(interceptor.Funcs{
		Get: func(
			ctx context.Context, c client.WithWatch, key client.ObjectKey, obj client.Object, opts ...client.GetOption,
		) error {
			reads++
			return c.Get(ctx, key, obj, opts...)
		},
	}).Build()

	got, err := filesource.Resolve(t.Context(), live, "default", withFiles(
		bootstrapv1.File{Path: "/inline", Content: new("x")},
		bootstrapv1.File{Path: "/empty", Content: new("")},
		bootstrapv1.File{Path: "/secret", ContentFrom: fromSecret("credentials", "password")},
		bootstrapv1.File{Path: "/secret-again", ContentFrom: fromSecret("credentials", "user"), Permissions: "0644"},
		bootstrapv1.File{Path: "/text", ContentFrom: fromConfigMap("settings", "text")},
		bootstrapv1.File{Path: "/binary", ContentFrom: fromConfigMap("settings", "binary"), Permissions: "400"},
		bootstrapv1.File{Path: "/owned", Content: new("x"), Owner: "a:b", Append: new(true)},
		bootstrapv1.File{Path: "/base64", Content: new("aGF\nsbG8="), Encoding: "base64"},
		bootstrapv1.File{Path: "/gzip", Content: new("H4sIAAAAAAAAA8tIzMnJBwDRMXK5BQAAAA=="), Encoding: "gzip+base64"},
	))
	require.NoError(t, err)
	assert.Equal(t, []bootstrapdata.File{
		{Path: "/inline", Content: []byte("x"), Permissions: "0644"},
		{Path: "/empty", Content: []byte(""), Permissions: "0644"},
		{Path: "/secret", Content: []byte("s3cret\xff"), Permissions: "0600"},
		{Path: "/secret-again", Content: []byte("me"), Permissions: "0644"},
		{Path: "/text", Content: []byte("a"), Permissions: "0644"},
		{Path: "/binary", Content: []byte{0, 1}, Permissions: "400"},
		{Path: "/owned", Content: []byte("x"), Permissions: "0644", Owner: "a:b", Append: true},
		{Path: "/base64", Content: []byte("hallo"), Permissions: "0644"},
		{Path: "/gzip", Content: []byte("hallo"), Permissions: "0644"},
	}, got.Files)
	assert.Equal(t, 2, reads, "each source must be read once")
}

func TestResolve_ReportsMissingSource(t *testing.T) {
	t.Parallel()
	live := fake.NewClientBuilder().WithObjects(objects()...).Build()
	for name, test := range map[string]struct {
		from    bootstrapv1.FileSource
		message string
	}{
		"NoSecret": {
			fromSecret("nope", "key"),
			"spec.files[/f].contentFrom: Secret nope does not exist; create it in namespace default",
		},
		"OtherNamespace": {
			fromSecret("elsewhere", "key"),
			"spec.files[/f].contentFrom: Secret elsewhere does not exist; create it in namespace default",
		},
		"NoConfigMap": {
			fromConfigMap("nope", "key"),
			"spec.files[/f].contentFrom: ConfigMap nope does not exist; create it in namespace default",
		},
		"NoKey": {
			fromSecret("credentials", "token"),
			`spec.files[/f].contentFrom: Secret credentials has no key "token"; add the key or reference another one`,
		},
		"NoData": {
			fromConfigMap("empty", "x"),
			`spec.files[/f].contentFrom: ConfigMap empty has no key "x"; add the key or reference another one`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := filesource.Resolve(
				t.Context(),
				live,
				"default",
				withFiles(bootstrapv1.File{Path: "/f", ContentFrom: test.from}),
			)
			var wait *conditions.WaitError
			require.ErrorAs(t, err, &wait)
			assert.Equal(t, bootstrapv1.FileSourceMissingReason, wait.Reason)
			assert.Equal(t, test.message, wait.Message)
			assert.NotZero(t, wait.After, "unlabeled sources must be polled")
		})
	}
}

func TestResolve_ReturnsReadErrors(t *testing.T) {
	t.Parallel()
	broken := errors.New("broken")
	live := fake.NewClientBuilder().WithInterceptorFuncs(interceptor.Funcs{
		Get: func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
			return broken
		},
	}).Build()
	for _, from := range []bootstrapv1.FileSource{fromSecret("a", "b"), fromConfigMap("a", "b")} {
		_, err := filesource.Resolve(t.Context(), live, "default", withFiles(bootstrapv1.File{Path: "/f", ContentFrom: from}))
		require.ErrorIs(t, err, broken)
	}
}

func TestResolve_ReadsPasswordsCABundleAndUserData(t *testing.T) {
	t.Parallel()
	live := fake.NewClientBuilder().WithObjects(objects()...).Build()
	spec := bootstrapv1.InstallSpec{SystemSpec: bootstrapv1.SystemSpec{
		Users: []bootstrapv1.User{
			{Name: "a", PasswdFrom: bootstrapv1.PasswdSource{Secret: fromSecret("credentials", "user").SecretRef}},
			{Name: "b", Passwd: "hash"},
		},
		CABundle:    bootstrapv1.CABundle{ContentFrom: fromConfigMap("settings", "text")},
		Provisioner: bootstrapv1.Provisioner{CustomUserDataRef: fromConfigMap("settings", "binary")},
	}}
	got, err := filesource.Resolve(t.Context(), live, "default", spec)
	require.NoError(t, err)
	assert.Equal(t, []string{"me", "hash"}, []string{got.Users[0].Passwd, got.Users[1].Passwd})
	assert.Empty(t, spec.Users[0].Passwd, "the spec must not be modified")
	assert.Equal(t, "a", string(got.CABundle))
	assert.Equal(t, []byte{0, 1}, got.UserData)
	assert.Equal(t, []string{"credentials"}, filesource.Secrets(spec))
	assert.Equal(t, []string{"settings"}, filesource.ConfigMaps(spec))
}

func TestResolve_RejectsWrongEncoding(t *testing.T) {
	t.Parallel()
	live := fake.NewClientBuilder().Build()
	for _, encoding := range []string{"base64", "gzip", "gzip+base64"} {
		_, err := filesource.Resolve(t.Context(), live, "default",
			withFiles(bootstrapv1.File{Path: "/f", Content: new("!"), Encoding: encoding}))
		require.ErrorContains(t, err, "spec.files[/f]: the content is not encoded as "+encoding)
	}
}

func withFiles(files ...bootstrapv1.File) bootstrapv1.InstallSpec {
	return bootstrapv1.InstallSpec{Files: files}
}

func TestSourceNames_AreSortedAndUnique(t *testing.T) {
	t.Parallel()
	files := withFiles(
		bootstrapv1.File{Path: "/a", ContentFrom: fromSecret("s2", "k")},
		bootstrapv1.File{Path: "/b", ContentFrom: fromSecret("s1", "k")},
		bootstrapv1.File{Path: "/c", ContentFrom: fromSecret("s2", "k2")},
		bootstrapv1.File{Path: "/d", ContentFrom: fromConfigMap("c1", "k")},
		bootstrapv1.File{Path: "/e", Content: new("x")},
	)
	assert.Equal(t, []string{"s1", "s2"}, filesource.Secrets(files))
	assert.Equal(t, []string{"c1"}, filesource.ConfigMaps(files))
	assert.Empty(t, filesource.Secrets(withFiles()))
}
