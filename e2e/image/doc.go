// SPDX-License-Identifier: Apache-2.0

// Package image builds container images from local files, without a container engine, a base image or network access.
//
// Archives use the `docker save` format, which containerd (`ctr -n k8s.io images import`), Docker and registry tools
// can read. Builds are reproducible: entries are sorted, timestamps are fixed and owners are numeric.
package image
