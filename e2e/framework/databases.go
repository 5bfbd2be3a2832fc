// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/credentials"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
	"github.com/k0smotron/k0smotron/e2e/lab/process"
)

// Database is a kine backend installed from Debian packages. It is stopped when the test ends.
type Database struct {
	// Source is the kine data source, including the password.
	Source string
	// CA is the PEM certificate of the CA that signed the server certificate. It is empty if TLS is disabled.
	CA []byte

	run func(t *testing.T, statement string)
}

// SetPassword changes the password of the k0s user. Only PostgreSQL supports it.
func (d *Database) SetPassword(t *testing.T, password string) {
	t.Helper()
	d.run(t, fmt.Sprintf("ALTER USER k0s PASSWORD '%s'", password))
}

// StartPostgres starts PostgreSQL with a certificate from a private CA. caFile is the path from which kine reads the CA.
func (l *Lab) StartPostgres(t *testing.T, caFile string) *Database {
	t.Helper()
	const name, address, user = "postgres", layout.HostIP, "postgres"
	ctx, data := l.prepareDatabase(t, name, "postgresql", user)
	authority, err := credentials.Load(filepath.Join(l.Paths.State, "database-pki"), clock.RealClock{})
	require.NoError(t, err)
	require.NoError(t, authority.Ensure(name, credentials.Subject{Name: name, Hosts: []string{address}}))
	for from, to := range map[string]string{authority.CertFile(name): "server.crt", authority.KeyFile(name): "server.key"} {
		require.NoError(t, command.Run(ctx, "install", "--owner="+user, "--mode=0600", from, filepath.Join(data, to)))
	}
	programs, err := filepath.Glob("/usr/lib/postgresql/*/bin")
	require.NoError(t, err)
	require.NotEmpty(t, programs)
	asUser := func(program string, args ...string) []string {
		return append([]string{
			"setpriv", "--reuid=" + user, "--regid=" + user, "--clear-groups",
			filepath.Join(programs[len(programs)-1], program),
		}, args...)
	}
	run := func(arguments []string) error { return command.Run(ctx, arguments[0], arguments[1:]...) }
	cluster := filepath.Join(data, "cluster")
	require.NoError(t, run(asUser("initdb", "--pgdata="+cluster, "--auth-local=trust", "--auth-host=scram-sha-256")))
	rules := filepath.Join(cluster, "pg_hba.conf")
	require.NoError(
		t,
		os.WriteFile(rules, []byte("local all postgres trust\nhostssl tiger k0s 0.0.0.0/0 scram-sha-256\n"), 0o600),
	)
	require.NoError(
		t,
		mgmt.Start(ctx, l.Paths, process.Spec{Name: name, Args: asUser("postgres", "-D", cluster, "-p", "8485",
			"-c", "listen_addresses="+address, "-c", "unix_socket_directories="+data, "-c", "ssl=on",
			"-c", "ssl_cert_file="+filepath.Join(data, "server.crt"), "-c", "ssl_key_file="+filepath.Join(data, "server.key"))}),
	)
	statement := func(text string) error { return run(asUser("psql", "-h", data, "-p", "8485", "-c", text)) }
	Eventually(t, time.Minute, func() error { return statement("SELECT 1") })
	require.NoError(t, statement("CREATE USER k0s PASSWORD 'first'"))
	require.NoError(t, statement("CREATE DATABASE tiger OWNER k0s"))
	ca, err := os.ReadFile(authority.CAFile())
	require.NoError(t, err)
	return &Database{
		Source: "postgres://k0s:first@" + address + ":8485/tiger?sslmode=verify-full&sslrootcert=" + caFile, CA: ca,
		run: func(t *testing.T, text string) {
			t.Helper()
			require.NoError(t, statement(text))
		},
	}
}

// StartMariaDB starts MariaDB.
func (l *Lab) StartMariaDB(t *testing.T) *Database {
	t.Helper()
	const name, address, user = "mariadb", layout.HostIP, "mysql"
	ctx, data := l.prepareDatabase(t, name, "mariadb-server", user)
	socket, cluster := filepath.Join(data, "socket"), filepath.Join(data, "cluster")
	require.NoError(t, command.Run(ctx, "mariadb-install-db", "--no-defaults", "--user="+user, "--datadir="+cluster))
	require.NoError(t, mgmt.Start(ctx, l.Paths, process.Spec{Name: name, Args: []string{
		"mariadbd",
		"--no-defaults",
		"--user=" + user,
		"--datadir=" + cluster,
		"--socket=" + socket,
		"--bind-address=" + address,
		"--port=8486",
		"--skip-name-resolve",
	}}))
	statement := func(text string) error {
		return command.Run(ctx, "mariadb", "--no-defaults", "--socket="+socket, "--execute="+text)
	}
	Eventually(t, time.Minute, func() error { return statement("SELECT 1") })
	require.NoError(t, statement("CREATE DATABASE k0s; GRANT ALL ON k0s.* TO k0s IDENTIFIED BY 'first'"))
	return &Database{Source: "mysql://k0s:first@tcp(" + address + ":8486)/k0s"}
}

// StartNATS starts NATS with JetStream.
func (l *Lab) StartNATS(t *testing.T) *Database {
	t.Helper()
	const name, address = "nats", layout.HostIP + ":8487"
	ctx, data := l.prepareDatabase(t, name, "nats-server", "root")
	require.NoError(t, mgmt.Start(ctx, l.Paths, process.Spec{Name: name, Args: []string{
		"nats-server",
		"--jetstream",
		"--store_dir",
		data,
		"--addr",
		layout.HostIP,
		"--port",
		"8487",
		"--user",
		"k0s",
		"--pass",
		"first",
	}}))
	return &Database{Source: "nats://k0s:first@" + address + "?noEmbed"}
}

// prepareDatabase installs a package and creates an empty data directory. When the test ends, it stops the named process
// and deletes the directory, unless KEEP is set.
func (l *Lab) prepareDatabase(t *testing.T, name, packageName, user string) (ctx context.Context, data string) {
	t.Helper()
	ctx = context.WithoutCancel(t.Context())
	_, err := l.InstallPackages(ctx, []string{packageName})
	require.NoError(t, err)
	require.NoError(t, l.removeProgram(ctx, name))
	if !KeepClusters() {
		t.Cleanup(func() { require.NoError(t, l.removeProgram(ctx, name)) })
	}
	data = filepath.Join(l.Paths.State, name)
	require.NoError(t, command.Run(ctx, "install", "--directory", "--owner="+user, "--mode=0700", data))
	return ctx, data
}
