// SPDX-License-Identifier: Apache-2.0

package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
)

// CheckSignedURL returns an error unless a snapshot is accessible through a signed URL, which [Store.Stage] requires.
func (s *Store) CheckSignedURL(ctx context.Context, name string) error {
	signed, err := s.bucket.SignedURL(ctx, name+suffix, nil)
	if err == nil {
		err = fetch(ctx, signed, func(io.Reader) error { return nil })
	}
	if err != nil {
		return fmt.Errorf("a restore would fail; allow the bucket credentials to sign URLs: %w", err)
	}
	return nil
}

// fetch passes the content of a signed URL to read. Its errors do not contain the signature.
func fetch(ctx context.Context, signed string, read func(io.Reader) error) error {
	//nolint:gosec // This runs in the tenant's Job, not in a manager.
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, signed, nil)
	if err != nil {
		return errors.New("the URL is invalid")
	}
	response, err := http.DefaultClient.Do(request) //nolint:gosec,forbidigo // See above.
	if err != nil {
		return errors.Unwrap(err)
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the bucket returned status %d", response.StatusCode)
	}
	return read(response.Body)
}
