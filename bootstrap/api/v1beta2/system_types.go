// SPDX-License-Identifier: Apache-2.0

package v1beta2

// SystemSpec configures the operating system of a worker or controller. Fields that also exist in KubeadmConfig have the
// same name and meaning.
//
// +kubebuilder:validation:XValidation:rule=`!has(self.provisioner) || !has(self.provisioner.type) || self.provisioner.type != 'ignition' || !has(self.diskSetup) || !has(self.diskSetup.filesystems) || self.diskSetup.filesystems.all(f, !has(f.replaceFS) && (!has(f.partition) || !f.partition.startsWith('a')))`,message="Ignition does not support replaceFS or the partitions auto and any in diskSetup.filesystems; remove replaceFS and specify the partition number"
type SystemSpec struct {
	// provisioner selects the user data format (cloud-config or Ignition) and specifies additional user data.
	// +optional
	Provisioner Provisioner `json:"provisioner,omitempty,omitzero"`

	// users are the user accounts to create. If any are specified, cloud-init does not create the image's default user.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	Users []User `json:"users,omitempty"`

	// ntp configures time synchronization.
	// +optional
	NTP NTP `json:"ntp,omitempty,omitzero"`

	// diskSetup specifies the partitions and file systems to create on the first boot, before k0s is installed.
	// +optional
	DiskSetup DiskSetup `json:"diskSetup,omitempty,omitzero"`

	// mounts are the file systems to mount on every boot. Each item lists the fields of an /etc/fstab entry: the device (or
	// LABEL=name), the mount point, the file system type, and the options.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	Mounts []MountPoint `json:"mounts,omitempty"`

	// bootCommands run in order with sh, early in every boot. A failed command does not stop the boot.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=10240
	BootCommands []string `json:"bootCommands,omitempty"`

	// proxy is the HTTP proxy for downloading k0s, image bundles and container images. It is also set in the environment of
	// preK0sCommands and postK0sCommands. Traffic within the cluster does not use the proxy.
	// +optional
	Proxy Proxy `json:"proxy,omitempty,omitzero"`

	// caBundle contains CA certificates to add to the machine's trust store, for example for a mirror or a proxy.
	// +optional
	CABundle CABundle `json:"caBundle,omitempty,omitzero"`
}

// Provisioner selects the user data format and specifies additional user data.
//
// +kubebuilder:validation:XValidation:rule="!has(self.ignition) || has(self.type) && self.type == 'ignition'",message="the ignition field requires type ignition; set the type or remove the field"
type Provisioner struct {
	// type is the user data format: cloud-config for cloud-init, or ignition for Flatcar and Fedora CoreOS.
	// Defaults to cloud-config.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self in ['cloud-config', 'ignition']",message="type must be cloud-config or ignition; Windows machines are not supported"
	Type string `json:"type,omitempty"`

	// platform is the operating system of the machine. The default and only supported value is linux.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self == 'linux'",message="platform must be linux; Windows machines are not supported"
	Platform string `json:"platform,omitempty"`

	// ignition contains Ignition settings. It requires type to be ignition.
	// +optional
	Ignition IgnitionSpec `json:"ignition,omitempty,omitzero"`

	// customUserDataRef references additional user data: a cloud-config or a script, or for Ignition a config in JSON.
	// Lists in a cloud-config are appended to the generated lists; for other values the fields of this spec take precedence.
	// A script or runcmd runs once, before preK0sCommands.
	// +optional
	CustomUserDataRef FileSource `json:"customUserDataRef,omitempty,omitzero"`
}

// IsFlatcar reports whether the machine runs Flatcar, where /usr is read-only.
func (p *Provisioner) IsFlatcar() bool {
	return p.Type == "ignition" && (p.Ignition.Variant == "" || p.Ignition.Variant == "flatcar")
}

// IgnitionSpec contains settings for machines that boot with Ignition.
//
// +kubebuilder:validation:MinProperties=1
type IgnitionSpec struct {
	// variant is the operating system: flatcar, fcos, openshift, r4e or fiot. All variants except flatcar are treated as
	// Fedora CoreOS. Defaults to flatcar.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule="self in ['flatcar', 'fcos', 'openshift', 'r4e', 'fiot']",message="variant must be flatcar, fcos, openshift, r4e or fiot"
	Variant string `json:"variant,omitempty"`

	// version is the Butane specification version. It is accepted for compatibility and has no effect. The generated user
	// data works with Ignition 2.14 and later.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	Version string `json:"version,omitempty"`

	// additionalConfig is an Ignition config in JSON that is merged into the generated config.
	// +optional
	// +kubebuilder:validation:MaxLength=524288
	// +kubebuilder:validation:XValidation:rule="self.matches('^($|[ \\n\\r\\t]*[{])')",message="additionalConfig must be Ignition JSON; convert a Butane config with `butane --strict config.bu` and use the output"
	AdditionalConfig string `json:"additionalConfig,omitempty"`
}

// User is a user account on the machine.
//
// +kubebuilder:validation:XValidation:rule="!(has(self.passwd) && has(self.passwdFrom))",message="passwd and passwdFrom are mutually exclusive; remove one of them"
type User struct {
	// name is the user's login name.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-z_][a-z0-9_-]*$')",message="name must be a valid user name; use lowercase letters, digits, dashes and underscores, starting with a letter or underscore"
	Name string `json:"name,omitempty"`

	// gecos is the user's full name.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Gecos string `json:"gecos,omitempty"`

	// groups is a comma-separated list of supplementary groups. With Ignition, the groups must already exist.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Groups string `json:"groups,omitempty"`

	// homeDir is the user's home directory. Defaults to /home/<name>.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	HomeDir string `json:"homeDir,omitempty"`

	// shell is the login shell.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Shell string `json:"shell,omitempty"`

	// passwd is the password hash, as printed by `mkpasswd --method=SHA-512`. Password login also requires lockPassword to
	// be false.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Passwd string `json:"passwd,omitempty"`

	// passwdFrom references the password hash in a Secret in the config's namespace.
	// +optional
	PasswdFrom PasswdSource `json:"passwdFrom,omitempty,omitzero"`

	// primaryGroup is the user's primary group. Defaults to a group named after the user.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	PrimaryGroup string `json:"primaryGroup,omitempty"`

	// lockPassword specifies whether password login is disabled. Defaults to true.
	// +optional
	LockPassword *bool `json:"lockPassword,omitempty"`

	// sudo is the user's sudoers rule, such as ALL=(ALL) NOPASSWD:ALL.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Sudo string `json:"sudo,omitempty"`

	// sshAuthorizedKeys are the SSH public keys that may log in as this user.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=2048
	SSHAuthorizedKeys []string `json:"sshAuthorizedKeys,omitempty"`
}

// PasswdSource references a password hash.
type PasswdSource struct {
	// secret selects the Secret key that contains the password hash.
	// +required
	Secret KeyReference `json:"secret,omitempty,omitzero"`
}

// NTP configures time synchronization.
//
// +kubebuilder:validation:MinProperties=1
type NTP struct {
	// servers are the hostnames or IP addresses of the NTP servers.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=253
	// +kubebuilder:validation:XValidation:rule="self.all(s, s.matches('^[A-Za-z0-9.:-]+$'))",message="each NTP server must be a hostname or an IP address"
	Servers []string `json:"servers,omitempty"`

	// enabled specifies whether to configure NTP. If false, the machine image's settings are used. Defaults to true.
	// +optional
	Enabled *bool `json:"enabled,omitempty"`
}

// DiskSetup specifies the partitions and file systems to create.
//
// +kubebuilder:validation:MinProperties=1
type DiskSetup struct {
	// partitions are the disks to partition.
	// +optional
	// +listType=map
	// +listMapKey=device
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	Partitions []Partition `json:"partitions,omitempty"`

	// filesystems are the file systems to create if they do not exist.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	Filesystems []Filesystem `json:"filesystems,omitempty"`
}

// Partition specifies how a disk is partitioned.
type Partition struct {
	// device is the path of the disk, such as /dev/sdb.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	// +kubebuilder:validation:XValidation:rule="self.matches('^/dev/[A-Za-z0-9_./:-]+$')",message="device must be a path under /dev"
	Device string `json:"device,omitempty"`

	// layout specifies whether to create one partition that spans the disk. If false, the disk is not partitioned.
	// +required
	Layout *bool `json:"layout,omitempty"`

	// overwrite allows partitioning a disk that is already in use, which destroys its data. Defaults to false.
	// +optional
	Overwrite *bool `json:"overwrite,omitempty"`

	// tableType is the partition table type: mbr or gpt. Defaults to mbr. Ignition always uses gpt.
	// +optional
	// +kubebuilder:validation:Enum=mbr;gpt
	TableType string `json:"tableType,omitempty"`
}

// Filesystem is a file system on a disk or partition.
type Filesystem struct {
	// device is the path of the disk, such as /dev/sdb.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	// +kubebuilder:validation:XValidation:rule="self.matches('^/dev/[A-Za-z0-9_./:-]+$')",message="device must be a path under /dev"
	Device string `json:"device,omitempty"`

	// filesystem is the file system type, such as ext4.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=128
	Filesystem string `json:"filesystem,omitempty"`

	// label is the file system label. Entries in mounts can refer to it as LABEL=name.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	Label string `json:"label,omitempty"`

	// partition is the partition number, or "none" to use the whole disk. cloud-init also accepts "auto" and "any", which
	// reuse an existing file system. Defaults to "any" with cloud-init and to "none" with Ignition.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=128
	// +kubebuilder:validation:XValidation:rule="self.matches('^([0-9]+|none|auto|any|auto[|]any)$')",message="partition must be a number, none, auto or any"
	Partition string `json:"partition,omitempty"`

	// overwrite allows replacing an existing file system, which destroys its data. Defaults to false.
	// +optional
	Overwrite *bool `json:"overwrite,omitempty"`

	// replaceFS is the type of an existing file system to replace, such as ntfs on Azure temporary disks. It requires
	// cloud-init.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=128
	ReplaceFS string `json:"replaceFS,omitempty"`

	// extraOpts are additional arguments for mkfs.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=256
	ExtraOpts []string `json:"extraOpts,omitempty"`
}

// MountPoint lists the fields of an /etc/fstab entry.
//
// +kubebuilder:validation:MinItems=2
// +kubebuilder:validation:MaxItems=6
// +kubebuilder:validation:items:MinLength=1
// +kubebuilder:validation:items:MaxLength=512
// +kubebuilder:validation:XValidation:rule="self[1].startsWith('/')",message="the second item of a mount must be the absolute path of the mount point"
type MountPoint []string

// Proxy configures the HTTP proxy for downloads.
//
// +kubebuilder:validation:MinProperties=1
type Proxy struct {
	// httpProxy is the URL of the proxy for HTTP requests.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=2048
	HTTPProxy ProxyURL `json:"httpProxy,omitempty"`

	// httpsProxy is the URL of the proxy for HTTPS requests.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=2048
	HTTPSProxy ProxyURL `json:"httpsProxy,omitempty"`

	// noProxy lists the hosts, domains and networks that bypass the proxy.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=253
	// +kubebuilder:validation:XValidation:rule="self.all(h, h.matches('^[!-+.-~-]+$'))",message="each noProxy item must be one host, domain or network, without commas or spaces"
	NoProxy []string `json:"noProxy,omitempty"`
}

// ProxyURL is the URL of a proxy.
//
// +kubebuilder:validation:XValidation:rule="self.matches('^https?://[!-?A-~]+$')",message="must be a URL such as http://proxy.example.com:3128; credentials are not allowed because the spec is not stored as a Secret"
type ProxyURL string

// CABundle contains CA certificates. Exactly one field must be set.
//
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:XValidation:rule="has(self.content) != has(self.contentFrom)",message="exactly one of content and contentFrom must be set for caBundle"
type CABundle struct {
	// content contains PEM-encoded CA certificates.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=524288
	// +kubebuilder:validation:XValidation:rule="self.contains('-----BEGIN CERTIFICATE-----')",message="content must contain PEM-encoded certificates"
	Content string `json:"content,omitempty"`

	// contentFrom references PEM-encoded CA certificates in a Secret or ConfigMap in the config's namespace.
	// +optional
	ContentFrom FileSource `json:"contentFrom,omitempty,omitzero"`
}
