// SPDX-License-Identifier: Apache-2.0

package v1beta2

// File is a file to write to the machine.
//
// +kubebuilder:validation:XValidation:rule="has(self.content) != has(self.contentFrom)",message="exactly one of content and contentFrom must be set for a file"
type File struct {
	// path is the absolute path of the file on the machine.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	// +kubebuilder:validation:XValidation:rule="self.startsWith('/') && !self.endsWith('/')",message="path must be the absolute path of a file"
	// +kubebuilder:validation:XValidation:rule="!self.matches('//|/[.]{1,2}(/|$)')",message="path must not contain empty, '.' or '..' segments"
	// +kubebuilder:validation:XValidation:rule="self.matches('^[ -~]*$')",message="path must contain only printable ASCII characters"
	// +kubebuilder:validation:XValidation:rule="!self.startsWith('/etc/k0smotron/') && !self.startsWith('/var/lib/k0smotron/') && !self.startsWith('/run/cluster-api/') && !self.startsWith('/run/k0smotron/') && !(self in ['/etc/systemd/system/k0smotron-bootstrap.service', '/var/log/k0smotron-bootstrap.log'])",message="path is reserved by k0smotron; choose another path"
	Path string `json:"path,omitempty"`

	// content is the inline content of the file. Exactly one of content and contentFrom must be set.
	// +optional
	// +kubebuilder:validation:MaxLength=524288
	Content *string `json:"content,omitempty"`

	// encoding is the encoding of the content: base64, gzip or gzip+base64. The file on the machine contains the decoded
	// content. Defaults to no encoding.
	// +optional
	// +kubebuilder:validation:Enum=base64;gzip;gzip+base64
	Encoding string `json:"encoding,omitempty"`

	// append specifies whether to append the content to an existing file instead of replacing the file. Defaults to false.
	// +optional
	Append *bool `json:"append,omitempty"`

	// owner is the owner of the file, in the form user or user:group. Defaults to root:root.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=65
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z_][a-z0-9_-]*(:[a-z_][a-z0-9_-]*)?$')",message="owner must have the form user or user:group"
	Owner string `json:"owner,omitempty"`

	// contentFrom references the content in a Secret or ConfigMap in the config's namespace.
	// The content is read when the bootstrap data is generated.
	// +optional
	ContentFrom FileSource `json:"contentFrom,omitempty,omitzero"`

	// permissions are the octal permissions of the file, such as 0640.
	// Defaults to 0600 for content from a Secret, and to 0644 otherwise.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self.matches('^([0-7]{3,4})?$')",message="permissions must be three or four octal digits, such as 0640"
	Permissions string `json:"permissions,omitempty"`
}

// FileSource references content in a Secret or ConfigMap. Exactly one field must be set.
//
// +kubebuilder:validation:XValidation:rule="has(self.secretRef) != has(self.configMapRef)",message="exactly one of secretRef and configMapRef must be set"
type FileSource struct {
	// secretRef selects a key of a Secret.
	// +optional
	SecretRef KeyReference `json:"secretRef,omitempty,omitzero"`

	// configMapRef selects a key of a ConfigMap.
	// +optional
	ConfigMapRef KeyReference `json:"configMapRef,omitempty,omitzero"`
}

// KeyReference selects a key of a Secret or ConfigMap in the same namespace.
type KeyReference struct {
	// name is the name of the Secret or ConfigMap.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')",message="name must be a valid object name; use lowercase letters, digits, dashes and dots"
	Name string `json:"name,omitempty"`

	// key is the data key to read from the Secret or ConfigMap.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:XValidation:rule="self.matches('^[-._a-zA-Z0-9]+$')",message="key must contain only letters, digits, dashes, underscores and dots"
	Key string `json:"key,omitempty"`
}

// SecretMetadata contains additional labels and annotations for the bootstrap data Secret.
type SecretMetadata struct {
	// labels are additional labels for the bootstrap data Secret.
	// +optional
	// +kubebuilder:validation:MaxProperties=64
	// +kubebuilder:validation:XValidation:rule="self.all(k, k.indexOf('/') <= 253 && k.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))",message="label keys must be qualified names; use at most 63 letters, digits, dashes, underscores and dots, with an optional prefix such as example.com/"
	// +kubebuilder:validation:XValidation:rule="self.all(k, k.startsWith('clusterctl.cluster.x-k8s.io/') || !k.matches('^([^/]*[.])?(cluster[.]x-k8s[.]io|k0smotron[.]io)/'))",message="labels in the cluster.x-k8s.io and k0smotron.io domains are reserved; remove them"
	Labels map[string]LabelValue `json:"labels,omitempty"`

	// annotations are additional annotations for the bootstrap data Secret.
	// +optional
	// +kubebuilder:validation:MaxProperties=64
	// +kubebuilder:validation:XValidation:rule="self.all(k, k.indexOf('/') <= 253 && k.matches('^([A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?([.][A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))",message="annotation keys must be qualified names; use at most 63 letters, digits, dashes, underscores and dots, with an optional prefix such as example.com/"
	// +kubebuilder:validation:XValidation:rule="self.all(k, !k.matches('^([^/]*[.])?k0smotron[.]io/'))",message="annotations in the k0smotron.io domain are reserved; remove them"
	// +kubebuilder:validation:XValidation:rule="self.map(k, bytes(k).size() + bytes(self[k]).size()).sum() <= 261120",message="annotations must not exceed 255 KiB in total"
	Annotations map[string]AnnotationValue `json:"annotations,omitempty"`
}

// AnnotationValue is the value of an annotation.
//
// +kubebuilder:validation:MaxLength=65536
type AnnotationValue string
