// SPDX-License-Identifier: Apache-2.0

// Package k0scontract verifies the providers' assumptions about k0s.
//
// The assumptions are extracted from the providers' golden files: each flag, configuration key, file, port, probe and
// capability becomes an [Assumption]. A unit test fails if an assumption has no test [Case]. The cases run k0s in a sandbox:
//
//	make k0s-contract
//
// This runs `go test -tags k0scontract ./k0scontract` and requires root. It uses the same k0s binary as the lab:
// K0S_BINARY, the official release, or the lab's stand-in.
package k0scontract
