// SPDX-License-Identifier: Apache-2.0

// Package templates validates the released cluster templates against the CRDs of their infrastructure providers.
//
// The tests download those CRDs, so they have the build tag "templates" and are not part of `make test`. Run them with
// `make test-templates`.
package templates
