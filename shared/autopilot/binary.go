// SPDX-License-Identifier: Apache-2.0

package autopilot

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// Binary specifies the k0s binary for one node.
type Binary struct {
	// Version must match the output of `k0s version`, including the build number.
	Version k0sversion.Version
	// Arch is the result of [Arch].
	Arch string
	// URL is an http or https URL. It must not contain credentials, because every Node can read it.
	URL string
	// SHA256 is the required checksum in hexadecimal.
	SHA256 string
}

func (b Binary) validate() error {
	switch {
	case b.Version.IsZero() || b.URL == "":
		return errors.New("an autopilot Plan requires a k0s version and a URL")
	case !isArch(b.Arch):
		return fmt.Errorf("the label %s of the node must be amd64, arm64 or arm", corev1.LabelArchStable)
	case !isSHA256(b.SHA256):
		return fmt.Errorf("downloadOptions.checksums must contain the SHA-256 checksum for %s", b.Arch)
	}
	return nil
}

// Arch returns the architecture of a ControlNode or Node, or "" if it is not amd64, arm64 or arm.
func Arch(object metav1.Object) string {
	if arch := object.GetLabels()[corev1.LabelArchStable]; isArch(arch) {
		return arch
	}
	return ""
}

func isArch(arch string) bool { return arch == "amd64" || arch == "arm64" || arch == "arm" }

func isSHA256(sum string) bool {
	decoded, err := hex.DecodeString(sum)
	return err == nil && len(decoded) == sha256.Size
}
