// SPDX-License-Identifier: Apache-2.0

package runner

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/backup/queue"
)

// These names must match the manager's Deployment.
const (
	envPodName      = "POD_NAME"
	envPodNamespace = "POD_NAMESPACE"

	containerManager = "manager"
)

// Options are the flags of a manager that runs backup Jobs.
type Options struct {
	// Image overrides the image of the helper containers. It is required if the manager does not run in a pod.
	Image string
	// MaxBackups limits the backup and check Jobs that run at the same time.
	MaxBackups int
}

// AddFlags registers the flags.
func (o *Options) AddFlags(flags *pflag.FlagSet) {
	flags.IntVar(&o.MaxBackups, queue.LimitFlag, queue.DefaultLimit,
		"Maximum number of backup and check Jobs that run at the same time. One namespace can use half, rounded up.")
	flags.StringVar(
		&o.Image,
		"pod-image",
		"",
		"Image for the helper containers. Defaults to the image of the manager's pod.",
	)
}

// Check validates the flags.
func (o *Options) Check() error {
	if o.MaxBackups < 1 {
		return fmt.Errorf("--%s=%d: must be at least 1", queue.LimitFlag, o.MaxBackups)
	}
	return nil
}

// ManagerImage returns the manager's image, which the helper containers also use. It is read from the manager's pod because
// clusterctl and registry mirrors rewrite image references.
func (o *Options) ManagerImage(ctx context.Context, reader client.Reader) (string, error) {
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
