// SPDX-License-Identifier: Apache-2.0

package jointoken

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// DefaultTTL is how long a token is valid unless it is extended. It limits the exposure of a token that cannot be
// revoked because the workload cluster is unreachable.
const DefaultTTL = 15 * time.Minute

// ErrNotOwned means that an unrelated Secret has the name of a config's record.
var ErrNotOwned = errors.New("is not owned by this config")

// Keys of the Secret <config>-token.
const (
	keyID         = "token-id"
	keySecret     = "token-secret"
	keyRole       = "role"
	keyExpiration = "expiration"
)

// Record is a bootstrap config's token as stored in the management cluster.
type Record struct {
	// Token authenticates the machine.
	Token Token
	// Role is the role of the joining machine.
	Role Role
	// Expires is the expiry time to set in the workload cluster.
	Expires time.Time
}

// Store manages the tokens of bootstrap configs. It records each token in the Secret <config>-token in the management
// cluster before creating it in the workload cluster. An interrupted reconcile therefore resumes with the same token
// instead of creating a second one.
type Store struct {
	// Reader reads the management cluster from the cache.
	Reader client.Reader
	// Live reads the management cluster without a cache. It is used only when the cache is stale.
	Live client.Reader
	// Management writes to the management cluster.
	Management *apply.Applier
	// FieldOwner is the field owner for writes to workload clusters.
	FieldOwner string
	// Clock is used to compute expiry times.
	Clock clock.PassiveClock
	// Random is the source of tokens: crypto/rand.Reader.
	Random io.Reader
	// TTL is how long a token is valid; 0 means DefaultTTL.
	TTL time.Duration
	// Observer, if set, is called when a token is created, extended (apply.Updated) or revoked (apply.Deleted) in the
	// workload cluster.
	Observer apply.Observer
}

// RecordName returns the name of the Secret in which a config's token is recorded.
func RecordName(config string) string { return config + "-token" }

// Find returns the recorded token of a config. It returns false if no token was recorded or the token was revoked.
func (s Store) Find(ctx context.Context, config client.Object) (Record, bool, error) {
	return find(ctx, s.Reader, config)
}

// Adopt restores the owner reference of a config's record. It does nothing if the config has no record.
func (s Store) Adopt(ctx context.Context, config client.Object) error {
	secret := &corev1.Secret{}
	err := s.Reader.Get(
		ctx,
		client.ObjectKey{Namespace: config.GetNamespace(), Name: RecordName(config.GetName())},
		secret,
	)
	if err == nil && belongsTo(secret, config) {
		err = s.Management.Adopt(ctx, config, secret)
	}
	return client.IgnoreNotFound(err)
}

// Record returns the recorded token of a config, generating one if necessary. The Secret is owned by config and labeled
// with the cluster name.
func (s Store) Record(ctx context.Context, config client.Object, cluster string, role Role) (Record, error) {
	record, found, err := find(ctx, s.Reader, config)
	if err != nil || found {
		return record, err
	}
	token, err := New(s.Random)
	if err != nil {
		return Record{}, err
	}
	record = Record{Token: token, Role: role, Expires: s.expiry()}
	err = s.Management.Create(ctx, config, s.secret(config, cluster, record))
	if !errors.Is(err, apply.ErrExists) {
		return record, err
	}
	record, found, err = find(ctx, s.Live, config)
	if err == nil && !found {
		err = fmt.Errorf(
			"recording the join token: Secret %s was created and deleted concurrently",
			RecordName(config.GetName()),
		)
	}
	return record, err
}

// Ensure creates or updates the token's Secret in the workload cluster. Call it with the record that Extend returned.
// It performs one read, and one write if the Secret differs.
func (s Store) Ensure(ctx context.Context, workload client.Client, record Record) error {
	secret := BootstrapSecret(record.Token, record.Role, record.Expires)
	if err := apply.New(workload, s.FieldOwner).WithObserver(s.Observer).Apply(ctx, nil, secret); err != nil {
		return fmt.Errorf("writing join token %s to the workload cluster: %w", record.Token.ID, err)
	}
	return nil
}

// Extend records a later expiry time if less than half of the TTL remains, and returns the current record. Call Ensure
// afterward to update the workload cluster.
func (s Store) Extend(
	ctx context.Context, config client.Object, cluster string, record Record,
) (Record, error) {
	if s.ExtendAfter(record) > 0 {
		return record, nil
	}
	record.Expires = s.expiry()
	if err := s.Management.Apply(ctx, config, s.secret(config, cluster, record)); err != nil {
		return Record{}, fmt.Errorf("extending join token %s: %w", record.Token.ID, err)
	}
	return record, nil
}

// ExtendAfter returns the time until the token must be extended, or 0 if the extension is due.
func (s Store) ExtendAfter(record Record) time.Duration {
	return max(0, record.Expires.Sub(s.Clock.Now())-s.ttl()/2)
}

// Revoke deletes the token from the workload cluster and then deletes the record. If the workload cluster is
// unreachable, the caller need not retry because the token expires.
func (s Store) Revoke(
	ctx context.Context, workload client.Client, config client.Object, record Record,
) error {
	if err := s.Invalidate(ctx, workload, record); err != nil {
		return err
	}
	return s.Management.Delete(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{
		Namespace: config.GetNamespace(), Name: RecordName(config.GetName()),
	}})
}

// Invalidate deletes the token from the workload cluster but keeps the record. Other controllers use it instead of
// Revoke, because the bootstrap controller still needs the record.
func (s Store) Invalidate(ctx context.Context, workload client.Client, record Record) error {
	if err := apply.New(workload, s.FieldOwner).WithObserver(s.Observer).Delete(ctx, tokenSecret(record)); err != nil {
		return fmt.Errorf("revoking join token %s: %w", record.Token.ID, err)
	}
	return nil
}

// IsValid reports whether the token's Secret exists in the workload cluster.
func (Store) IsValid(ctx context.Context, workload client.Reader, record Record) (bool, error) {
	secret := tokenSecret(record)
	err := workload.Get(ctx, client.ObjectKeyFromObject(secret), secret)
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("looking up join token %s: %w", record.Token.ID, err)
	}
	return true, nil
}

func tokenSecret(record Record) *corev1.Secret {
	return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: Namespace, Name: record.Token.SecretName()}}
}

func (s Store) ttl() time.Duration {
	if s.TTL == 0 {
		return DefaultTTL
	}
	return s.TTL
}

// expiry returns the next expiry time, truncated to the precision with which it is stored.
func (s Store) expiry() time.Time { return s.Clock.Now().Add(s.ttl()).UTC().Truncate(time.Second) }

func (Store) secret(config client.Object, cluster string, record Record) *corev1.Secret {
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: config.GetNamespace(), Name: RecordName(config.GetName()), Labels: contract.ClusterLabels(cluster),
		},
		Type: clusterv1.ClusterSecretType,
		Data: map[string][]byte{
			keyID:         []byte(record.Token.ID),
			keySecret:     []byte(record.Token.Secret),
			keyRole:       []byte(record.Role),
			keyExpiration: []byte(record.Expires.UTC().Format(time.RFC3339)),
		},
	}
}

func find(ctx context.Context, reader client.Reader, config client.Object) (Record, bool, error) {
	secret := &corev1.Secret{}
	key := client.ObjectKey{Namespace: config.GetNamespace(), Name: RecordName(config.GetName())}
	err := reader.Get(ctx, key, secret)
	if apierrors.IsNotFound(err) {
		return Record{}, false, nil
	}
	if err != nil {
		return Record{}, false, fmt.Errorf("getting secret %s: %w", key.Name, err)
	}
	if !belongsTo(secret, config) {
		return Record{}, false, fmt.Errorf("secret %s %w", key.Name, ErrNotOwned)
	}
	record, err := parseRecord(secret)
	return record, err == nil, err
}

// belongsTo also accepts a record that was restored without its owner. A record with another owner UID belongs to a
// deleted config and is about to be garbage collected.
func belongsTo(secret *corev1.Secret, config client.Object) bool {
	if controller := metav1.GetControllerOf(secret); controller != nil {
		return controller.UID == config.GetUID()
	}
	cluster := secret.Labels[clusterv1.ClusterNameLabel]
	return secret.Type == clusterv1.ClusterSecretType && secret.Data[keyID] != nil &&
		cluster != "" && cluster == config.GetLabels()[clusterv1.ClusterNameLabel]
}

// ParseBootstrapSecret reads the token and its expiry time from the output of [BootstrapSecret]. It does not set the role.
func ParseBootstrapSecret(secret *corev1.Secret) (Record, error) {
	token, err := Parse(string(secret.Data[keyID]) + "." + string(secret.Data[keySecret]))
	if err != nil {
		return Record{}, fmt.Errorf("reading secret %s: %w", secret.Name, err)
	}
	expires, err := time.Parse(time.RFC3339, string(secret.Data[keyExpiration]))
	if err != nil {
		return Record{}, fmt.Errorf("reading secret %s: key %s is not an RFC 3339 timestamp", secret.Name, keyExpiration)
	}
	return Record{Token: token, Expires: expires}, nil
}

func parseRecord(secret *corev1.Secret) (Record, error) {
	record, err := ParseBootstrapSecret(secret)
	if err != nil {
		return Record{}, err
	}
	record.Role = Role(secret.Data[keyRole])
	if record.Role != Worker && record.Role != Controller {
		return Record{}, fmt.Errorf(
			"reading secret %s: key %s is neither %s nor %s",
			secret.Name,
			keyRole,
			Worker,
			Controller,
		)
	}
	return record, nil
}
