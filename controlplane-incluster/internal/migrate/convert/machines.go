// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

func (c *conversion) machines(spec tree) {
	config := spec.at("k0sConfigSpec")
	c.controller(config)
	c.controllerSettings(config, c.controlPlaneVersion(spec.at("version")))
	c.machineTemplate(spec.at("machineTemplate"))
	if !disablesKonnectivity(config.at("args").json()) {
		c.setDefault(spec.at("konnectivity"), "Enabled")
	}
	strategy := spec.at("updateStrategy")
	c.setDefault(strategy, "InPlace")
	replicas, err := strconv.Atoi(spec.at("replicas").text())
	if err == nil && (replicas == 0 || replicas%2 == 0 && managesEtcd(config.at("k0s"))) {
		c.block(spec.at("replicas"), "%d is not supported; scale the control plane to %d", replicas, replicas+1)
	}
	switch {
	case strategy.text() == "RecreateDeleteFirst" && replicas < 3 && !c.isTemplate() && !c.partial &&
		!hasVariable(spec.at("replicas").text()):
		strategy.set("Recreate")
		c.warn(strategy, "was changed to Recreate because RecreateDeleteFirst requires 3 replicas")
	case strategy.text() == "InPlace" && config.at("downloadURL").exists() && !config.at("downloadOptions").exists():
		c.warn(config.at("downloadURL"), "in-place updates from this URL require downloadOptions.checksums; add them "+
			"with the next upgrade")
	}
}

var konnectivityFlag = regexp.MustCompile(`--disable-components[= ](\\?["'])?[\w,-]*konnectivity-server`)

func disablesKonnectivity(args string) bool { return konnectivityFlag.MatchString(args) }

func (c *conversion) machineTemplate(template tree) {
	if ref := template.at("infrastructureRef"); ref.exists() {
		if group := groupOf(ref); group != "" {
			ref.at("apiVersion").moveTo(ref.at("apiGroup"))
			ref.at("apiGroup").set(group)
		}
		c.requireSameNamespace(ref.at("namespace"), "copy the template to this namespace")
		ref.removeAll("apiVersion", "uid", "resourceVersion", "fieldPath")
		c.move(ref, template.at("spec.infrastructureRef"))
	}
	for _, name := range []string{"nodeDrainTimeout", "nodeVolumeDetachTimeout", "nodeDeletionTimeout"} {
		from, to := template.at(name), template.at("spec.deletion."+name+"Seconds")
		if timeout, err := time.ParseDuration(from.text()); err == nil {
			from.set(int64(timeout.Seconds()))
			c.move(from, to)
		} else if from.exists() {
			c.block(from, "%s is not a duration; set %s instead", from.text(), to.path())
		}
	}
}

// document returns a k0s configuration, or nil if it is absent or a variable.
func document(k0s tree) map[string]any {
	parsed, _ := k0sconfig.Parse([]byte(k0s.json()))
	return parsed
}

func managesEtcd(k0s tree) bool { return k0sconfig.ManagesEtcd(document(k0s)) }

// controllerSettings converts and validates the settings from which new controllers are created.
func (c *conversion) controllerSettings(spec tree, version k0sversion.Version) {
	k0s, secret := spec.at("k0s"), spec.at("kineDataSourceSecret")
	source := k0s.at("spec.storage.kine.dataSource")
	hasPassword := k0sconfig.Joinable(document(k0s)) == nil && k0sconfig.CheckDataSource(document(k0s), false) != nil
	if hasPassword || hasVariable(source.text()) && !strings.HasPrefix(source.text(), "sqlite") {
		secret.set(object{"name": c.extractDataSource(source), "key": dataSourceKey})
	}
	for _, flag := range spec.at("args").items() {
		if err := k0sconfig.CheckControllerFlag(version, flag.text()); err != nil && !hasVariable(flag.text()) {
			c.block(flag, "%s: %v", flagName(flag.text()), err)
		}
	}
	path := field.NewPath(k0s.path())
	c.reject(k0sconfig.FieldErrors(k0sconfig.CheckForMachines(document(k0s), secret.exists()), path))
	if !c.isTemplate() && !c.partial {
		_, err := k0sconfig.Effective(document(k0s), k0sconfig.Inputs{Version: version})
		c.reject(k0sconfig.FieldErrors(err, path))
	}
}
