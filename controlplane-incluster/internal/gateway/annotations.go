// SPDX-License-Identifier: Apache-2.0

package gateway

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"k8s.io/utils/ptr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/patches"
)

// plainValue matches the annotation values that cannot inject directives into the configuration of a gateway.
var plainValue = regexp.MustCompile(`^[\w .,:/-]*$`)

// sourceFilter matches the names of annotations that are meant to restrict client addresses.
var sourceFilter = regexp.MustCompile(`(allow|deny|white|black)[-_]?list|source-range`)

// haproxyFilter matches the source filters of the HAProxy controllers. Each ignores the names that the others use.
var haproxyFilter = regexp.MustCompile(`^(haproxy\.(org|com)/(allow-|deny-|white|black)list|` +
	`haproxy-ingress\.github\.io/(allow|deny|white)list-source-range|` +
	`haproxy\.router\.openshift\.io/ip_(allow|white)list)$`)

// otherController matches the names of IngressClasses that do not belong to HAProxy.
var otherController = regexp.MustCompile(`nginx|traefik`)

// checkAnnotations rejects source filters that would leave the API server open. Unless allowUnsafe is set, it returns
// [patches.ErrRestricted] for annotations that can affect more than their own route.
//
//nolint:revive // allowUnsafe is the value of a manager flag.
func checkAnnotations(spec controlplanev1.IngressSpec, allowUnsafe bool) error {
	for _, key := range slices.Sorted(maps.Keys(spec.Annotations)) {
		if cause := ignoredBecause(spec, key); cause != "" && sourceFilter.MatchString(path.Base(key)) {
			return fmt.Errorf("the annotation %s would not restrict access, because %s; remove it, and filter sources in "+
				"the load balancer of the gateway", key, cause)
		}
		if !allowUnsafe && (!isKnown(key) || !plainValue.MatchString(spec.Annotations[key])) {
			return fmt.Errorf("the annotation %s or its value is not known to be safe on a shared gateway; %w",
				key, patches.ErrRestricted)
		}
	}
	return nil
}

// isKnown reports whether an Ingress annotation affects only its own route. Others can configure a shared gateway,
// reference other namespaces or publish DNS records. The prefix is configurable in most ingress controllers.
func isKnown(key string) bool {
	return slices.Contains([]string{
		"ssl-passthrough", "tls-passthrough", "termination", "backend-protocol", "ssl-redirect", "force-ssl-redirect",
		"ingress.class", "router.entrypoints", "allow-list", "deny-list", "allowlist-source-range", "denylist-source-range",
		"whitelist-source-range", "proxy-connect-timeout", "proxy-read-timeout", "proxy-send-timeout", "timeout",
		"timeout-server", "timeout-tunnel", "ip_allowlist", "ip_whitelist",
	}, path.Base(key))
}

// ignoredBecause explains why an annotation cannot take effect, or returns "".
func ignoredBecause(spec controlplanev1.IngressSpec, key string) string {
	switch prefix, name := path.Split(key); {
	case !ptr.Deref(spec.Deploy, true):
		return "no route is created while deploy is false"
	case len(spec.ParentRefs) > 0 && (isKnown(key) || sourceFilter.MatchString(name)):
		return "TLSRoutes do not use Ingress annotations"
	case strings.Contains(prefix, "nginx") && name != "ssl-passthrough":
		return "nginx ignores it for TLS passthrough"
	case sourceFilter.MatchString(name) && !haproxyFilter.MatchString(key):
		return "no ingress controller is known to apply it to TLS passthrough"
	case sourceFilter.MatchString(name) && otherController.MatchString(spec.ClassName):
		return "it requires HAProxy, but className is " + spec.ClassName
	}
	return ""
}

// Warnings returns the admission warnings for settings that have no effect, or whose effect depends on the gateway.
func Warnings(spec controlplanev1.IngressSpec) []string {
	if !ptr.Deref(spec.Deploy, true) && len(spec.ClassName)+len(spec.Annotations)+len(spec.ParentRefs) > 0 {
		return []string{"spec.ingress: className, annotations and parentRefs have no effect while deploy is false"}
	}
	var warnings []string
	for _, key := range slices.Sorted(maps.Keys(spec.Annotations)) {
		if cause := ignoredBecause(spec, key); cause != "" {
			warnings = append(warnings, "spec.ingress.annotations: "+key+" has no effect, because "+cause+"; remove it")
		} else if sourceFilter.MatchString(path.Base(key)) {
			warnings = append(warnings, "spec.ingress.annotations: "+key+" requires the matching HAProxy controller; "+
				"check that connections from other sources fail")
		}
	}
	return warnings
}
