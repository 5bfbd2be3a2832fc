// SPDX-License-Identifier: Apache-2.0

package catalog_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/testenv/crds"
)

func TestData_TracksMaximumRetention(t *testing.T) {
	t.Parallel()
	fields := crds.Fields(crds.Read(t, "../../config/crd/bases")["k0smotroncontrolplanes"])
	retained := int(*fields["spec.backup.keep"].Maximum + *fields["spec.backup.keepDays"].Maximum)
	c := catalog.Catalog{
		Destination: catalog.Destination{Location: strings.Repeat("l", 300), Dir: strings.Repeat("d", 200)},
	}
	for i := range retained + 600 {
		taken := time.Unix(1_900_000_000+int64(i), 0)
		entry := catalog.Entry{
			Name: fmt.Sprintf(
				"%079d",
				i,
			),
			Generated:   true,
			Destination: c.Destination,
			Time:        metav1.NewTime(taken),
			Size:        8 << 30,
			Snapshot:    c.Destination.Dir + "/" + snapshots.Name(taken, 1<<30),
			Result:      controlplanev1.SnapshotVerifiedReason,
		}
		switch {
		case i < retained:
		case i%2 == 0:
			entry.Destination.Location = "previous"
		default:
			entry.Snapshot, entry.Result, entry.Failure = "", controlplanev1.NoSnapshotReason, strings.Repeat("f", 1024)
		}
		c.Entries = append(c.Entries, entry)
	}

	secret := &corev1.Secret{Data: c.Data()}
	assert.Less(t, secret.Size(), corev1.MaxSecretSize)
	read := catalog.Read(secret).Entries
	require.Greater(t, len(read), retained)
	assert.True(t, slices.Equal(c.Entries[:retained], read[:retained]), "every retained snapshot must be tracked")
	assert.Equal(t, c.Entries[len(c.Entries)-100:], read[len(read)-100:])
}

func TestRead_LimitsExpansion(t *testing.T) {
	t.Parallel()
	for dirBytes, entries := range map[int]int{500_000: 2000, 2000: 50_000} {
		text := `{"entries":[{"destination":{"dir":"` + strings.Repeat(
			"d",
			dirBytes,
		) + `"}}` + strings.Repeat(
			",{}",
			entries,
		) + "]}"
		size := 0
		for _, entry := range catalog.Read(&corev1.Secret{Data: map[string][]byte{"catalog.json": []byte(text)}}).Entries {
			size += len(entry.Snapshot)
		}
		assert.Less(t, size, 8<<20)
	}
}
