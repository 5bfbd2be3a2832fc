// SPDX-License-Identifier: Apache-2.0

package encryption

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/docs"
)

// Server is an API server that is running or can still start.
type Server struct {
	Setup

	// Name identifies it in messages.
	Name string
	// Unknown is true if its Setup could not be read.
	Unknown bool
}

// Input contains everything that a provider has observed about the keys of a cluster.
type Input struct {
	// Cluster is the name of the Cluster.
	Cluster string
	// Generation is spec.secretsEncryption.keyGeneration, or 0.
	Generation int32
	// K0sConfig is the user's k0s configuration.
	K0sConfig []byte
	// Secret is nil if it does not exist.
	Secret *corev1.Secret
	// Spare contains the result of [Keyring.Spare]. Restored contains keys from a backup.
	Spare, Restored map[string][]byte
	// Required are the names of keys that the cluster is known to have had.
	Required []string
	// Servers are the API servers. Incomplete is true if there may be others.
	Servers    []Server
	Incomplete bool
}

// Applies reports whether encryption is or ever was enabled. It does not need the Secret.
func (in Input) Applies() bool {
	return in.Generation > 0 || len(in.required()) > 0 || len(KeysIn(in.Spare, in.Restored)) > 0
}

func (in Input) required() []string {
	names := slices.Clone(in.Required)
	for _, server := range in.Servers {
		names = append(names, server.Keys...)
	}
	return names
}

// Write is a change to the Secret.
type Write int

const (
	// Keep leaves the data of the Secret unchanged.
	Keep Write = iota
	// Create creates [Keyring.NewSecret].
	Create
	// Update patches the Secret to [Keyring.Updated]. It must fail if the Secret has changed since it was read.
	Update
	// Recreate removes the finalizer from the deleted Secret, and then creates it again.
	Recreate
)

// Decision is the result of [Decide]. The zero value means that the cluster has never been encrypted.
type Decision struct {
	// Keyring may only be given to API servers if [Decision.Ready] is true.
	Keyring

	// Write stores the Keyring, and Cause describes it for an Event.
	Write Write
	Cause string
	// Problem explains why the keys are unavailable.
	Problem string

	in Input
}

// Ready reports whether the Keyring is complete and stored.
func (d Decision) Ready() bool { return d.Write == Keep && d.Problem == "" }

// Decide merges all copies of the keys, generates a key if the spec requests a newer one, and makes the newest key the
// write key once every API server can read it. A lower generation has no effect, because an old key may have leaked.
func Decide(in Input, random io.Reader) (Decision, error) {
	if !in.Applies() {
		return Decision{}, nil
	}
	stored := Read(cmp.Or(in.Secret, &corev1.Secret{}).Data)
	d := Decision{in: in, Cause: "restored the existing encryption keys"}
	d.Keys, d.Rotation = KeysIn(stored.Keys, in.Spare, in.Restored), cmp.Or(stored.Rotation, Read(in.Spare).Rotation)
	if d.Problem = d.problem(); d.Problem != "" {
		return d, nil
	}
	if d.writeKeyIsWrong(stored) {
		d.Rotation = Rotation{WriteKey: d.newestReadable()}
	}
	if err := advance(&d, random); err != nil {
		return Decision{}, err
	}
	switch {
	case in.Secret == nil:
		d.Write = Create
	case d.Rotation != stored.Rotation || len(d.Keys) != len(stored.Keys):
		d.Write = Update
	case !in.Secret.DeletionTimestamp.IsZero() && len(KeysIn(in.Spare)) == len(d.Keys) &&
		slices.Equal(in.Secret.Finalizers, []string{contract.DataFinalizer}):
		d.Write = Recreate
	}
	return d, nil
}

func (d Decision) problem() string {
	name := SecretName(d.in.Cluster)
	if secret := d.in.Secret; secret != nil && secret.Labels[contract.RoleLabel] == "" && len(KeysIn(secret.Data)) == 0 {
		return conditions.NameInUse("Secret", name).Error()
	}
	// Admission does not know the keys of a recreated control plane.
	writes := d.WriteKey != "" || slices.ContainsFunc(d.in.Servers, func(s Server) bool { return s.WriteKey != "" })
	if writes && (Spec{K0sConfig: d.in.K0sConfig}).HasOwnConfig() {
		return "The API server flag " + Flag + " would replace the keys that Secrets are encrypted with, so no API server " +
			"is rolled out. Remove the flag; see " + docs.EncryptionSwitching
	}
	required := d.in.required()
	if d.WriteKey != "" {
		required = append(required, d.WriteKey)
	}
	if lacking := d.Keys.Lacking(required); len(lacking) > 0 {
		return "Secret " + name + " lacks the encryption keys " + strings.Join(lacking, ", ") +
			", so no API server is rolled out. Restore the Secret; see " + docs.EncryptionKeysMissing
	}
	return ""
}

func advance(d *Decision, random io.Reader) error {
	if d.in.Generation > Generation(d.Keys.newest()) {
		if err := d.Keys.generate(d.in.Generation, random); err != nil {
			return err
		}
		d.Cause = "generated the encryption key " + d.Keys.newest()
	}
	target := d.target()
	if readable := target == "" || !d.in.Incomplete && len(d.cannotRead(target)) == 0; readable && target != d.WriteKey {
		d.Rotation, d.Cause = Rotation{WriteKey: target}, "new API servers write Secrets "+describe(target)
	}
	if d.ID == "" {
		id := make([]byte, 8)
		if _, err := io.ReadFull(random, id); err != nil {
			return fmt.Errorf("generating the ID of a key rotation: %w", err)
		}
		d.ID = hex.EncodeToString(id)
	}
	return nil
}

// writeKeyIsWrong detects two results of losing the management cluster. The user has supplied keys without a [Rotation],
// or a key was selected for a cluster that seemed new, and its API servers have since reappeared.
func (d Decision) writeKeyIsWrong(stored Keyring) bool {
	if _, hasSpare := d.in.Spare[RotationFormat().Key]; !hasSpare && stored.ID == "" && len(stored.Keys) > 0 {
		return true
	}
	writers := d.servers(func(s Server) bool { return s.WriteKey == d.WriteKey })
	return d.WriteKey != "" && len(writers) == 0 && len(d.cannotRead(d.WriteKey)) > 0
}

// newestReadable returns the newest key that no API server is known to lack, or "".
func (d Decision) newestReadable() string {
	for _, key := range slices.Backward(d.Keys.Names()) {
		if !slices.ContainsFunc(d.in.Servers, func(s Server) bool { return !s.Unknown && !slices.Contains(s.Keys, key) }) {
			return key
		}
	}
	return ""
}

// target returns the write key that the spec requests.
func (d Decision) target() string {
	if d.in.Generation == 0 {
		return ""
	}
	return d.Keys.newest()
}

func (d Decision) cannotRead(key string) []string {
	return d.servers(func(s Server) bool { return !slices.Contains(s.Keys, key) })
}

// servers returns the names of the API servers that match or are unknown.
func (d Decision) servers(matches func(Server) bool) []string {
	var names []string
	for _, server := range d.in.Servers {
		if server.Unknown || matches(server) {
			names = append(names, server.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Outdated returns the reason why an API server must be replaced, or "". Reverting the spec before a key was used for
// writing therefore replaces no further Machine.
func (d Decision) Outdated(setup Setup) string {
	unreadable := func(name string) bool { return !slices.Contains(setup.Keys, name) }
	switch {
	case d.Problem != "":
		return ""
	case d.in.Generation > 0 && slices.ContainsFunc(d.Keys.Names(), unreadable):
		return "its API server lacks an encryption key"
	case setup.WriteKey != d.WriteKey:
		return "its API server must write Secrets " + describe(d.WriteKey)
	}
	return ""
}

func describe(writeKey string) string {
	if writeKey == "" {
		return "without encryption"
	}
	return fmt.Sprint("with key generation ", Generation(writeKey))
}

// Preview describes what follows the next rollout, for a dry run. again describes a second rollout.
func (d Decision) Preview(again string) []string {
	rewrite := "then rewrites all Secrets " + describe(d.target())
	switch {
	case d.Problem != "" || len(d.Keys) == 0:
		return nil
	case d.target() != d.WriteKey:
		return []string{again + " to activate the encryption key", rewrite}
	case len(d.outdated()) > 0:
		return []string{rewrite}
	}
	return nil
}

func (d Decision) outdated() []string {
	return d.servers(func(s Server) bool { return d.Outdated(s.Setup) != "" })
}
