// SPDX-License-Identifier: Apache-2.0

package docs

// Links in errors from the init containers of hosted control planes.
const (
	// EtcdVolumeEmpty explains how to recover when an etcd member has lost its data.
	EtcdVolumeEmpty = BaseURL + "troubleshooting/hosted/#etcd-data-lost"
	// EtcdPrefixInUse explains how to adopt existing data in an external etcd.
	EtcdPrefixInUse = BaseURL + "troubleshooting/hosted/#external-etcd-prefix-in-use"
)
