// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	jsonpatch "github.com/evanphx/json-patch/v5"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/e2e/dist"
)

// Patch returns a [Change] that patches one object. target is "<kind>", or "<kind>/<name>" if the kind is ambiguous.
// The patch is a merge patch or a JSON patch, written in YAML or JSON:
//
//	framework.Patch("K0sControlPlane", `{spec: {replicas: 3}}`) // a merge patch: lists are replaced, not merged
//	framework.Patch("K0sControlPlane", `[{op: add, path: /spec/k0sConfigSpec/args/-, value: --debug}]`) // a JSON patch
func Patch(target, patch string) Change {
	return func(manifests string) (string, error) {
		objects, err := dist.Parse([]byte(manifests))
		if err != nil {
			return "", err
		}
		object, err := find(objects, target)
		if err != nil {
			return "", err
		}
		if err := patchObject(object, patch); err != nil {
			return "", fmt.Errorf("patching %s: %w", target, err)
		}
		return marshalObjects(objects)
	}
}

// Remove returns a [Change] that removes one object. target has the same form as in [Patch].
func Remove(target string) Change {
	return func(manifests string) (string, error) {
		objects, err := dist.Parse([]byte(manifests))
		if err != nil {
			return "", err
		}
		removed, err := find(objects, target)
		if err != nil {
			return "", err
		}
		index := slices.Index(objects, removed)
		return marshalObjects(slices.Delete(objects, index, index+1))
	}
}

// find returns the object that matches target. Unless exactly one matches, it returns an error that lists the candidates.
func find(objects []*unstructured.Unstructured, target string) (*unstructured.Unstructured, error) {
	kind, name, named := strings.Cut(target, "/")
	var found []*unstructured.Unstructured
	var matching, all []string
	for _, object := range objects {
		full := object.GetKind() + "/" + object.GetName()
		all = append(all, full)
		if object.GetKind() == kind && (!named || object.GetName() == name) {
			found, matching = append(found, object), append(matching, full)
		}
	}
	switch len(found) {
	case 0:
		return nil, fmt.Errorf("finding %s: the manifests have only %s", target, strings.Join(all, ", "))
	case 1:
		return found[0], nil
	default:
		return nil, fmt.Errorf("finding %s: specify one of %s", target, strings.Join(matching, ", "))
	}
}

func patchObject(object *unstructured.Unstructured, patch string) error {
	before, err := object.MarshalJSON()
	if err != nil {
		return err
	}
	change, err := yaml.YAMLToJSONStrict([]byte(patch))
	if err != nil {
		return err
	}
	after, err := applyPatch(before, change)
	if err != nil {
		return err
	}
	return object.UnmarshalJSON(after)
}

func applyPatch(document, patch []byte) ([]byte, error) {
	switch {
	case bytes.HasPrefix(patch, []byte("{")):
		return jsonpatch.MergePatch(document, patch)
	case bytes.HasPrefix(patch, []byte("[")):
		operations, err := jsonpatch.DecodePatch(patch)
		if err != nil {
			return nil, err
		}
		return operations.Apply(document)
	default:
		return nil, errors.New("the patch is neither a mapping (a merge patch) nor a list (a JSON patch)")
	}
}

// marshalObjects encodes objects as multi-document YAML.
func marshalObjects(objects []*unstructured.Unstructured) (string, error) {
	documents := make([]string, 0, len(objects))
	for _, object := range objects {
		document, err := yaml.Marshal(object.Object)
		if err != nil {
			return "", fmt.Errorf("writing %s: %w", object.GetKind(), err)
		}
		documents = append(documents, string(document))
	}
	return strings.Join(documents, "---\n"), nil
}
