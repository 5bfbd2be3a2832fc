// SPDX-License-Identifier: Apache-2.0

package runner

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

func managerPod(containers ...corev1.Container) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "provider", Name: "manager-0"}, Spec: corev1.PodSpec{Containers: containers},
	}
}

func TestOptions_FindsManagerImage(t *testing.T) {
	sidecar := corev1.Container{Name: "sidecar", Image: "example.org/sidecar:v1"}
	manager := corev1.Container{Name: "manager", Image: "mirror.example.org/manager:v0.1.0"}
	cases := map[string]struct {
		options         Options
		name, namespace string
		pod             *corev1.Pod
		want, wantErr   string
	}{
		"OwnPod": {
			name: "manager-0", namespace: "provider", pod: managerPod(sidecar, manager), want: manager.Image,
		},
		"Flag": {options: Options{Image: "example.org/other:v1"}, pod: managerPod(), want: "example.org/other:v1"},
		"NotAPod": {
			pod: managerPod(manager), wantErr: "--pod-image",
		},
		"PodNotFound": {name: "manager-1", namespace: "provider", pod: managerPod(manager), wantErr: "manager-1"},
		"ContainerNotFound": {
			name: "manager-0", namespace: "provider", pod: managerPod(sidecar), wantErr: "has no container manager",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Setenv("POD_NAME", tc.name)
			t.Setenv("POD_NAMESPACE", tc.namespace)
			image, err := tc.options.ManagerImage(t.Context(), fake.NewClientBuilder().WithObjects(tc.pod).Build())
			if tc.wantErr != "" {
				require.ErrorContains(t, err, tc.wantErr)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, tc.want, image)
		})
	}
}
