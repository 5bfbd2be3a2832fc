// SPDX-License-Identifier: Apache-2.0

// Package filesource reads the content that a config references in Secrets and ConfigMaps: files, password hashes, CA
// certificates and custom user data.
//
// The sources are read from the API server, because the manager caches only objects with the cluster name label, which
// user-provided objects usually lack.
package filesource

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/encryption"
)

// retryDelay is the polling interval for a missing or invalid source. Sources without the label
// cluster.x-k8s.io/cluster-name trigger no watch events.
const retryDelay = 30 * time.Second

const (
	// maxContent limits the total size of a config's referenced and decoded content, in bytes.
	maxContent = 4 << 20
	// maxCachedSources limits the number of Secrets and ConfigMaps, of up to 1 MiB each, that are kept in memory.
	maxCachedSources = 16
)

// Default file permissions.
const (
	publicMode  = "0644"
	privateMode = "0600"
)

// Resolve returns the content that the spec references. For a missing source or key, it returns a
// *conditions.WaitError that names the field and the fix.
func Resolve(
	ctx context.Context, live client.Reader, namespace string, spec bootstrapv1.InstallSpec,
) (bootstrapdata.Inputs, error) {
	s := &sources{live: live, namespace: namespace, read: map[source]*corev1.Secret{}}
	inputs := bootstrapdata.Inputs{CABundle: []byte(spec.CABundle.Content), Users: slices.Clone(spec.Users)}
	for _, file := range spec.Files {
		resolved, err := s.file(ctx, file)
		if err != nil {
			return bootstrapdata.Inputs{}, err
		}
		inputs.Files = append(inputs.Files, resolved)
	}
	for i, user := range inputs.Users {
		if user.PasswdFrom.Secret.Name == "" {
			continue
		}
		hash, err := s.content(ctx, "spec.users["+user.Name+"].passwdFrom", secretSource(user.PasswdFrom.Secret))
		if err != nil {
			return bootstrapdata.Inputs{}, err
		}
		inputs.Users[i].Passwd = strings.TrimSpace(string(hash))
	}
	for _, from := range []struct {
		field  string
		source bootstrapv1.FileSource
		to     *[]byte
	}{
		{"spec.caBundle.contentFrom", spec.CABundle.ContentFrom, &inputs.CABundle},
		{"spec.provisioner.customUserDataRef", spec.Provisioner.CustomUserDataRef, &inputs.UserData},
	} {
		if from.source == (bootstrapv1.FileSource{}) {
			continue
		}
		content, err := s.content(ctx, from.field, from.source)
		if err != nil {
			return bootstrapdata.Inputs{}, err
		}
		*from.to = content
	}
	return inputs, nil
}

// Secret returns the value of the Secret key that a field references, without surrounding whitespace. It returns the
// same errors as [Resolve].
func Secret(
	ctx context.Context, live client.Reader, namespace, field string, ref bootstrapv1.KeyReference,
) (string, error) {
	s := &sources{live: live, namespace: namespace, read: map[source]*corev1.Secret{}}
	content, err := s.content(ctx, field, secretSource(ref))
	return strings.TrimSpace(string(content)), err
}

// EncryptionConfig returns the file for spec.secretsEncryption of a controller. It returns the same errors as [Resolve].
func EncryptionConfig(
	ctx context.Context, live client.Reader, cluster client.ObjectKey, spec bootstrapv1.ControllerEncryption,
) ([]byte, error) {
	secret, key := &corev1.Secret{}, client.ObjectKey{
		Namespace: cluster.Namespace,
		Name:      encryption.SecretName(cluster.Name),
	}
	if err := live.Get(ctx, key, secret); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("getting Secret %s: %w", key.Name, err)
	}
	keys := encryption.KeysIn(secret.Data)
	if lacking := keys.Lacking(spec.Keys); len(lacking) > 0 {
		return nil, missing(
			"spec.secretsEncryption.keys",
			"Secret %s has no key %q; restore the Secret",
			key.Name,
			lacking[0],
		)
	}
	return keys.Config(encryption.Setup(spec)), nil
}

// Secrets returns the sorted names of the Secrets that the spec references.
func Secrets(spec bootstrapv1.InstallSpec) []string {
	return names(spec, func(from bootstrapv1.FileSource) string { return from.SecretRef.Name })
}

// ConfigMaps returns the sorted names of the ConfigMaps that the spec references.
func ConfigMaps(spec bootstrapv1.InstallSpec) []string {
	return names(spec, func(from bootstrapv1.FileSource) string { return from.ConfigMapRef.Name })
}

func names(spec bootstrapv1.InstallSpec, name func(bootstrapv1.FileSource) string) []string {
	all := []bootstrapv1.FileSource{spec.CABundle.ContentFrom, spec.Provisioner.CustomUserDataRef}
	for _, file := range spec.Files {
		all = append(all, file.ContentFrom)
	}
	for _, user := range spec.Users {
		all = append(all, secretSource(user.PasswdFrom.Secret))
	}
	set := map[string]bool{}
	for _, from := range all {
		if n := name(from); n != "" {
			set[n] = true
		}
	}
	return slices.Sorted(maps.Keys(set))
}

func secretSource(ref bootstrapv1.KeyReference) bootstrapv1.FileSource {
	return bootstrapv1.FileSource{SecretRef: ref}
}

func permissions(file bootstrapv1.File) string {
	switch {
	case file.Permissions != "":
		return file.Permissions
	case file.ContentFrom.SecretRef.Name != "":
		return privateMode
	}
	return publicMode
}

// source is a Secret or ConfigMap.
type source struct{ kind, name string }

// sources reads and caches the sources of one config.
type sources struct {
	live      client.Reader
	namespace string
	read      map[source]*corev1.Secret
	// size is the total size of the content so far, in bytes.
	size int
}

// reserve counts size bytes against maxContent.
func (s *sources) reserve(field string, size int) error {
	if s.size += size; s.size > maxContent {
		return conditions.Waiting(bootstrapv1.SpecInvalidReason, fmt.Sprintf(
			"%s: the decoded content of this config exceeds %d MiB in total; download large files on the machine instead",
			field, maxContent>>20), retryDelay)
	}
	return nil
}

func (s *sources) file(ctx context.Context, file bootstrapv1.File) (bootstrapdata.File, error) {
	field := "spec.files[" + file.Path + "]"
	var content []byte
	if file.Content != nil {
		content = []byte(*file.Content)
	} else {
		read, err := s.content(ctx, field+".contentFrom", file.ContentFrom)
		if err != nil {
			return bootstrapdata.File{}, err
		}
		content = read
		s.size -= len(read) // Only the decoded content is retained.
	}
	decoded, err := decode(file.Encoding, content)
	if err != nil {
		return bootstrapdata.File{}, conditions.Waiting(bootstrapv1.SpecInvalidReason,
			fmt.Sprintf("%s: the content is not encoded as %s: %v", field, file.Encoding, err), retryDelay)
	}
	if err := s.reserve(field, len(decoded)); err != nil {
		return bootstrapdata.File{}, err
	}
	return bootstrapdata.File{
		Path: file.Path, Content: decoded, Permissions: permissions(file), Owner: file.Owner,
		Append: file.Append != nil && *file.Append,
	}, nil
}

// decode decodes content according to the encoding field of a file. Package userdata chooses its own encoding later.
func decode(encoding string, content []byte) ([]byte, error) {
	if strings.HasSuffix(encoding, "base64") {
		decoded, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(string(content)), ""))
		if err != nil {
			return nil, err
		}
		content = decoded
	}
	if !strings.HasPrefix(encoding, "gzip") {
		return content, nil
	}
	reader, err := gzip.NewReader(bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(reader, maxContent+1))
}

func (s *sources) content(ctx context.Context, field string, ref bootstrapv1.FileSource) ([]byte, error) {
	from, key := source{"Secret", ref.SecretRef.Name}, ref.SecretRef.Key
	if from.name == "" {
		from, key = source{"ConfigMap", ref.ConfigMapRef.Name}, ref.ConfigMapRef.Key
	}
	data, err := s.data(ctx, from)
	if apierrors.IsNotFound(err) {
		return nil, missing(field, "%s %s does not exist; create it in namespace %s", from.kind, from.name, s.namespace)
	}
	if err != nil {
		return nil, fmt.Errorf("getting %s %s: %w", from.kind, from.name, err)
	}
	if err := contract.CheckSource(ctx, s.live, data, key); errors.Is(err, contract.ErrClusterCredential) {
		return nil, conditions.Waiting(
			bootstrapv1.SpecInvalidReason,
			fmt.Sprintf("%s: %s: %v", field, from.name, err),
			retryDelay,
		)
	} else if err != nil {
		return nil, err
	}
	content, found := data.Data[key]
	if !found {
		// The other keys are not listed, because users who can read the config may have no access to Secrets.
		return nil, missing(field, "%s %s has no key %q; add the key or reference another one", from.kind, from.name, key)
	}
	return content, s.reserve(field, len(content))
}

func (s *sources) data(ctx context.Context, from source) (*corev1.Secret, error) {
	if data, known := s.read[from]; known {
		return data, nil
	}
	data, err := s.get(ctx, from)
	if err != nil {
		return nil, err
	}
	if len(s.read) < maxCachedSources {
		s.read[from] = data
	}
	return data, nil
}

// get reads a source. A ConfigMap is returned as a Secret without metadata.
func (s *sources) get(ctx context.Context, from source) (*corev1.Secret, error) {
	key := client.ObjectKey{Namespace: s.namespace, Name: from.name}
	if from.kind == "Secret" {
		secret := &corev1.Secret{}
		err := s.live.Get(ctx, key, secret)
		return secret, err
	}
	configMap := &corev1.ConfigMap{}
	err := s.live.Get(ctx, key, configMap)
	return &corev1.Secret{Data: configMapData(configMap)}, err
}

// configMapData merges the data and binaryData of a ConfigMap.
func configMapData(configMap *corev1.ConfigMap) map[string][]byte {
	data := maps.Clone(configMap.BinaryData)
	if data == nil {
		data = map[string][]byte{}
	}
	for key, text := range configMap.Data {
		data[key] = []byte(text)
	}
	return data
}

func missing(field, format string, arguments ...any) error {
	return conditions.Waiting(bootstrapv1.FileSourceMissingReason,
		fmt.Sprintf(field+": "+format, arguments...), retryDelay)
}
