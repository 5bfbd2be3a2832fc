// SPDX-License-Identifier: Apache-2.0

package record_test

import (
	"errors"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/shared/record"
)

type sample struct {
	Name string `json:"name,omitempty"`
}

var format = record.Format[sample]{Key: "example.org/sample", Version: 2}

func TestDecode(t *testing.T) {
	for text, want := range map[string]struct {
		name string
		err  error
	}{
		``:                             {},
		format.Encode(sample{}):        {},
		format.Encode(sample{"a"}):     {name: "a"},
		`{"v":1,"name":"a","other":1}`: {name: "a"},
		`{"v":3,"name":"secret"}`:      {err: record.ErrNewer},
		`{"v":3,"name":["secret"]}`:    {err: record.ErrNewer},
		`{"v":2,"name":["secret"]}`:    {err: record.ErrUnreadable},
		`{"name":"secret"}`:            {err: record.ErrUnreadable},
		`secret`:                       {err: record.ErrUnreadable},
		`null`:                         {err: record.ErrUnreadable},
	} {
		got, err := format.Decode(text)
		if got.Name != want.name || !errors.Is(err, want.err) {
			t.Errorf("Decode(%s) = %v, %v; want %v", text, got, err, want)
		}
		if err != nil && (!errors.Is(err, record.ErrUnreadable) || strings.Contains(err.Error(), "secret")) {
			t.Errorf("Decode(%s): %q must wrap ErrUnreadable and omit the content", text, err)
		}
	}
}

func TestSet_DoesNotModifySharedAnnotations(t *testing.T) {
	shared := map[string]string{"other": "kept"}
	object := &metav1.ObjectMeta{Annotations: shared}
	format.Set(object, sample{"a"})
	if len(shared) != 1 || object.Annotations["other"] != "kept" || format.Get(object).Name != "a" {
		t.Errorf("the shared map is %v, and the annotations are %v", shared, object.Annotations)
	}
}

func TestDecode_RejectsExpensiveRecords(t *testing.T) {
	for name, text := range map[string]string{
		"Quantity":   `{"v":1,"template":{"spec":{"overhead":{"cpu":"1e-2000000000"}}}}`,
		"EmptyItems": `{"v":1,"entries":[` + strings.Repeat("{},", 5000) + `{}]}`,
	} {
		if _, err := format.Decode(text); !errors.Is(err, record.ErrUnreadable) {
			t.Errorf("%s: got %v, want ErrUnreadable", name, err)
		}
		if _, err := (record.Format[sample]{Version: 1, Trusted: true}).Decode(text); err != nil {
			t.Errorf("%s: a trusted record was rejected: %v", name, err)
		}
	}
}
