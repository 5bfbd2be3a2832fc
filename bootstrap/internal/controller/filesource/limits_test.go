// SPDX-License-Identifier: Apache-2.0

package filesource_test

import (
	"bytes"
	"compress/gzip"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/controller/filesource"
)

func TestResolve_LimitsTotalContent(t *testing.T) {
	t.Parallel()
	compressed := func(size int) []byte {
		var out bytes.Buffer
		writer := gzip.NewWriter(&out)
		_, err := writer.Write(make([]byte, size))
		require.NoError(t, err)
		require.NoError(t, writer.Close())
		return out.Bytes()
	}
	c := fake.NewClientBuilder().WithObjects(&corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "files"},
		Data: map[string][]byte{
			"large": compressed(5 << 20),
			"small": compressed(1 << 20),
			"plain": make([]byte, 1<<19),
		},
	}).Build()
	resolve := func(key, encoding string, count int) error {
		files := slices.Repeat(
			[]bootstrapv1.File{{Path: "/a", Encoding: encoding, ContentFrom: fromSecret("files", key)}},
			count,
		)
		_, err := filesource.Resolve(t.Context(), c, "default", bootstrapv1.InstallSpec{Files: files})
		return err
	}
	require.NoError(t, resolve("plain", "", 8))
	for _, err := range []error{resolve("plain", "", 9), resolve("large", "gzip", 1), resolve("small", "gzip", 5)} {
		assert.ErrorContains(t, err, "spec.files[/a]")
		assert.ErrorContains(t, err, "exceeds 4 MiB")
	}
}
