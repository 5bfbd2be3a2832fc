// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"errors"
	"fmt"
	"os"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// These names must match the manager's Deployment.
const (
	envPodName      = "POD_NAME"
	envPodNamespace = "POD_NAMESPACE"

	containerManager = "manager"
)

// image returns the manager's image, which the helper containers also use. It is read from the manager's pod because
// clusterctl and registry mirrors rewrite image references.
func (o *Options) image(ctx context.Context, reader client.Reader) (string, error) {
	if o.Image != "" {
		return o.Image, nil
	}
	key := client.ObjectKey{Namespace: os.Getenv(envPodNamespace), Name: os.Getenv(envPodName)}
	if key.Name == "" || key.Namespace == "" {
		return "", errors.New("finding the image of this manager: set " + envPodName + " and " + envPodNamespace +
			", or --pod-image")
	}
	pod := &corev1.Pod{}
	if err := reader.Get(ctx, key, pod); err != nil {
		return "", fmt.Errorf("finding the image of this manager: %w", err)
	}
	for i := range pod.Spec.Containers {
		if pod.Spec.Containers[i].Name == containerManager {
			return pod.Spec.Containers[i].Image, nil
		}
	}
	return "", fmt.Errorf("finding the image of this manager: pod %s has no container %s", key, containerManager)
}
