// SPDX-License-Identifier: Apache-2.0

package state

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// Objects are what a pass has read. None of them is changed.
type Objects struct {
	// Now is the one time of the pass.
	Now time.Time
	// JoinTimeout is how long a Machine may take to become a member.
	JoinTimeout time.Duration
	// ControlPlane is the object that the pass is about, Cluster the Cluster that it belongs to.
	ControlPlane *controlplanev1.K0sControlPlane
	Cluster      *clusterv1.Cluster
	// Machines are the Machines of the control plane, oldest first, also those that are being deleted.
	Machines []*clusterv1.Machine
	// Configs and Infrastructure are what is behind them, and what was made for a Machine that does not exist.
	Configs        []*bootstrapv1.K0sControllerConfig
	Infrastructure []*unstructured.Unstructured
	// Certificates tells that all CAs exist and fit.
	Certificates bool
	// Obstacles are why no Machine can be made or replaced.
	Obstacles []string
	// Workers counts the other Machines and MachinePools of the Cluster; needed only when the control plane is being
	// deleted.
	Workers int
	// ManagesEtcd tells that k0s runs etcd on the controllers.
	ManagesEtcd bool
	// Workload is what k0s has written; nil when the workload cluster did not answer, or was not asked.
	Workload *k0snode.Objects
}

// IsOurs tells whether a Machine belongs to the control plane, also when somebody has taken its labels off. One that bears the name
// of the control plane and has no owner was ours before it was restored from a backup.
func IsOurs(machine *clusterv1.Machine, controlPlane *controlplanev1.K0sControlPlane) bool {
	if owner := metav1.GetControllerOfNoCopy(machine); owner != nil {
		return owner.UID == controlPlane.UID
	}
	return contract.IsControlPlaneMachine(machine) &&
		machine.Labels[clusterv1.MachineControlPlaneNameLabel] == contract.MachineNameValue(controlPlane.Name)
}

// KnownCluster is the UID of the namespace kube-system in the cluster of a control plane; empty until it is recorded.
func KnownCluster(controlPlane *controlplanev1.K0sControlPlane, cluster *clusterv1.Cluster) types.UID {
	return types.UID(Recorded(controlPlane, cluster, contract.ClusterUIDAnnotation))
}

// Recorded is what an annotation of the control plane tells about its Cluster; nothing when it is about another one.
func Recorded(controlPlane *controlplanev1.K0sControlPlane, cluster *clusterv1.Cluster, annotation string) string {
	value, found := strings.CutPrefix(controlPlane.Annotations[annotation], Record(cluster, ""))
	if !found {
		return ""
	}
	return value
}

// Record is the value of an annotation that Recorded reads.
func Record(cluster *clusterv1.Cluster, value string) string {
	return contract.ClusterHash(client.ObjectKeyFromObject(cluster)) + "/" + value
}

// AsksEtcd tells that etcd's own list of members is needed: a Machine leaves, and only etcd knows whether it is one,
// and which of the others are alive.
func AsksEtcd(machine *clusterv1.Machine) bool { return !machine.DeletionTimestamp.IsZero() }

// Build makes the picture from what was read and from what the look before has left, and returns what the next one needs.
func Build(o Objects, memory Memory) (State, Memory) {
	comparison := desired.Compare(o.facts(), o.Now, memory.inputs)
	s := State{
		Now:            o.Now,
		JoinTimeout:    o.JoinTimeout,
		Replicas:       int(o.ControlPlane.WishedReplicas()),
		Strategy:       Strategy(o.ControlPlane.Spec.UpdateStrategy),
		Deletion:       Deletion{Requested: !o.ControlPlane.DeletionTimestamp.IsZero(), Workers: o.Workers},
		Initialized:    o.ControlPlane.Initialized() || contract.ControlPlaneInitialized(o.Cluster),
		Known:          KnownCluster(o.ControlPlane, o.Cluster) != "",
		Certificates:   o.Certificates,
		Obstacles:      o.Obstacles,
		Endpoint:       o.Cluster.Spec.ControlPlaneEndpoint.IsValid(),
		FailureDomains: o.failureDomains(),
		Remediation:    o.remediation(),
		NextMachine:    o.ControlPlane.Annotations[contract.NextMachineAnnotation],
		Machines:       o.machines(comparison),
		Etcd:           Etcd{Managed: o.ManagesEtcd},

		CertificatesLife: comparison.Inputs.CertificatesLife,
	}
	if o.Workload != nil {
		s.Etcd.List = o.Workload.List
	}
	next := s.judge(o.Workload, memory)
	if !s.Known && s.HasBegun() && !s.isOurs(s.Etcd.List) {
		s.Etcd.List.Answered = time.Time{}
	}
	next.inputs = comparison.Inputs
	return s, next
}

// defaultMinHealthyPeriod is that of KubeadmControlPlane.
const defaultMinHealthyPeriod = time.Hour

func (o Objects) remediation() Remediation {
	spec := o.ControlPlane.Spec.Remediation
	seconds := func(value *int32, otherwise time.Duration) time.Duration {
		if value == nil {
			return otherwise
		}
		return time.Duration(*value) * time.Second
	}
	r := Remediation{
		MaxRetry: -1, RetryPeriod: seconds(spec.RetryPeriodSeconds, -1),
		MinHealthyPeriod: seconds(spec.MinHealthyPeriodSeconds, defaultMinHealthyPeriod),
	}
	if spec.MaxRetry != nil {
		r.MaxRetry = *spec.MaxRetry
	}
	if last, found := LastRemediation(o.ControlPlane); found {
		r.Last = Remedy{Machine: last.Machine, Time: last.Time.UTC(), Retries: *last.RetryCount}
	}
	return r
}

// LastRemediation is the recorded one. What a person has made unreadable counts as none.
func LastRemediation(controlPlane *controlplanev1.K0sControlPlane) (controlplanev1.LastRemediationStatus, bool) {
	var last controlplanev1.LastRemediationStatus
	err := json.Unmarshal([]byte(controlPlane.Annotations[contract.LastRemediationAnnotation]), &last)
	if err != nil || last.Machine == "" || last.RetryCount == nil {
		return controlplanev1.LastRemediationStatus{}, false
	}
	return last, true
}

// Record is how a remedy is recorded on the control plane.
func (r Remedy) Record() (string, error) {
	record, err := json.Marshal(controlplanev1.LastRemediationStatus{
		Machine: r.Machine, Time: metav1.NewTime(r.Time), RetryCount: new(r.Retries),
	})
	if err != nil {
		return "", fmt.Errorf("recording the replacement of Machine %s: %w", r.Machine, err)
	}
	return string(record), nil
}

// failureDomains are those that control planes may use.
func (o Objects) failureDomains() []string {
	var names []string
	for _, domain := range o.Cluster.Status.FailureDomains {
		if domain.ControlPlane != nil && *domain.ControlPlane {
			names = append(names, domain.Name)
		}
	}
	slices.Sort(names)
	return names
}

// machines are the Machines, oldest first, and then what is half-made, by name.
func (o Objects) machines(comparison desired.Comparison) []Machine {
	machines := make([]Machine, 0, len(o.Machines))
	made := map[string]bool{}
	for _, machine := range o.Machines {
		made[machine.Name] = true
		machines = append(machines, o.machine(machine, comparison))
	}
	var rest []string
	for _, config := range o.Configs {
		made[config.Name] = made[config.Name] || ofMachine(config)
		rest = append(rest, config.Name)
	}
	for _, object := range o.Infrastructure {
		made[object.GetName()] = made[object.GetName()] || ofMachine(object)
		rest = append(rest, object.GetName())
	}
	slices.Sort(rest)
	for _, name := range slices.Compact(rest) {
		if !made[name] {
			machines = append(machines, o.halfMade(name, comparison))
		}
	}
	return machines
}

// ofMachine tells that a Machine has taken an object: then it is not half-made, also where somebody has taken the labels off that
// Machine by which we find it.
func ofMachine(object metav1.Object) bool {
	owner := metav1.GetControllerOfNoCopy(object)
	return owner != nil && owner.Kind == "Machine"
}

func (o Objects) facts() desired.Facts {
	return desired.Facts{Cluster: o.Cluster, ControlPlane: o.ControlPlane}
}

func (o Objects) machine(machine *clusterv1.Machine, comparison desired.Comparison) Machine {
	_, marked := machine.Annotations[clusterv1.DeleteMachineAnnotation]
	_, remedied := machine.Annotations[clusterv1.RemediateMachineAnnotation]
	record := machine.Annotations[contract.WasMemberAnnotation]
	made := Machine{
		Name:          machine.Name,
		Object:        machine,
		Parts:         Parts{Machine: true},
		Created:       desired.Made(machine),
		DeletingSince: timeOf(machine.DeletionTimestamp),
		FailureDomain: machine.Spec.FailureDomain,
		DeleteMark:    marked,
		RemedyMark:    remedied,
		Data:          o.data(machine),
		Address:       o.address(machine),
		WasMember:     record == contract.MemberJoined,
		HasLeft:       record == contract.MemberLeft,
		Shown:         reported(machine),
		Leave:         leaveOf(machine),
	}
	o.addParts(&made)
	made.Node = machine.Status.NodeRef.IsDefined()
	healthy := conditions.Get(machine, clusterv1.MachineNodeHealthyCondition)
	made.NodeAmiss = healthy != nil && healthy.Status != metav1.ConditionTrue
	if config := o.config(machine.Name); config != nil {
		made.Kubelet = made.Node || config.Spec.RunsWorker()
	} else {
		made.Kubelet = made.Node || desired.AsNode(&o.ControlPlane.Spec.K0sConfigSpec).RunsWorker()
	}
	if made.Condemned = made.condemned(); made.Condemned != "" {
		made.CondemnedSince = conditions.Get(machine, clusterv1.MachineHealthCheckSucceededCondition).LastTransitionTime.Time
	}
	if count, err := strconv.ParseInt(machine.Annotations[contract.ReplacementsAnnotation], 10, 32); err == nil {
		made.Replacements = int32(count)
	}
	made.Outdated, made.OutdatedError = comparison.Reasons(machine, o.infrastructure(machine.Name))
	_, recorded := machine.Annotations[contract.InputsHashAnnotation]
	if config := o.config(machine.Name); !recorded && config != nil && !o.isAsMadeNow(config) {
		made.Outdated = append(made.Outdated, configOutdated)
	}
	return made
}

// condemned is why a MachineHealthCheck wants a Machine replaced; empty when none does. That a Node does not appear says
// nothing about a controller that has none.
func (m *Machine) condemned() string {
	checked := conditions.Get(m.Object, clusterv1.MachineHealthCheckSucceededCondition)
	owner := conditions.Get(m.Object, clusterv1.MachineOwnerRemediatedCondition)
	if checked == nil || owner == nil || checked.Status != metav1.ConditionFalse ||
		owner.Status != metav1.ConditionFalse ||
		!m.Kubelet && checked.Reason == clusterv1.MachineHealthCheckNodeStartupTimeoutReason {
		return ""
	}
	return cmp.Or(checked.Message, checked.Reason)
}

// reported is what the conditions of a Machine say about its controller.
func reported(machine *clusterv1.Machine) Health {
	condition := conditions.Get(machine, contract.K0sControllerHealthyCondition)
	switch {
	case condition == nil || condition.Status == metav1.ConditionUnknown:
		return HealthUnknown
	case condition.Status == metav1.ConditionTrue:
		return Healthy
	default:
		return Unhealthy
	}
}

func leaveOf(machine *clusterv1.Machine) Leave {
	revoked, err := time.Parse(time.RFC3339, machine.Annotations[contract.JoinRevokedAnnotation])
	if err != nil {
		revoked = time.Time{} // It is revoked again, which costs nothing.
	}
	_, hooked := machine.Annotations[contract.LeaveHookAnnotation]
	leave := Leave{Hook: hooked, TokenRevoked: revoked}
	// Cluster API says that it waits for hooks after it has drained the Node, and goes on saying so.
	deleting := conditions.Get(machine, clusterv1.MachineDeletingCondition)
	leave.Drained = deleting != nil && deleting.Reason == clusterv1.MachineDeletingWaitingForPreTerminateHookReason
	for key := range machine.Annotations {
		if strings.HasPrefix(key, clusterv1.PreTerminateDeleteHookAnnotationPrefix) && key != contract.LeaveHookAnnotation {
			leave.OtherHooks = append(leave.OtherHooks, key)
		}
	}
	slices.Sort(leave.OtherHooks)
	return leave
}

// addParts tells what is behind a name.
func (o Objects) addParts(machine *Machine) {
	machine.Parts.Infrastructure = o.infrastructure(machine.Name) != nil
	config := o.config(machine.Name)
	switch {
	case config == nil:
		return
	case config.Spec.Role == bootstrapv1.ControllerRoleFirst:
		machine.Role = First
	default:
		machine.Role = Joining
	}
	machine.Parts.Config = true
}

// config is the config of that name; nil when there is none.
func (o Objects) config(name string) *bootstrapv1.K0sControllerConfig {
	for _, config := range o.Configs {
		if config.Name == name {
			return config
		}
	}
	return nil
}

// infrastructure is the infrastructure of that name; nil when there is none.
func (o Objects) infrastructure(name string) *unstructured.Unstructured {
	for _, object := range o.Infrastructure {
		if object.GetName() == name {
			return object
		}
	}
	return nil
}

// data is what is known about the bootstrap data of a Machine. Infrastructure is provisioned after it has taken them.
func (o Objects) data(machine *clusterv1.Machine) Data {
	data := Data{Written: machine.Spec.Bootstrap.DataSecretName != nil}
	if config := o.config(machine.Name); config != nil && config.Status.DataSecretName != "" {
		data.Written = true
	}
	if provisioned := machine.Status.Initialization.InfrastructureProvisioned; provisioned != nil && *provisioned {
		data.Written, data.Consumed = true, o.runsSince(machine)
	}
	return data
}

// runsSince is since when infrastructure runs with its bootstrap data: by InfrastructureReady, which starts anew when
// infrastructure fails later, and by the phase, which does not. The earlier one counts. Until Cluster API has told either,
// it is now: a time that is too early would end a Machine.
func (o Objects) runsSince(machine *clusterv1.Machine) time.Time {
	told := []time.Time{o.Now}
	if ready := conditions.Get(machine, clusterv1.MachineInfrastructureReadyCondition); ready != nil &&
		ready.Status == metav1.ConditionTrue {
		told = append(told, ready.LastTransitionTime.Time)
	}
	switch machine.Status.GetTypedPhase() {
	case clusterv1.MachinePhaseProvisioned, clusterv1.MachinePhaseRunning:
		told = append(told, machine.Status.LastUpdated.Time)
	default:
	}
	told = slices.DeleteFunc(told, time.Time.IsZero)
	return slices.MinFunc(told, time.Time.Compare)
}

// address is where a Machine may be a member of etcd: what its infrastructure has reported.
func (o Objects) address(machine *clusterv1.Machine) string {
	if address := internalAddress(machine.Status.Addresses); address != "" {
		return address
	}
	object := o.infrastructure(machine.Name)
	if object == nil {
		return ""
	}
	addresses, err := contract.Addresses(object)
	if err != nil {
		return ""
	}
	return internalAddress(addresses)
}

// internalAddress is the one that other controllers use.
func internalAddress(addresses []clusterv1.MachineAddress) string {
	for _, kind := range []clusterv1.MachineAddressType{clusterv1.MachineInternalIP, clusterv1.MachineExternalIP} {
		for _, address := range addresses {
			if address.Type == kind && address.Address != "" {
				return address.Address
			}
		}
	}
	return ""
}

// halfMade is what exists of a name without its Machine. It is being deleted when all of it is.
func (o Objects) halfMade(name string, comparison desired.Comparison) Machine {
	made := Machine{Name: name, Membership: NotMember, Health: HealthUnknown}
	o.addParts(&made)
	var since []time.Time
	if config := o.config(name); config != nil {
		made.Created = config.CreationTimestamp.Time
		since = append(since, timeOf(config.DeletionTimestamp))
	}
	if object := o.infrastructure(name); object != nil {
		created := object.GetCreationTimestamp()
		made.Created = created.Time
		since = append(since, timeOf(object.GetDeletionTimestamp()))
	}
	if !slices.ContainsFunc(since, time.Time.IsZero) {
		made.DeletingSince = slices.MaxFunc(since, time.Time.Compare)
	}
	made.Outdated = o.halfMadeOutdated(name, comparison)
	return made
}

const configOutdated = "its config was made from other settings"

// halfMadeOutdated tells whether what was made is what would be made now.
func (o Objects) halfMadeOutdated(name string, comparison desired.Comparison) []string {
	machine := &clusterv1.Machine{}
	machine.Name = name
	machine.Spec.Version = o.ControlPlane.Spec.Version
	config := o.config(name)
	if config != nil {
		machine.Spec.Version = config.Spec.Version
	}
	outdated, err := comparison.Reasons(machine, o.infrastructure(name))
	if err != nil {
		return nil
	}
	if config != nil && !o.isAsMadeNow(config) {
		outdated = append(outdated, configOutdated)
	}
	return outdated
}

// isAsMadeNow compares a config with what it would be. What cannot be made now differs in nothing.
func (o Objects) isAsMadeNow(config *bootstrapv1.K0sControllerConfig) bool {
	configuration, err := desired.NewConfiguration(o.facts())
	if err != nil {
		return true
	}
	wanted, err := desired.ControllerConfig(o.facts(), config.Name, config.Spec.Role, configuration)
	if err != nil {
		return true
	}
	has, errHas := desired.InputsHash(config.Spec.K0sConfigSpec)
	wish, errWish := desired.InputsHash(wanted.Spec.K0sConfigSpec)
	return errHas != nil || errWish != nil || has == wish
}

func timeOf(stamp *metav1.Time) time.Time {
	if stamp == nil {
		return time.Time{}
	}
	return stamp.Time
}
