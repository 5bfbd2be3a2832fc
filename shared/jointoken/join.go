// SPDX-License-Identifier: Apache-2.0

package jointoken

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/shared/limits"
)

// clusterName is the name k0s gives to the cluster and the context.
const clusterName = "k0s"

// maxKubeconfig limits the decompressed size in bytes. A typical kubeconfig has about 2 KiB.
const maxKubeconfig = 1 << 20

// Join is the content of a join token.
type Join struct {
	// Role is the role of the joining machine.
	Role Role
	// URL is https://host:6443 (kube-apiserver) for workers and https://host:9443 (the k0s join API) for controllers. A
	// worker continues to use this address after it has joined.
	URL string
	// CA is the PEM certificate of the cluster CA.
	CA []byte
	// Token authenticates the machine.
	Token Token
}

// Encode returns the single line that k0s reads from --token-file. The output is deterministic.
func (j Join) Encode() (string, error) {
	if err := j.check(); err != nil {
		return "", fmt.Errorf("encoding join token: %w", err)
	}
	plain, err := yaml.Marshal(j.kubeconfig())
	if err != nil {
		return "", fmt.Errorf("encoding join token: %w", err)
	}
	packed, err := compress(plain)
	if err != nil {
		return "", fmt.Errorf("encoding join token: %w", err)
	}
	return base64.StdEncoding.EncodeToString(packed), nil
}

// Decode parses the output of Encode or `k0s token create`. It requires exactly one cluster, context and user, because
// k0s derives the role from an arbitrary context.
func Decode(text string) (Join, error) {
	packed, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return Join{}, fmt.Errorf("decoding join token: %w", err)
	}
	plain, err := decompress(packed)
	if err != nil {
		return Join{}, fmt.Errorf("decoding join token: %w", err)
	}
	if err := limits.CheckYAML(plain); err != nil {
		return Join{}, fmt.Errorf("decoding join token: reading the kubeconfig: %w", err)
	}
	var decoded kubeconfig
	if err := yaml.UnmarshalStrict(plain, &decoded); err != nil {
		return Join{}, fmt.Errorf("decoding join token: reading the kubeconfig: %w", err)
	}
	join, err := decoded.join()
	if err != nil {
		return Join{}, fmt.Errorf("decoding join token: %w", err)
	}
	return join, nil
}

// check rejects a token that k0s would later reject on the machine.
func (j Join) check() error {
	if j.Role != Worker && j.Role != Controller {
		return fmt.Errorf("role %q is neither %s nor %s", j.Role, Worker, Controller)
	}
	if _, err := Parse(j.Token.String()); err != nil {
		return err
	}
	if block, _ := pem.Decode(j.CA); block == nil || block.Type != "CERTIFICATE" {
		return errors.New("the CA is not a PEM certificate")
	}
	return checkURL(j.URL)
}

func checkURL(text string) error {
	parsed, err := url.Parse(text)
	if err != nil {
		return fmt.Errorf("reading URL: %w", err)
	}
	if parsed.Scheme != "https" || parsed.Hostname() == "" || strings.ContainsFunc(text, notPrintable) {
		return fmt.Errorf("URL %q is not of the form https://host:port", text)
	}
	return nil
}

// notPrintable matches characters that are invalid in a URL and may not survive YAML encoding.
func notPrintable(character rune) bool { return character <= ' ' || character >= 0x7f }

func compress(plain []byte) ([]byte, error) {
	var packed bytes.Buffer
	writer, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	if err != nil {
		return nil, err
	}
	if _, err := writer.Write(plain); err != nil {
		return nil, err
	}
	if err := writer.Close(); err != nil {
		return nil, err
	}
	return packed.Bytes(), nil
}

func decompress(packed []byte) ([]byte, error) {
	reader, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	plain, err := io.ReadAll(io.LimitReader(reader, maxKubeconfig+1))
	if err != nil {
		return nil, err
	}
	if len(plain) > maxKubeconfig {
		return nil, fmt.Errorf("the kubeconfig is larger than %d bytes", maxKubeconfig)
	}
	return plain, nil
}
