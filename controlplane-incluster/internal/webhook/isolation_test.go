// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestIsolation_Validation(t *testing.T) {
	t.Parallel()
	const strict = "isolation: {mode: Strict}\n"
	allow := func(rule string) string { return "isolation: {mode: Strict, allowedEgress: [" + rule + "]}" }
	require.NoError(
		t,
		update(t, minimal, minimal+allow("{cidr: '::/0', except: ['fc00::/7']}, {toNamespace: a, ports: [1]}")),
	)
	require.NoError(t, update(t, minimal+strict, minimal))

	for spec, want := range map[string]string{
		"isolation: {allowedEgress: [{cidr: 10.0.0.0/8}]}":                "requires mode Strict",
		allow("{ports: [443]}"):                                           "exactly one of cidr and toNamespace",
		allow("{cidr: 10.0.0.1}"):                                         "allowedEgress[0].cidr",
		allow("{cidr: 10.0.0.1/8}"):                                       "without host bits",
		allow("{cidr: 10.0.0.0/8, except: [10.0.0.0/8]}"):                 "smaller range",
		allow("{cidr: 10.0.0.0/8, except: [11.0.0.0/16]}"):                "smaller range",
		allow("{toNamespace: a, except: [10.0.0.0/8]}"):                   "except requires cidr",
		strict + "storage: {type: kine, kine: {dataSourceSecretName: a}}": "connection to the datastore",
	} {
		_, err := create(t, minimal+spec)
		testenv.AssertRejected(t, err, want)
	}

	const charts = "k0sConfig: {spec: {extensions: {helm: {charts: [{name: a, chartname: 'oci://a/b', namespace: a}]}}}}\n"
	testenv.AssertRejected(t, update(t, minimal+charts, minimal+charts+strict), "disables Helm")
}
