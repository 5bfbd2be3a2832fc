// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/dist"
)

// InPlaceExtension is the name prefix of the objects of the in-place update extension.
const InPlaceExtension = BootstrapManager + "-in-place"

// extensionUsers counts the running scenarios that need the extension.
type extensionUsers struct {
	mutex sync.Mutex
	count int
}

// InstallInPlaceExtension installs the released extension until the last scenario that uses it ends. The workers of
// control planes that have not opted in are still replaced.
func (l *Lab) InstallInPlaceExtension(t *testing.T) {
	t.Helper()
	users := &l.extensionUsers
	users.mutex.Lock()
	defer users.mutex.Unlock()
	users.count++
	t.Cleanup(func() {
		users.mutex.Lock()
		defer users.mutex.Unlock()
		if users.count--; users.count == 0 && !attachOnly() && !KeepClusters() {
			assert.NoError(t, l.removeInPlaceExtension(context.WithoutCancel(t.Context())))
		}
	})
	manifests, err := dist.Render(l.Paths.Repo, dist.Providers()[0])
	require.NoError(t, err)
	l.Apply(t, string(manifests.InPlace))
	l.Kubectl(t, "wait", "extensionconfig", InPlaceExtension+"-workers", "--for=condition=Discovered", "--timeout=6m")
}

// removeInPlaceExtension deletes the ExtensionConfig first, because Cluster API fails to start without its extensions.
func (l *Lab) removeInPlaceExtension(ctx context.Context) error {
	_, err := l.kubectl(ctx, "--namespace", BootstrapManager, "delete",
		"extensionconfigs,deployments,services,certificates,issuers,serviceaccounts,roles,rolebindings,"+
			"clusterroles,clusterrolebindings", "--selector=app.kubernetes.io/name="+InPlaceExtension)
	return err
}

// WithInPlaceWorkers returns a [Change] that lets the MachineDeployment update its workers without an additional Machine.
func WithInPlaceWorkers() Change {
	return Patch("MachineDeployment",
		`{spec: {rollout: {strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}}}}`)
}
