// SPDX-License-Identifier: Apache-2.0

package hosted

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"
)

// effect is the observable result of setting some K0sWorkerConfig fields.
type effect struct {
	// fields are paths below spec, without the indexes of lists.
	fields string
	// source is where to observe the result. query is the command or JSONPath to evaluate there.
	source effectSource
	query  string
	// want is a substring of the expected output. ${} placeholders are substituted.
	want string
}

type effectSource int

const (
	// onMachine runs a shell command on the machine.
	onMachine effectSource = iota
	// onNode and onSecret evaluate a JSONPath on the Node and on the bootstrap data Secret.
	onNode
	onSecret
	// byMirror reads the mirror's request log.
	byMirror
)

// effects lists the expected results of testdata/every-field.yaml.
var effects = []effect{
	{"version k0sBuild k0sInstallDir", onMachine, "/opt/k0s/k0s version", "v1.36.3+k0s.2"},
	{
		"downloadOptions.checksums.arch downloadOptions.checksums.sha256",
		onMachine,
		"sha256sum /opt/k0s/k0s",
		"${K0S_SHA256}",
	},
	{"downloadURL proxy.httpProxy", byMirror, "", "GET http://mirror.example.com/k0s-v1.36.3%2Bk0s.2-${ARCH}"},
	{"imageBundles.url proxy.noProxy", byMirror, "", "GET /images-v1.36.3%2Bk0s.2-${ARCH}.tar"},
	{"proxy.httpsProxy", byMirror, "", "CONNECT mirror.example.com:443"},
	{
		"proxy.httpProxy proxy.httpsProxy proxy.noProxy",
		onMachine,
		`tr '\0' '\n' </proc/$(pgrep --oldest --exact containerd)/environ | sed 's/^CONTAINERD_//' | grep _PROXY= | LC_ALL=C sort`,
		"HTTPS_PROXY=http://${MIRROR}\nHTTP_PROXY=http://${MIRROR}\nNO_PROXY=${HOST}\n",
	},
	{"imageBundles.sha256", onMachine, "sha256sum /var/lib/k0s/images/k0smotron-1.tar", "${IMAGES_SHA256}"},
	{
		"imageBundles.url", onMachine, "ctr --address=/run/k0s/containerd.sock --namespace=k8s.io images ls --quiet",
		"lab.k0smotron.io/every-field:v1",
	},
	{"caBundle.content preK0sCommands", onMachine, "cat /srv/fetched", "kind: K0sWorkerConfigTemplate"},
	{"postK0sCommands", onMachine, "cat /srv/after", "active"},
	{"workingDir", onMachine, "cat /etc/systemd/system/k0sworker.service", "--token-file=/srv/k0s/join-token"},
	{"useSystemHostname", onNode, "{.metadata.name}", "${MACHINE}"},
	{"workerProfile", onNode, "{.status.capacity.pods}", "42"},
	{"args", onMachine, "ps -ww -C kubelet -o args=", "--v=2"},
	{"args", onNode, `{.metadata.labels.example\.com/born-as}`, "${MACHINE}"},
	{"nodeLabels", onNode, `{.metadata.labels.example\.com/disk}`, "fast"},
	{
		"nodeTaints.key nodeTaints.value nodeTaints.effect", onNode, `{.spec.taints[?(@.key=="example.com/busy")]}`,
		`{"effect":"PreferNoSchedule","key":"example.com/busy","value":"yes"}`,
	},
	{"secretMetadata.labels", onSecret, "{.metadata.labels.team}", "blue"},
	{"secretMetadata.annotations", onSecret, `{.metadata.annotations.example\.com/note}`, "every field"},
	{"provisioner.type provisioner.platform", onSecret, "{.data.format}", "Y2xvdWQtY29uZmln"}, // cloud-config
	{"provisioner.customUserDataRef.secretRef", onMachine, "cat /srv/mine; hostname", "mine\notter\n"},
	{"users.name users.gecos users.homeDir users.shell", onMachine, "getent passwd ada", ":Ada Min:/srv/ada:/bin/sh"},
	{"users.primaryGroup users.groups", onMachine, "id --groups --name ada", "staff adm lab"},
	{"users.passwd users.lockPassword", onMachine, "getent shadow ada", "ada:$6$lab$ada:"},
	{"users.passwdFrom.secret", onMachine, "getent shadow ben", "ben:$6$lab$ben:"},
	{"users.sudo", onMachine, "cat /etc/sudoers.d/90-cloud-init-users", "ada ALL=(ALL) NOPASSWD:ALL"},
	{"users.sshAuthorizedKeys", onMachine, "cat /srv/ada/.ssh/authorized_keys", "ssh-ed25519 AAAA ada@example.com"},
	{"ntp.enabled ntp.servers", onMachine, "cat /etc/chrony/chrony.conf", "\nserver time.example.com "},
	{"bootCommands", onMachine, "stat --format=%s /dev/lab-disk", "67108864"},
	{
		"diskSetup.filesystems.device diskSetup.filesystems.partition diskSetup.filesystems.filesystem " +
			"diskSetup.filesystems.label diskSetup.filesystems.overwrite diskSetup.filesystems.extraOpts", onMachine,
		"blkid --output export /dev/lab-disk | grep -v BLOCK_SIZE",
		"LABEL=own\nUUID=5c0f3f0e-7f1c-4b5e-9d0a-2f6d1f1f0a01\nTYPE=ext4",
	},
	{"mounts", onMachine, "findmnt --raw --noheadings --output SOURCE,FSTYPE,SIZE /srv/scratch", "tmpfs tmpfs 16M"},
	{"files.path files.content", onMachine, "cat /srv/ada/plain", "{{ .Values.mine }}"},
	{"files.owner files.permissions", onMachine, "stat --format='%U:%G %a' /srv/ada/plain", "ada:staff 640"},
	{"files.encoding", onMachine, "cat /srv/packed", "packed"},
	{"files.append", onMachine, "cat /etc/hosts", " lab\n127.0.1.1 otter\n"},
	{"files.contentFrom.secretRef", onMachine, "cat /srv/secret", "$6$lab$ben"},
	{"files.contentFrom.configMapRef", onMachine, "cat /srv/public", "from a ConfigMap"},
}

// untestedFields maps the fields that every-field.yaml omits to the reason.
var untestedFields = map[string]string{
	"caBundle.contentFrom":                       "excludes caBundle.content; TestClosedNetwork covers it",
	"customUserDataRef":                          "is always rejected",
	"diskSetup.filesystems.replaceFS":            "is for the temporary disks of Azure",
	"diskSetup.partitions":                       "needs a real disk",
	"ignition":                                   "is always rejected",
	"nodeAddress":                                "needs a second interface; TestVirtualIP covers it",
	"postStartCommands":                          "is always rejected",
	"preInstalledK0s":                            "excludes downloadURL",
	"preStartCommands":                           "is always rejected",
	"provisioner.customUserDataRef.configMapRef": "excludes secretRef",
	"provisioner.ignition":                       "the machines of the lab read cloud-config",
	"tunneling":                                  "is always rejected",
}

// fieldSchema is the part of an OpenAPI schema that lists fields.
type fieldSchema struct {
	Properties map[string]fieldSchema
	Items      *fieldSchema
}

// specOf returns the schema of spec in a provider's CRD.
func specOf(t *testing.T, provider, crd string) fieldSchema {
	t.Helper()
	text, err := os.ReadFile("../../testdata/repository/" + provider + "/config/crd/bases/" + crd + ".yaml")
	require.NoError(t, err)
	var parsed struct {
		Spec struct {
			Versions []struct {
				Schema struct{ OpenAPIV3Schema fieldSchema }
			}
		}
	}
	require.NoError(t, yaml.Unmarshal(text, &parsed))
	return parsed.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"]
}

// leaves returns the paths of all fields that have no subfields.
func (s fieldSchema) leaves(path string) []string {
	if s.Items != nil {
		return s.Items.leaves(path)
	}
	if len(s.Properties) == 0 {
		return []string{path}
	}
	var found []string
	for name, field := range s.Properties {
		found = append(found, field.leaves(strings.TrimPrefix(path+"."+name, "."))...)
	}
	return found
}

// Every K0sWorkerConfig field must be tested on a real machine or be listed in untestedFields.
func TestEveryWorkerFieldIsCovered(t *testing.T) {
	known := slices.Collect(maps.Keys(untestedFields))
	for _, effect := range effects {
		known = append(known, strings.Fields(effect.fields)...)
	}
	used := map[string]bool{}
	for _, leaf := range specOf(t, "bootstrap", "bootstrap.cluster.x-k8s.io_k0sworkerconfigs").leaves("") {
		// Listing a field also covers its subfields.
		i := slices.IndexFunc(known, func(field string) bool { return strings.HasPrefix(leaf+".", field+".") })
		if assert.GreaterOrEqual(t, i, 0, "spec.%s is in neither effects nor untestedFields", leaf) {
			used[known[i]] = true
		}
	}
	for _, field := range known {
		assert.True(t, used[field], "there is no spec.%s", field)
	}
}
