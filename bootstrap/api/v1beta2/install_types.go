// SPDX-License-Identifier: Apache-2.0

package v1beta2

import "cmp"

// InstallSpec specifies how k0s is installed on a machine. It is shared by workers and controllers.
//
// +kubebuilder:validation:XValidation:rule="!(has(self.preInstalledK0s) && self.preInstalledK0s && has(self.downloadURL) && self.downloadURL.size() > 0)",message="preInstalledK0s and downloadURL are mutually exclusive; remove downloadURL if the machine image contains k0s"
// +kubebuilder:validation:XValidation:rule="!(has(self.preInstalledK0s) && self.preInstalledK0s && has(self.downloadOptions))",message="preInstalledK0s and downloadOptions are mutually exclusive; remove downloadOptions if the machine image contains k0s"
// +kubebuilder:validation:XValidation:rule="!has(self.k0sInstallDir) || !self.k0sInstallDir.startsWith('/usr/') || !has(self.provisioner) || !has(self.provisioner.type) || self.provisioner.type != 'ignition' || has(self.provisioner.ignition) && has(self.provisioner.ignition.variant) && self.provisioner.ignition.variant != 'flatcar'",message="k0sInstallDir must not be under /usr, which is read-only on Flatcar; remove the field to use /opt/bin"
// +kubebuilder:validation:XValidation:rule="!has(self.files) || self.files.all(f, f.path != (has(self.workingDir) && self.workingDir.size() > 0 ? self.workingDir : '/etc/k0s') + '/join-token')",message="files must not include join-token in workingDir (default /etc/k0s); k0smotron writes that file, so choose another path"
type InstallSpec struct {
	SystemSpec        `json:",inline"`
	UnsupportedFields `json:",inline"`

	// files are written to the machine before preK0sCommands run.
	// +optional
	// +listType=map
	// +listMapKey=path
	// +kubebuilder:validation:MaxItems=100
	Files []File `json:"files,omitempty"`

	// preK0sCommands run in order before k0s is downloaded and installed. Each command runs as a separate sh script, so
	// variables do not carry over. A failed command is retried, and a successful command is not run again.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=100
	// +kubebuilder:validation:items:MaxLength=16384
	PreK0sCommands []string `json:"preK0sCommands,omitempty"`

	// postK0sCommands run in order after the machine has joined. They are run and retried like preK0sCommands.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=100
	// +kubebuilder:validation:items:MaxLength=16384
	PostK0sCommands []string `json:"postK0sCommands,omitempty"`

	// k0sBuild is the k0s build number (N in vX.Y.Z+k0s.N) to use if the version does not include one. Use it with a
	// ClusterClass, where the topology version is a plain Kubernetes version. Defaults to 0.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=9999
	K0sBuild *int32 `json:"k0sBuild,omitempty"`

	// downloadURL is the http, https or oci URL of the k0s binary. An oci URL has the form
	// oci://registry/repository@sha256:digest and refers to a blob, which is verified against the digest.
	// {version} is replaced with the URL-encoded k0s version, and {arch} with the machine's architecture (amd64, arm64 or arm).
	// Defaults to the official k0s release, which is verified against its published checksum.
	// +optional
	// +kubebuilder:validation:MaxLength=2048
	// +kubebuilder:validation:XValidation:rule="self.matches('^(https?://|$)') || self.matches('^oci://[^/@]+/[^@]+@sha256:[0-9a-f]{64}$')",message="downloadURL must start with http:// or https://, or have the form oci://registry/repository@sha256:digest"
	// +kubebuilder:validation:XValidation:rule="self.matches('^[!-~]*$')",message="downloadURL must not contain spaces, control characters or non-ASCII characters; percent-encode them"
	// +kubebuilder:validation:XValidation:rule=`!self.replace('{version}', "").replace('{arch}', "").matches('[{}]')`,message="downloadURL supports only the placeholders {version} and {arch}"
	DownloadURL string `json:"downloadURL,omitempty"`

	// downloadOptions specifies how the downloaded k0s binary is verified.
	// +optional
	DownloadOptions DownloadOptions `json:"downloadOptions,omitempty,omitzero"`

	// preInstalledK0s specifies that the machine image already contains k0s, so k0s is not downloaded. Defaults to false.
	// +optional
	PreInstalledK0s *bool `json:"preInstalledK0s,omitempty"`

	// imageBundles are container image archives that the machine downloads and k0s imports at startup. Use them on
	// machines without access to a registry.
	// +optional
	// +listType=map
	// +listMapKey=url
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	ImageBundles []ImageBundle `json:"imageBundles,omitempty"`

	// k0sInstallDir is the directory that contains the k0s binary. Defaults to /usr/local/bin, or to /opt/bin on Flatcar.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	// +kubebuilder:validation:XValidation:rule="self.matches('^(/[A-Za-z0-9_.-]+)*$') && !self.matches('/[.]{1,2}(/|$)')",message="k0sInstallDir must be an absolute path without a trailing slash; use only letters, digits, dots, dashes and underscores"
	K0sInstallDir string `json:"k0sInstallDir,omitempty"`

	// workingDir is the directory for the join token and k0s.yaml. Defaults to /etc/k0s.
	// +optional
	// +kubebuilder:validation:MaxLength=255
	// +kubebuilder:validation:XValidation:rule="self.matches('^(/[A-Za-z0-9_.-]+)*$') && !self.matches('/[.]{1,2}(/|$)')",message="workingDir must be an absolute path without a trailing slash; use only letters, digits, dots, dashes and underscores"
	WorkingDir string `json:"workingDir,omitempty"`

	// useSystemHostname specifies whether the Node is named after the machine's hostname, which cloud providers usually
	// expect. If false, the Node is named after its Machine. Defaults to true. Instances of a MachinePool always use their hostname.
	// +optional
	UseSystemHostname *bool `json:"useSystemHostname,omitempty"`

	// nodeAddress selects the address of a machine with several network interfaces. It becomes the kubelet's --node-ip and,
	// on a controller, the address of the API server and the etcd member. By default, k0s uses the first interface.
	// +optional
	NodeAddress NodeAddress `json:"nodeAddress,omitempty,omitzero"`

	// secretMetadata contains additional labels and annotations for the bootstrap data Secret.
	// +optional
	SecretMetadata SecretMetadata `json:"secretMetadata,omitempty,omitzero"`
}

// BinaryPath returns the path of the k0s binary on the machine. The default differs on Flatcar, where /usr is read-only.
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
	// interface selects the first global IPv4 address of this network interface, such as eth1. For IPv6, use cidr.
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

// DownloadOptions specifies how the downloaded k0s binary is verified.
//
// +kubebuilder:validation:MinProperties=1
type DownloadOptions struct {
	// checksums are the SHA-256 checksums of the k0s binary, one per architecture. k0s is not installed if the checksum
	// differs or the machine's architecture is not listed. By default, an official release is verified against its
	// published checksum, and an http or https downloadURL is not verified.
	// +optional
	// +listType=map
	// +listMapKey=arch
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=3
	Checksums []Checksum `json:"checksums,omitempty"`
}

// Checksum is the SHA-256 checksum of the k0s binary for one architecture.
type Checksum struct {
	// arch is the architecture of the machine: amd64, arm64 or arm.
	// +required
	// +kubebuilder:validation:Enum=amd64;arm64;arm
	Arch string `json:"arch,omitempty"`

	// sha256 is the checksum of the k0s binary, as 64 lowercase hexadecimal digits.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self.matches('^[0-9a-f]{64}$')",message="sha256 must be 64 lowercase hexadecimal digits, as printed by sha256sum"
	SHA256 string `json:"sha256,omitempty"`
}

// ImageBundle is an archive of container images.
type ImageBundle struct {
	// url is the http, https or oci URL of the archive. As in downloadURL, {version} and {arch} are replaced.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=2048
	// +kubebuilder:validation:XValidation:rule="self.matches('^https?://[!-~]+$') || self.matches('^oci://[^/@]+/[^@]+@sha256:[0-9a-f]{64}$')",message="url must start with http:// or https://, or have the form oci://registry/repository@sha256:digest"
	// +kubebuilder:validation:XValidation:rule=`self.matches('^([!-z|~]|[{](version|arch)[}])*$')`,message="url must not contain spaces or placeholders other than {version} and {arch}"
	URL string `json:"url,omitempty"`

	// sha256 is the checksum of the archive, as 64 lowercase hexadecimal digits. If it is unset, an http or https download
	// is not verified. An oci download is always verified against its digest.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self.matches('^[0-9a-f]{64}$')",message="sha256 must be 64 lowercase hexadecimal digits, as printed by sha256sum"
	SHA256 string `json:"sha256,omitempty"`
}
