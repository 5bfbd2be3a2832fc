// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"
)

func (c *conversion) worker(spec tree) {
	c.checkVersion(spec.at("version"))
	c.install(spec)
}

func (c *conversion) controllerConfig(spec tree) {
	c.controller(spec)
	if c.live {
		c.setDefault(spec.at("role"), "Joining") // This role can never initialize a second cluster.
		spec.removeAll("version")                // Upstream's in-place updates change only the version of the Machine.
		return
	}
	c.controllerSettings(spec, c.checkVersion(spec.at("version")))
	if role := spec.at("role"); !role.exists() {
		c.block(role, "is required; set it to First for the machine that creates the cluster and to Joining for the "+
			"others, or use a K0sControlPlane")
	}
}

// install converts the fields that workers and controllers share.
func (c *conversion) install(spec tree) {
	c.setDefault(spec.at("useSystemHostname"), false)
	c.provisioner(spec)
	c.flags(spec.at("args"), "--config="+cmp.Or(spec.at("workingDir").text(), "/etc")+"/k0s.yaml")
	url := spec.at("downloadURL")
	switch text := url.text(); {
	case spec.at("preInstalledK0s").text() == "true", text == "https://get.k0s.sh":
		url.remove()
	case strings.HasPrefix(text, "oci://") && !hasVariable(text) && !ociDigest.MatchString(text):
		c.block(url, "must end with the digest of the binary; use oci://registry/repository@sha256:<64 digits>")
	}
	for _, name := range []string{"preK0sCommands", "postK0sCommands", "files"} {
		if text := spec.at(name).json(); strings.Contains(text, "/etc/k0s.yaml") || strings.Contains(text, "/k0s.token") {
			c.warn(spec.at(name), "refers to /etc/k0s.yaml or k0s.token; new machines have k0s.yaml and join-token in "+
				"workingDir, which defaults to /etc/k0s, so update the paths")
		}
	}
}

var ociDigest = regexp.MustCompile(`@sha256:[0-9a-f]{64}$`)

func (c *conversion) provisioner(spec tree) {
	provisioner := spec.at("provisioner")
	kind, ignition := provisioner.at("type"), provisioner.at("ignition")
	if provisioner.at("platform").text() == "windows" || strings.HasPrefix(kind.text(), "powershell") {
		c.block(provisioner, "Windows is not supported; use Linux, or keep this cluster on k0sproject's k0smotron")
	}
	if kind.text() == "cloud-config" && ignition.remove() {
		c.warn(ignition, "was removed because it has no effect with type cloud-config")
	}
	if !ignition.exists() {
		return
	}
	c.setDefault(kind, "ignition")
	if ignition.at("variant").text() == "flatcar" && spec.at("k0sInstallDir").text() == "/usr/local/bin" {
		spec.removeAll("k0sInstallDir") // Upstream's default is read-only on Flatcar.
	}
	if extra := ignition.at("additionalConfig"); extra.exists() && !strings.Contains(extra.text(), `"ignition"`) {
		c.block(extra, "must be Ignition JSON; replace it with the output of butane --strict, or use spec.files")
	}
}

// controller converts a K0sConfigSpec.
func (c *conversion) controller(spec tree) {
	c.install(spec)
	args := spec.at("args")
	if !c.partial &&
		!slices.ContainsFunc(args.items(), func(flag tree) bool { return flagName(flag.text()) == workerFlag }) {
		args.add(workerFlag + "=false")
	}
	if enabled := spec.at("tunneling.enabled"); enabled.exists() && enabled.text() != "false" {
		c.block(enabled, "tunneling is not supported; make the control plane endpoint reachable from the management "+
			"cluster, and disable tunneling")
	} else {
		spec.removeAll("tunneling")
	}
	if k0s := spec.at("k0s"); c.live && !c.isTemplate() && managesEtcd(k0s) {
		// The running members have etcd's default. A member with another limit would disagree with them about joins.
		c.setDefault(k0s.at("apiVersion"), "k0s.k0sproject.io/v1beta1")
		c.setDefault(k0s.at("kind"), "ClusterConfig")
		c.setDefault(k0s.at(learnersPath), "1")
	}
}

const (
	workerFlag   = "--enable-worker"
	learnersPath = "spec.storage.etcd.extraArgs.max-learners"
)

func (c *conversion) joinToken(spec tree) {
	const fix = "create the request in the namespace of the cluster"
	c.requireSameNamespace(spec.at("clusterRef.namespace"), fix)
	c.requireSameNamespace(c.at("metadata.annotations").child("k0smotron.io/cluster-ref-namespace"), fix)
	if role := spec.at("role"); role.text() == "controller" {
		c.block(role, "controller tokens are not supported; delete the request, and use spec.replicas of the control plane")
	}
	expiry := spec.at("expiry")
	if validity, err := time.ParseDuration(cmp.Or(expiry.text(), "0s")); err == nil && validity == 0 {
		expiry.set("87600h")
		c.warn(expiry, "was set to ten years because every token must expire; prefer a request with a shorter expiry")
	}
	if id := c.at("status.tokenID").text(); id != "" {
		c.warn(c.tree, "gets a new token; to revoke the previous one, delete Secret kube-system/bootstrap-token-%s "+
			"in the workload cluster", id)
	}
}
