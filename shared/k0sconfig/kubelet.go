// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"bytes"
	"encoding/json"
	"math"
	"slices"
	"strings"

	kubeletv1 "k8s.io/kubelet/config/v1beta1"
	"k8s.io/utils/ptr"
)

// kubeletValues validates the KubeletConfiguration of a worker profile. k0s also runs the kubelet's own validation,
// which is not available as a library, so only its most common rules are repeated here.
func kubeletValues(field path, value any) []Problem {
	config, rules := &kubeletv1.KubeletConfiguration{}, kubeletRules()
	problems := mapOf(func(child path, item any) []Problem {
		found := decodeKubeletField(child, item, config)
		if validate, known := rules[child.last()]; known && len(found) == 0 {
			return validate(child, item)
		}
		return found
	})(field, value)
	low, high := ptr.Deref(config.ImageGCLowThresholdPercent, 80), ptr.Deref(config.ImageGCHighThresholdPercent, 85)
	if low >= high {
		problems = append(problems, invalid(field.child("imageGCLowThresholdPercent"), low,
			"is not below imageGCHighThresholdPercent", "set both; the defaults are 80 and 85")...)
	}
	if critical := config.ShutdownGracePeriodCriticalPods; critical.Duration > config.ShutdownGracePeriod.Duration {
		problems = append(problems, invalid(field.child("shutdownGracePeriodCriticalPods"), critical,
			"exceeds shutdownGracePeriod", "set shutdownGracePeriod to the total for all pods")...)
	}
	if pulls := ptr.Deref(config.MaxParallelImagePulls, 1); pulls > 1 && ptr.Deref(config.SerializeImagePulls, false) {
		problems = append(problems, invalid(field.child("maxParallelImagePulls"), pulls,
			"contradicts serializeImagePulls", "set serializeImagePulls to false")...)
	}
	return problems
}

func kubeletRules() fields {
	count, percent := between(0, math.MaxInt32), between(0, 100)
	reserved := func(fix string) rule {
		return func(field path, _ any) []Problem { return invalid(field, nil, "is reserved by k0s", fix) }
	}
	return fields{
		"apiVersion": oneOf(kubeletv1.SchemeGroupVersion.String()), "kind": oneOf("KubeletConfiguration"),
		"clusterDNS":    reserved("pass --kubelet-extra-args=--cluster-dns=<address> in the args of the workers"),
		"clusterDomain": reserved("set spec.clusterNetwork.serviceDomain when you create the Cluster"),
		"staticPodURL":  reserved("use staticPodPath"),
		"maxPods":       count, "podsPerCore": count, "eventBurst": count, "eventRecordQPS": count, "kubeAPIBurst": count,
		"kubeAPIQPS": count, "registryBurst": count, "registryPullQPS": count,
		"imageGCHighThresholdPercent": percent, "imageGCLowThresholdPercent": percent,
		"containerLogMaxFiles": between(2, math.MaxInt32), "maxParallelImagePulls": between(1, math.MaxInt32),
		"port": orZero(portNumber()), "healthzPort": orZero(portNumber()), "readOnlyPort": orZero(portNumber()),
		"hairpinMode":           oneOf("promiscuous-bridge", "hairpin-veth", "none"),
		"topologyManagerPolicy": oneOf("none", "best-effort", "restricted", "single-numa-node"),
		"topologyManagerScope":  oneOf("container", "pod"),
		"memorySwap":            objectOf(fields{"swapBehavior": orZero(oneOf("NoSwap", "LimitedSwap"))}),
	}
}

const unknownKubeletField = "is not a field of KubeletConfiguration, or contains an unknown field"

func decodeKubeletField(field path, value any, into *kubeletv1.KubeletConfiguration) []Problem {
	// These fields contain quantities, and parsing a hostile quantity takes gigabytes of memory.
	if slices.ContainsFunc([]string{"logging", "reservedMemory"}, func(key string) bool {
		return strings.EqualFold(key, field.last())
	}) {
		return nil
	}
	encoded, err := json.Marshal(map[string]any{field.last(): value})
	if err == nil {
		decoder := json.NewDecoder(bytes.NewReader(encoded))
		decoder.DisallowUnknownFields()
		err = decoder.Decode(into)
	}
	switch {
	case err == nil:
		return nil
	case strings.Contains(err.Error(), "unknown field"):
		return invalid(field, nil, unknownKubeletField, "correct the name or remove it")
	default:
		return invalid(field, value, "has the wrong type ("+err.Error()+")", "see the KubeletConfiguration reference")
	}
}
