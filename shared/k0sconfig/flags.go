// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// Flags returns the flags that a section such as "scheduler" passes to its component, without leading dashes. rawArgs
// override extraArgs, as in k0s.
func Flags(config map[string]any, section string) map[string]string {
	flags := map[string]string{}
	extra, _, _ := unstructured.NestedStringMap(config, "spec", section, "extraArgs")
	for flag, value := range extra {
		flags[strings.TrimLeft(flag, "-")] = value
	}
	raw, _, _ := unstructured.NestedStringSlice(config, "spec", section, "rawArgs")
	for i, argument := range raw {
		flag, isFlag := strings.CutPrefix(argument, "--")
		key, value, hasValue := strings.Cut(flag, "=")
		switch {
		case !isFlag:
		case hasValue:
			flags[key] = value
		case i+1 < len(raw) && !strings.HasPrefix(raw[i+1], "-"):
			flags[key] = raw[i+1]
		default:
			flags[key] = "true"
		}
	}
	return flags
}

// trackRawArgs makes a change of rawArgs take effect. k0s restarts the controller manager and the scheduler only if
// their other flags change, so a checksum of rawArgs is added, as nanoseconds, to the default log flush interval.
func trackRawArgs(document map[string]any) {
	const flag = "log-flush-frequency"
	for _, section := range []string{"controllerManager", "scheduler"} {
		raw := lookupAs[[]any](document, path{"spec", section, "rawArgs"})
		if len(raw) > 0 && Flags(document, section)[flag] == "" {
			sum := crc32.ChecksumIEEE(fmt.Appendf(nil, "%q", raw))
			put(document, path{"spec", section, "extraArgs", flag}, fmt.Sprintf("5.%09ds", sum%1e9))
		}
	}
}

// CheckControllerFlag returns an error if k0s install controller would reject an argument of the form --name[=value].
// For a release that is newer than the known ones, it accepts unknown flags and components; see [FlagWarnings].
func CheckControllerFlag(version k0sversion.Version, argument string) error {
	err := checkFlag(argument)
	if _, unknown := errors.AsType[unknownNameError](err); unknown && isNewer(version) {
		return nil
	}
	return err
}

// unknownNameError reports a flag or a component that a later k0s release may have.
type unknownNameError string

func (e unknownNameError) Error() string { return string(e) }

func checkFlag(argument string) error {
	flag, value, hasValue := strings.Cut(strings.TrimPrefix(argument, "--"), "=")
	value = strings.Trim(value, `"'`)
	switches := strings.Fields(`debug enable-cloud-provider enable-dynamic-config enable-k0s-cloud-provider
		enable-metrics-scraper enable-worker force ignore-pre-flight-checks init-only no-taints single start verbose`)
	options := strings.Fields(`api-server-stop-timeout cidr-range config cri-socket data-dir debugListenOn
		disable-components env feature-gates iptables-mode k0s-cloud-provider-port k0s-cloud-provider-update-frequency
		kube-controller-manager-extra-args kubelet-extra-args kubelet-root-dir labels logging profile status-socket taints
		token-file`)
	switch {
	case slices.Contains(switches, flag):
		if _, err := strconv.ParseBool(value); hasValue && err != nil {
			return errors.New("must be true or false")
		}
	case !slices.Contains(options, flag):
		return unknownNameError(
			"is not a flag of k0s controller; flags of Kubernetes components belong in extraArgs of the " +
				"k0s configuration, or in --kubelet-extra-args",
		)
	case !hasValue:
		return fmt.Errorf("requires a value; write --%s=<value>", flag)
	case flag == "disable-components" && value != "":
		return checkComponents(value)
	case flag == "logging" && value != "":
		return checkLogLevels(value)
	case flag == "api-server-stop-timeout", flag == "k0s-cloud-provider-update-frequency":
		if _, err := time.ParseDuration(value); err != nil {
			return errors.New("must be a duration, such as 30s")
		}
	}
	return nil
}

func checkLogLevels(list string) error {
	known := []string{
		"containerd", "etcd", "konnectivity-server", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet",
	}
	for pair := range strings.SplitSeq(strings.Trim(list, "[]"), ",") {
		if component, _, found := strings.Cut(pair, "="); !found || !slices.Contains(known, component) {
			return unknownNameError("each item must be component=level, with one of " + strings.Join(known, ", "))
		}
	}
	return nil
}

func checkComponents(list string) error {
	known := strings.Fields(`applier-manager autopilot control-api coredns csr-approver endpoint-reconciler helm
		konnectivity-server kube-controller-manager kube-proxy kube-scheduler metrics-server network-provider node-role
		system-rbac update-prober windows-node worker-config`)
	for component := range strings.SplitSeq(list, ",") {
		if !slices.Contains(known, component) {
			return unknownNameError(
				fmt.Sprintf("%q is not a k0s component; use one of: %s", component, strings.Join(known, ", ")))
		}
	}
	return nil
}
