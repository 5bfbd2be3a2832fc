// SPDX-License-Identifier: Apache-2.0

package userdata_test

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/coreos/ignition/v2/config/v3_3"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/bootstrap/internal/userdata"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// portable is the subset of cloud-config that every infrastructure provider implements.
type portable struct {
	WriteFiles []struct {
		Path        string `json:"path"`
		Permissions string `json:"permissions"`
		Content     string `json:"content"`
	} `json:"write_files"`
	RunCmd []string `json:"runcmd"`
}

func requirePortable(t testing.TB, userData []byte) portable {
	t.Helper()
	var config portable
	require.NoError(t, yaml.UnmarshalStrict(userData, &config))
	require.Regexp(t, "^(## template: jinja\n)?#cloud-config\n", string(userData))
	require.Equal(t, []string{"sh " + installer}, config.RunCmd)
	// The Docker provider splits the document into modules line by line and runs them in that order.
	require.Equal(t, []string{"write_files:", "runcmd:"},
		regexp.MustCompile(`(?m)^\w*:.*`).FindAllString(string(userData), -1))
	for line := range bytes.Lines(userData) {
		require.Less(t, len(line), bufio.MaxScanTokenSize)
	}
	for _, file := range config.WriteFiles {
		require.Regexp(t, `^/etc/k0smotron/[\w/.]+$`, file.Path)
		require.Regexp(t, "^0[67]00$", file.Permissions)
	}
	return config
}

func TestEncode_CloudConfigIsPortable(t *testing.T) {
	t.Parallel()
	for _, name := range cases(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			data := build(t, name)
			data.System, data.UserData = bootstrapv1.SystemSpec{}, nil
			userData, err := userdata.Encode(data)
			require.NoError(t, err)
			requirePortable(t, userData)
		})
	}
}

func TestEncode_IgnitionIsPortable(t *testing.T) {
	t.Parallel()
	data := withFiles(build(t, "everything"), unusualFiles()...)
	data.System.Provisioner.Type = "ignition"
	data.UserData = []byte(
		`{"ignition":{"version":"3.3.0"},"storage":{"files":[{"path":"/a","contents":{"source":"data:,"}}]}}`,
	)
	userData, err := userdata.Encode(data)
	require.NoError(t, err)
	config, _, err := v3_3.Parse(userData)
	require.NoError(t, err)
	for _, file := range config.Storage.Files {
		assert.Regexp(t, `^[\w/.-]+$`, file.Path)
		assert.NotNil(t, file.Mode, file.Path)
		assert.Nil(t, file.Contents.Compression, file.Path)
		assert.Empty(t, file.Append, file.Path)
		assert.Zero(t, file.User, file.Path)
	}
	for _, unit := range config.Systemd.Units {
		assert.NotNil(t, unit.Contents, unit.Name)
	}
}

// TestEncode_ControllerFitsEC2 renders the configs in the golden files of controlplane-machines with real keys and tokens.
func TestEncode_ControllerFitsEC2(t *testing.T) {
	t.Parallel()
	const limit, headroom = 16 << 10, 500
	pairs := map[pki.Purpose]pki.Pair{}
	for _, purpose := range pki.Purposes() {
		pair, err := pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}.Pair(purpose)
		require.NoError(t, err)
		pairs[purpose] = pair
	}
	secret, err := jointoken.New(rand.Reader)
	require.NoError(t, err)
	encodedToken, err := jointoken.Join{
		Role: jointoken.Controller, URL: "https://10.100.200.123:9443", CA: pairs[pki.KubernetesCA].Cert, Token: secret,
	}.Encode()
	require.NoError(t, err)
	files, err := filepath.Glob("testdata/controlplane-machines/*/want.yaml")
	require.NoError(t, err)
	require.NotEmpty(t, files)

	for _, file := range files {
		for _, role := range []bootstrapv1.ControllerRole{
			bootstrapv1.ControllerRoleFirst, bootstrapv1.ControllerRoleJoining,
		} {
			c := controllerOf(t, generatedConfig(t, file))
			c.Spec.Role, c.Pairs, c.JoinToken = role, pairs, ""
			c.APIServer = "default-production-apiserver-1234567890.ap-southeast-2.elb.amazonaws.com:6443"
			if bootstrapdata.NeedsToken(role, c.K0s) {
				c.JoinToken = encodedToken
			}
			data, err := bootstrapdata.BuildController(c)
			require.NoError(t, err)
			userData, err := userdata.Encode(data)
			require.NoError(t, err)
			var compressed bytes.Buffer
			writer := gzip.NewWriter(&compressed)
			_, err = writer.Write(userData)
			require.NoError(t, err)
			require.NoError(t, writer.Close())
			t.Logf("%s, %s: %d bytes, %d after gzip", file, role, len(userData), compressed.Len())
			assert.LessOrEqual(t, compressed.Len(), limit-headroom)
		}
	}
}

// generatedConfig returns the K0sControllerConfig in a golden file, without the user's files from Secrets and ConfigMaps.
func generatedConfig(t *testing.T, file string) input {
	t.Helper()
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	documents := strings.Split(string(text), "\n---\n")
	i := slices.IndexFunc(documents, func(d string) bool { return strings.Contains(d, "\nkind: K0sControllerConfig\n") })
	require.NotEqual(t, -1, i)
	var config bootstrapv1.K0sControllerConfig
	require.NoError(t, yaml.Unmarshal([]byte(documents[i]), &config))
	config.Spec.Files = slices.DeleteFunc(config.Spec.Files, func(f bootstrapv1.File) bool { return f.Content == nil })
	var in input
	in.Machine.Name, in.Join.URL = config.Name, "https://10.0.0.11:9443"
	in.Spec, err = json.Marshal(config.Spec)
	require.NoError(t, err)
	return in
}
