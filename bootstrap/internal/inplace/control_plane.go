// SPDX-License-Identifier: Apache-2.0

package inplace

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

const controlPlaneGroup = "controlplane.cluster.x-k8s.io"

// controlPlane contains the fields of a control plane that affect the updates of workers.
type controlPlane struct {
	// optInErr explains why the cluster has not opted in. It is nil if the cluster has.
	optInErr error
	// desired and running are spec.version and status.version, or zero.
	desired, running k0sversion.Version
}

// readControlPlane needs an uncached reader: the opt-in is often applied together with the new version, and Cluster API
// caches the response of CanUpdateMachineSet.
func readControlPlane(ctx context.Context, live client.Reader, cluster *clusterv1.Cluster) (controlPlane, error) {
	ref := cluster.Spec.ControlPlaneRef
	optIn := map[string]string{
		"K0sControlPlane": "updateStrategy", "K0smotronControlPlane": "workerUpdateStrategy",
	}[ref.Kind]
	if optIn == "" || ref.APIGroup != controlPlaneGroup {
		return controlPlane{optInErr: errors.New("k0smotron does not manage the control plane")}, nil
	}
	object := &unstructured.Unstructured{}
	object.SetAPIVersion(controlPlaneGroup + "/v1beta2")
	object.SetKind(ref.Kind)
	if err := get(ctx, live, cluster.Namespace, ref.Name, object); err != nil {
		return controlPlane{}, err
	}
	field := func(path ...string) string {
		value, _, _ := unstructured.NestedString(object.Object, path...)
		return value
	}
	var result controlPlane
	result.desired, _ = k0sversion.Parse(field("spec", "version"))
	result.running, _ = k0sversion.Parse(field("status", "version"))
	if field("spec", optIn) != "InPlace" {
		result.optInErr = fmt.Errorf("spec.%s of the %s is not InPlace", optIn, ref.Kind)
	}
	return result, nil
}
