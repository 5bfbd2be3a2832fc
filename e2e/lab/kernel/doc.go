// SPDX-License-Identifier: Apache-2.0

// Package kernel wraps the Linux-only system calls of the lab, so that the e2e module also compiles on macOS. The lab's
// preflight checks reject other operating systems.
package kernel
