// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

// Kind is a kind of config.
type Kind string

// The kinds.
const (
	Worker     Kind = "K0sWorkerConfig"
	Controller Kind = "K0sControllerConfig"
)

// Config is an object of one of the kinds.
type Config interface {
	client.Object
	conditions.Setter
	// SetObservedGeneration records the generation that the status describes.
	SetObservedGeneration(generation int64)
}

func (k Kind) newObject() Config {
	if k == Controller {
		return &bootstrapv1.K0sControllerConfig{}
	}
	return &bootstrapv1.K0sWorkerConfig{}
}

func (k Kind) newList() client.ObjectList {
	if k == Controller {
		return &bootstrapv1.K0sControllerConfigList{}
	}
	return &bootstrapv1.K0sWorkerConfigList{}
}

// wish is the spec of a config. One of worker and controller is set.
type wish struct {
	version    string
	install    *bootstrapv1.InstallSpec
	worker     *bootstrapv1.K0sWorkerConfigSpec
	controller *bootstrapv1.K0sControllerConfigSpec
}

// wishOf returns nothing for an object of another kind.
func wishOf(object client.Object) wish {
	switch config := object.(type) {
	case *bootstrapv1.K0sWorkerConfig:
		return wish{version: config.Spec.Version, install: &config.Spec.InstallSpec, worker: &config.Spec}
	case *bootstrapv1.K0sControllerConfig:
		return wish{version: config.Spec.Version, install: &config.Spec.InstallSpec, controller: &config.Spec}
	}
	return wish{}
}

func (w wish) isFirst() bool {
	return w.controller != nil && w.controller.Role == bootstrapv1.ControllerRoleFirst
}

func (w wish) kind() Kind {
	if w.controller != nil {
		return Controller
	}
	return Worker
}

func statusOf(object client.Object) *bootstrapv1.ConfigStatus {
	if config, ok := object.(*bootstrapv1.K0sControllerConfig); ok {
		return &config.Status
	}
	if config, ok := object.(*bootstrapv1.K0sWorkerConfig); ok {
		return &config.Status
	}
	return &bootstrapv1.ConfigStatus{}
}
