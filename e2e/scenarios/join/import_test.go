// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package join

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/image"
	"github.com/k0smotron/k0smotron/e2e/lab/images"
	"github.com/k0smotron/k0smotron/e2e/lab/workerimages"
)

const (
	importGuide = "hosted/import.md"
	// commonConfig is part of the k0s configuration before and after the import. The chart is never installed.
	commonConfig = `api: {extraArgs: {encryption-provider-config: /etc/keys/encryption.yaml}}, telemetry: {enabled: false},
  extensions: {helm: {charts: [{name: kept, chartname: "oci://127.0.0.1:1/kept", version: "1.0.0", namespace: default}]}}`
	sourceConfig = `{apiVersion: k0s.k0sproject.io/v1beta1, kind: ClusterConfig, spec: {` + commonConfig + `,
  network: {provider: custom}, workerProfiles: [{name: default, values: {
    failCgroupV1: false, evictionHard: {memory.available: 100Mi}, imageGCHighThresholdPercent: 100}}]}}`
	// fingerprint prints the state that an import must not change.
	fingerprint = `$kubectl get secret/kept pod/hello -o jsonpath='{..uid} {..data} {..containerID} {..restartCount}'
		$kubectl -n kube-system get charts,deployments,daemonsets -o jsonpath='{..uid} {..deletionTimestamp}'`
)

// importer is a user whose host is the worker of a cluster that was installed by hand.
type importer struct {
	user

	controller      user
	address, before string
}

func TestImport(t *testing.T) {
	u := &importer{user: newUser(t, "imported")}
	u.controller = user{host: "imported-source"}
	if !framework.KeepClusters() {
		t.Cleanup(func() { u.run(t, "kubectl delete pvc/imported-import secret/imported-keys --ignore-not-found") })
	}
	u.address = u.controller.boot(t)
	u.boot(t)
	cluster := lab.Prepare(t, u.cluster)
	cluster.Step(t, "InstallSource", u.installSource)
	u.before = u.run(t, "cd "+u.controller.dataDir()+"; cp backup.tar.gz old.kubeconfig "+u.dir+"; cat fingerprint")
	cluster.Step(t, "Upload", u.upload)
	cluster.Step(t, "Incompatible", u.incompatible)
	cluster.Step(t, "SameAddress", u.sameAddress)
	cluster.Step(t, "NewAddress", u.newAddress)
}

func encryptionConfig(letter string) string {
	return `apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources: [{resources: [secrets], providers: [{aescbc: {keys: [{name: one, secret: ` + strings.Repeat(letter, 32) + `}]}}]}]`
}

func (u *importer) installSource(t *testing.T, _ framework.Cluster) {
	join := u.commands(t, tokenGuide, "Join the machine")
	download, _, _ := strings.Cut(join, "k0s install")
	u.controller.onHost(t, `mkdir -p /etc/keys; echo "$1" >/etc/keys/encryption.yaml`, encryptionConfig("a"))
	u.controller.onHost(t, `cd /root; touch join-token; echo "$1" >/etc/k0s/k0s.yaml`+"\n"+download+`
		k0s install controller --ignore-pre-flight-checks --disable-components=metrics-server,update-prober
		k0s start`, sourceConfig)
	u.controller.waitOnHost(t, "k0s kubectl get serviceaccount default")
	token, err := lab.Exec(t, u.controller.host, "k0s", "token", "create", "--expiry=1h")
	require.NoError(t, err)
	u.onHost(t, `cd /root; printf %s "$1" >join-token`+"\n"+join, token)
	u.controller.onHost(t, `cd /var/lib/k0s; kubectl="k0s kubectl"
		$kubectl create secret generic kept --from-literal=password=original
		$kubectl run hello --image="$1"
		$kubectl wait pod/hello --for=condition=Ready --timeout=10m
		$kubectl -n kube-system get chart k0s-addon-chart-kept
		k0s kubeconfig admin >old.kubeconfig
		(`+fingerprint+") >fingerprint\n"+u.commands(t, importGuide, "Back up and stop the source"), workerimages.Hello)
}

// upload replaces the guide's image with one that contains this computer's programs.
func (u *importer) upload(t *testing.T, _ framework.Cluster) {
	tools := image.Image{Name: "lab.k0smotron.io/upload:v1", Env: []string{"PATH=/bin"}}
	for file := range strings.FieldsSeq(u.run(t, `ldd /bin/{sleep,sh,cat,wc} | grep -o '/[^ :]*' | sort -u`)) {
		source, err := filepath.EvalSymlinks(file)
		require.NoError(t, err)
		tools.Files = append(tools.Files, image.File{Path: file, Source: source, Mode: 0o755})
	}
	archive, err := images.Build(lab.Paths, tools)
	require.NoError(t, err)
	require.NoError(t, images.Import(t.Context(), lab.Paths, archive))
	u.follow(t, importGuide, "Describe the cluster")
	u.run(t, strings.ReplaceAll(u.commands(t, importGuide, "Prepare the import"), "busybox:1.37", tools.Name))
	u.follow(t, importGuide, "Upload the archive")
}

func (u *importer) create(t *testing.T, changes ...framework.Change) {
	u.run(t, strings.ReplaceAll(u.commands(t, importGuide, "Describe the cluster"), "192.0.2.10", u.address))
	u.write(t, "imported.yaml", offline(t, filepath.Join(u.dir, "imported.yaml"), append(changes, smallRequests())...))
	u.follow(t, importGuide, "Create the cluster")
}

// withKey stores an encryption key and returns the settings of the source.
func withKey(t *testing.T, letter string) framework.Change {
	lab.Apply(t, fmt.Sprintf("apiVersion: v1\nkind: Secret\nmetadata: {name: imported-keys, namespace: default}\n"+
		"stringData: {encryption.yaml: %q}", encryptionConfig(letter)))
	return framework.Patch("K0smotronControlPlane",
		`{spec: {mounts: [{path: /etc/keys, secret: {secretName: imported-keys}}], k0sConfig: {spec: {`+commonConfig+`}}}}`)
}

func (u *importer) incompatible(t *testing.T, cluster framework.Cluster) {
	blocked := framework.Condition{
		Kind:   "K0smotronControlPlane",
		Name:   u.cluster,
		Type:   "ConfigurationApplied",
		Status: "False",
	}
	u.run(t, "cd "+u.controller.dataDir()+"/pki/etcd; kubectl create secret tls imported-ca --cert=ca.crt --key=ca.key")
	u.create(t, framework.Patch("Cluster", `{spec: {clusterNetwork: {services: {cidrBlocks: [10.128.0.0/16]}}}}`))
	otherCA := blocked
	otherCA.Type = "CertificatesAvailable"
	cluster.WaitForMessage(t, otherCA, "differs from that in the snapshot", timeout)
	u.run(t, "kubectl delete secret imported-ca")
	for _, text := range []string{`the source used "10.96.0.0/12"`, "aescbc:one", `Helm charts ["kept"]`} {
		cluster.WaitForMessage(t, blocked, text, timeout)
	}
	u.run(t, `kubectl get k0smotroncontrolplane imported -o jsonpath='{..conditions[?(@.type=="Available")].message}'`)
	u.create(t, withKey(t, "b"))
	cluster.WaitForMessage(t, blocked, "data: the encryption keys", timeout)
	assert.Empty(t, u.run(t, "sleep 10; kubectl get deployment imported-controlplane --ignore-not-found"))
}

// sameAddress turns the old controller into a load balancer for the hosted control plane.
func (u *importer) sameAddress(t *testing.T, _ framework.Cluster) {
	u.create(t, withKey(t, "a"))
	u.controller.onHost(t, `printf 'listen k0s\n bind :6443,:8132\n maxconn 200\n server hosted %s\n' "$1" \
		>/etc/haproxy/haproxy.cfg; systemctl restart haproxy`, u.serviceAddress(t))
	u.follow(t, importGuide, "Verify the cluster")
	u.verify(t, "old.kubeconfig")
}

func (u *importer) newAddress(t *testing.T, cluster framework.Cluster) {
	cluster.Delete(t)
	u.controller.onHost(t, "systemctl stop haproxy", "")
	u.create(t, withKey(t, "a"), framework.Patch("K0smotronControlPlane", `{spec: {externalAddress: null}}`))
	u.follow(t, importGuide, "Verify the cluster")
	reconnect := u.commands(t, importGuide, "Reconnect workers to a new address")
	u.onHost(t, strings.ReplaceAll(reconnect, "192.0.2.20", u.serviceAddress(t)), "")
	u.run(t, "kubectl --kubeconfig imported.kubeconfig -n kube-system rollout restart daemonset/kube-proxy")
	u.verify(t, "imported.kubeconfig")
}

func (u *importer) serviceAddress(t *testing.T) string {
	return u.run(t, "kubectl get service imported-api -o jsonpath='{.status.loadBalancer.ingress[0].ip}'")
}

// verify starts a pod first, because the status in the archive would also report a disconnected worker as Ready.
func (u *importer) verify(t *testing.T, kubeconfig string) {
	prefix := "kubectl='kubectl --kubeconfig " + kubeconfig + "'\n"
	u.run(t, prefix+`$kubectl run new --image=`+workerimages.Hello+`
		$kubectl wait pod/new --for=condition=Ready --timeout=10m
		until $kubectl logs hello --tail=1 2>/dev/null; do sleep 5; done
		$kubectl delete pod new --now`)
	u.run(t, "install -D "+u.controller.dataDir()+"/pki/ca.crt "+u.dataDir()+"/pki/ca.crt")
	u.waitOnHost(t, "curl --silent --max-time 5 --cacert /var/lib/k0s/pki/ca.crt -o /dev/null https://10.96.0.1")
	assert.Equal(t, u.before, u.run(t, prefix+fingerprint))
}
