// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/webhook"
)

const version = "v1.36.3+k0s.2"

func controlPlane(version, document string, replicas int32) *controlplanev1.K0sControlPlane {
	c := &controlplanev1.K0sControlPlane{}
	c.Name = "tiger"
	c.Spec.Version, c.Spec.Replicas = version, &replicas
	if document != "" {
		c.Spec.K0sConfigSpec.K0s.Raw = []byte(document)
	}
	return c
}

func TestDefault(t *testing.T) {
	t.Parallel()
	for version, want := range map[string]string{
		"1.36.3":        "v1.36.3",
		"1.36.3+k0s.2":  "v1.36.3+k0s.2",
		"v1.36.3+k0s.2": "v1.36.3+k0s.2",
		"latest":        "vlatest", // The schema rejects it later.
		"":              "",
	} {
		c := controlPlane(version, "", 1)
		others := c.DeepCopy()
		require.NoError(t, webhook.ControlPlane{}.Default(t.Context(), c))
		assert.Equal(t, want, c.Spec.Version)
		others.Spec.Version = want
		assert.Empty(t, cmp.Diff(others.Spec, c.Spec), "no other field is defaulted")
	}
}

const (
	kine         = `{"spec":{"storage":{"type":"kine","kine":{"dataSource":"postgres://u@h/db"}}}}`
	sqlite       = `{"spec":{"storage":{"type":"kine"}}}`
	embeddedNATS = `{"spec":{"storage":{"type":"kine","kine":{"dataSource":"nats://h:4222"}}}}`
	nats         = `{"spec":{"storage":{"type":"kine","kine":{"dataSource":"nats://h:4222?noEmbed"}}}}`
	external     = `{"spec":{"storage":{"etcd":{"externalCluster":{"endpoints":["https://a:2379"],"etcdPrefix":"a"}}}}}`
	broken       = `{"spec":{"nonsense":1}}`
)

const dataSource = "spec.k0sConfigSpec.k0s.spec.storage.kine.dataSource"

func TestValidateCreate(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		version, document string
		replicas          int32
		want              []string
	}{
		"Minimal": {version: version, replicas: 1},
		"Three":   {version: version, replicas: 3},
		"Two":     {version, "", 2, []string{"spec.replicas", "must be odd", "use 1 or 3"}},
		"Four":    {version, "", 4, []string{"spec.replicas", "use 3 or 5"}},
		"TwoKine": {version: version, document: kine, replicas: 2},
		"TwoNATS": {version: version, document: nats, replicas: 2},
		"SQLite":  {version, sqlite, 1, []string{dataSource, "is not set", "even with one replica", "use etcd"}},
		"SQLiteFile": {
			version, `{"spec":{"storage":{"type":"kine","kine":{"dataSource":"sqlite:///a"}}}}`, 3,
			[]string{dataSource, `sqlite://…`, "is a local file", "postgres://"},
		},
		"Password": {
			version, `{"spec":{"storage":{"type":"kine","kine":{"dataSource":"postgres://u:hunter2@h/db"}}}}`, 1,
			[]string{dataSource, "contains a password", "k0sConfigSpec.kineDataSourceSecret"},
		},
		"NATSInKine":  {version, embeddedNATS, 3, []string{dataSource, "nats://…", "NATS server embedded", "?noEmbed"}},
		"TwoExternal": {version: version, document: external, replicas: 2},
		"TwoEtcd":     {version, `{"spec":{"storage":{"type":"etcd"}}}`, 2, []string{"must be odd"}},
		"OneAddress": {
			version, `{"spec":{"api":{"address":"10.0.0.1"}}}`, 1, []string{"spec.api.address", "one machine"},
		},
		"NotYAML":     {version, "{", 1, []string{"spec.k0sConfigSpec.k0s"}},
		"NotAMap":     {version, "[]", 1, []string{"spec.k0sConfigSpec.k0s"}},
		"WrongKind":   {version, `{"kind":"Pod"}`, 1, []string{"spec.k0sConfigSpec.k0s.kind"}},
		"UnknownKey":  {version, broken, 1, []string{"spec.k0sConfigSpec.k0s.spec.nonsense"}},
		"NotKnownYet": {"v1.35.7+k0s.0", `{"spec":{"metricsServer":{}}}`, 1, []string{"spec.metricsServer"}},
		"BadVersion":  {"v9", "", 1, []string{"spec.version"}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := webhook.ControlPlane{}.ValidateCreate(t.Context(), controlPlane(tc.version, tc.document, tc.replicas))
			check(t, err, tc.want)
		})
	}
}

func check(t *testing.T, err error, want []string) {
	t.Helper()
	if want == nil {
		require.NoError(t, err)
		return
	}
	require.Error(t, err)
	assert.True(t, apierrors.IsInvalid(err), "%v", err)
	for _, word := range want {
		assert.ErrorContains(t, err, word)
	}
	assert.NotContains(t, err.Error(), "hunter", "errors must not contain passwords")
}

// TestValidateUpdate_UsesRunningVersions covers an upgrade in progress and its rollback.
func TestValidateUpdate_UsesRunningVersions(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		running  []string
		from, to string
		wantErr  []string
	}{
		"NothingKnown": {from: "v1.35.7", to: version},
		"NextMinor":    {running: []string{"v1.35.7"}, from: "v1.35.7", to: version},
		"UpgradeInProgress": {
			[]string{"v1.34.10"},
			"v1.35.7",
			version,
			[]string{"spec.version", "skips a minor version after v1.34.10"},
		},
		"NeverRan":          {running: []string{"v1.35.7"}, from: version, to: "v1.35.7"},
		"OldMinorStillRuns": {running: []string{"v1.35.7", version}, from: version, to: "v1.35.7"},
		"UpgradeCompleted": {
			[]string{version},
			version,
			"v1.35.7",
			[]string{"spec.version", "cannot be downgraded"},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			before := controlPlane(tc.from, "", 3)
			for _, running := range tc.running {
				before.Status.Versions = append(before.Status.Versions, clusterv1.StatusVersion{Version: running, Replicas: 1})
			}
			after := before.DeepCopy()
			after.Spec.Version = tc.to
			_, err := webhook.ControlPlane{}.ValidateUpdate(t.Context(), before, after)
			check(t, err, tc.wantErr)
			_, err = webhook.ControlPlane{}.ValidateUpdate(t.Context(), before, before)
			require.NoError(t, err, "an unchanged version is accepted")
		})
	}
}

func TestValidateUpdate(t *testing.T) {
	t.Parallel()
	type state struct {
		version, document string
		replicas          int32
	}
	network := func(text string) string { return `{"spec":{"network":{` + text + `}}}` }
	of := func(document string) state { return state{version, document, 3} }
	cases := map[string]struct {
		before, after state
		want          []string
	}{
		"Nothing":         {before: of(""), after: of("")},
		"Value":           {before: of(""), after: of(`{"spec":{"telemetry":{"enabled":false}}}`)},
		"Upgrade":         {before: state{"v1.35.7+k0s.0", "", 3}, after: of("")},
		"Scale":           {before: of(""), after: state{version, "", 5}},
		"ScaleEven":       {of(""), state{version, "", 4}, []string{"spec.replicas", "must be odd"}},
		"ScaleEvenKine":   {before: of(kine), after: state{version, kine, 4}},
		"SQLite":          {of(kine), of(sqlite), []string{dataSource, "is not set"}},
		"SQLiteUnchanged": {before: of(sqlite), after: of(sqlite)},
		"SQLiteUpgrade":   {state{"v1.35.7+k0s.0", sqlite, 1}, state{version, sqlite, 1}, []string{dataSource}},
		"SQLiteToEtcd":    {before: of(sqlite), after: of("")}, // SQLite is invalid, so there is no data to lose.
		"Storage":         {of(""), of(kine), []string{"spec.k0sConfigSpec.k0s.spec.storage", "move the workload"}},
		"Pods": {
			of(""),
			of(network(`"podCIDR":"10.1.0.0/16"`)),
			[]string{"podCIDR", "10.244.0.0/16", "revert the change"},
		},
		"PodsExplicit": {before: of(""), after: of(network(`"podCIDR":"10.244.0.0/16"`))},
		"Services":     {of(""), of(network(`"serviceCIDR":"10.1.0.0/16"`)), []string{"serviceCIDR"}},
		"Domain":       {of(""), of(network(`"clusterDomain":"zoo.local"`)), []string{"clusterDomain", "new Cluster"}},
		"Provider":     {of(""), of(network(`"provider":"calico"`)), []string{"provider", "kuberouter to calico"}},
		"Learners": {
			of(""),
			of(`{"spec":{"storage":{"etcd":{"extraArgs":{"max-learners":"7"}}}}}`),
			[]string{"max-learners"},
		},
		"Multiple": {
			of(""),
			state{version, network(`"provider":"calico","podCIDR":"10.1.0.0/16"`), 2},
			[]string{"provider", "podCIDR", "replicas"},
		},
		"UnknownKey": {of(""), of(broken), []string{"spec.nonsense"}},
		"UpgradeUnknown": {
			of(`{"spec":{"metricsServer":{}}}`),
			state{"v1.35.7+k0s.0", `{"spec":{"metricsServer":{}}}`, 3},
			[]string{"spec.metricsServer"},
		},
		"BrokenUnchanged": {before: of(broken), after: of(broken)},
		"BrokenScales":    {before: of(broken), after: state{version, broken, 5}},
		"BrokenScalesBad": {of(broken), state{version, broken, 4}, []string{"must be odd"}},
		"BrokenBecomesGood": {
			before: of(broken), after: of(network(`"podCIDR":"10.1.0.0/16"`)), // No Machine uses the invalid configuration.
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			before := controlPlane(tc.before.version, tc.before.document, tc.before.replicas)
			after := controlPlane(tc.after.version, tc.after.document, tc.after.replicas)
			_, err := webhook.ControlPlane{}.ValidateUpdate(t.Context(), before, after)
			check(t, err, tc.want)
		})
	}
}

func TestValidate_RejectsOldVersionUnlessUnchanged(t *testing.T) {
	t.Parallel()
	for version, want := range map[string][]string{
		"v1.30.14+k0s.0": {"spec.version", "too old: use v1.35.5 or later"},
		"v1.36.0":        {"spec.version", "too old: use v1.36.1 or later"},
		"v1.35.5+k0s.0":  nil,
	} {
		_, err := webhook.ControlPlane{}.ValidateCreate(t.Context(), controlPlane(version, "", 1))
		check(t, err, want)
		before, after := controlPlane(version, "", 1), controlPlane(version, "", 3)
		_, err = webhook.ControlPlane{}.ValidateUpdate(t.Context(), before, after)
		require.NoError(t, err)
	}
}

func TestValidateCreate_WarnsAboutSettingsOfNewerK0s(t *testing.T) {
	t.Parallel()
	c := controlPlane("v1.37.1", broken, 1)
	c.Spec.K0sConfigSpec.Args = append(c.Spec.K0sConfigSpec.Args, "--future")
	warnings, err := webhook.ControlPlane{}.ValidateCreate(t.Context(), c)
	require.NoError(t, err)
	require.Len(t, warnings, 2)
	assert.Contains(t, warnings[0], "spec.nonsense")
	assert.Contains(t, warnings[1], "args[0]")
}
