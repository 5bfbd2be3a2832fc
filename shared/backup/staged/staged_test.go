// SPDX-License-Identifier: Apache-2.0

package staged_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/staged"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func report() staged.Report {
	return staged.Report{
		URL: "https://example.com/copy?signature", SHA256: "sum",
		Record: snapshots.Record{Storage: "uid", Prefix: "/registry", Pairs: map[pki.Purpose]pki.Pair{
			pki.KubernetesCA: {Cert: []byte("cert"), Key: []byte("key")},
		}},
	}
}

func TestFormats(t *testing.T) {
	t.Parallel()
	sample := report()
	sample.Record.Import = &snapshots.Import{
		Issuer: "https://issuer.example.org",
		Minor:  36, Network: map[string]string{"provider": "calico"}, Charts: []string{"a"},
		Samples: []snapshots.Sample{{Resource: "secrets", Provider: "aescbc", Name: "a", Path: "/a", Ciphertext: []byte{1}}},
	}
	sample.Record.Keys, sample.Record.KeyNames, sample.Record.Sealed = map[string][]byte{
		"a": {0},
	}, []string{
		"a",
	}, []byte(
		"age",
	)
	testenv.GoldenRecord(t, staged.ReportFormat(), sample)
	testenv.GoldenRecord(
		t,
		staged.DownloadFormat(),
		staged.Download{
			Machine: "tiger-x7k2p",
			URL:     "https://example.com/copy",
			SHA256:  "sum",
			Key:     staged.Key("a").FileKey(),
		},
	)
}

func TestKey_OpensOnlyItsOwnReport(t *testing.T) {
	t.Parallel()
	const key = staged.Key("secret")
	log := "a warning\n" + key.Seal(report()) + "\nanother warning\n"
	opened, err := key.Open(log)
	require.NoError(t, err)
	assert.Equal(t, report(), opened)
	_, err = staged.Key(key.FileKey()).Open(log)
	require.ErrorContains(t, err, "decrypting the report")
	_, err = key.Open("a warning")
	require.ErrorContains(t, err, "no report")
}
