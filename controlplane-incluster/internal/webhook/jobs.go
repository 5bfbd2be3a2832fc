// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

// validateJobs sends a pod template with only the settings of spec.jobs through a dry run.
func (c ControlPlane) validateJobs(
	ctx context.Context,
	names desired.Names,
	spec controlplanev1.JobsSpec,
) field.ErrorList {
	var errs field.ErrorList
	for _, key := range slices.Sorted(maps.Keys(spec.PodMetadata.Annotations)) {
		if strings.HasPrefix(key, corev1.DeprecatedAppArmorBetaContainerAnnotationKeyPrefix) {
			errs = append(errs, field.Invalid(specPath("jobs.podMetadata.annotations"), key,
				"must not name a container; set securityContext.appArmorProfile of the pods with spec.patches"))
		}
	}
	if reflect.ValueOf(spec).IsZero() {
		return nil
	}
	sample := controlplanev1.K0smotronControlPlaneSpec{}
	sample.Resources, sample.NodeSelector = spec.Resources, spec.NodeSelector
	sample.Tolerations, sample.PriorityClassName = spec.Tolerations, spec.PriorityClassName
	draft, err := desired.NewDraft(names, sample)
	if err != nil {
		return append(errs, field.InternalError(specPath("jobs"), err))
	}
	for _, problem := range c.dryRun(ctx, draft) {
		path := specPath("jobs" + strings.TrimPrefix(problem.specField().String(), "spec"))
		errs = append(errs, field.Invalid(path, field.OmitValueType{}, problem.Message))
	}
	return errs
}
