// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/demo/progress"
)

// requestTimeout is short so that a retry can reach another API server when one is unresponsive.
const requestTimeout = 5 * time.Second

// Workload returns an administrator client that reaches the workload cluster through its control plane endpoint.
func (c Cluster) Workload(t *testing.T) client.Client {
	t.Helper()
	config, err := c.workloadConfig(t.Context())
	require.NoError(t, err)
	workload, err := client.New(config, client.Options{})
	require.NoError(t, err)
	return workload
}

func (c Cluster) workloadConfig(ctx context.Context) (*rest.Config, error) {
	secret := &corev1.Secret{}
	key := client.ObjectKey{Namespace: Namespace, Name: c.Name + "-kubeconfig"}
	if err := c.lab.Client.Get(ctx, key, secret); err != nil {
		return nil, fmt.Errorf("getting the kubeconfig of %s: %w", c.Name, err)
	}
	config, err := clientcmd.RESTConfigFromKubeConfig(secret.Data["value"])
	if err != nil {
		return nil, fmt.Errorf("reading the kubeconfig of %s: %w", c.Name, err)
	}
	config.Timeout, config.QPS = requestTimeout, -1
	return config, nil
}

// SystemWorkloads returns the UIDs of the DaemonSets and Deployments in kube-system, keyed by type and name. Scenarios
// compare them to verify that a control plane change does not recreate these workloads.
func (c Cluster) SystemWorkloads(t *testing.T) map[string]types.UID {
	t.Helper()
	found := map[string]types.UID{}
	for _, list := range []client.ObjectList{&appsv1.DaemonSetList{}, &appsv1.DeploymentList{}} {
		Eventually(t, time.Minute, func() error { // The API server may be briefly unavailable.
			config, err := c.workloadConfig(t.Context())
			require.NoError(t, err)
			workload, err := client.New(config, client.Options{})
			if err == nil {
				err = workload.List(t.Context(), list, client.InNamespace(metav1.NamespaceSystem))
			}
			return err
		})
		require.NoError(t, meta.EachListItem(list, func(item runtime.Object) error {
			object, err := meta.Accessor(item)
			if err == nil && object.GetDeletionTimestamp() == nil {
				found[fmt.Sprintf("%T %s", item, object.GetName())] = object.GetUID()
			}
			return err
		}))
	}
	require.Contains(t, found, "*v1.DaemonSet kube-proxy", "kube-proxy must exist for a comparison to be meaningful")
	return found
}

// EtcdMembers returns the workload cluster's k0s EtcdMember objects.
func (c Cluster) EtcdMembers(t *testing.T) []unstructured.Unstructured {
	t.Helper()
	var members []unstructured.Unstructured
	Eventually(t, time.Minute, func() (err error) {
		members, err = c.listMembers(t)
		return err
	})
	return members
}

// members returns the sorted names of the joined etcd members. It does not retry if the API server is unreachable.
func (c Cluster) members(t *testing.T) ([]string, error) {
	t.Helper()
	all, err := c.listMembers(t)
	if err != nil {
		return nil, err
	}
	return joined(all), nil
}

func (c Cluster) listMembers(t *testing.T) ([]unstructured.Unstructured, error) {
	t.Helper()
	config, err := c.workloadConfig(t.Context())
	if err != nil {
		return nil, err
	}
	workload, err := client.New(config, client.Options{})
	if err != nil {
		return nil, fmt.Errorf("connecting to %s: %w", c.Name, err)
	}
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(schema.GroupVersionKind{
		Group: "etcd.k0sproject.io", Version: "v1beta1", Kind: "EtcdMemberList",
	})
	if err := workload.List(t.Context(), list); err != nil {
		return nil, fmt.Errorf("listing the etcd members of %s: %w", c.Name, err)
	}
	return list.Items, nil
}

func joined(members []unstructured.Unstructured) []string {
	found := []string{}
	for i := range members {
		if status, _ := progress.Condition(&members[i], "Joined"); status.Status == "True" {
			found = append(found, members[i].GetName())
		}
	}
	slices.Sort(found)
	return found
}
