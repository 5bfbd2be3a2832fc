// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"fmt"
	"maps"
	"math"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// rule validates the value of one field. The value is nil only for a list element.
type rule func(field path, value any) []Problem

// fields contains the rule for each key of an object.
type fields map[string]rule

const (
	unknownKey   = "is not a valid k0s configuration key"
	unknownValue = "is not supported"
	emptyList    = "is empty"
)

func invalid(field path, value any, message, fix string) []Problem {
	return []Problem{{Path: field.String(), Value: formatValue(value), Message: message, Fix: fix}}
}

// scalar returns a rule that accepts the values of type T for which valid is true.
func scalar[T any](expected, fix string, valid func(T) bool) rule {
	return func(field path, value any) []Problem {
		if typed, ok := value.(T); ok && valid(typed) {
			return nil
		}
		return invalid(field, value, "is not "+expected, fix)
	}
}

func objectOf(known fields, required ...string) rule {
	return func(field path, value any) []Problem {
		problems := mapOf(func(child path, item any) []Problem {
			if validate, found := known[child.last()]; found {
				return validate(child, item)
			}
			return keyProblem(child, slices.Sorted(maps.Keys(known)))
		})(field, value)
		object, isObject := value.(map[string]any)
		for _, key := range required {
			if isObject && (object[key] == nil || object[key] == "") {
				problems = append(problems, invalid(field.child(key), nil, "is required", "specify it")...)
			}
		}
		return problems
	}
}

// keyProblem reports an unknown key. k0s ignores case in its file, so a variant of a known key would bypass validation.
func keyProblem(field path, known []string) []Problem {
	message := unknownKey
	if slices.ContainsFunc(known, func(key string) bool { return strings.EqualFold(key, field.last()) }) {
		message += " (keys are case-sensitive)"
	}
	return invalid(field, nil, message, "remove it or use one of: "+strings.Join(known, ", "))
}

func mapOf(item rule) rule {
	return func(field path, value any) []Problem {
		object, isObject := value.(map[string]any)
		if !isObject {
			return invalid(field, value, "is not an object", "specify an object or omit it")
		}
		var problems []Problem
		for _, key := range slices.Sorted(maps.Keys(object)) {
			if object[key] != nil && len(problems) < maxProblems {
				problems = append(problems, item(field.child(key), object[key])...)
			}
		}
		return problems
	}
}

func listOf(item rule) rule {
	return func(field path, value any) []Problem {
		list, isList := value.([]any)
		if !isList {
			return invalid(field, value, "is not a list", "specify a list or omit it")
		}
		var problems []Problem
		for i := 0; i < len(list) && len(problems) < maxProblems; i++ {
			problems = append(problems, item(field.parent().child(fmt.Sprintf("%s[%d]", field.last(), i)), list[i])...)
		}
		return problems
	}
}

// setOf is like listOf, but rejects elements with the same value at key. Without a key, it compares the elements.
func setOf(item rule, key ...string) rule {
	return func(field path, value any) []Problem {
		list, _ := value.([]any)
		seen := map[string]bool{}
		for _, element := range list {
			identity, _ := element.(string)
			if object, isObject := element.(map[string]any); isObject {
				identity = lookupAs[string](object, key)
			}
			if identity != "" && seen[identity] {
				return invalid(field, identity, "is listed twice", "merge the entries")
			}
			seen[identity] = true
		}
		return listOf(item)(field, value)
	}
}

func notEmpty(list rule) rule {
	return func(field path, value any) []Problem {
		if items, isList := value.([]any); isList && len(items) == 0 {
			return invalid(field, nil, emptyList, "list at least one value")
		}
		return list(field, value)
	}
}

// orZero also accepts "" and 0, for fields where k0s replaces them with a default.
func orZero(validate rule) rule {
	return func(field path, value any) []Problem {
		if value == "" || value == int64(0) {
			return nil
		}
		return validate(field, value)
	}
}

func anyString() rule {
	return scalar("a string", "write the value in quotes", func(string) bool { return true })
}

// secretString is like anyString, but omits the value from the problem.
func secretString(field path, value any) []Problem {
	if _, isText := value.(string); isText {
		return nil
	}
	return anyString()(field, nil)
}

func boolean() rule {
	return scalar("a boolean", "write true or false without quotes", func(bool) bool { return true })
}

func between(lowest, highest int64) rule {
	return scalar("a valid number", fmt.Sprintf("choose an integer between %d and %d", lowest, highest),
		func(number int64) bool { return lowest <= number && number <= highest })
}

func integer() rule { return between(math.MinInt32, math.MaxInt32) }

func portNumber() rule {
	return scalar(
		"a port",
		"choose a number between 1 and 65535",
		func(port int64) bool { return port != 0 && isPort(port) },
	)
}

func oneOf(values ...string) rule {
	return scalar("supported", "use one of: "+strings.Join(values, ", "),
		func(text string) bool { return slices.Contains(values, text) })
}

func duration() rule {
	return scalar("a duration", "use a value such as 30s, 10m or 8760h", func(text string) bool {
		parsed, err := time.ParseDuration(text)
		return err == nil && parsed >= 0
	})
}

func cidrBlock() rule {
	return scalar(
		"a CIDR block",
		"include the prefix length, as in 192.0.2.0/24",
		func(text string) bool { return !isNotCIDR(text) },
	)
}

func ipAddress() rule { return scalar("an IP address", "use a value such as 192.0.2.10", isAddress) }

func isAddress(text string) bool {
	address, err := netip.ParseAddr(text)
	return err == nil && address.Zone() == ""
}

var hostName = regexp.MustCompile(`^(\w[\w-]{0,62}(\.|$))+$`)

func isDNSName(text string) bool {
	return len(text) <= 254 && hostName.MatchString(text) && !isAddress(text)
}

func isHost(text string) bool { return isAddress(text) || isDNSName(text) }

func isHostPort(text string) bool {
	host, port, splitErr := net.SplitHostPort(text)
	number, err := strconv.ParseUint(port, 10, 16)
	return splitErr == nil && err == nil && number != 0 && isHost(host)
}
