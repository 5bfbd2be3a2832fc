// SPDX-License-Identifier: Apache-2.0

package preview_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	admissionv1 "k8s.io/api/admission/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/k0smotron/k0smotron/shared/preview"
)

type validator struct {
	admission.Validator[*clusterv1.Cluster]

	err error
}

func (v validator) ValidateUpdate(_ context.Context, _, _ *clusterv1.Cluster) (admission.Warnings, error) {
	return admission.Warnings{"deprecated"}, v.err
}

func TestWithEffects(t *testing.T) {
	t.Parallel()
	failure := errors.Join(errors.New("first"), errors.New("second"))
	for name, tc := range map[string]struct {
		persisted, sameSpec bool
		annotation          string
		invalid, failed     error
		want                []string
	}{
		"DryRun":        {want: []string{"restarts"}},
		"RealRequest":   {persisted: true},
		"MetadataOnly":  {sameSpec: true},
		"Topology":      {annotation: clusterv1.TopologyDryRunAnnotation},
		"Rejected":      {invalid: failure},
		"PreviewFailed": {failed: failure, want: []string{"cannot preview this change: first second"}},
	} {
		before, after := &clusterv1.Cluster{}, &clusterv1.Cluster{}
		if after.Annotations = map[string]string{tc.annotation: ""}; !tc.sameSpec {
			after.Generation++
		}
		ctx := admission.NewContextWithRequest(t.Context(),
			admission.Request{AdmissionRequest: admissionv1.AdmissionRequest{DryRun: new(!tc.persisted)}})
		warnings, err := preview.WithEffects(validator{err: tc.invalid},
			func(_ context.Context, _, _ *clusterv1.Cluster) ([]string, error) {
				return []string{"restarts"}, tc.failed
			}).ValidateUpdate(ctx, before, after)
		assert.Equal(t, tc.invalid, err, name)
		assert.Equal(t, append(admission.Warnings{"deprecated"}, tc.want...), warnings, name)
	}
}

func TestWithEffects_RunsOnePreviewPerNamespace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		started, release := make(chan string, 10), make(chan struct{})
		previewer := preview.WithEffects(validator{}, func(_ context.Context, _, after *clusterv1.Cluster) ([]string, error) {
			started <- after.Namespace
			<-release
			return nil, nil
		})
		ctx := admission.NewContextWithRequest(t.Context(),
			admission.Request{AdmissionRequest: admissionv1.AdmissionRequest{DryRun: new(true)}})
		for _, namespace := range []string{"a", "a", "a", "a", "b"} {
			after := &clusterv1.Cluster{}
			after.Namespace, after.Generation = namespace, 1
			go func() { _, _ = previewer.ValidateUpdate(ctx, &clusterv1.Cluster{}, after) }()
			synctest.Wait()
		}
		assert.Equal(t, []string{"a", "b"}, []string{<-started, <-started})
		close(release)
		synctest.Wait()
		assert.Len(t, started, 3)
	})
}
