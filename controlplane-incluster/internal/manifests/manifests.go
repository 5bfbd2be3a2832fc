// SPDX-License-Identifier: Apache-2.0

// Package manifests defines how the manager passes spec.manifests to the health sidecar. The sidecar has one directory
// with the manifests Secret at SecretDir, and each PersistentVolumeClaim under ClaimsDir.
//
// All entries become one file in one k0s stack. k0s does not prune a stack whose directory disappeared while it was not
// the leader, and it can delete an object that moves between two stacks.
package manifests

import (
	"path"
	"strings"
)

const (
	// SecretDir is where the manifests Secret is mounted.
	SecretDir = "secret"
	// ClaimsDir contains one directory for each claim, named after the claim.
	ClaimsDir = "claims"

	// IndexKey is the Secret key that lists all other keys, one per line.
	IndexKey = "index"
	// ContentSuffix marks a key that contains gzipped YAML documents.
	ContentSuffix = ".gz"
	// ClaimSuffix marks a key that contains the name of a claim.
	ClaimSuffix = ".claim"

	// Stack is the name of the k0s stack, and the value of the label k0s.k0sproject.io/stack on its objects.
	Stack = "k0smotron_manifests"
	// Separator precedes each file in a stream of YAML documents.
	Separator = "\n---\n"
)

// IsManifest reports whether the file at a path relative to its volume is applied.
func IsManifest(file string) bool {
	return !strings.Contains(file, "/") && (path.Ext(file) == ".yaml" || path.Ext(file) == ".yml")
}
