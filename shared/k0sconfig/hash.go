// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
)

// Hash returns "<schema>-<hex SHA-256>" for any JSON-encodable value. The order of map keys and struct fields does not
// affect it. Change schema when the meaning of the inputs changes, so that old hashes no longer match.
func Hash(schema string, inputs any) (string, error) {
	plain, err := plainJSON(inputs)
	if err != nil {
		return "", fmt.Errorf("hashing: %w", err)
	}
	canonical, err := json.Marshal(plain)
	if err != nil {
		return "", fmt.Errorf("hashing: %w", err)
	}
	return fmt.Sprintf("%s-%x", schema, sha256.Sum256(canonical)), nil
}

// plainJSON converts structs to maps, whose keys are encoded in sorted order. Numbers keep their precision.
func plainJSON(value any) (any, error) {
	written, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	decoder := json.NewDecoder(bytes.NewReader(written))
	decoder.UseNumber()
	var plain any
	if err := decoder.Decode(&plain); err != nil {
		return nil, err
	}
	return plain, nil
}
