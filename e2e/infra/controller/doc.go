// SPDX-License-Identifier: Apache-2.0

// Package controller reconciles LabClusters, LabMachines and LabMachinePools by calling the machine agent on the host.
// Like most cloud providers, it never modifies Nodes in the workload cluster.
package controller
