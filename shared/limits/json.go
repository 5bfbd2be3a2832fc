// SPDX-License-Identifier: Apache-2.0

// Package limits bounds the memory that untrusted documents and text can consume.
package limits

import (
	"bytes"
	"errors"
	"fmt"
	"io"
)

// ErrTooLarge is returned for input that exceeds a limit.
var ErrTooLarge = errors.New("size limit exceeded")

// The length of a JSON document does not bound its decoded size: "{}," in a list becomes a struct of about 1 KiB. These
// costs, in bytes, are added to the length.
const (
	fieldCost    = 32
	elementCost  = 128
	listItemCost = 1024
	// listItemDepth is the nesting depth of the items in a Kubernetes list.
	listItemDepth = 2
)

// JSONSize estimates the size of a JSON document after decoding, in bytes.
func JSONSize(document []byte) int {
	var m meter
	for _, b := range document {
		m.add(b)
	}
	return m.size
}

// CheckJSON returns [ErrTooLarge] if the [JSONSize] of a document exceeds limit, or if the document contains a resource
// quantity that is unsafe to parse.
func CheckJSON(document []byte, limit int) error {
	_, err := io.Copy(io.Discard, JSONReader(io.NopCloser(bytes.NewReader(document)), limit))
	return err
}

// JSONReader returns a reader that applies [CheckJSON] while it reads.
func JSONReader(source io.ReadCloser, limit int) io.ReadCloser {
	return &jsonReader{ReadCloser: source, limit: limit}
}

// JSONStreamReader is like [JSONReader], but applies the limit to each document of a stream.
func JSONStreamReader(source io.ReadCloser, limit int) io.ReadCloser {
	return &jsonReader{ReadCloser: source, limit: limit, perDocument: true}
}

type jsonReader struct {
	io.ReadCloser

	meter       meter
	limit       int
	perDocument bool
}

// Read implements io.Reader.
func (r *jsonReader) Read(buffer []byte) (int, error) {
	n, err := r.ReadCloser.Read(buffer)
	for i, b := range buffer[:n] {
		complete := r.meter.add(b)
		if r.meter.size > r.limit {
			return i, fmt.Errorf("%w: the document needs more than %d KiB when decoded", ErrTooLarge, r.limit>>10)
		}
		if err := r.meter.quantities.err; err != nil {
			return i, err
		}
		if complete && r.perDocument {
			r.meter.size = 0
		}
	}
	return n, err
}

// meter computes JSONSize incrementally. It does not validate: decoders reject invalid JSON before they allocate values.
type meter struct {
	size              int
	brackets          []byte
	inString, escaped bool
	quantities        quantityScanner
}

// add accounts for one byte and reports whether the byte completes a top-level object or array.
func (m *meter) add(b byte) bool {
	m.size++
	if m.inString {
		m.quantities.addText(b)
	} else {
		m.quantities.add(b)
	}
	switch {
	case m.escaped:
		m.escaped = false
	case b == '"':
		m.inString = !m.inString
	case m.inString:
		m.escaped = b == '\\'
	case b == '{' || b == '[':
		m.brackets = append(m.brackets, b)
		m.size += m.valueCost()
	case len(m.brackets) == 0:
	case b == ',':
		m.size += m.valueCost()
	case b == '}' || b == ']':
		m.brackets = m.brackets[:len(m.brackets)-1]
		return len(m.brackets) == 0
	}
	return false
}

func (m *meter) valueCost() int {
	switch depth := len(m.brackets); {
	case m.brackets[depth-1] == '{':
		return fieldCost
	case depth == listItemDepth:
		return listItemCost
	}
	return elementCost
}
