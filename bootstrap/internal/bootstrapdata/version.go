// SPDX-License-Identifier: Apache-2.0

package bootstrapdata

import (
	"errors"
	"fmt"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// ResolveVersion returns the k0s version to install: the config's version if set, otherwise the Machine's. The two may
// differ only in the build number, because Cluster API compares the Node with the Machine's version. A missing build
// number defaults to k0sBuild. If neither version is set, the result is the zero version for preinstalled k0s, and an
// error otherwise.
func ResolveVersion(
	configVersion, machineVersion string, install bootstrapv1.InstallSpec,
) (k0sversion.Version, error) {
	version, err := specifiedVersion(configVersion, machineVersion, install)
	return version.WithBuild(install.K0sBuild), err
}

func specifiedVersion(
	configVersion, machineVersion string, install bootstrapv1.InstallSpec,
) (k0sversion.Version, error) {
	switch {
	case configVersion == "" && machineVersion == "":
		return noVersion(install)
	case configVersion == "":
		return parseVersion("spec.version of the Machine", machineVersion)
	case machineVersion == "":
		return parseVersion("spec.version", configVersion)
	}
	return sameKubernetes(configVersion, machineVersion)
}

func noVersion(install bootstrapv1.InstallSpec) (k0sversion.Version, error) {
	if install.IsPreInstalled() {
		return k0sversion.Version{}, nil
	}
	return k0sversion.Version{}, errors.New(
		"no k0s version is specified; set spec.version on the config or on the Machine " +
			"(spec.template.spec.version of its MachineDeployment)")
}

func sameKubernetes(configVersion, machineVersion string) (k0sversion.Version, error) {
	config, err := parseVersion("spec.version", configVersion)
	if err != nil {
		return k0sversion.Version{}, err
	}
	machine, err := parseVersion("spec.version of the Machine", machineVersion)
	if err != nil {
		return k0sversion.Version{}, err
	}
	if !config.SameKubernetes(machine) {
		return k0sversion.Version{}, fmt.Errorf(
			"spec.version is %s, but spec.version of the Machine is %s; remove spec.version or set it to a build of %s",
			config, machine, machine.Kubernetes())
	}
	return config, nil
}

func parseVersion(field, text string) (k0sversion.Version, error) {
	version, err := k0sversion.Parse(text)
	if err == nil {
		err = k0sversion.CheckSupported(version)
	}
	if err != nil {
		return k0sversion.Version{}, fmt.Errorf("%s: %w", field, err)
	}
	return version, nil
}
