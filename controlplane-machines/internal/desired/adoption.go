// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity"
)

// AwaitsAdoption reports whether another tool created the Machine, and [Adopt] has not been applied to it.
func AwaitsAdoption(machine *clusterv1.Machine) bool {
	return metav1.HasAnnotation(machine.ObjectMeta, controlplanev1.AdoptedAnnotation) &&
		records.Machine.Get(machine).InputsHash == ""
}

// Adopt adds the records of a Machine that matches the spec. inputsHash is the result of [InputsHash]. The Machine is
// recorded as a member; its join timeout has long expired, so a missing EtcdMember would otherwise get it deleted.
func Adopt(p Params, machine *clusterv1.Machine, inputsHash string) {
	identity.Format().Set(machine, identity.For(p.Cluster))
	records.EditMachine(machine, func(c *records.Controller) {
		c.InputsHash, c.CreatedAt = inputsHash, records.Timestamp(c.CreationTime(machine))
		c.Membership = cmp.Or(c.Membership, contract.MemberJoined)
	})
}
