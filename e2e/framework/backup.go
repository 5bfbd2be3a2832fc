// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"fmt"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/rand"
)

// Kinds of the backup API.
const (
	BackupKind  = "K0smotronBackup"
	RestoreKind = "K0smotronRestore"
)

const requestManifest = `apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: %s
metadata: {namespace: %s, name: %s}
spec: {clusterName: %s}
`

// RequestBackup applies the K0smotronBackup <cluster>-<suffix> and returns its Verified condition, without a status.
func (c Cluster) RequestBackup(t *testing.T, suffix string) Condition {
	t.Helper()
	name := c.Name + "-" + suffix
	c.lab.Apply(t, fmt.Sprintf(requestManifest, BackupKind, Namespace, name, c.Name))
	return Condition{Kind: BackupKind, Name: name, Type: "Verified"}
}

// RequestRestore applies the K0smotronRestore <cluster>-<suffix> and returns its Restored condition, without a status.
func (c Cluster) RequestRestore(t *testing.T, suffix, snapshot string) Condition {
	t.Helper()
	name := c.Name + "-" + suffix
	c.lab.Apply(t, fmt.Sprintf(requestManifest, RestoreKind, Namespace, name, c.Name+", snapshot: "+snapshot))
	return Condition{Kind: RestoreKind, Name: name, Type: "Restored"}
}

// WaitForSnapshot waits until a backup from [Cluster.RequestBackup] is verified, and returns the snapshot's path.
func (c Cluster) WaitForSnapshot(t *testing.T, backup Condition) string {
	t.Helper()
	c.WaitForCondition(t, backup.With("True"), 8*time.Minute)
	return c.lab.Kubectl(t, "get", BackupKind, backup.Name, "--output=jsonpath={.status.snapshot.name}")
}

// BackUp takes and verifies a new snapshot of a hosted control plane with spec.backup, and returns the snapshot's path.
func (c Cluster) BackUp(t *testing.T) string {
	t.Helper()
	return c.WaitForSnapshot(t, c.RequestBackup(t, rand.String(5)))
}
