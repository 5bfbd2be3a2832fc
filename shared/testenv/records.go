// SPDX-License-Identifier: Apache-2.0

package testenv

import (
	"fmt"
	"os"
	"path"
	"reflect"
	"strings"
	"testing"

	"github.com/k0smotron/k0smotron/shared/record"
)

// GoldenRecord compares a stored format with testdata/records/<key>.v<version>.json, in both directions, and checks that
// the files of earlier versions can still be decoded. sample must set every field. -update creates a missing file but
// never rewrites one, because the file represents data that users already have.
func GoldenRecord[T any](t testing.TB, format record.Format[T], sample T) {
	t.Helper()
	for _, field := range unsetFields(reflect.ValueOf(sample), reflect.TypeFor[T]().Name()) {
		t.Errorf("the sample does not set %s, so the golden file does not cover it", field)
	}
	encoded := format.Encode(sample) + "\n"
	for version := 1; version <= format.Version; version++ {
		file := fmt.Sprintf("testdata/records/%s.v%d.json", strings.TrimSuffix(path.Base(format.Key), ".json"), version)
		stored, err := os.ReadFile(file)
		if os.IsNotExist(err) && version == format.Version {
			Golden(t, file, []byte(encoded))
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		decoded, err := format.Decode(string(stored))
		if err != nil {
			t.Errorf("%s: %v", file, err)
		}
		if version == format.Version && (string(stored) != encoded || format.Encode(decoded)+"\n" != encoded) {
			t.Errorf(
				"the format of %s changed; raise its version, or edit %s if older managers can ignore the change\nstored:  %sencoded: %s",
				format.Key,
				file,
				stored,
				encoded,
			)
		}
	}
}

// unsetFields lists the stored fields that have their zero value. It descends into this project's types only, and into
// the first element of a slice.
func unsetFields(value reflect.Value, name string) []string {
	switch {
	case value.IsZero():
		return []string{name}
	case value.Kind() == reflect.Pointer:
		return unsetFields(value.Elem(), name)
	case value.Kind() == reflect.Slice && value.Len() > 0:
		return unsetFields(value.Index(0), name+"[0]")
	case value.Kind() != reflect.Struct || !strings.HasPrefix(value.Type().PkgPath(), "github.com/k0smotron/"):
		return nil
	}
	var unset []string
	for field, content := range value.Fields() {
		if field.IsExported() && field.Tag.Get("json") != "-" {
			unset = append(unset, unsetFields(content, name+"."+field.Name)...)
		}
	}
	return unset
}
