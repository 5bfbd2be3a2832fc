// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package machines

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/util/rand"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/page"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
)

// identityScript identifies the keys and the data.
const identityScript = `kubectl get secrets "$cluster-ca" "$cluster-proxy" "$cluster-sa" -o 'jsonpath={.items[*].data}' | sha256sum
workload get secret canary -o 'jsonpath={.metadata.uid}{.data}'`

type restoreFixture struct {
	cluster framework.Cluster
	bucket  framework.Bucket
	// dir is the working directory of the scripts.
	dir, first string
	// creation is the time that the first controller needed.
	creation time.Duration
}

// run runs a script in which the command workload uses the kubeconfig from saveKubeconfig.
func (f *restoreFixture) run(t *testing.T, script string) (string, error) {
	output, err := command.Output(t.Context(), "env", "--chdir="+f.dir, "KUBECONFIG="+lab.Paths.Kubeconfig(),
		"PATH="+filepath.Dir(lab.Paths.Kubernetes("kubectl"))+":"+os.Getenv("PATH"), "cluster="+f.cluster.Name,
		"sh", "-ec", `workload() { kubectl --kubeconfig=workload "$@"; }; `+script)
	return strings.TrimSpace(output), err
}

func (f *restoreFixture) sh(t *testing.T, script string) string {
	t.Helper()
	output, err := f.run(t, script)
	require.NoError(t, err)
	return output
}

func (f *restoreFixture) eventually(t *testing.T, script string) (output string) {
	t.Helper()
	framework.Eventually(t, 4*time.Minute, func() (err error) {
		output, err = f.run(t, script)
		return err
	})
	return output
}

func (f *restoreFixture) saveKubeconfig(t *testing.T) {
	t.Helper()
	f.sh(t, `kubectl get secret "$cluster-kubeconfig" -o jsonpath={.data.value} | base64 -d > workload`)
}

func (f *restoreFixture) useBucket(t *testing.T, spec string) {
	t.Helper()
	f.cluster.PatchControlPlane(t, `{"spec":{"backup":{"bucket":`+spec+`}}}`)
}

// waitForResult waits until the only condition of a request is True or False, and returns its reason and message.
func waitForResult(t *testing.T, object string) (reason, message string) {
	t.Helper()
	start, last := time.Now(), ""
	for ; !strings.HasPrefix(last, "True") && !strings.HasPrefix(last, "False"); time.Sleep(2 * time.Second) {
		require.Less(t, time.Since(start), 10*time.Minute, last)
		if now := lab.Kubectl(
			t,
			"get",
			object,
			`-o=jsonpath={.status.conditions[*]['status','reason','message']}`,
		); now != last {
			last = now
			t.Logf("%s after %.0f s: %s", object, time.Since(start).Seconds(), now)
		}
	}
	parts := strings.SplitN(last+" ", " ", 3)
	return parts[1], parts[2]
}

func (f *restoreFixture) backUp(t *testing.T) string {
	t.Helper()
	name := f.cluster.Name + "-" + rand.String(5)
	lab.Apply(t, fmt.Sprintf(`apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0sBackup
metadata: {namespace: %s, name: %s}
spec: {clusterName: %s}`, framework.Namespace, name, f.cluster.Name))
	reason, message := waitForResult(t, "k0sbackup/"+name)
	require.Equal(t, "SnapshotVerified", reason, message)
	return lab.Kubectl(t, "get", "k0sbackup", name, "-o=jsonpath={.status.snapshot.name}")
}

// firstSnapshot returns a snapshot that contains the data of identityScript. The steps of one run share it.
func (f *restoreFixture) firstSnapshot(t *testing.T) string {
	t.Helper()
	if f.first == "" {
		f.sh(t, "workload get secret canary || workload create secret generic canary --from-literal=key=value")
		f.first = f.backUp(t)
	}
	return f.first
}

// restore runs the commands of the guide, requires the reason of the result, and returns its message.
func (f *restoreFixture) restore(t *testing.T, mode, snapshot, want string) string {
	t.Helper()
	guide := func(heading string) string {
		return page.Commands(t, filepath.Join(lab.Paths.Repo, "docs", "machines", "restore.md"), heading)
	}
	warnings := f.sh(t, "exec 2>&1; mode="+mode+" snapshot="+snapshot+"\n"+guide("Previewing the request"))
	t.Log(warnings)
	confirmation := regexp.MustCompile(`set spec.confirmation to (\S+)`).FindStringSubmatch(warnings)
	require.NotNil(t, confirmation)
	created := f.sh(t, "confirmation="+confirmation[1]+"\n"+guide("Confirming the request"))
	reason, message := waitForResult(t, strings.Fields(created)[0])
	require.Equal(t, want, reason, message)
	return message
}

// watchWorkloads returns a function that asserts that the keys, the data and the pod's process are unchanged, that logs
// work with the original kubeconfig, and that the new k0s leader has not recreated kube-proxy or CoreDNS.
func (f *restoreFixture) watchWorkloads(t *testing.T) func() {
	t.Helper()
	observe := func() []any {
		f.eventually(t, `workload get lease k0s-endpoint-reconciler -n kube-node-lease -o jsonpath={.spec.holderIdentity} |
			grep -v k0smotron-restore; workload logs hello | grep "hello from pod"`)
		process, err := lab.Exec(t, f.eventually(t, "workload get pod hello -o jsonpath={.spec.nodeName}"), "pidof", "hello")
		require.NoError(t, err)
		return []any{process, f.eventually(t, identityScript), f.cluster.SystemWorkloads(t)}
	}
	before := observe()
	return func() { assert.Equal(t, before, observe()) }
}

// watchNamespaces runs an informer until the test ends, and returns a function that waits for its content.
func (f *restoreFixture) watchNamespaces(t *testing.T) func(present, absent string) {
	t.Helper()
	config, err := clientcmd.BuildConfigFromFlags("", filepath.Join(f.dir, "workload"))
	require.NoError(t, err)
	informer := cache.NewSharedInformer(cache.NewListWatchFromClient(
		typedcorev1.NewForConfigOrDie(config).RESTClient(), "namespaces", "", fields.Everything()), &corev1.Namespace{}, 0)
	go informer.RunWithContext(t.Context())
	return func(present, absent string) {
		framework.Eventually(t, 3*time.Minute, func() error {
			if names := informer.GetStore().ListKeys(); !slices.Contains(names, present) || slices.Contains(names, absent) {
				return fmt.Errorf("the informer has the namespaces %v, want %s without %s", names, present, absent)
			}
			return nil
		})
	}
}

func (f *restoreFixture) readSnapshot(t *testing.T, name string) []byte {
	t.Helper()
	encrypted, err := os.ReadFile(filepath.Join(f.bucket.Dir, name+".age"))
	require.NoError(t, err)
	reader, err := age.Decrypt(bytes.NewReader(encrypted), f.bucket.Key)
	require.NoError(t, err)
	content, err := io.ReadAll(reader)
	require.NoError(t, err)
	return content
}

func encrypt(t *testing.T, key *age.X25519Identity, content []byte) []byte {
	t.Helper()
	encrypted := &bytes.Buffer{}
	writer, err := age.Encrypt(encrypted, key.Recipient())
	require.NoError(t, err)
	_, err = writer.Write(content)
	require.NoError(t, err)
	require.NoError(t, writer.Close())
	return encrypted.Bytes()
}
