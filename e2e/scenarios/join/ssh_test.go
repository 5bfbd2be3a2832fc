// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package join

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/images"
	"github.com/k0smotron/k0smotron/e2e/lab/machines"
)

const (
	sshGuide    = "providers/ssh.md"
	sshTemplate = "templates/cluster-template-ssh.yaml"
	sshProvider = "--namespace=k0smotron deployment/k0smotron-controller-manager-infrastructure"
	// isClean fails if the host has a key, data or a service of a cluster.
	isClean = `for unit in k0smotron-bootstrap k0smotron-etcd k0scontroller k0sworker; do
			if systemctl is-active $unit || systemctl is-enabled $unit; then exit 1; fi
		done
		test ! -e /var/lib/k0s/etcd/member -a ! -e /etc/k0s/etcd-members.sh -a ! -e /etc/k0s/join-token
		! grep -rlIs 'PRIVATE KEY' /etc/k0s* /var/lib/k0s* /run/k0s* /var/log/k0s* /tmp | grep .`
)

// sshUser has one host, which each step returns to the pool.
type sshUser struct {
	user

	address string
}

func TestSSH(t *testing.T) {
	if os.Getenv("UPSTREAM_COMPONENTS") == "" || os.Getenv("UPSTREAM_IMAGES") == "" {
		t.Skip("set UPSTREAM_COMPONENTS and UPSTREAM_IMAGES; see docs/scenarios.md")
	}
	u := &sshUser{user: newUser(t, "pooled")}
	u.address = u.boot(t)
	u.installServer(t)
	u.installProvider(t)
	_ = t.Run("DeletionDuringFailingBootstrap", u.failingBootstrap) && t.Run("OnMachines", u.onMachines) &&
		t.Run("HostedWithSudo", u.hosted) && t.Run("UnreachableHost", u.unreachable)
}

// installServer downloads the packages outside the host, which may have no access to a mirror.
func (u *sshUser) installServer(t *testing.T) {
	config, err := machines.ReadConfig(machines.ConfigFile(lab.Paths))
	require.NoError(t, err)
	u.run(t, `root=`+config.Machine.Rootfs+` shared=`+u.dataDir()+`/ssh
		mkdir -p lists/partial $shared/archives/partial
		apt="apt-get -qq -o Dir=$root -o Dir::State::status=$root/var/lib/dpkg/status -o Dir::State::lists=$PWD/lists
			-o Dir::Cache=$shared -o Debug::NoLocking=1 -o APT::Sandbox::User=root"
		$apt update
		$apt install --download-only --no-install-recommends openssh-server sudo
		ssh-keygen -q -t ed25519 -N '' -f id_ed25519
		cp id_ed25519.pub $shared`)
	u.onHost(t, `cd /var/lib/k0s
		if [ ! -d /srv/images ]; then
			DEBIAN_FRONTEND=noninteractive dpkg --force-unsafe-io,confnew --install ssh/archives/*.deb
			useradd --create-home ops
			echo 'ops ALL=(ALL) NOPASSWD:ALL' >/etc/sudoers.d/ops
			cp -R images /srv
		fi
		for home in /root /home/ops; do install -D -m 644 ssh/id_ed25519.pub $home/.ssh/authorized_keys; done
		rm -r ssh
		systemctl start ssh`, "")
}

// installProvider limits the provider to a namespace, because it would also update the Nodes of other scenarios.
func (u *sshUser) installProvider(t *testing.T) {
	require.NoError(t, images.Import(t.Context(), lab.Paths, filepath.Join(os.Getenv("UPSTREAM_IMAGES"), "manager.tar")))
	u.run(t, `cp "$KUBECONFIG" kubeconfig; ln -s `+filepath.Join(lab.Paths.Repo, "bootstrap"))
	u.kubeconfig = filepath.Join(u.dir, "kubeconfig")
	u.run(t, `sed 's/^\( *- \)--leader-elect$/\1--namespace=pooled/' \
		"$UPSTREAM_COMPONENTS/infrastructure-components.yaml" >provider.yaml`)
	lab.Apply(t, "apiVersion: v1\nkind: Namespace\nmetadata: {name: pooled}")
	if !framework.KeepClusters() {
		t.Cleanup(func() {
			u.run(t, `kubectl delete clusters --all --namespace=pooled; kubectl delete namespace pooled
				kubectl delete -f provider.yaml --ignore-not-found`)
		})
	}
	u.run(t, `kubectl config set-context --current --namespace=pooled
		kubectl apply --server-side -f provider.yaml >/dev/null
		kubectl rollout status `+sshProvider)
}

// create registers the host and creates a cluster. It restores the lab's images, which a reset deletes.
func (u *sshUser) create(t *testing.T, variables, commands string) {
	u.onHost(t, "cp -R /srv/images /var/lib/k0s", "")
	u.run(t, variables+"\nkubectl delete secret ssh-key --ignore-not-found\n"+
		strings.ReplaceAll(u.commands(t, sshGuide, "Register the hosts"), "192.0.2.11", u.address)+commands)
}

// createFailingController returns when the provider has logged the cause of the failure.
func (u *sshUser) createFailingController(t *testing.T) {
	const file = "controlplane-machines/" + sshTemplate
	u.onHost(t, "rm -f /srv/proceed", "")
	u.write(t, file, offline(t, filepath.Join(lab.Paths.Repo, file),
		framework.Patch("K0sControlPlane", `{spec: {k0sConfigSpec: {preK0sCommands: [test -e /srv/proceed]}}}`)))
	since := time.Now().Format(time.RFC3339)
	u.create(t, "", strings.NewReplacer("192.0.2.10", "10.211.0.191", "machine-count 1", "machine-count 0").
		Replace(u.commands(t, sshGuide, "Create a cluster on Machines")))
	u.run(t, "until kubectl logs --since-time="+since+" "+sshProvider+
		" | grep 'pre-k0s-001: exited with status 1' | tail -n 1; do sleep 5; done")
	u.onHost(t, "test -s /var/lib/k0s/pki/ca.key", "")
}

func (u *sshUser) failingBootstrap(t *testing.T) {
	u.createFailingController(t)
	start := time.Now()
	u.follow(t, sshGuide, "Delete the cluster")
	t.Logf("the deletion took %.0f s", time.Since(start).Seconds())
	assert.Less(t, time.Since(start), 2*time.Minute)
	u.onHost(t, "touch /srv/proceed; sleep 15; "+isClean, "") // The bootstrap unit would retry after 10 seconds.
}

func (u *sshUser) onMachines(t *testing.T) {
	u.createFailingController(t)
	u.onHost(t, "touch /srv/proceed", "")
	u.verify(t)
	u.onHost(t, `systemctl is-active k0smotron-etcd; k0s stop
		if systemctl is-active k0smotron-etcd; then exit 1; fi
		k0s start`, "")
	u.waitOnHost(t, "systemctl is-active k0smotron-etcd; k0s kubectl get --raw /readyz")
	u.follow(t, sshGuide, "Migrated hosts")
	u.follow(t, sshGuide, "Delete the cluster")
	u.onHost(t, isClean, "")
}

func (u *sshUser) hosted(t *testing.T) {
	const file = "controlplane-incluster/" + sshTemplate
	u.write(t, file, offline(t, filepath.Join(lab.Paths.Repo, file), smallRequests()))
	u.create(t, "export SSH_USER=ops SSH_USE_SUDO=true", u.commands(t, sshGuide, "Create a hosted cluster"))
	u.verify(t)
}

func (u *sshUser) unreachable(t *testing.T) {
	u.onHost(t, "systemctl stop ssh", "")
	u.follow(t, sshGuide, "Delete the cluster")
	u.onHost(t, "systemctl is-active k0sworker\n"+u.commands(t, sshGuide, "Unreachable hosts")+isClean, "")
}

func (u *sshUser) verify(t *testing.T) {
	u.follow(t, sshGuide, "Verify the cluster")
	u.run(t, `until kubectl --kubeconfig pooled.kubeconfig -n kube-system logs daemonset/kube-proxy &>/dev/null; do
		sleep 5; done`)
}
