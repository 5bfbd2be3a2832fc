// SPDX-License-Identifier: Apache-2.0

package v1beta2

import "cmp"

// InstallSpec says how k0s gets onto a machine and what is done before and after that, whatever the machine becomes.
//
// +kubebuilder:validation:XValidation:rule="!(has(self.preInstalledK0s) && self.preInstalledK0s && has(self.downloadURL) && self.downloadURL.size() > 0)",message="preInstalledK0s and downloadURL exclude each other: remove downloadURL when k0s is part of the machine image"
// +kubebuilder:validation:XValidation:rule="!(has(self.preInstalledK0s) && self.preInstalledK0s && has(self.downloadOptions))",message="preInstalledK0s and downloadOptions exclude each other: remove downloadOptions when k0s is part of the machine image"
// +kubebuilder:validation:XValidation:rule="!has(self.k0sInstallDir) || !self.k0sInstallDir.startsWith('/usr/') || !has(self.provisioner) || !has(self.provisioner.type) || self.provisioner.type != 'ignition' || has(self.provisioner.ignition) && has(self.provisioner.ignition.variant) && self.provisioner.ignition.variant != 'flatcar'",message="k0sInstallDir: nothing can be written below /usr on Flatcar: remove it, and k0s goes to /opt/bin"
// +kubebuilder:validation:XValidation:rule="!has(self.files) || self.files.all(f, f.path != (has(self.workingDir) && self.workingDir.size() > 0 ? self.workingDir : '/etc/k0s') + '/join-token')",message="join-token in workingDir, or in /etc/k0s, is written by k0smotron: choose another path"
type InstallSpec struct {
	SystemSpec        `json:",inline"`
	UnsupportedFields `json:",inline"`

	// files are written to the machine before anything runs.
	// +optional
	// +listType=map
	// +listMapKey=path
	// +kubebuilder:validation:MaxItems=100
	Files []File `json:"files,omitempty"`

	// preK0sCommands run in order before k0s is downloaded and installed. Each is a script of its own for sh;
	// variables do not carry over. A command that fails is tried again, one that succeeded never runs twice.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=100
	// +kubebuilder:validation:items:MaxLength=16384
	PreK0sCommands []string `json:"preK0sCommands,omitempty"`

	// postK0sCommands run in order after the node has joined, in the same way as preK0sCommands.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=100
	// +kubebuilder:validation:items:MaxLength=16384
	PostK0sCommands []string `json:"postK0sCommands,omitempty"`

	// k0sBuild is the build of k0s, N of vX.Y.Z+k0s.N, where the version names none. It is for ClusterClasses: the version of a
	// topology is that of Kubernetes. Unset: 0, the first build.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=9999
	K0sBuild *int32 `json:"k0sBuild,omitempty"`

	// downloadURL is where the machine fetches the k0s binary: http, https, or oci://registry/repository@sha256:digest for
	// a blob in a registry, which is checked against its digest. {version} stands for the exact k0s release (URL-encoded)
	// and {arch} for the machine's architecture: amd64, arm64 or arm.
	// Unset: the release of the k0s project, checked against the checksums published with it.
	// +optional
	// +kubebuilder:validation:MaxLength=2048
	// +kubebuilder:validation:XValidation:rule="self.matches('^(https?://|$)') || self.matches('^oci://[^/@]+/[^@]+@sha256:[0-9a-f]{64}$')",message="downloadURL must begin with http:// or https://, or have the form oci://registry/repository@sha256:digest"
	// +kubebuilder:validation:XValidation:rule="self.matches('^[!-~]*$')",message="downloadURL must not contain blanks, control characters or characters outside of ASCII: percent-encode them"
	// +kubebuilder:validation:XValidation:rule=`!self.replace('{version}', "").replace('{arch}', "").matches('[{}]')`,message="downloadURL knows the placeholders {version} and {arch} only"
	DownloadURL string `json:"downloadURL,omitempty"`

	// downloadOptions says how the download is checked.
	// +optional
	DownloadOptions DownloadOptions `json:"downloadOptions,omitempty,omitzero"`

	// preInstalledK0s is true when the machine image contains k0s already; then nothing is downloaded.
	// +optional
	PreInstalledK0s *bool `json:"preInstalledK0s,omitempty"`

	// imageBundles are archives with container images that k0s imports before it starts anything, so that a machine needs no
	// registry.
	// +optional
	// +listType=map
	// +listMapKey=url
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	ImageBundles []ImageBundle `json:"imageBundles,omitempty"`

	// k0sInstallDir is the directory of the k0s binary, which is named k0s. Unset: /usr/local/bin, and /opt/bin on Flatcar.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	// +kubebuilder:validation:XValidation:rule="self.matches('^(/[A-Za-z0-9_.-]+)*$') && !self.matches('/[.]{1,2}(/|$)')",message="k0sInstallDir must be an absolute path without a slash at its end, made of letters, digits, dots, dashes and underscores"
	K0sInstallDir string `json:"k0sInstallDir,omitempty"`

	// workingDir is the directory of the files with which k0s is configured: the join token and k0s.yaml. Unset: /etc/k0s.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	// +kubebuilder:validation:XValidation:rule="self.matches('^(/[A-Za-z0-9_.-]+)*$') && !self.matches('/[.]{1,2}(/|$)')",message="workingDir must be an absolute path without a slash at its end, made of letters, digits, dots, dashes and underscores"
	WorkingDir string `json:"workingDir,omitempty"`

	// useSystemHostname is false where the Node is to have the name of its Machine. Unset: the Node has the host name of the
	// machine, by which clouds know it.
	// +optional
	UseSystemHostname *bool `json:"useSystemHostname,omitempty"`

	// nodeAddress selects the address of a machine with several network interfaces. It becomes the kubelet's --node-ip and,
	// on a controller, the address of the API server and the etcd member. By default, k0s uses the first interface.
	// +optional
	NodeAddress NodeAddress `json:"nodeAddress,omitempty,omitzero"`

	// secretMetadata is added to the Secret that holds the bootstrap data.
	// +optional
	SecretMetadata SecretMetadata `json:"secretMetadata,omitempty,omitzero"`
}

// BinaryPath is where the k0s binary is on the machine. k0s's own installer puts it into /usr/local/bin, which Flatcar has read-only.
func (s *InstallSpec) BinaryPath() string {
	directory := "/usr/local/bin"
	if s.Provisioner.IsFlatcar() {
		directory = "/opt/bin"
	}
	return cmp.Or(s.K0sInstallDir, directory) + "/k0s"
}

// NodeAddress selects one of a machine's IP addresses. Exactly one field must be set.
//
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="!has(self.interface) || !has(self.cidr)",message="interface and cidr are mutually exclusive; remove one of them"
type NodeAddress struct {
	// interface selects the first global address of this network interface, such as eth1. IPv4 is preferred.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=15
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9][A-Za-z0-9_.-]*$`
	Interface string `json:"interface,omitempty"`

	// cidr selects the first global address in this range, such as 10.0.0.0/24.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=43
	// +kubebuilder:validation:XValidation:rule="isCIDR(self)",message="must be an IP range in CIDR notation, such as 10.0.0.0/24"
	CIDR string `json:"cidr,omitempty"`
}

// DownloadOptions says how the download of k0s is checked.
//
// +kubebuilder:validation:MinProperties=1
type DownloadOptions struct {
	// checksums are the SHA-256 sums of the k0s binary, one per architecture. The machine installs nothing else;
	// a machine of an architecture that is not listed installs nothing at all.
	// Unset: with downloadURL the download is not checked, without it the published checksum is used.
	// +optional
	// +listType=map
	// +listMapKey=arch
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=3
	Checksums []Checksum `json:"checksums,omitempty"`
}

// Checksum is the SHA-256 sum of the k0s binary for one architecture.
type Checksum struct {
	// arch is the architecture of the machine: amd64, arm64 or arm.
	// +required
	// +kubebuilder:validation:Enum=amd64;arm64;arm
	Arch string `json:"arch,omitempty"`

	// sha256 is the sum as 64 hexadecimal digits in lower case.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self.matches('^[0-9a-f]{64}$')",message="sha256 is 64 hexadecimal digits in lower case, as sha256sum prints them"
	SHA256 string `json:"sha256,omitempty"`
}

// ImageBundle is an archive with container images.
type ImageBundle struct {
	// url is where the machine fetches it, as downloadURL. {version} and {arch} are filled in.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=2048
	// +kubebuilder:validation:XValidation:rule="self.matches('^https?://[!-~]+$') || self.matches('^oci://[^/@]+/[^@]+@sha256:[0-9a-f]{64}$')",message="url of an image bundle must begin with http:// or https://, or have the form oci://registry/repository@sha256:digest"
	URL string `json:"url,omitempty"`

	// sha256 is the sum of the archive as 64 hexadecimal digits in lower case. Unset: it is not checked, but by the digest
	// of an oci:// URL.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self.matches('^[0-9a-f]{64}$')",message="sha256 is 64 hexadecimal digits in lower case, as sha256sum prints them"
	SHA256 string `json:"sha256,omitempty"`
}
