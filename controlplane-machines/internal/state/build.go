// SPDX-License-Identifier: Apache-2.0

package state

import (
	"cmp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// Objects contains the objects that one reconcile has read. Build does not modify them.
type Objects struct {
	// Now is the time at which the reconcile started.
	Now time.Time
	// JoinTimeout is how long a Machine may take to become a member.
	JoinTimeout time.Duration
	// ControlPlane is the object being reconciled. Cluster is its owner.
	ControlPlane *controlplanev1.K0sControlPlane
	Cluster      *clusterv1.Cluster
	// Machines are the control plane Machines, oldest first, including those that are being deleted.
	Machines []*clusterv1.Machine
	// Configs and Infrastructure are the bootstrap configs and infrastructure machines, including those without a Machine.
	Configs        []*bootstrapv1.K0sControllerConfig
	Infrastructure []*unstructured.Unstructured
	// HasCertificates is true if all CAs exist and are valid.
	HasCertificates bool
	// Encryption selects the keys for Secrets.
	Encryption encryption.Decision
	// Blockers are the reasons why no Machine can be created or replaced.
	Blockers []string
	// Backups is the backup catalog.
	Backups catalog.Catalog
	// ComponentFailure is set if the scheduler or the controller manager is not running.
	ComponentFailure string
	// Workers is the number of worker Machines or MachinePools. It is set only while the control plane is being deleted.
	Workers int
	// ManagesEtcd is true if k0s runs etcd on the controllers.
	ManagesEtcd bool
	// Workload contains the k0s objects from the workload cluster. It is nil if the cluster is unreachable or was not
	// queried.
	Workload *k0snode.Objects
	// AssumeReleases derives the running releases from the management cluster, for a preview without Workload.
	AssumeReleases bool
	// Checksums contains the checksum of the desired k0s binary by architecture, if an in-place update needs it.
	Checksums map[string]Checksum
}

// Build computes the State from the observed objects and the History of the previous reconcile. It also returns the
// History for the next reconcile.
func Build(o Objects, history History) (State, History) {
	comparison := desired.Compare(o.params(), o.Now, history.digest)
	partial, unclaimed := o.childrenWithoutMachine()
	s := State{
		Now:             o.Now,
		JoinTimeout:     o.JoinTimeout,
		Replicas:        int(o.ControlPlane.DesiredReplicas()),
		Strategy:        Strategy(o.ControlPlane.Spec.UpdateStrategy),
		Deletion:        Deletion{Requested: !o.ControlPlane.DeletionTimestamp.IsZero(), Workers: o.Workers},
		Initialized:     o.ControlPlane.Initialized() || contract.ControlPlaneInitialized(o.Cluster),
		HasClusterUID:   RecordedClusterUID(o.ControlPlane, o.Cluster) != "",
		HasCertificates: o.HasCertificates,
		Blockers:        o.Blockers,
		HasEndpoint:     o.Cluster.Spec.ControlPlaneEndpoint.IsValid(),
		FailureDomains:  o.failureDomains(),
		Remediation:     o.remediation(),
		NextMachine:     records.ControlPlane.Get(o.ControlPlane).NextMachine,
		Machines:        o.machines(partial, comparison),
		Unclaimed:       unclaimed,
		Restored:        IsRestored(o.Cluster, o.ControlPlane) || IsRestored(o.Cluster, o.Machines...),
		Etcd:            Etcd{Managed: o.ManagesEtcd},

		ComponentFailure:    o.ComponentFailure,
		CertificateValidity: comparison.Digest.CertificateValidity,
	}
	if o.Workload != nil {
		s.Etcd.List = o.Workload.List
	}
	next := s.evaluateHealth(o.Workload, history)
	if !s.HasClusterUID && s.MayBeInitialized() && !s.listsOwnMachine(s.Etcd.List) {
		s.Etcd.List.AsOf = time.Time{}
	}
	if o.AssumeReleases {
		o.assumeReleases(&s)
	}
	s.DesiredVersion, _ = k0sversion.Parse(o.ControlPlane.Spec.Version)
	s.VersionSkew = s.versionSkew()
	s.UpgradeBlocker = Upgrade(desired.Params{ControlPlane: o.ControlPlane, Cluster: o.Cluster}, o.Machines).
		Blocker(&o.Backups, o.Now)
	o.addUpdates(&s, comparison)
	next.digest = comparison.Digest
	return s, next
}

// defaultMinHealthyPeriod matches the default of KubeadmControlPlane.
const defaultMinHealthyPeriod = time.Hour

func (o Objects) remediation() Remediation {
	spec := o.ControlPlane.Spec.Remediation
	seconds := func(value *int32, fallback time.Duration) time.Duration {
		if value == nil {
			return fallback
		}
		return time.Duration(*value) * time.Second
	}
	r := Remediation{
		Last:     records.ControlPlane.Get(o.ControlPlane).LastRemediation,
		MaxRetry: -1, RetryPeriod: seconds(spec.RetryPeriodSeconds, -1),
		MinHealthyPeriod: seconds(spec.MinHealthyPeriodSeconds, defaultMinHealthyPeriod),
	}
	if spec.MaxRetry != nil {
		r.MaxRetry = *spec.MaxRetry
	}
	return r
}

// failureDomains returns the sorted names of the failure domains that are suitable for control planes.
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

// machines returns the Machines, oldest first, followed by the given partially created machines.
func (o Objects) machines(partial []string, comparison desired.Comparison) []Machine {
	machines := make([]Machine, 0, len(o.Machines)+len(partial))
	for _, machine := range o.Machines {
		machines = append(machines, o.machine(machine, comparison))
	}
	for _, name := range partial {
		machines = append(machines, o.partialMachine(name, comparison))
	}
	return machines
}

func (o Objects) params() desired.Params {
	return desired.Params{Cluster: o.Cluster, ControlPlane: o.ControlPlane}
}

func (o Objects) machine(machine *clusterv1.Machine, comparison desired.Comparison) Machine {
	_, marked := machine.Annotations[clusterv1.DeleteMachineAnnotation]
	_, remediate := machine.Annotations[clusterv1.RemediateMachineAnnotation]
	recorded := records.Machine.Get(machine)
	result := Machine{
		Name:                   machine.Name,
		Object:                 machine,
		Parts:                  Parts{Machine: true},
		Created:                recorded.CreationTime(machine),
		DeletingSince:          timeOf(machine.DeletionTimestamp),
		FailureDomain:          machine.Spec.FailureDomain,
		HasDeleteAnnotation:    marked,
		HasRemediateAnnotation: remediate,
		Bootstrap:              o.bootstrapData(machine),
		Address:                o.address(machine),
		WasMember:              recorded.Membership == contract.MemberJoined,
		HasLeft:                recorded.Membership == contract.MemberLeft,
		ReportedHealth:         reportedHealth(machine),
		Leave:                  leaveProgress(machine, recorded.TokenRevokedAt),
		Replacements:           recorded.Replacements,
	}
	o.addParts(&result)
	result.HasNode = machine.Status.NodeRef.IsDefined()
	healthy := conditions.Get(machine, clusterv1.MachineNodeHealthyCondition)
	result.NodeUnhealthy = healthy != nil && healthy.Status != metav1.ConditionTrue
	if config := o.config(machine.Name); config != nil {
		result.RunsKubelet = result.HasNode || config.Spec.RunsWorker()
	} else {
		result.RunsKubelet = result.HasNode || desired.WithWorkerDefault(&o.ControlPlane.Spec.K0sConfigSpec).RunsWorker()
	}
	if result.HealthCheckFailure = result.healthCheckFailure(); result.HealthCheckFailure != "" {
		result.HealthCheckFailedAt = conditions.Get(
			machine,
			clusterv1.MachineHealthCheckSucceededCondition,
		).LastTransitionTime.Time
	}
	result.Outdated, result.OutdatedError = comparison.OutdatedReasons(machine, o.infrastructure(machine.Name))
	if config := o.config(machine.Name); recorded.InputsHash == "" && config != nil &&
		!desired.AwaitsAdoption(machine) && !o.configMatchesSpec(config) {
		result.Outdated = append(result.Outdated, configOutdated)
	}
	result.Outdated = append(result.Outdated, o.encryptionOutdated(machine.Name)...)
	return result
}

// healthCheckFailure returns the reason why a MachineHealthCheck requests remediation, or "". A Node startup timeout
// is ignored for a controller without a kubelet.
func (m *Machine) healthCheckFailure() string {
	checked := conditions.Get(m.Object, clusterv1.MachineHealthCheckSucceededCondition)
	owner := conditions.Get(m.Object, clusterv1.MachineOwnerRemediatedCondition)
	if checked == nil || owner == nil || checked.Status != metav1.ConditionFalse ||
		owner.Status != metav1.ConditionFalse ||
		!m.RunsKubelet && checked.Reason == clusterv1.MachineHealthCheckNodeStartupTimeoutReason {
		return ""
	}
	return cmp.Or(checked.Message, checked.Reason)
}

// reportedHealth returns the controller health from the current conditions of a Machine.
func reportedHealth(machine *clusterv1.Machine) Health {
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

func leaveProgress(machine *clusterv1.Machine, revoked time.Time) LeaveProgress {
	_, hooked := machine.Annotations[contract.LeaveHookAnnotation]
	leave := LeaveProgress{HasHook: hooked, TokenRevoked: revoked}
	// Cluster API sets this reason after draining the Node, and keeps it until the hooks are removed.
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

// addParts records which of the config and the infrastructure machine exist, and the role from the config.
func (o Objects) addParts(machine *Machine) {
	machine.Parts.Infrastructure = o.infrastructure(machine.Name) != nil
	config := o.config(machine.Name)
	switch {
	case config == nil:
		return
	case config.Spec.Role == bootstrapv1.ControllerRoleFirst:
		machine.Role = First
	case config.Spec.Role == bootstrapv1.ControllerRoleRestoring:
		machine.Role = Restoring
	default:
		machine.Role = Joining
	}
	machine.Parts.Config = true
}

// config returns the bootstrap config with the given name, or nil.
func (o Objects) config(name string) *bootstrapv1.K0sControllerConfig {
	for _, config := range o.Configs {
		if config.Name == name {
			return config
		}
	}
	return nil
}

// infrastructure returns the infrastructure machine with the given name, or nil.
func (o Objects) infrastructure(name string) *unstructured.Unstructured {
	for _, object := range o.Infrastructure {
		if object.GetName() == name {
			return object
		}
	}
	return nil
}

// bootstrapData returns the state of a Machine's bootstrap data. Provisioned infrastructure implies that the data was
// consumed. A restored Machine may have received its data after the backup.
func (o Objects) bootstrapData(machine *clusterv1.Machine) BootstrapData {
	data := BootstrapData{Written: machine.Spec.Bootstrap.DataSecretName != nil || IsRestored(o.Cluster, machine)}
	if config := o.config(machine.Name); config != nil && config.Status.DataSecretName != "" {
		data.Written = true
	}
	if provisioned := machine.Status.Initialization.InfrastructureProvisioned; provisioned != nil && *provisioned {
		data.Written, data.ConsumedAt = true, o.provisionedAt(machine)
	}
	return data
}

// provisionedAt returns when the infrastructure was provisioned. InfrastructureReady transitions again after a later
// failure and the phase does not, so the earlier of their times is used. If neither is set, it returns the current
// time: an estimate that is too early could trigger the join timeout.
func (o Objects) provisionedAt(machine *clusterv1.Machine) time.Time {
	times := []time.Time{o.Now}
	if ready := conditions.Get(machine, clusterv1.MachineInfrastructureReadyCondition); ready != nil &&
		ready.Status == metav1.ConditionTrue {
		times = append(times, ready.LastTransitionTime.Time)
	}
	switch machine.Status.GetTypedPhase() {
	case clusterv1.MachinePhaseProvisioned, clusterv1.MachinePhaseRunning:
		times = append(times, machine.Status.LastUpdated.Time)
	default:
	}
	times = slices.DeleteFunc(times, time.Time.IsZero)
	return slices.MinFunc(times, time.Time.Compare)
}

// address returns the likely etcd peer address of a Machine, as reported by its infrastructure.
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

// internalAddress returns the first internal IP address, or else the first external one.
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

// partialMachine describes a config or infrastructure machine that has no Machine. The result counts as deleting only
// if all of its objects are being deleted.
func (o Objects) partialMachine(name string, comparison desired.Comparison) Machine {
	result := Machine{Name: name, Membership: NotMember, Health: HealthUnknown}
	o.addParts(&result)
	var since []time.Time
	if config := o.config(name); config != nil {
		result.Created = config.CreationTimestamp.Time
		since = append(since, timeOf(config.DeletionTimestamp))
	}
	if object := o.infrastructure(name); object != nil {
		created := object.GetCreationTimestamp()
		result.Created = created.Time
		since = append(since, timeOf(object.GetDeletionTimestamp()))
	}
	if !slices.ContainsFunc(since, time.Time.IsZero) {
		result.DeletingSince = slices.MaxFunc(since, time.Time.Compare)
	}
	result.Outdated = append(o.partialMachineOutdated(name, comparison), o.encryptionOutdated(name)...)
	return result
}

const configOutdated = "K0sControllerConfig does not match spec.k0sConfigSpec"

// partialMachineOutdated returns the differences between a partially created machine and the spec.
func (o Objects) partialMachineOutdated(name string, comparison desired.Comparison) []string {
	machine := &clusterv1.Machine{}
	machine.Name = name
	machine.Spec.Version = o.ControlPlane.Spec.Version
	config := o.config(name)
	if config != nil {
		machine.Spec.Version = config.Spec.Version
	}
	outdated, err := comparison.OutdatedReasons(machine, o.infrastructure(name))
	if err != nil {
		return nil
	}
	if config != nil && !o.configMatchesSpec(config) {
		outdated = append(outdated, configOutdated)
	}
	return outdated
}

// configMatchesSpec reports whether a config equals the config that the current spec would produce. It returns true if
// the comparison fails, so that an invalid spec replaces no Machine.
func (o Objects) configMatchesSpec(config *bootstrapv1.K0sControllerConfig) bool {
	configuration, err := desired.NewConfiguration(o.params())
	if err != nil {
		return true
	}
	rendered, err := desired.ControllerConfig(o.params(), config.Name, config.Spec.Role, configuration)
	if err != nil {
		return true
	}
	currentHash, errCurrent := desired.InputsHash(config.Spec.K0sConfigSpec)
	desiredHash, errDesired := desired.InputsHash(rendered.Spec.K0sConfigSpec)
	return errCurrent != nil || errDesired != nil || currentHash == desiredHash
}

func timeOf(stamp *metav1.Time) time.Time {
	if stamp == nil {
		return time.Time{}
	}
	return stamp.Time
}
