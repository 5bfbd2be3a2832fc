// SPDX-License-Identifier: Apache-2.0

// Package staged defines how a snapshot reaches the machine that restores it. A Job stores a prepared copy in the bucket,
// encrypted with a one-time key, and returns a [Report]. The machine receives a [Download], but neither the bucket
// credentials nor the age key. This package performs no I/O.
package staged

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/record"
)

// Subcommands and environment of the bucket binary.
const (
	// CommandStage checks a snapshot and stores the prepared copy.
	CommandStage = "stage"
	// CommandUnstage deletes the prepared copy.
	CommandUnstage = "unstage"
	// EnvKey is the environment variable with the [Key].
	EnvKey = "RESTORE_KEY"
)

// URLValidity is how long the URL of a prepared copy is valid, unless the bucket credentials expire earlier.
const URLValidity = 24 * time.Hour

// SecretName returns the name of the Secret with the state of a Cluster's restores.
func SecretName(cluster string) string { return cluster + "-k0s-restore" }

// Download is the control plane provider's permission for one Machine to start the cluster from a snapshot.
type Download struct {
	Machine string `json:"machine"`
	URL     string `json:"url"`
	// SHA256 is the checksum of the encrypted file.
	SHA256 string `json:"sha256"`
	// Key is the result of [Key.FileKey].
	Key string `json:"key"`
}

// DownloadFormat returns the format of the [Download] in the Secret [SecretName].
func DownloadFormat() record.Format[Download] {
	return record.Format[Download]{Key: "download.json", Version: 1}
}

// Report is the result of [CommandStage]. It exceeds the size of a termination message, so the Job logs it encrypted.
type Report struct {
	URL    string `json:"url"`
	SHA256 string `json:"sha256"`
	// Record is the identity and key material in the snapshot.
	Record snapshots.Record `json:"record"`
}

// ReportFormat returns the format of a [Report].
func ReportFormat() record.Format[Report] {
	return record.Format[Report]{Key: "report.json", Version: 1}
}

// Key is the random secret of one restore.
type Key string

const reportPrefix = "Encrypted report: "

func (k Key) derive(purpose string) []byte {
	sum := sha256.Sum256([]byte(purpose + " " + string(k)))
	return sum[:]
}

// FileKey returns the hexadecimal key of the prepared copy. It cannot decrypt the report.
func (k Key) FileKey() string { return hex.EncodeToString(k.derive("file")) }

// FileCipher returns AES-256-CTR, which machines can decrypt with openssl. The file starts with the random iv, and its
// checksum authenticates it.
func (k Key) FileCipher(iv [aes.BlockSize]byte) cipher.Stream {
	block, _ := aes.NewCipher(k.derive("file")) // The key size is valid.
	return cipher.NewCTR(block, iv[:])
}

func (k Key) reportCipher() cipher.AEAD {
	block, _ := aes.NewCipher(k.derive("report")) // The key size is valid.
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}

// Seal returns the log line for a report.
func (k Key) Seal(report Report) string {
	//nolint:gosec // The cipher generates a random nonce.
	sealed := k.reportCipher().Seal(nil, nil, []byte(ReportFormat().Encode(report)), nil)
	return reportPrefix + base64.StdEncoding.EncodeToString(sealed)
}

// Open returns the report in a log.
func (k Key) Open(log string) (Report, error) {
	_, rest, found := strings.Cut(log, reportPrefix)
	if !found {
		return Report{}, errors.New("the log contains no report")
	}
	line, _, _ := strings.Cut(rest, "\n")
	text, err := base64.StdEncoding.DecodeString(line)
	if err == nil {
		text, err = k.reportCipher().Open(nil, nil, text, nil)
	}
	if err != nil {
		return Report{}, fmt.Errorf("decrypting the report: %w", err)
	}
	return ReportFormat().Decode(string(text))
}
