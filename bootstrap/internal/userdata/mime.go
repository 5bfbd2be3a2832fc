// SPDX-License-Identifier: Apache-2.0

package userdata

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"mime/multipart"
	"net/textproto"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"
)

// merging is how cloud-init adds the user's cloud-config to ours: lists are joined, and where both set a value ours holds.
const merging = "list(append)+dict(no_replace,recurse_list,recurse_dict)+str()"

// addUserData makes one message of ours and the user's, each a part of its own.
func addUserData(ours string, users []byte) ([]byte, error) {
	kind, content, err := partOf(users)
	if err != nil {
		return nil, fmt.Errorf("spec.provisioner.customUserDataRef: %w", err)
	}
	var parts bytes.Buffer
	writer := multipart.NewWriter(&parts)
	sum := sha256.Sum256(users) // No text contains its own.
	if err := writer.SetBoundary("k0smotron-" + hex.EncodeToString(sum[:8])); err != nil {
		return nil, fmt.Errorf("encoding user data: %w", err)
	}
	for _, part := range []struct{ kind, text string }{{"text/plain", ours}, {kind, content}} {
		if err := writePart(writer, part.kind, part.text); err != nil {
			return nil, fmt.Errorf("encoding user data: %w", err)
		}
	}
	if err := writer.Close(); err != nil {
		return nil, fmt.Errorf("encoding user data: %w", err)
	}
	head := "Content-Type: multipart/mixed; boundary=\"" + writer.Boundary() + "\"\nMIME-Version: 1.0\n\n"
	return append([]byte(head), parts.Bytes()...), nil
}

func writePart(writer *multipart.Writer, kind, text string) error {
	head := textproto.MIMEHeader{"Content-Type": {kind + `; charset="utf-8"`}, "Merge-Type": {merging}}
	if !isPlain([]byte(text)) {
		head.Set("Content-Transfer-Encoding", "base64")
		text = base64.StdEncoding.EncodeToString([]byte(text))
	}
	part, err := writer.CreatePart(head)
	if err != nil {
		return err
	}
	_, err = part.Write([]byte(text))
	return err
}

// partOf says what the user's data is. What tells it by its first line is left to cloud-init; everything else is a
// cloud-config without that line, as people have it who come from where it was appended to another one.
func partOf(users []byte) (kind, content string, err error) {
	text := string(users)
	known := slices.ContainsFunc([]string{
		"#!", "#include", "#part-handler", "#cloud-boothook", "#cloud-config-archive", "#cloud-config-jsonp", templateMarker,
	}, func(marker string) bool { return strings.HasPrefix(text, marker) })
	switch {
	case known:
		return "text/plain", text, nil
	case strings.HasPrefix(strings.ToLower(text), "content-type:"),
		strings.HasPrefix(strings.ToLower(text), "mime-version:"):
		return "", "", errors.New("a MIME message cannot be added to ours: give one of its parts")
	}
	// What cloud-init cannot read it leaves out, and the machine joins without it.
	var parsed map[string]any
	if err := yaml.Unmarshal([]byte(asFilledIn(text)), &parsed); err != nil {
		return "", "", fmt.Errorf("this is no cloud-config, nor anything else that cloud-init knows: %w", err)
	}
	if hasInstanceData(text) {
		return "text/plain", fillIn(header + strings.TrimPrefix(text, header)), nil
	}
	return "text/cloud-config", text, nil
}
