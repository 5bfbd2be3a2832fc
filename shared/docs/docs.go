// SPDX-License-Identifier: Apache-2.0

// Package docs contains the links to the documentation site that appear in conditions, Events and errors.
//
// Each link is a constant of the form BaseURL + "<page>/#<anchor>", declared in a file named after the provider that
// uses it. Released binaries contain these links, so pages and anchors must not be renamed.
package docs

// BaseURL is the address of the documentation site, with a trailing slash.
const BaseURL = "https://k0smotron.github.io/k0smotron/"

// WebhookBlocksK0s explains how to keep a workload cluster's admission webhook from blocking either kind of control
// plane.
const WebhookBlocksK0s = BaseURL + "troubleshooting/#webhook-blocks-k0s"

// InPlaceRecovery explains how to recover from a failed in-place update of a controller or worker.
const InPlaceRecovery = BaseURL + "troubleshooting/in-place/#find-the-cause"
