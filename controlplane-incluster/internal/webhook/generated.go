// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

// dryRunTimeout limits all dry runs for one admission request, which itself times out after ten seconds.
const dryRunTimeout = 3 * time.Second

// validateGenerated has the API server validate the generated objects, because Kubernetes does not publish its
// validation as a library. If the API server is too slow, the spec is admitted and the controller reports any problem.
func (c ControlPlane) validateGenerated(
	ctx context.Context, names desired.Names, spec controlplanev1.K0smotronControlPlaneSpec, draft desired.Draft,
) field.ErrorList {
	problems := c.dryRun(ctx, draft)
	withoutPatches := problems
	if len(problems) > 0 && len(spec.Patches) > 0 {
		spec.Patches = nil
		if unpatched, err := desired.NewDraft(names, spec); err == nil {
			withoutPatches = c.dryRun(ctx, unpatched)
		}
	}
	var errs field.ErrorList
	for _, problem := range problems {
		path := specPath("patches")
		if slices.Contains(withoutPatches, problem) {
			path = problem.specField()
		}
		errs = append(errs, field.Invalid(path, field.OmitValueType{},
			"Kubernetes rejects the generated "+problem.object+": "+problem.Field+": "+problem.Message))
	}
	return errs
}

// Descriptions of the generated objects.
const (
	objectK0s     = "k0s Deployment"
	objectEtcd    = "etcd StatefulSet"
	objectService = "Service"
)

// invalidField is a field of a generated object that the API server rejects.
type invalidField struct {
	metav1.StatusCause

	object string
}

func (c ControlPlane) dryRun(ctx context.Context, draft desired.Draft) []invalidField {
	if c.server == nil {
		return nil
	}
	var problems []invalidField
	validate := func(description string, object client.Object) {
		object.SetName("")
		object.SetGenerateName("k0smotron-validation-")
		status, ok := errors.AsType[*apierrors.StatusError](c.server.Validate(ctx, object))
		if !ok || !apierrors.IsInvalid(status) || status.Status().Details == nil {
			return
		}
		for _, cause := range status.Status().Details.Causes {
			// Admission policies name no field, and may object to a placeholder. The existing Service has the same ports.
			if cause.Field != "" && !strings.Contains(cause.Message, "already allocated") &&
				!slices.Contains(problems, invalidField{cause, objectK0s}) {
				problems = append(problems, invalidField{cause, description})
			}
		}
	}
	validate(objectK0s, draft.K0s.DeepCopy())
	validate(objectEtcd, draft.Etcd.DeepCopy())
	validate(objectService, draft.Service.DeepCopy())
	return problems
}

// specField returns the typed field from which the invalid field was generated.
func (f invalidField) specField() *field.Path {
	name := strings.TrimPrefix(f.Field, "spec.template.spec.")
	switch {
	case f.object == objectService:
		return specPath("service")
	case strings.Contains(name, ".resources") && f.object == objectEtcd:
		return specPath("storage.etcd.resources")
	case strings.Contains(name, ".resources"):
		return specPath("resources")
	case strings.Contains(name, "volume"):
		return specPath("mounts")
	case name == "serviceAccountName":
		return specPath("serviceAccount")
	case name == f.Field:
		return specPath("podMetadata")
	}
	return specPath(name)
}
