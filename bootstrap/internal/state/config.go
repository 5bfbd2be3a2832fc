// SPDX-License-Identifier: Apache-2.0

package state

import (
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

// Kind is the kind of a bootstrap config.
type Kind string

// The kinds of bootstrap configs.
const (
	Worker     Kind = "K0sWorkerConfig"
	Controller Kind = "K0sControllerConfig"
)

// Config is a K0sWorkerConfig or a K0sControllerConfig.
type Config interface {
	client.Object
	conditions.Setter
	// SetObservedGeneration records the generation that the status describes.
	SetObservedGeneration(generation int64)
}

// NewObject returns an empty config of this kind.
func (k Kind) NewObject() Config {
	if k == Controller {
		return &bootstrapv1.K0sControllerConfig{}
	}
	return &bootstrapv1.K0sWorkerConfig{}
}

// NewList returns an empty list of this kind.
func (k Kind) NewList() client.ObjectList {
	if k == Controller {
		return &bootstrapv1.K0sControllerConfigList{}
	}
	return &bootstrapv1.K0sWorkerConfigList{}
}

// Spec is the spec of either kind of config. Exactly one of Worker and Controller is set.
type Spec struct {
	Version    string
	Install    *bootstrapv1.InstallSpec
	Worker     *bootstrapv1.K0sWorkerConfigSpec
	Controller *bootstrapv1.K0sControllerConfigSpec
}

// SpecOf returns the spec of a config, or the zero value for any other object.
func SpecOf(object client.Object) Spec {
	switch config := object.(type) {
	case *bootstrapv1.K0sWorkerConfig:
		return Spec{Version: config.Spec.Version, Install: &config.Spec.InstallSpec, Worker: &config.Spec}
	case *bootstrapv1.K0sControllerConfig:
		return Spec{Version: config.Spec.Version, Install: &config.Spec.InstallSpec, Controller: &config.Spec}
	}
	return Spec{}
}

// IsFirstController reports whether the machine creates the cluster.
func (s Spec) IsFirstController() bool {
	return s.Controller != nil && s.Controller.Role == bootstrapv1.ControllerRoleFirst
}

// IsRestoringController reports whether the machine starts the cluster from a snapshot.
func (s Spec) IsRestoringController() bool {
	return s.Controller != nil && s.Controller.Role == bootstrapv1.ControllerRoleRestoring
}

func (s Spec) kind() Kind {
	if s.Controller != nil {
		return Controller
	}
	return Worker
}

// StatusOf returns a pointer to the status of a config, or an empty status for any other object.
func StatusOf(object client.Object) *bootstrapv1.ConfigStatus {
	switch config := object.(type) {
	case *bootstrapv1.K0sWorkerConfig:
		return &config.Status
	case *bootstrapv1.K0sControllerConfig:
		return &config.Status
	}
	return &bootstrapv1.ConfigStatus{}
}
