// SPDX-License-Identifier: Apache-2.0

package isolation

import (
	"net/netip"

	"k8s.io/apimachinery/pkg/util/validation/field"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

// Validate applies the rules of a NetworkPolicy's ipBlock, and rejects an allow list that cannot work.
func Validate(settings controlplanev1.ControlPlaneSettings) field.ErrorList {
	path, rules := field.NewPath("spec", "isolation", "allowedEgress"), settings.Isolation.AllowedEgress
	external := settings.Storage.Type != "" && settings.Storage.Type != controlplanev1.StorageTypeEtcd
	if desired.IsStrict(settings) && external && len(rules) == 0 {
		return field.ErrorList{
			field.Required(path, "Strict mode would block the connection to the datastore; add its address"),
		}
	}
	var errs field.ErrorList
	for i, rule := range rules {
		if rule.CIDR != "" {
			errs = append(errs, validateRanges(path.Index(i), rule)...)
		}
	}
	return errs
}

func validateRanges(path *field.Path, rule controlplanev1.EgressRule) field.ErrorList {
	allowed, valid := parseRange(rule.CIDR)
	if !valid {
		return field.ErrorList{field.Invalid(path.Child("cidr"), rule.CIDR,
			"must be an IP range without host bits, such as 192.0.2.0/24 or 192.0.2.7/32")}
	}
	var errs field.ErrorList
	for i, text := range rule.Except {
		if except, ok := parseRange(text); !ok || except.Bits() <= allowed.Bits() || !allowed.Contains(except.Addr()) {
			errs = append(errs, field.Invalid(path.Child("except").Index(i), text, "must be a smaller range within "+rule.CIDR))
		}
	}
	return errs
}

func parseRange(text string) (netip.Prefix, bool) {
	prefix, err := netip.ParsePrefix(text)
	return prefix, err == nil && prefix == prefix.Masked() && !prefix.Addr().Is4In6()
}
