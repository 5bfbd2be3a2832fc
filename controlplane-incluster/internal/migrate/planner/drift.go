// SPDX-License-Identifier: Apache-2.0

package planner

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"

	"github.com/k0smotron/k0smotron/shared/encryption"
)

// CheckUnchanged returns an error if writing the plan would miss an object or overwrite a change that was made after the
// backup. live contains the current objects of the [UpstreamKinds].
func (p *Plan) CheckUnchanged(live Objects) error {
	var errs []error
	for _, object := range live {
		before := p.Objects.Like(object)
		sameSpec := func(other Object) bool { return reflect.DeepEqual(object.Object["spec"], other.Object["spec"]) }
		switch {
		case p.Created.Like(object) != nil:
		case before == nil || before.GetUID() != object.GetUID():
			errs = append(errs, fmt.Errorf("%s was created after the backup", Describe(object)))
		case KindOf(before) == UpstreamCluster && hasUpstreamOwner(before): // Derived from its control plane.
		case object.GetGeneration() != before.GetGeneration() && !sameSpec(before) && !sameSpec(p.edited[before]):
			errs = append(errs, fmt.Errorf("%s was changed after the backup", Describe(object)))
		}
	}
	for _, before := range p.Objects.Where(IsUpstreamKind) {
		if object := live.Like(before); object == nil || object.GetDeletionTimestamp() != nil {
			errs = append(errs, fmt.Errorf("%s was deleted after the backup", Describe(before)))
		}
	}
	return errors.Join(errs...)
}

// CheckRevertible returns an error if the backup no longer describes the control planes, so that upstream would replace
// controllers, downgrade k0s or fail to read the data. live contains the current Machines and [UpstreamKinds].
func (p *Plan) CheckRevertible(live Objects) error {
	var errs []error
	var migrated Objects
	for _, c := range p.Clusters {
		if c.ControlPlane != nil {
			migrated = append(migrated, c.ControlPlane)
			errs = append(errs, p.checkRevertible(c, live))
		}
	}
	for _, source := range p.Objects.Of(UpstreamCluster) {
		if live.Like(source) == nil {
			errs = append(errs, fmt.Errorf("k0smotron.io %s was deleted, and with it the old pods", Describe(source)))
		}
	}
	for _, controlPlane := range live.Of(HostedControlPlane, MachinesControlPlane) {
		if migrated.Like(controlPlane) == nil {
			errs = append(errs, fmt.Errorf("%s was created after the migration; delete its Cluster", Describe(controlPlane)))
		}
	}
	return errors.Join(errs...)
}

func (p *Plan) checkRevertible(c *Cluster, live Objects) error {
	controllers := func(objects Objects) (uids []string) {
		for _, machine := range objects.Where(c.Contains).Of(Machine).Where(IsController) {
			uids = append(uids, string(machine.GetUID()))
		}
		return slices.Sorted(slices.Values(uids))
	}
	now, before := live.Like(c.ControlPlane), p.Objects.Like(c.ControlPlane)
	switch {
	case now == nil || now.GetDeletionTimestamp() != nil || before != nil && now.GetUID() != before.GetUID():
		return fmt.Errorf("%s was deleted after the migration", Describe(c.ControlPlane))
	case Text(now, "spec", "version") != Text(c.ControlPlane, "spec", "version"):
		return fmt.Errorf("%s has another version than before the migration", Describe(now))
	case encrypts(now):
		return fmt.Errorf("%s encrypts Secrets with keys that only these providers manage", Describe(now))
	case storageSettings(now) != storageSettings(c.ControlPlane):
		return fmt.Errorf("%s has another kine Secret or %s than before the migration", Describe(now), encryption.Flag)
	case !slices.Equal(controllers(live), controllers(p.Objects)):
		return fmt.Errorf("%s has other Machines than before the migration", Describe(now))
	}
	return nil
}

func encrypts(controlPlane Object) bool {
	spec, _ := controlPlane.Object["spec"].(map[string]any)
	return spec["secretsEncryption"] != nil
}

var encryptionFlag = regexp.MustCompile(encryption.Flag + `[:= ][^\s\]]*`)

// storageSettings summarizes the settings with which a control plane finds and decrypts its data.
func storageSettings(controlPlane Object) string {
	return fmt.Sprint(Text(controlPlane, "spec", "storage", "kine", "dataSourceSecretName"),
		Text(controlPlane, "spec", "k0sConfigSpec", "kineDataSourceSecret", "name"),
		encryptionFlag.FindAllString(fmt.Sprint(controlPlane.Object["spec"]), -1))
}

// OldData returns the objects that determine which data the old control planes serve after a rollback.
func (p *Plan) OldData() Objects {
	objects := p.Created.Of(Secret)
	for _, c := range p.Clusters {
		if c.Hosted != nil {
			objects = append(objects, c.Hosted.K0s)
		}
		if c.HasEtcd() {
			objects = append(append(objects, c.Hosted.Etcd), c.Hosted.Claims...)
		}
	}
	return objects
}

// CheckOldData compares an object from [Plan.OldData] with the live object, which is nil if it does not exist.
func CheckOldData(saved, live Object) error {
	switch {
	case KindOf(saved) == Secret:
		if live != nil && dataSource(live) != dataSource(saved) {
			return errors.New("its database URL has changed, but the old control plane would use the previous one")
		}
	case live == nil || live.GetUID() != saved.GetUID() || live.GetDeletionTimestamp() != nil:
		return errors.New("it was deleted, so the old control plane cannot start with its data")
	}
	return nil
}
