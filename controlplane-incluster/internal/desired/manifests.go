// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/manifests"
	"github.com/k0smotron/k0smotron/shared/limits"
)

// RoleManifests is the Secret that passes spec.manifests to the running pods.
const RoleManifests Role = "k0s-manifests"

// manifestSourcesPath is the directory in the health sidecar that package manifests describes.
const manifestSourcesPath = "/manifests"

// Manifests is the name of the Secret with the content of spec.manifests.
func (n Names) Manifests() string { return n.secret(RoleManifests) }

// ManifestsSecret returns the Secret for spec.manifests. live is the existing Secret, or nil.
// It returns an error if any entry is unusable, because k0s would delete the objects that a partial result lacks.
func ManifestsSecret(
	names Names, entries []controlplanev1.Manifest, contents Contents, live *corev1.Secret,
) (*corev1.Secret, error) {
	data, previous, size := map[string][]byte{}, cmp.Or(live, &corev1.Secret{}).Data, 0
	for i, entry := range entries {
		if claim := entry.PersistentVolumeClaim; claim != nil {
			data[entry.Name+manifests.ClaimSuffix] = []byte(claim.ClaimName)
			continue
		}
		key := entry.Name + manifests.ContentSuffix
		packed, err := packManifests(projectionOf(entry.Secret, entry.ConfigMap), contents, previous[key])
		if err != nil {
			return nil, fmt.Errorf("spec.manifests[%d]: %w", i, err)
		}
		const maxSize = 1000 << 10 // Leaves room for the index in a Secret of 1 MiB.
		if size += len(packed); size > maxSize {
			return nil, fmt.Errorf("spec.manifests[%d]: the manifests exceed %d KiB after compression; move the largest "+
				"ones to a persistentVolumeClaim", i, maxSize>>10)
		}
		data[key] = packed
	}
	data[manifests.IndexKey] = []byte(strings.Join(slices.Sorted(maps.Keys(data)), "\n") + "\n")
	return &corev1.Secret{
		ObjectMeta: names.Meta(RoleManifests, names.Manifests()), Type: clusterv1.ClusterSecretType, Data: data,
	}, nil
}

// packManifests validates and compresses the manifests of a source. previous is the last result for the same entry.
func packManifests(source projection, contents Contents, previous []byte) ([]byte, error) {
	files, err := manifestFiles(source, contents)
	if err != nil {
		return nil, err
	}
	// An optional source may be absent only while it is being replaced or restored, so keep its objects.
	_, exists := contents[source.Reference]
	hash := contentHash(files)
	if reader, err := gzip.NewReader(bytes.NewReader(previous)); err == nil && (reader.Comment == hash || !exists) {
		return previous, nil
	}
	var packed bytes.Buffer
	writer := gzip.NewWriter(&packed)
	writer.Comment = hash
	for _, key := range slices.Sorted(maps.Keys(files)) {
		file := bytes.TrimPrefix(files[key], []byte("\ufeff"))
		if number := firstInvalidDocument(file); number > 0 {
			// The parser's error is omitted because it can quote the content of a Secret.
			return nil, fmt.Errorf("document %d in key %s of %s is not valid YAML with apiVersion, kind and metadata.name; "+
				"correct the document", number, key, source.Reference)
		}
		if _, err := writer.Write(append([]byte(manifests.Separator), file...)); err != nil {
			return nil, fmt.Errorf("compressing %s: %w", key, err)
		}
	}
	err = writer.Close()
	return packed.Bytes(), err
}

// manifestFiles returns the keys of a source whose file names are those of manifests.
func manifestFiles(source projection, contents Contents) (map[string][]byte, error) {
	selected, err := source.selectFrom(contents)
	files := map[string][]byte{}
	for key, value := range selected {
		renamed := slices.ContainsFunc(source.items, func(item corev1.KeyToPath) bool {
			return item.Key == key && manifests.IsManifest(path.Clean(item.Path))
		})
		if renamed || len(source.items) == 0 && manifests.IsManifest(key) {
			files[key] = value
		}
	}
	if len(files) == 0 && len(selected) > 0 {
		return nil, fmt.Errorf("%s provides no file named *.yaml or *.yml; rename its keys, or set such paths in items",
			source.Reference)
	}
	return files, err
}

// firstInvalidDocument returns the number of the first document that k0s cannot apply, starting at 1, or 0.
func firstInvalidDocument(file []byte) int {
	reader := utilyaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(file)))
	for number := 1; ; number++ {
		document, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return 0
		}
		if err != nil || !validDocument(document) {
			return number
		}
	}
}

func validDocument(document []byte) bool {
	if err := limits.CheckYAML(document); err != nil {
		return errors.Is(err, limits.ErrTooLarge) // Some CRDs are too large for the manager to decode. k0s checks them.
	}
	var object *metav1.PartialObjectMetadata
	if err := yaml.Unmarshal(document, &object); err != nil || object == nil {
		return err == nil
	}
	return object.APIVersion != "" && object.Kind != "" && (object.Name != "" || strings.HasSuffix(object.Kind, "List"))
}

// manifestClaims returns the sorted names of the claims in spec.manifests.
func (k K0s) manifestClaims() []string {
	var claims []string
	for _, entry := range k.Settings.Manifests {
		if entry.PersistentVolumeClaim != nil {
			claims = append(claims, entry.PersistentVolumeClaim.ClaimName)
		}
	}
	slices.Sort(claims)
	return slices.Compact(claims)
}

// manifestVolumes returns the volumes for spec.manifests and their mounts in the health sidecar. Every pod mounts the
// Secret, so that the first entry needs no restart either.
func (k K0s) manifestVolumes() ([]corev1.Volume, []corev1.VolumeMount) {
	var volumes []corev1.Volume
	var mounts []corev1.VolumeMount
	add := func(name, dir string, source corev1.VolumeSource) {
		volumes = append(volumes, corev1.Volume{Name: name, VolumeSource: source})
		mounts = append(mounts, corev1.VolumeMount{Name: name, MountPath: manifestSourcesPath + "/" + dir, ReadOnly: true})
	}
	add("manifest-secret", manifests.SecretDir, corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{
		SecretName: k.Names.Manifests(), DefaultMode: new(int32(0o400)), Optional: new(true),
	}})
	for _, claim := range k.manifestClaims() {
		add("manifest-"+shortHash([]byte(claim)), manifests.ClaimsDir+"/"+claim, corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim, ReadOnly: true},
		})
	}
	return volumes, mounts
}
