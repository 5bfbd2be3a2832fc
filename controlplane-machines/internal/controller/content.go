// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// +kubebuilder:rbac:groups="",resources=configmaps,verbs=get

// contentPollInterval is the interval between reads of the referenced Secrets and ConfigMaps, which are not cached.
const contentPollInterval = time.Minute

// contentRead is the last complete read of the referenced Secrets and ConfigMaps.
type contentRead struct {
	content    desired.Content
	generation int64
	at         time.Time
}

// readContent reads the Secrets and ConfigMaps that the spec refers to. After initialization a missing one blocks
// replacements, because the new Machine would never receive bootstrap data.
func (r *Reconciler) readContent(ctx context.Context, o *observation) error {
	memory := r.memories.get(o.ControlPlane)
	if last := memory.content; o.deleting() || last.generation == o.ControlPlane.Generation &&
		o.now.Sub(last.at) < contentPollInterval && !slices.ContainsFunc(o.machines, lacksContentRecord) {
		o.Content = last.content
		return nil
	}
	o.Content = desired.Content{}
	memory.content = contentRead{content: o.Content, generation: o.ControlPlane.Generation, at: o.now}
	for _, source := range desired.Sources(o.ControlPlane.Spec.K0sConfigSpec) {
		value, err := r.readSource(ctx, o, source)
		if err == nil {
			o.Content[source] = sha256.Sum256(value)
			continue
		}
		if memory.content = (contentRead{}); o.everInitialized() {
			o.missingContent = append(o.missingContent,
				"Cannot read "+source.String()+", which spec.k0sConfigSpec refers to: "+conditions.Stable(err.Error()))
		}
	}
	r.memories.set(o.ControlPlane, memory)
	return ctx.Err()
}

func (r *Reconciler) readSource(ctx context.Context, o *observation, source desired.Source) ([]byte, error) {
	secret, configMap := &corev1.Secret{}, &corev1.ConfigMap{}
	var object client.Object = secret
	if source.Kind == "ConfigMap" {
		object = configMap
	}
	if _, err := lookup(ctx, r.Live, o.objectKey(source.Name), object); err != nil {
		return nil, err
	}
	if err := contract.CheckSource(ctx, r.Client, secret, source.Key); err != nil {
		return nil, err
	}
	if text, found := configMap.Data[source.Key]; found {
		return []byte(text), nil
	}
	for _, data := range []map[string][]byte{secret.Data, configMap.BinaryData} {
		if value, found := data[source.Key]; found {
			return value, nil
		}
	}
	return nil, errors.New("it does not exist; create it or remove the reference")
}

func lacksContentRecord(machine *clusterv1.Machine) bool {
	return hasBootstrapData(machine) && records.Machine.Get(machine).ContentHashes == ""
}

// recordContent records the referenced content on a Machine as soon as the Machine has bootstrap data.
func (r *Reconciler) recordContent(ctx context.Context, o *observation, m *state.Machine) error {
	if len(o.Content) == 0 || len(o.missingContent) > 0 || o.Pairs == nil || m.IsOutdated() ||
		!lacksContentRecord(m.Object) {
		return nil
	}
	return r.recordOnMachine(ctx, m.Object, func(c *records.Controller) { c.ContentHashes = o.Content.Record(o.Pairs) })
}
