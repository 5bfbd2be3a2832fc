// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"errors"
	"net/url"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
)

// Joinable returns [ConfigErrors] if a ClusterConfig stores the cluster's data on a single machine. No other controller
// could join, so that machine could never be replaced. The error shows only the scheme of the data source, because the
// rest may contain credentials.
func Joinable(document map[string]any) error {
	if lookupAs[string](document, at("spec.storage.type")) != "kine" {
		return nil
	}
	return CheckShared(lookupAs[string](document, at("spec.storage.kine.dataSource")))
}

// CheckShared rejects a kine data source that is malformed, or local to one machine or pod.
func CheckShared(source string) error {
	scheme, _, isURL := strings.Cut(source, "://")
	problem := Problem{
		Path: "spec.storage.kine.dataSource", Fix: "use etcd, or kine with a database that all controllers can reach: " +
			"postgres://…, mysql://… or nats://…?noEmbed",
	}
	switch {
	case source == "":
		problem.Message = "is not set, so kine uses SQLite" + onOneMachine
	case !isURL || scheme == "":
		problem.Message = "is not a URL, so kine uses SQLite" + onOneMachine
	case scheme == "sqlite":
		problem.Value, problem.Message = formatValue("sqlite://…"), "is a local file"+onOneMachine
	case isMalformed(scheme, source):
		problem.Value, problem.Message = formatValue(scheme+"://…"), "is not a valid URL"
		problem.Fix = "percent-encode special characters in the user name and password, such as %2F for /"
	case scheme == "nats" && embedsServer(source):
		problem.Value, problem.Message = formatValue("nats://…"), "uses the NATS server embedded in kine"+onOneMachine
	default:
		return nil
	}
	return ConfigErrors{problem}
}

// Database returns an identifier for the database in a kine data source. It includes the PostgreSQL schema or NATS
// bucket, and omits credentials and other connection options.
func Database(source string) string {
	scheme, rest, _ := strings.Cut(source, "://")
	address, options, _ := strings.Cut(rest[strings.LastIndex(rest, "@")+1:], "?")
	values, _ := url.ParseQuery(options) // CheckShared has validated the data source.
	return scheme + "://" + address + "?" + values.Get("search_path") + values.Get("bucket")
}

// CheckForMachines validates a ClusterConfig that several machines share. In addition to [CheckDataSource], it rejects
// invalid VRRP settings and the machine-specific addresses that `k0s config create` writes.
func CheckForMachines(document map[string]any, dataSourceInSecret bool) error {
	var problems ConfigErrors
	_ = errors.As(CheckDataSource(document, dataSourceInSecret), &problems)
	for _, field := range []string{"spec.api.address", "spec.storage.etcd.peerAddress"} {
		if address, set := lookup(document, at(field)); set {
			problems = append(problems, Problem{
				Path: field, Value: formatValue(address), Message: "is the address of one machine, but applies to all machines",
				Fix: "remove it so that k0s detects each machine's address, or use k0sConfigSpec.nodeAddress",
			})
		}
	}
	problems = append(problems, machineProblems(document)...)
	if len(problems) == 0 {
		return nil
	}
	return problems
}

// CheckDataSource validates the storage settings of a ClusterConfig that is not kept secret. If inSecret is true, the
// kine data source comes from a Secret and the document must not set it. Otherwise the document must be [Joinable] and
// must not contain a password.
func CheckDataSource(document map[string]any, inSecret bool) error {
	field := at("spec.storage.kine.dataSource")
	source := lookupAs[string](document, field)
	problem := Problem{Path: field.String()}
	switch {
	case !inSecret && password.MatchString(source):
		problem.Message = "contains a password, which anyone who can read this object would see"
		problem.Fix = "move the data source to a Secret and reference it in k0sConfigSpec.kineDataSourceSecret"
	case !inSecret:
		return Joinable(document)
	case source != "":
		problem.Message, problem.Fix = "cannot be set together with kineDataSourceSecret", "remove dataSource"
	case lookupAs[string](document, at("spec.storage.type")) != "kine":
		problem.Path, problem.Message = "spec.storage.type", "is not kine, but kineDataSourceSecret is set"
		problem.Fix = "set it to kine, or remove kineDataSourceSecret"
	default:
		return nil
	}
	return ConfigErrors{problem}
}

// password matches a password before the host or in PostgreSQL's password and sslpassword options. url.Parse is not
// used because some valid data sources are not valid URLs.
var password = regexp.MustCompile(`^[^/]*://[^/@:]*:[^@]+@|\?(.*&)?(ssl)?password=[^&]`)

// WithDataSource returns a copy of a ClusterConfig document with the kine data source set.
func WithDataSource(document map[string]any, source string) map[string]any {
	document = runtime.DeepCopyJSON(document)
	put(document, at("spec.storage.kine.dataSource"), source)
	return document
}

// onOneMachine explains why a local datastore is rejected.
const onOneMachine = ": the cluster's data would be stored on one machine, which no other controller can join, " +
	"and would be lost when that machine is replaced, even with one replica"

// embedsServer reports whether kine or k0s treats the NATS server as embedded. kine checks the first URL of the
// comma-separated list for the noEmbed parameter, with any value. k0s parses the whole list as one URL, and does not
// let controllers join unless that URL has the parameter.
func embedsServer(source string) bool {
	first, _, _ := strings.Cut(source, ",")
	return !hasNoEmbed(first) || !hasNoEmbed(source)
}

// isMalformed reports whether kine would fail to parse a PostgreSQL URL, in which case it logs the URL with the
// password. Other data sources are not checked because they are not single URLs.
func isMalformed(scheme, source string) bool {
	_, err := url.Parse(source)
	return err != nil && (scheme == "postgres" || scheme == "postgresql")
}

func hasNoEmbed(source string) bool {
	parsed, err := url.Parse(source)
	if err != nil {
		return false
	}
	parameters, err := url.ParseQuery(parsed.RawQuery)
	return err == nil && parameters.Has("noEmbed")
}
