// SPDX-License-Identifier: Apache-2.0

package planner

import (
	"context" //nolint:depguard // The validators require a context, but do not block.
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/listtype"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/webhook"
)

// celBudget is the API server's cost limit for the rules of one object.
const celBudget = 10_000_000

// validator applies a CRD that is not installed yet, with the API server's own libraries.
type validator struct {
	structural *schema.Structural
	values     validation.SchemaValidator
	rules      *cel.Validator
}

func newValidator(crd Object) (*validator, error) {
	v, props := &validator{}, &apiextensions.JSONSchemaProps{}
	err := apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(
		As[apiextensionsv1.CustomResourceDefinition](crd).Spec.Versions[0].Schema.OpenAPIV3Schema, props, nil)
	if err != nil {
		return nil, err
	}
	if v.structural, err = schema.NewStructural(props); err != nil {
		return nil, err
	}
	v.rules = cel.NewValidator(v.structural, true, celBudget)
	v.values, _, err = validation.NewSchemaValidator(props)
	return v, err
}

func (v *validator) check(ctx context.Context, object Object) field.ErrorList {
	content := object.DeepCopy().Object
	delete(content, "status")
	var errs field.ErrorList
	track := schema.UnknownFieldPathOptions{TrackUnknownFieldPaths: true}
	for _, path := range pruning.PruneWithOptions(content, v.structural, true, track) {
		errs = append(errs, field.Forbidden(field.NewPath(path), "these providers have no such field; remove it"))
	}
	defaulting.PruneNonNullableNullsWithoutDefaults(content, v.structural)
	defaulting.Default(content, v.structural)
	errs = slices.Concat(errs, validation.ValidateCustomResource(nil, content, v.values),
		listtype.ValidateListSetsAndMaps(nil, v.structural, content))
	if len(errs) == 0 {
		errs, _ = v.rules.Validate(ctx, nil, v.structural, content, nil, celBudget)
	}
	return errs
}

// Validate adds a blocker for each converted object that admission would reject.
func (p *Plan) Validate(ctx context.Context) {
	for _, c := range p.Clusters {
		if c.ControlPlane != nil && !c.Findings.Blocked() { // Validation would repeat a blocker without its fix.
			p.validate(ctx, &c.Findings, c.ControlPlane)
		}
	}
	for _, change := range p.Changes {
		object := change.After
		if IsUpstreamKind(object) && len(Objects{object}.Of(HostedControlPlane, MachinesControlPlane, UpstreamCluster)) == 0 {
			p.validate(ctx, p.findingsFor(object), object)
		}
	}
}

func (p *Plan) validate(ctx context.Context, findings *Findings, object Object) {
	kind := KindOf(object)
	if p.schemas[kind] == nil {
		crds := p.Components.Of(CRD).Where(func(crd Object) bool { return DefinedBy(crd) == kind })
		if len(crds) == 0 {
			findings.blockf(object, "its kind is not in the --components files; add its provider")
			return
		}
		v, err := newValidator(crds[0])
		if err != nil {
			findings.blockf(crds[0], "%v; generate the components again", err)
			return
		}
		p.schemas[kind] = v
	}
	errs := p.schemas[kind].check(ctx, object)
	for _, err := range errs {
		findings.blockf(object, "%v", err)
	}
	if kind == HostedControlPlane && len(errs) == 0 {
		admission := webhook.ControlPlane{AllowUnsafePatches: p.allowsUnsafePatches()}
		if _, err := admission.ValidateCreate(ctx, As[controlplanev1.K0smotronControlPlane](object)); err != nil {
			findings.blockf(object, "%v", err)
		}
	}
}

func (p *Plan) allowsUnsafePatches() bool {
	return slices.ContainsFunc(p.Components.Of(Deployment), func(manager Object) bool {
		args := As[appsv1.Deployment](manager).Spec.Template.Spec.Containers[0].Args
		return slices.Contains(args, "--allow-unsafe-patches=true") || slices.Contains(args, "--allow-unsafe-patches")
	})
}
