// SPDX-License-Identifier: Apache-2.0

package bootstrapdata_test

import (
	"crypto/sha256"
	"encoding/hex"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/testenv/sandbox"
)

const (
	defaultArch  = "amd64"
	sentinel     = "/run/cluster-api/bootstrap-success.complete"
	marker       = "/var/lib/k0smotron/bootstrap.done"
	officialSums = "https://github.com/k0sproject/k0s/releases/download/v1.36.3%2Bk0s.0/sha256sums.txt"
)

// machine simulates a machine in a temporary directory. The programs that the script calls are replaced by wrappers.
type machine struct {
	root string
	// commands are available to the script. Wrappers and the user's commands also use the real programs in tools.
	commands, tools *sandbox.Sandbox
	// env contains additional environment variables.
	env     []string
	served  map[string]string
	cutAt   int
	cutWhen string
}

// fakeK0s implements the k0s behavior that the script relies on.
const fakeK0s = `#!/bin/sh
case "$1 $2" in
"install worker" | "install controller") unit=$ROOT/etc/systemd/system/k0s$2.service ;;
"kubectl "*)
  case "$*" in "kubectl --kubeconfig=/dev/null --server=https://10.0.0.10:6443 "*" --raw=/version") . "$ROOT/endpoint"; exit ;; esac
  echo "$*" >>"$ROOT/kubectl"
  case "$*" in *whoami*) echo system:node:otter ;; esac
  exit 0 ;;
"restore "*) mkdir -p "${2#*=}/etcd/member/snap" && tar -xzOf - etcd-snapshot.db >"${2#*=}/etcd/member/snap/db"; exit ;;
"version ") echo v1.36.3+k0s.2; exit 0 ;;
"status ") [ -e "$ROOT/run/k0s-is-up" ] && exit 0; exit 1 ;;
*) exit 1 ;;
esac
[ ! -e "$ROOT/fail-install" ] || exit 1
if [ -e "$unit" ] && [ "$3" != --force ]; then
  echo "Init already exists" >&2
  exit 1
fi
for a in "$@"; do printf '%s\n' "$a"; done >"$ROOT/k0s-arguments-seen"
echo unit >"$unit"
echo "k0s installed" >>"$EVENTS"
`

// wrapper replaces every program that changes state or waits. It counts calls and can simulate a power cut.
const wrapper = `CALLER_PATH=$PATH
PATH=$REAL_PATH
name=${0##*/}
moment() {
  [ "$n $CUT_WHEN" != "$CUT_AT $1" ] || kill -9 0
  # Record a hash of the disk and of /run. Logs do not affect behavior.
  [ ! -e "$ROOT/states" ] ||
    echo "$n-$1 $(cd "$ROOT" && tar -cf - --exclude=var/log etc usr var run 2>/dev/null | sha256sum)" >>"$ROOT/states"
}
read -r n <"$ROOT/count"; n=$((n + 1)); echo "$n" >"$ROOT/count"
echo "$name $*" >>"$ROOT/calls"
moment before
status=0
. "$ROOT/fakes/$name" || status=$?
moment after
exit $status
`

// fakes are the implementations that the wrapper sources. PATH contains only these and a few utilities.
var fakes = map[string]string{
	"chmod":     `chmod "$@"`,
	"mv":        `mv "$@"`,
	"rm":        `rm "$@"`,
	"mkdir":     `mkdir "$@"`,
	"sha256sum": `sha256sum "$@"`,
	"sync":      ":",
	"sh":        `PATH=$REAL_PATH:$CALLER_PATH "$REAL_PATH/sh" "$@"`,
	"sleep": `echo "$1" >>"$ROOT/sleeps"
read -r remaining <"$ROOT/max-sleeps"; echo $((remaining - 1)) >"$ROOT/max-sleeps"
[ "$remaining" -gt 1 ] || kill -9 0
. "$ROOT/join"`,
	"curl": `. "$ROOT/curl"`,
	"wget": `[ "$1" != --help ] || return 0
while [ $# -gt 2 ]; do shift; done
out=$1 url=$2
. "$ROOT/fetch"`,
	"systemctl": `case "$*" in
"start k0sworker.service")
  [ -e "$ROOT/etc/systemd/system/k0sworker.service" ] || return 5
  [ -e "$ROOT/run/k0s-runs" ] || echo "k0s started" >>"$EVENTS"
  [ -e "$ROOT/var/lib/k0s/kubelet.conf" ] || [ -s "$ROOT/etc/k0s/join-token" ] || return 1
  mkdir -p "$ROOT/run" && : >"$ROOT/run/k0s-runs" ;;
"start k0scontroller.service")
  [ -e "$ROOT/etc/systemd/system/k0scontroller.service" ] || return 5
  . "$ROOT/assert" || return 1
  [ -e "$ROOT/run/k0s-runs" ] || echo "k0s started" >>"$EVENTS"
  mkdir -p "$ROOT/run" && : >"$ROOT/run/k0s-runs" ;;
"is-active --quiet k0sworker.service" | "is-active --quiet k0scontroller.service")
  [ -e "$ROOT/run/k0s-runs" ] || return 3 ;;
*) return 1 ;;
esac
. "$ROOT/join"`,
}

// join simulates a running k0s that joins after the number of calls in the file join-after.
const join = `read -r left <"$ROOT/join-after"
if [ -e "$ROOT/run/k0s-runs" ]; then
  echo $((left - 1)) >"$ROOT/join-after"
  [ "$left" -gt 0 ] || . "$ROOT/joined"
fi`

// curl implements the curl options that the script uses.
const curl = `out=/dev/stdout head='' token=''
while [ $# -gt 0 ]; do
  case $1 in
  --output) out=$2; shift ;;
  --head) head=yes ;;
  --header) token=$2; shift ;;
  --config) cat >"$ROOT/report"; out=/dev/null; shift ;;
  --data-urlencode | --cacert | --noproxy | --max-time | --connect-timeout | --speed-limit | --speed-time) shift ;;
  -*) ;;
  *) url=$1 ;;
  esac
  shift
done
if [ -n "$head" ]; then cat "$ROOT/challenge" 2>/dev/null; return 0; fi
if [ -e "$ROOT/report" ] && [ "$out" = /dev/null ]; then echo "$url" >>"$ROOT/report"; return 0; fi
case $url in */blobs/*) [ ! -e "$ROOT/challenge" ] || [ "$token" = "Authorization: Bearer secret" ] || return 22 ;; esac
. "$ROOT/fetch"`

// joinedWorker writes the kubelet's credentials.
const joinedWorker = `mkdir -p "$ROOT/var/lib/k0s" && echo credentials >"$ROOT/var/lib/k0s/kubelet.conf"`

// fetch simulates a download. It can fail a configured number of times and leave a partial file.
const fetch = `read -r failures <"$ROOT/failures"
if [ "$failures" -gt 0 ]; then
  echo $((failures - 1)) >"$ROOT/failures"
  echo partial >"$out"
  return 22
fi
cp "$ROOT/served/$(printf '%s' "$url" | sha256sum | cut -c1-64)" "$out"
`

func newMachine(t *testing.T, shell string, w bootstrapdata.Worker) *machine {
	t.Helper()
	m := emptyMachine(t, shell)
	m.install(t, w)
	return m
}

// emptyMachine returns a machine before cloud-init has run.
func emptyMachine(t *testing.T, shell string) *machine {
	t.Helper()
	m := &machine{root: t.TempDir(), served: map[string]string{
		"/k0s-v1.36.3%2Bk0s.0-" + defaultArch: fakeK0s,
		officialBinary(defaultArch):           fakeK0s,
		officialSums: strings.Repeat("0", 64) + " *k0s-v1.36.3+k0s.0-arm\n" +
			checksum(fakeK0s) + " *k0s-v1.36.3+k0s.0-" + defaultArch + "\n",
	}}
	m.commands = sandbox.New(t, shell, "base64", "cat", "cut", "grep", "gunzip", "gzip", "sed", "tail", "tr")
	m.tools = sandbox.New(t, shell, "cat", "chmod", "cp", "cut", "mkdir", "mv", "rm", "sha256sum", "tar")
	m.commands.Fake("update-ca-certificates", `echo 'trust store updated' >>"$EVENTS"`)
	m.commands.Fake("date", "echo 2026-01-01T00:00:00Z")
	m.commands.Fake("uname", "echo x86_64")
	for program, text := range fakes {
		m.commands.Fake(program, wrapper)
		m.put(t, "fakes/"+program, text, 0o600)
	}
	for file, text := range map[string]string{
		"curl": curl, "fetch": fetch, "join": join, "joined": joinedWorker, "assert": assertions, "endpoint": "false", "failures": "0", "join-after": "0", "max-sleeps": "1000", "events": "", "calls": "",
	} {
		m.write(t, file, text+"\n")
	}
	require.NoError(t, os.MkdirAll(m.path("/var/log"), 0o700))
	return m
}

func (m *machine) install(t *testing.T, w bootstrapdata.Worker) {
	t.Helper()
	data, err := bootstrapdata.BuildWorker(w)
	require.NoError(t, err)
	m.writeFiles(t, data)
}

// writeFiles writes the bootstrap files under the machine's root directory.
func (m *machine) writeFiles(t *testing.T, data bootstrapdata.Data) {
	t.Helper()
	for _, file := range data.Files {
		content := string(file.Content)
		if strings.HasSuffix(file.Path, "/parameters") {
			content = strings.ReplaceAll(content, "=/", "="+m.root+"/")
			content = strings.ReplaceAll(content, "download_url="+m.root, "download_url=")
		}
		mode, err := strconv.ParseUint(file.Permissions, 8, 32)
		require.NoError(t, err)
		m.put(t, file.Path, content, fs.FileMode(mode))
	}
}

// boot runs bootstrap.sh. It returns an error if the script fails or the power is cut.
func (m *machine) boot(t *testing.T) error {
	t.Helper()
	for url, content := range m.served {
		m.put(t, "served/"+checksum(url), content, 0o600)
	}
	m.write(t, "count", "0\n")
	return m.run(t, m.path("/etc/k0smotron/bootstrap.sh"))
}

// run runs a script with the machine's shell.
func (m *machine) run(t *testing.T, script ...string) error {
	t.Helper()
	_, err := m.commands.Run(append([]string{
		"REAL_PATH=" + m.tools.Bin, "ROOT=" + m.root, "EVENTS=" + m.path("/events"),
		"CUT_AT=" + strconv.Itoa(m.cutAt), "CUT_WHEN=" + m.cutWhen,
	}, m.env...), script...)
	return err
}

// powerCut clears /run, as a reboot does.
func (m *machine) powerCut(t *testing.T) {
	t.Helper()
	require.NoError(t, os.RemoveAll(m.path("/run")))
}

func (m *machine) assertJoined(t *testing.T) {
	t.Helper()
	assert.FileExists(t, m.path(marker))
	assert.FileExists(t, m.path(sentinel))
	assert.FileExists(t, m.path("/var/lib/k0s/kubelet.conf"))
	assert.NoFileExists(t, m.path("/etc/k0s/join-token"), "the token must be deleted after the join")
	assert.NoFileExists(t, m.path("/usr/local/bin/k0s.new"))
	assert.Equal(t, fakeK0s, m.read(t, "usr/local/bin/k0s"))
	info, err := os.Stat(m.path("/var/log/k0smotron-bootstrap.log"))
	require.NoError(t, err)
	assert.Equal(t, fs.FileMode(0o600), info.Mode().Perm())
	info, err = os.Stat(m.path("/usr/local/bin/k0s"))
	require.NoError(t, err)
	assert.Equal(t, fs.FileMode(0o755), info.Mode().Perm()|0o055, "k0s must be executable")
}

// files returns the paths on the machine's disk, excluding /run and test fixtures.
func (m *machine) files(t *testing.T) []string {
	t.Helper()
	var list []string
	for _, dir := range []string{"/etc", "/usr", "/var"} {
		require.NoError(t, filepath.WalkDir(m.path(dir), func(path string, _ fs.DirEntry, err error) error {
			list = append(list, strings.TrimPrefix(path, m.root))
			return err
		}))
	}
	return list
}

func (m *machine) put(t *testing.T, path, content string, mode fs.FileMode) {
	t.Helper()
	sandbox.WriteFile(t, m.path(path), content, mode)
}

func (m *machine) write(t *testing.T, path, content string) {
	t.Helper()
	m.put(t, path, content, 0o600)
}

func (m *machine) read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(m.path(path))
	if os.IsNotExist(err) {
		return ""
	}
	require.NoError(t, err)
	return string(text)
}

func (m *machine) path(path string) string { return filepath.Join(m.root, path) }

func (m *machine) exists(path string) bool {
	_, err := os.Stat(m.path(path))
	return err == nil
}

func (m *machine) log(t *testing.T) string {
	t.Helper()
	return m.read(t, "var/log/k0smotron-bootstrap.log")
}

func (m *machine) calls(t *testing.T) []string {
	t.Helper()
	var names []string
	for line := range strings.Lines(strings.TrimSpace(m.read(t, "calls"))) {
		names = append(names, strings.Fields(line)[0])
	}
	return names
}

// states returns the recorded hashes of the machine before and after each call, with keys such as "7-before". Recovery
// depends only on this state, so one power cut per hash is sufficient.
func (m *machine) states(t *testing.T) map[string]string {
	t.Helper()
	states := map[string]string{}
	for line := range strings.Lines(m.read(t, "states")) {
		moment, state, _ := strings.Cut(line, " ")
		states[moment] = state
	}
	require.Greater(t, len(unique(slices.Collect(maps.Values(states)))), 10, "the hashes must reflect the disk")
	return states
}

func (m *machine) events(t *testing.T) []string {
	t.Helper()
	return strings.Split(strings.TrimSpace(m.read(t, "events")), "\n")
}

func officialBinary(arch string) string {
	return "https://github.com/k0sproject/k0s/releases/download/v1.36.3%2Bk0s.0/k0s-v1.36.3%2Bk0s.0-" + arch
}

func checksum(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

// fullWorker returns a worker with pre- and post-k0s commands, a custom download URL and a checksum.
func fullWorker() bootstrapdata.Worker {
	w := officialWorker()
	w.Spec.DownloadURL = "/k0s-{version}-{arch}"
	w.Spec.DownloadOptions.Checksums = []bootstrapv1.Checksum{{Arch: defaultArch, SHA256: checksum(fakeK0s)}}
	return w
}

func officialWorker() bootstrapdata.Worker {
	version, err := k0sversion.Parse("v1.36.3")
	if err != nil {
		panic(err)
	}
	return bootstrapdata.Worker{
		MachineName: "workers-x7k2p",
		Version:     version,
		JoinToken:   "token",
		Spec: bootstrapv1.K0sWorkerConfigSpec{InstallSpec: bootstrapv1.InstallSpec{
			PreK0sCommands:  []string{"echo pre 1 >>\"$EVENTS\"", "set -eu\necho pre 2 >>\"$EVENTS\"\n"},
			PostK0sCommands: []string{"echo post 1 >>\"$EVENTS\""},
		}},
	}
}
