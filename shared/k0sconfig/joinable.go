// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"errors"
	"net/url"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
)

// Joinable refuses a ClusterConfig document with which a single machine keeps
// the state of the cluster: k0s lets no other controller join it then, so the
// machine can never be replaced. The error is a [ConfigErrors]. Of the data
// source it shows the scheme alone: the rest may hold credentials.
func Joinable(document map[string]any) error {
	if lookupAs[string](document, at("spec.storage.type")) != "kine" {
		return nil
	}
	return CheckShared(lookupAs[string](document, at("spec.storage.kine.dataSource")))
}

// CheckShared refuses a data source of kine that only one machine or pod can
// reach, or that cannot be read.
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
		problem.Value, problem.Message = shown("sqlite://…"), "is a local file"+onOneMachine
	case isUnreadable(scheme, source):
		problem.Value, problem.Message = shown(scheme+"://…"), "is not a valid URL"
		problem.Fix = "percent-encode special characters in the user name and password, such as %2F for /"
	case scheme == "nats" && embedsServer(source):
		problem.Value, problem.Message = shown("nats://…"), "uses the NATS server embedded in kine"+onOneMachine
	default:
		return nil
	}
	return ConfigErrors{problem}
}

// Database is where a data source of kine keeps its data: the database, with the schema of PostgreSQL or the bucket of NATS,
// and without what else two clients of it may write differently.
func Database(source string) string {
	scheme, rest, _ := strings.Cut(source, "://")
	place, options, _ := strings.Cut(rest[strings.LastIndex(rest, "@")+1:], "?")
	values, _ := url.ParseQuery(options) // CheckShared has judged them.
	return scheme + "://" + place + "?" + values.Get("search_path") + values.Get("bucket")
}

// CheckForMachines judges a ClusterConfig document from which several machines
// are made, and that many may read: see [CheckDataSource]. The addresses of
// one machine, which `k0s config create` writes, belong to no other.
func CheckForMachines(document map[string]any, dataSourceInSecret bool) error {
	var problems ConfigErrors
	_ = errors.As(CheckDataSource(document, dataSourceInSecret), &problems)
	for _, place := range []string{"spec.api.address", "spec.storage.etcd.peerAddress"} {
		if address, set := lookup(document, at(place)); set {
			problems = append(problems, Problem{
				Path: place, Value: shown(address), Message: "is the address of one machine, but applies to all machines",
				Fix: "remove it so that k0s detects each machine's address, or use k0sConfigSpec.nodeAddress",
			})
		}
	}
	problems = append(problems, virtualIPProblems(document)...)
	if len(problems) == 0 {
		return nil
	}
	return problems
}

// CheckDataSource judges the storage of a ClusterConfig document that many may
// read. inSecret tells that the data source of kine comes from a Secret: then
// it must not be in the document, too. Otherwise the document has to be
// [Joinable], and must hold no password.
func CheckDataSource(document map[string]any, inSecret bool) error {
	place := at("spec.storage.kine.dataSource")
	source := lookupAs[string](document, place)
	problem := Problem{Path: place.String()}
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

// password finds one in the URL of a database, whose rest need not be one for
// Go: before the host, or in the options, where PostgreSQL takes two.
var password = regexp.MustCompile(`^[^/]*://[^/@:]*:[^@]+@|\?(.*&)?(ssl)?password=[^&]`)

// WithDataSource is a ClusterConfig document with a data source for kine.
func WithDataSource(document map[string]any, source string) map[string]any {
	document = runtime.DeepCopyJSON(document)
	put(document, at("spec.storage.kine.dataSource"), source)
	return document
}

// onOneMachine is why a storage is refused.
const onOneMachine = ": the cluster's data would be stored on one machine, which no other controller can join, " +
	"and would be lost when that machine is replaced, even with one replica"

// embedsServer tells whether kine runs the NATS server itself. It does unless
// the first of the servers, which are separated by commas, comes with the
// parameter noEmbed, whatever its value. k0s reads the list as one URL, and
// lets nobody join unless it sees the parameter in that.
func embedsServer(source string) bool {
	first, _, _ := strings.Cut(source, ",")
	return !hasNoEmbed(first) || !hasNoEmbed(source)
}

// isUnreadable tells whether kine, which prints what it cannot read with its password, would refuse a URL of PostgreSQL. The
// data sources of others are none, or several.
func isUnreadable(scheme, source string) bool {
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
