// SPDX-License-Identifier: Apache-2.0

package k0sconfig_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// joinableCases returns storage configurations with a substring of the expected error, if any.
func joinableCases() map[string]struct{ storage, want string } {
	return map[string]struct{ storage, want string }{
		"Etcd":            {storage: `{type: etcd}`},
		"KineWithoutType": {storage: `{kine: {dataSource: "sqlite:///a"}}`}, // Without a type k0s runs etcd.
		"ExternalEtcd":    {storage: `{etcd: {externalCluster: {endpoints: [x]}}}`},
		"Postgres":        {storage: `{type: kine, kine: {dataSource: "postgres://u:hunter2@h/db"}}`},
		"MySQL":           {storage: `{type: kine, kine: {dataSource: "mysql://u:hunter2@tcp(h:3306)/db"}}`},
		"EtcdBehindKine":  {storage: `{type: kine, kine: {dataSource: "https://h:2379"}}`},

		"Kine":          {`{type: kine}`, "is not set, so kine uses SQLite"},
		"KineEmpty":     {`{type: kine, kine: {}}`, "is not set, so kine uses SQLite"},
		"KineNull":      {`{type: kine, kine: {dataSource: null}}`, "is not set"},
		"KineArguments": {`{type: kine, kine: {extraArgs: {debug: "true"}}}`, "is not set"},
		"KineNumber":    {`{type: kine, kine: {dataSource: 7}}`, "is not set"},
		"KineList":      {`{type: kine, kine: []}`, "is not set"},
		"NoScheme":      {`{type: kine, kine: {dataSource: "/hunter2/k.db"}}`, "is not a URL, so kine uses SQLite"},
		"OnlyAColon":    {`{type: kine, kine: {dataSource: "postgres:hunter2@h/db"}}`, "is not a URL"},
		"EmptyScheme":   {`{type: kine, kine: {dataSource: "://hunter2/db"}}`, "is not a URL"},
		"SQLite":        {`{type: kine, kine: {dataSource: "sqlite://"}}`, `"sqlite://…" is a local file`},
		"SQLiteDefault": {
			`{type: kine, kine: {dataSource: "sqlite://file:/var/lib/k0s/db/state.db?mode=rwc&_journal=WAL"}}`,
			`"sqlite://…" is a local file: the cluster's data would be stored on one machine`,
		},
		"SQLiteFile": {
			`{type: kine, kine: {dataSource: "sqlite:///data/k.db?_auth_pass=hunter2"}}`,
			`"sqlite://…" is a local file`,
		},
		"SQLiteMemory": {`{type: kine, kine: {dataSource: "sqlite://:memory:"}}`, `"sqlite://…" is a local file`},
	}
}

// natsCases returns NATS data sources. A source is rejected if kine or k0s treats the server as embedded.
func natsCases() map[string]struct {
	source   string
	rejected bool
} {
	return map[string]struct {
		source   string
		rejected bool
	}{
		"Bare":               {"nats://", true},
		"Host":               {"nats://h:4222", true},
		"Credentials":        {"nats://u:hunter2@h:4222?bucket=k", true},
		"OtherCase":          {"nats://h:4222?noembed", true},
		"ServerConfig":       {"nats://?serverConfig=/etc/nats.conf", true},
		"Fragment":           {"nats://h#noEmbed", true},
		"InTheBucket":        {"nats://h?bucket=noEmbed", true},
		"NoURL":              {"nats://h:port?noEmbed", true},
		"BadParameters":      {"nats://h?noEmbed;a", true},
		"SeveralBare":        {"nats://a:4222,nats://b:4222", true},
		"OnlyInTheSecond":    {"nats://a:4222,b:4222?noEmbed", true}, // kine checks only the first URL.
		"OnlyAtTheEnd":       {"nats://a?noEmbed,nats://b", true},    // k0s reads a parameter "noEmbed,nats://b".
		"NoEmbed":            {"nats://h:4222?noEmbed", false},       // There is no value in kine's examples.
		"NoEmbedTrue":        {"nats://h:4222?bucket=k&noEmbed=true", false},
		"NoEmbedFalse":       {"nats://h:4222?noEmbed=false", false}, // The value is ignored.
		"NoEmbedCredentials": {"nats://u:hunter2@h:4222?noEmbed", false},
		"NoEmbedContext":     {"nats://?contextFile=/etc/nats.json&noEmbed", false},
		"NoEmbedSeveral":     {"nats://a?noEmbed&bucket=k,nats://b", false},
	}
}

func TestJoinable(t *testing.T) {
	t.Parallel()
	require.NoError(t, k0sconfig.Joinable(nil))
	for name, test := range joinableCases() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			checkJoinable(t, k0sconfig.Joinable(document(t, "spec: {storage: "+test.storage+"}")), test.want)
		})
	}
	for name, test := range natsCases() {
		t.Run("NATS"+name, func(t *testing.T) {
			t.Parallel()
			want := ""
			if test.rejected {
				want = `"nats://…" uses the NATS server embedded in kine`
			}
			user := map[string]any{"spec": map[string]any{"storage": map[string]any{
				"type": "kine", "kine": map[string]any{"dataSource": test.source},
			}}}
			checkJoinable(t, k0sconfig.Joinable(user), want)
		})
	}
}

// kine would log a malformed URL, including its password.
func TestCheckShared_RejectsMalformedURL(t *testing.T) {
	t.Parallel()
	err := k0sconfig.CheckShared("postgres://u:hunter2%@h/db")
	require.ErrorContains(t, err, `"postgres://…" is not a valid URL`)
	require.NotContains(t, err.Error(), "hunter2")
	require.NoError(t, k0sconfig.CheckShared("postgres://u:hunter2%25@h1:5432,h2:5432/db"))
	require.NoError(t, k0sconfig.CheckShared("mysql://u:hunter2%@tcp(h:3306)/db"))
}

func checkJoinable(t *testing.T, err error, want string) {
	t.Helper()
	if want == "" {
		require.NoError(t, err)
		return
	}
	requireUsefulProblems(t, err)
	require.ErrorContains(t, err, "spec.storage.kine.dataSource: "+want)
	require.ErrorContains(t, err, "even with one replica")
	require.ErrorContains(t, err, "; use etcd, or kine with a database that all controllers can reach")
	assert.NotContains(t, err.Error(), "hunter", "the error must not contain the password")
}

func TestCheckDataSource(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		storage  string
		inSecret bool
		want     string
	}{
		"Etcd":            {storage: `{type: etcd}`},
		"NoPassword":      {storage: `{type: kine, kine: {dataSource: "postgres://u@h:5432/db"}}`},
		"SQLite":          {storage: `{type: kine}`, want: "is not set, so kine uses SQLite"},
		"Password":        {storage: `{type: kine, kine: {dataSource: "postgres://u:hunter2@h/db"}}`, want: "contains a password"},
		"PasswordOfMySQL": {storage: `{type: kine, kine: {dataSource: "mysql://u:hunter2@tcp(h:3306)/db"}}`, want: "a Secret"},
		"PasswordOption": {
			storage: `{type: kine, kine: {dataSource: "postgres://u@h/db?password=hunter2"}}`, want: "contains a password",
		},
		"SSLPasswordOption": {
			storage: `{type: kine, kine: {dataSource: "postgres://u@h/db?sslkey=/k&sslpassword=hunter2"}}`, want: "contains a password",
		},
		"OtherOptions":  {storage: `{type: kine, kine: {dataSource: "postgres://u@h/db?passfile=/p&password=&sslmode=disable"}}`},
		"Secret":        {storage: `{type: kine}`, inSecret: true},
		"Both":          {`{type: kine, kine: {dataSource: "postgres://u:hunter2@h/db"}}`, true, "remove dataSource"},
		"SecretForEtcd": {`{}`, true, "spec.storage.type"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			document, err := k0sconfig.Parse([]byte("{spec: {storage: " + test.storage + "}}"))
			require.NoError(t, err)
			err = k0sconfig.CheckDataSource(document, test.inSecret)
			if test.want == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, test.want)
			assert.NotContains(t, err.Error(), "hunter2")
		})
	}
}

func TestWithDataSource(t *testing.T) {
	t.Parallel()
	document, err := k0sconfig.Parse([]byte("{spec: {storage: {type: kine}}}"))
	require.NoError(t, err)
	require.NoError(t, k0sconfig.Joinable(k0sconfig.WithDataSource(document, "postgres://u:hunter2@h/db")))
	require.Error(t, k0sconfig.Joinable(document), "the original should be unchanged")
}

// Users paste the output of `k0s config create`, which contains the address of the machine that ran it.
func TestCheckForMachines_RejectsMachineAddresses(t *testing.T) {
	t.Parallel()
	document, err := k0sconfig.Parse([]byte(`{spec: {api: {address: 192.0.2.21, sans: [192.0.2.21]},
		storage: {type: etcd, etcd: {peerAddress: 192.0.2.21}}}}`))
	require.NoError(t, err)
	err = k0sconfig.CheckForMachines(document, false)
	for _, substring := range []string{"spec.api.address", "spec.storage.etcd.peerAddress", "address of one machine"} {
		require.ErrorContains(t, err, substring)
	}
	require.NoError(t, k0sconfig.CheckForMachines(map[string]any{}, false))
	require.ErrorContains(t, k0sconfig.CheckForMachines(map[string]any{}, true), "spec.storage.type")
}

func TestDatabase(t *testing.T) {
	t.Parallel()
	database := k0sconfig.Database("postgres://a:b@host/tiger?sslmode=require")
	assert.Equal(t, database, k0sconfig.Database("postgres://c@host/tiger"), "credentials should be ignored")
	assert.NotEqual(t, database, k0sconfig.Database("postgres://a:b@host/lion"))
	assert.NotEqual(t, database, k0sconfig.Database("postgres://a:b@host/tiger?search_path=lion"), "another schema")
	assert.NotEqual(t, k0sconfig.Database("nats://host?bucket=a"), k0sconfig.Database("nats://host?bucket=b"))
}
