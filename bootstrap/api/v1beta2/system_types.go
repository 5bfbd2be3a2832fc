// SPDX-License-Identifier: Apache-2.0

package v1beta2

// SystemSpec says how the operating system of a machine is set up, whatever the machine becomes. What KubeadmConfig has,
// too, has its names and its meaning.
type SystemSpec struct {
	// provisioner says what reads the bootstrap data on the machine, and what else it is to read.
	// +optional
	Provisioner Provisioner `json:"provisioner,omitempty,omitzero"`

	// users are created on the machine. With cloud-init the default user of the machine image is then left out.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	Users []User `json:"users,omitempty"`

	// ntp says from where the machine has its time.
	// +optional
	NTP NTP `json:"ntp,omitempty,omitzero"`

	// diskSetup makes partitions and file systems, once, before anything else runs.
	// +optional
	DiskSetup DiskSetup `json:"diskSetup,omitempty,omitzero"`

	// mounts are mounted at every boot. An item is a line of /etc/fstab as a list: the device (or LABEL=name), the directory,
	// the type of the file system, and its options.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	Mounts []MountPoint `json:"mounts,omitempty"`

	// bootCommands run for sh at every boot, in order and before anything else. A machine goes on when one fails.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=10240
	BootCommands []string `json:"bootCommands,omitempty"`

	// proxy is what the machine uses for downloads: k0s, image bundles, images, and what your commands fetch. Traffic inside
	// of the cluster never takes it.
	// +optional
	Proxy Proxy `json:"proxy,omitempty,omitzero"`

	// caBundle holds certificate authorities that the machine trusts besides its own, such as that of a mirror or proxy.
	// +optional
	CABundle CABundle `json:"caBundle,omitempty,omitzero"`
}

// Provisioner says what reads the bootstrap data on the machine.
//
// +kubebuilder:validation:XValidation:rule="!has(self.ignition) || has(self.type) && self.type == 'ignition'",message="ignition needs type: ignition; without Ignition on the machine, remove it"
type Provisioner struct {
	// type is cloud-config, for cloud-init, or ignition, for Flatcar and Fedora CoreOS. Unset: cloud-config.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self in ['cloud-config', 'ignition']",message="type is cloud-config or ignition: machines with Windows are not supported"
	Type string `json:"type,omitempty"`

	// platform is linux, also when it is unset.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self == 'linux'",message="platform is linux: machines with Windows are not supported"
	Platform string `json:"platform,omitempty"`

	// ignition is about machines with Ignition.
	// +optional
	Ignition IgnitionSpec `json:"ignition,omitempty,omitzero"`

	// customUserDataRef references additional user data: a cloud-config or a script, or for Ignition a config in JSON.
	// Lists in a cloud-config are appended to the generated lists; for other values the fields of this spec take precedence.
	// A script or runcmd runs once, before preK0sCommands.
	// +optional
	CustomUserDataRef FileSource `json:"customUserDataRef,omitempty,omitzero"`
}

// IsFlatcar tells whether the machine has /usr read-only.
func (p *Provisioner) IsFlatcar() bool {
	return p.Type == "ignition" && (p.Ignition.Variant == "" || p.Ignition.Variant == "flatcar")
}

// IgnitionSpec is about machines with Ignition.
//
// +kubebuilder:validation:MinProperties=1
type IgnitionSpec struct {
	// variant is the operating system: flatcar, or fcos, openshift, r4e and fiot, which are like Fedora CoreOS.
	// Unset: flatcar.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self in ['flatcar', 'fcos', 'openshift', 'r4e', 'fiot']",message="variant is flatcar, fcos, openshift, r4e or fiot"
	Variant string `json:"variant,omitempty"`

	// version is that of the Butane configs that belong to variant. It is taken because manifests have it, and changes
	// nothing: every Ignition since 2.14 reads the bootstrap data.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	Version string `json:"version,omitempty"`

	// additionalConfig is an Ignition config in JSON that is added to ours.
	// +optional
	// +kubebuilder:validation:MaxLength=524288
	// +kubebuilder:validation:XValidation:rule="self.matches('^($|[ \\n\\r\\t]*[{])')",message="additionalConfig is Ignition's own JSON: translate a Butane config with `butane --strict config.bu`, and put what it prints here"
	AdditionalConfig string `json:"additionalConfig,omitempty"`
}

// User is a user on the machine.
//
// +kubebuilder:validation:XValidation:rule="!(has(self.passwd) && has(self.passwdFrom))",message="a user has at most one of passwd and passwdFrom"
type User struct {
	// name with which the user logs in.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z_][a-z0-9_-]*$')",message="the name of a user is made of lower-case letters, digits, dashes and underscores, and begins with a letter"
	Name string `json:"name,omitempty"`

	// gecos is the real name.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Gecos string `json:"gecos,omitempty"`

	// groups are further groups, separated by commas. With Ignition they must exist.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Groups string `json:"groups,omitempty"`

	// homeDir is the home directory. Unset: /home/<name>.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	HomeDir string `json:"homeDir,omitempty"`

	// shell is the login shell.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Shell string `json:"shell,omitempty"`

	// passwd is the hash of a password, as `mkpasswd --method=SHA-512` prints it. It needs lockPassword: false.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Passwd string `json:"passwd,omitempty"`

	// passwdFrom takes the hash from a Secret in the namespace of the config.
	// +optional
	PasswdFrom PasswdSource `json:"passwdFrom,omitempty,omitzero"`

	// primaryGroup is the group of the user. Unset: one of the same name.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	PrimaryGroup string `json:"primaryGroup,omitempty"`

	// lockPassword is false where the user may log in with a password. Unset: true.
	// +optional
	LockPassword *bool `json:"lockPassword,omitempty"`

	// sudo is what the user may do by sudo, such as ALL=(ALL) NOPASSWD:ALL.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Sudo string `json:"sudo,omitempty"`

	// sshAuthorizedKeys are the keys with which the user may log in.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=2048
	SSHAuthorizedKeys []string `json:"sshAuthorizedKeys,omitempty"`
}

// PasswdSource is where the hash of a password comes from.
type PasswdSource struct {
	// secret names a key of a Secret.
	// +required
	Secret KeyReference `json:"secret,omitempty,omitzero"`
}

// NTP says from where the machine has its time.
//
// +kubebuilder:validation:MinProperties=1
type NTP struct {
	// servers are asked for the time.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=253
	// +kubebuilder:validation:XValidation:rule="self.all(s, s.matches('^[A-Za-z0-9.:-]+$'))",message="a server of ntp is a host name or an address"
	Servers []string `json:"servers,omitempty"`

	// enabled is false where the machine image is left to find the time by itself. Unset: true.
	// +optional
	Enabled *bool `json:"enabled,omitempty"`
}

// DiskSetup makes partitions and file systems.
//
// +kubebuilder:validation:MinProperties=1
type DiskSetup struct {
	// partitions are the disks that are partitioned.
	// +optional
	// +listType=map
	// +listMapKey=device
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	Partitions []Partition `json:"partitions,omitempty"`

	// filesystems are made, where they are not there yet.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	Filesystems []Filesystem `json:"filesystems,omitempty"`
}

// Partition says how a disk is partitioned.
type Partition struct {
	// device is the disk, such as /dev/sdb.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	// +kubebuilder:validation:XValidation:rule="self.matches('^/dev/[A-Za-z0-9_./:-]+$')",message="device is the path of a disk below /dev"
	Device string `json:"device,omitempty"`

	// layout is true for one partition on the whole disk, and false for a disk that stays as it is.
	// +required
	Layout *bool `json:"layout,omitempty"`

	// overwrite is true where what is on the disk may be lost. Unset: a disk that is in use stays as it is.
	// +optional
	Overwrite *bool `json:"overwrite,omitempty"`

	// tableType is mbr or gpt. Unset: mbr. Ignition always makes gpt.
	// +optional
	// +kubebuilder:validation:Enum=mbr;gpt
	TableType string `json:"tableType,omitempty"`
}

// Filesystem is a file system on a disk or partition.
type Filesystem struct {
	// device is the disk, such as /dev/sdb.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	// +kubebuilder:validation:XValidation:rule="self.matches('^/dev/[A-Za-z0-9_./:-]+$')",message="device is the path of a disk below /dev"
	Device string `json:"device,omitempty"`

	// filesystem is its type, such as ext4.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=128
	Filesystem string `json:"filesystem,omitempty"`

	// label is its name, by which mounts find it.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	Label string `json:"label,omitempty"`

	// partition is the number of the partition, or none for the disk itself. For cloud-init it may also be auto or any: then
	// a file system that is there stays. Unset: any for cloud-init, none for Ignition.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=128
	// +kubebuilder:validation:XValidation:rule="self.matches('^([0-9]+|none|auto|any|auto[|]any)$')",message="partition is a number, none, auto or any"
	Partition string `json:"partition,omitempty"`

	// overwrite is true where a file system that is there may be lost.
	// +optional
	Overwrite *bool `json:"overwrite,omitempty"`

	// replaceFS is the type of a file system that is replaced, for the temporary disks of Azure; for cloud-init alone.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=128
	ReplaceFS string `json:"replaceFS,omitempty"`

	// extraOpts are further arguments of mkfs.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=256
	ExtraOpts []string `json:"extraOpts,omitempty"`
}

// MountPoint is a line of /etc/fstab as a list.
//
// +kubebuilder:validation:MinItems=2
// +kubebuilder:validation:MaxItems=6
// +kubebuilder:validation:items:MinLength=1
// +kubebuilder:validation:items:MaxLength=512
// +kubebuilder:validation:XValidation:rule="self[1].startsWith('/')",message="the second item of a mount is the absolute path of a directory"
type MountPoint []string

// Proxy is what the machine uses for downloads.
//
// +kubebuilder:validation:MinProperties=1
type Proxy struct {
	// httpProxy is the URL of the proxy for http.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=2048
	HTTPProxy ProxyURL `json:"httpProxy,omitempty"`

	// httpsProxy is the URL of the proxy for https.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=2048
	HTTPSProxy ProxyURL `json:"httpsProxy,omitempty"`

	// noProxy are hosts, domains and networks that are reached without it.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=253
	// +kubebuilder:validation:XValidation:rule="self.all(h, h.matches('^[!-+.-~-]+$'))",message="an item of noProxy is one host, domain or network, without commas and blanks"
	NoProxy []string `json:"noProxy,omitempty"`
}

// ProxyURL is the URL of a proxy.
//
// +kubebuilder:validation:XValidation:rule="self.matches('^https?://[!-?A-~]+$')",message="a proxy is a URL such as http://proxy.example.com:3128, without a password: specs are read by many"
type ProxyURL string

// CABundle holds certificate authorities.
//
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="has(self.content) != has(self.contentFrom)",message="caBundle has exactly one of content and contentFrom"
type CABundle struct {
	// content are certificates in PEM.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=524288
	// +kubebuilder:validation:XValidation:rule="self.contains('-----BEGIN CERTIFICATE-----')",message="content of caBundle holds certificates in PEM"
	Content string `json:"content,omitempty"`

	// contentFrom takes them from a Secret or ConfigMap in the namespace of the config.
	// +optional
	ContentFrom FileSource `json:"contentFrom,omitempty,omitzero"`
}
