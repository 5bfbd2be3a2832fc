// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/nodepolicy"
)

// controlPlaneMemory is the state that is kept between reconciles of a control plane. It is discarded when the manager
// restarts or the control plane's UID changes.
type controlPlaneMemory struct {
	uid     types.UID
	history state.History
	// watched is true once the k0s objects are watched and can be read from the cache.
	watched    bool
	components componentHistory
	content    contentRead
	// configCheckedAt is when the ClusterConfig was last checked for drift.
	configCheckedAt time.Time
	policy          nodepolicy.Installer
	probe           probeState
	mismatch        clusterMismatch
	maintenance     maintenanceResult
	// conflictAt is when a server with another CA last responded at the endpoint.
	conflictAt time.Time
	// statusSkipsLeft is how many more reconciles may skip the status update. It is zero until a full status has been
	// written.
	statusSkipsLeft int
	// configStatus is k0s's status for the configuration that fingerprint identifies.
	configStatus clusterconfig.Status
	fingerprint  string
}

type memoryStore struct {
	mutex   sync.Mutex
	entries map[client.ObjectKey]controlPlaneMemory
}

func (m *memoryStore) get(controlPlane client.Object) controlPlaneMemory {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	entry := m.entries[client.ObjectKeyFromObject(controlPlane)]
	if entry.uid != controlPlane.GetUID() {
		return controlPlaneMemory{uid: controlPlane.GetUID()}
	}
	return entry
}

func (m *memoryStore) set(controlPlane client.Object, entry controlPlaneMemory) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.entries == nil {
		m.entries = map[client.ObjectKey]controlPlaneMemory{}
	}
	m.entries[client.ObjectKeyFromObject(controlPlane)] = entry
}

func (m *memoryStore) forget(controlPlane client.ObjectKey) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	delete(m.entries, controlPlane)
}
