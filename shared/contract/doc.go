// SPDX-License-Identifier: Apache-2.0

// Package contract defines the conventions that Cluster API and the three providers share: owners, pausing, contract
// fields of infrastructure objects, names, labels and annotations. It also defines the Secret <cluster>-k0s-join, in
// which a control plane provider publishes join information for the bootstrap provider.
//
// Lookup functions do not block. They return a *conditions.WaitError for an object that does not exist yet.
package contract
