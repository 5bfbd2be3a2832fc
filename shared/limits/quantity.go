// SPDX-License-Identifier: Apache-2.0

package limits

import (
	"fmt"
	"regexp"
	"unicode/utf8"
)

// maxToken is the number of bytes that are kept of a key or value. It is enough to match hugeQuantity.
const maxToken = 128

var (
	// Parsing a resource.Quantity such as 1e-2000000000 takes gigabytes of memory and cannot be canceled.
	hugeQuantity = regexp.MustCompile(`^[+-]?([\d.]{64}|[\d.]*[eE][+-]?\d{4,}$)`)
	// quantityKey matches the fields that contain quantities at any depth. It covers all kinds in the managers' schemes,
	// because the document selects the kind. Other fields are not checked, because a hash can look like a quantity.
	quantityKey = regexp.MustCompile(`^(?i:allocatable|allocatedResources|capacity|consumedCapacity|counters|` +
		`currentMetrics|divisor|hard|limits|maximumVolumeSize|metrics|nodeAllocatableResourceMappings|overhead|requests|` +
		`resources|size|sizeLimit|tolerance|used)$`)
)

// quantityScanner finds quantities that are unsafe to parse in a stream of JSON.
type quantityScanner struct {
	// token is the current key or value, without spaces and non-ASCII characters.
	token []byte
	// encoded is set if the token has escapes or non-ASCII characters. Such a key can decode to any field name.
	encoded bool
	// isQuantity records, for each open object or array, whether its current key or an enclosing key matches quantityKey.
	isQuantity []bool
	err        error
}

// addText processes a byte of a string or number.
func (q *quantityScanner) addText(b byte) {
	switch {
	case b == '\\' || b >= utf8.RuneSelf:
		q.encoded = true
	case b > ' ' && b != '"' && len(q.token) < maxToken:
		q.token = append(q.token, b)
	}
}

// add processes a byte outside of strings.
func (q *quantityScanner) add(b byte) {
	last := len(q.isQuantity) - 1
	switch {
	case b == '{' || b == '[':
		q.isQuantity = append(q.isQuantity, last >= 0 && q.isQuantity[last])
	case last < 0:
	case b == ':':
		q.isQuantity[last] = last > 0 && q.isQuantity[last-1] || q.encoded || quantityKey.Match(q.token)
	case b == ',':
		q.checkValue(last)
	case b == '}' || b == ']':
		q.checkValue(last)
		q.isQuantity = q.isQuantity[:last]
	default:
		q.addText(b)
		return
	}
	q.token, q.encoded = q.token[:0], false
}

func (q *quantityScanner) checkValue(depth int) {
	if q.isQuantity[depth] && hugeQuantity.Match(q.token) {
		q.err = fmt.Errorf("%w: quantity %.32q is out of range; use a value such as 500m or 2Gi", ErrTooLarge, q.token)
	}
}
