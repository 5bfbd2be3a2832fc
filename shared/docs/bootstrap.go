// SPDX-License-Identifier: Apache-2.0

package docs

// Troubleshooting sections for the bootstrap provider.
const (
	// BootstrapJoinTimeout explains how to debug a machine that does not join.
	BootstrapJoinTimeout = BaseURL + "troubleshooting/bootstrap/#join-timeout"
	// BootstrapProviderIDMismatch explains how to make the provider IDs of a Node and its Machine match.
	BootstrapProviderIDMismatch = BaseURL + "troubleshooting/bootstrap/#provider-id-mismatch"
	// BootstrapRevocation explains when the deletion of a JoinTokenRequest completes.
	BootstrapRevocation = BaseURL + "bootstrap/join-tokens/#revoke-a-token"
)

// WorkerUpdateFailed explains the messages of a worker's in-place update.
const WorkerUpdateFailed = BaseURL + "bootstrap/in-place/#troubleshooting"
