// SPDX-License-Identifier: Apache-2.0

// Package record encodes the state that managers store in annotations, Secrets and files. A record is a JSON object
// whose first field, "v", is the version of its format.
//
// Stored state is an API, because another release of the provider reads it. Raise the version of a format unless an
// older manager can safely ignore the change and drop a new field. A manager must not overwrite or act on a record that
// it cannot read: call Check while observing, and report the error.
package record

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/shared/limits"
)

// UnreadableReason is the condition reason for an error that wraps ErrUnreadable.
const UnreadableReason = "UnreadableRecord"

// maxSize limits the decoded size of a record, in bytes.
const maxSize = 4 << 20

var (
	// ErrUnreadable is wrapped by every decoding error.
	ErrUnreadable = errors.New("cannot read the record")
	// ErrNewer is also wrapped if the record has a higher version than its Format.
	ErrNewer = errors.New("a newer release of the provider wrote it")
)

// Format describes one kind of record. T must be a struct that always encodes as JSON, without a field named "v".
// Every Format needs a golden file; see testenv.GoldenRecord.
type Format[T any] struct {
	// Key is the annotation, Secret key or file name that contains the record.
	Key string
	// Version is the version that Encode writes and the highest that Decode accepts. It starts at 1.
	Version int
	// Trusted disables the limits of Decode, for a file that only its reader writes. Tenants and remote clusters can forge
	// all other records, and the limits on API responses do not apply to JSON inside a string.
	Trusted bool
}

// Encode returns the stored form of value. It panics if T cannot be encoded as a JSON object.
func (f Format[T]) Encode(value T) string {
	fields, err := json.Marshal(value)
	if err != nil || fields[0] != '{' {
		panic(fmt.Sprintf("record %s: %T is not a JSON object: %v", f.Key, value, err))
	}
	if string(fields) == "{}" {
		return fmt.Sprintf(`{"v":%d}`, f.Version)
	}
	return fmt.Sprintf(`{"v":%d,%s`, f.Version, fields[1:])
}

// Decode parses a stored record. Empty text is the zero value. Errors wrap ErrUnreadable and never quote the content.
func (f Format[T]) Decode(text string) (T, error) {
	var value, zero T
	if text == "" {
		return zero, nil
	}
	var header struct {
		Version int `json:"v"`
	}
	err := json.Unmarshal([]byte(text), &header)
	if header.Version > f.Version {
		return zero, fmt.Errorf("%w %s: %w (version %d, supported up to %d); upgrade the provider",
			ErrUnreadable, f.Key, ErrNewer, header.Version, f.Version)
	}
	if err == nil && !f.Trusted {
		err = limits.CheckJSON([]byte(text), maxSize)
	}
	if err != nil || header.Version < 1 || json.Unmarshal([]byte(text), &value) != nil {
		return zero, fmt.Errorf("%w %s: it is malformed; restore its previous value", ErrUnreadable, f.Key)
	}
	return value, nil
}

// Read decodes the annotation of object. It returns the zero value if the annotation is not set.
func (f Format[T]) Read(object metav1.Object) (T, error) {
	value, err := f.Decode(object.GetAnnotations()[f.Key])
	if err != nil {
		return value, fmt.Errorf("%s: %w", object.GetName(), err)
	}
	return value, nil
}

// Check returns the error of Read.
func (f Format[T]) Check(object metav1.Object) error {
	_, err := f.Read(object)
	return err
}

// Get is Read for an object that has passed Check. It returns the zero value for an unreadable record.
func (f Format[T]) Get(object metav1.Object) T {
	value, _ := f.Read(object)
	return value
}

// Set stores value in the annotation of object. It does not modify the previous map, which other objects may share.
func (f Format[T]) Set(object metav1.Object, value T) {
	annotations := map[string]string{}
	maps.Copy(annotations, object.GetAnnotations())
	annotations[f.Key] = f.Encode(value)
	object.SetAnnotations(annotations)
}

// IgnoreMalformed returns err only if it wraps ErrNewer. It is for records that the manager can rebuild.
func IgnoreMalformed(err error) error {
	if errors.Is(err, ErrNewer) {
		return err
	}
	return nil
}
