// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/etcds"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestOrigin_Format(t *testing.T) {
	t.Parallel()
	testenv.GoldenRecord(t, originFormat(), origin{Snapshot: "zoo/tiger/1.db"})
}

// slowKV times out on the first deletion.
type slowKV struct {
	clientv3.KV

	calls int
}

func (s *slowKV) Delete(
	ctx context.Context,
	key string,
	options ...clientv3.OpOption,
) (*clientv3.DeleteResponse, error) {
	if s.calls++; s.calls == 1 {
		return nil, rpctypes.ErrTimeout
	}
	return s.KV.Delete(ctx, key, options...)
}

func TestInventory_ListsObjectsThatRemainReadableWhenHidden(t *testing.T) {
	t.Parallel()
	client, ctx := etcds.StartSingle(t, 32<<20).Client, t.Context()
	for _, key := range []string{"secrets/b", "secrets/a", "secrets/deleted", "a.io/secrets/c", crdDir + "secrets.a.io", "minions/d"} {
		_, err := client.Put(ctx, "/tiger/"+key, "value")
		require.NoError(t, err)
	}
	_, err := client.Delete(ctx, "/tiger/secrets/deleted")
	require.NoError(t, err)
	stream, err := client.SnapshotWithVersion(ctx)
	require.NoError(t, err)
	content, err := io.ReadAll(stream.Snapshot)
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "db")
	require.NoError(t, os.WriteFile(file, content, modeFile))

	stored, err := readInventory(file, "/tiger")
	require.NoError(t, err)
	for kind, want := range map[string][]string{
		"secrets": {"secrets/a", "secrets/b"}, "secrets.a.io": {"a.io/secrets/c"}, "nodes": {"minions/d"}, "pods": {},
	} {
		assert.Equal(t, want, stored.keysOf(schema.ParseGroupResource(kind)))
	}
	require.ErrorContains(t, checkIsCopy(ctx, client), "not the restored copy")
	require.NoError(t, hideCachedObjects(ctx, &slowKV{KV: client}, "/tiger"))
	for revision, want := range map[int64]int{0: 0, stored.revision: 2} {
		found, err := client.Get(ctx, "/tiger/secrets/", clientv3.WithPrefix(), clientv3.WithRev(revision))
		require.NoError(t, err)
		assert.Len(t, found.Kvs, want)
	}
}

func TestReadKind_LimitsPagesAndDetectsMissingObjects(t *testing.T) {
	t.Parallel()
	var queries []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		queries = append(queries, r.URL.RawQuery)
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, `{"apiVersion": "meta.k8s.io/v1", "kind": "PartialObjectMetadataList",
			"metadata": {"continue": %q}, "items": [{}]}`, []string{"next", ""}[len(queries)-1])
	}))
	defer server.Close()
	v := Verifier{stored: inventory{
		revision: 7, keys: []string{"secrets/a", "secrets/b", "secrets/c"}, sizes: map[string]int{"secrets/a": 2 * pageBytes},
	}}
	err := v.readKind(t.Context(), metadata.NewForConfigOrDie(&rest.Config{Host: server.URL}),
		schema.GroupVersionResource{Version: "v1", Resource: "secrets"})
	require.ErrorContains(t, err, "1 stored objects were not returned")
	assert.Equal(t, []string{"limit=1&resourceVersion=7&resourceVersionMatch=Exact", "continue=next&limit=2000"}, queries)
}

func TestConfigureAPIServer_OverridesUserFlags(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "k0s.yaml")
	require.NoError(t, os.WriteFile(file, []byte("spec: {api: {port: 6443, rawArgs: [--watch-cache=true]}}"), modeFile))
	require.NoError(t, configureAPIServer(file))
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	assert.Regexp(t, `(?s)watch-cache: "false".*port: 6443.*--watch-cache=true.*--watch-cache=false`, string(text))
}
