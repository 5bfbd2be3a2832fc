// SPDX-License-Identifier: Apache-2.0

// Package download is an HTTP mirror that serves k0s to the lab's machines. Tests can make downloads fail, or throttle
// them to cut a machine's power during a download.
package download

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// Checksums is the name of the SHA-256 checksum file, as in a k0s release.
const Checksums = "sha256sums.txt"

// FileName returns the download name of a k0s binary, such as k0s-v1.36.3+k0s.2-amd64.
func FileName(version, arch string) string {
	return "k0s-" + version + "-" + arch
}

// Sum returns the hex-encoded SHA-256 checksum of a file.
func Sum(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("hashing a download: %w", err)
	}
	defer file.Close()
	hash := sha256.New()
	if _, err := io.Copy(hash, file); err != nil {
		return "", fmt.Errorf("hashing a download: %w", err)
	}
	return hex.EncodeToString(hash.Sum(nil)), nil
}

// Faults configures fault injection for downloads.
type Faults struct {
	// Query restricts the faults to URLs with exactly this query string.
	Query string `json:"query,omitempty"`
	// FailNext is the number of upcoming downloads that fail with status 503.
	FailNext int `json:"failNext,omitempty"`
	// BytesPerSecond limits the rate of each download. Zero means unlimited.
	BytesPerSecond int `json:"bytesPerSecond,omitempty"`
}

// Server is an http.Handler that serves a fixed set of files.
type Server struct {
	mu     sync.Mutex
	files  map[string]string
	faults Faults
	served map[string]int
}

// NewServer returns a Server for files, which maps download names to host paths.
func NewServer(files map[string]string) *Server {
	return &Server{files: files, served: map[string]int{}}
}

// SetFaults replaces the injected faults.
func (s *Server) SetFaults(faults Faults) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults = faults
}

// Served returns the number of requests per file, including failed requests.
func (s *Server) Served() map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.served)
}

// ServeHTTP handles GET /<name>. The plus sign in a version may be literal or percent-encoded.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, "/")
	if name == Checksums {
		s.serveChecksums(w)
		return
	}
	path, exists := s.files[name]
	if !exists {
		http.NotFound(w, r)
		return
	}
	faults := s.consumeFault(name, r.URL.RawQuery)
	if faults.FailNext > 0 {
		http.Error(w, "injected failure", http.StatusServiceUnavailable)
		return
	}
	http.ServeFile(throttle(r.Context(), w, faults.BytesPerSecond), r, path)
}

// consumeFault counts a request and returns the faults that apply to it, decrementing FailNext.
func (s *Server) consumeFault(name, query string) Faults {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.served[name]++
	if query != s.faults.Query {
		return Faults{}
	}
	current := s.faults
	s.faults.FailNext = max(0, s.faults.FailNext-1)
	return current
}

func (s *Server) serveChecksums(w http.ResponseWriter) {
	names := make([]string, 0, len(s.files))
	for name := range s.files {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		sum, err := Sum(s.files[name])
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		fmt.Fprintf(w, "%s *%s\n", sum, filepath.Base(name))
	}
}

// slowWriter pauses for 100 ms after every chunkSize bytes.
type slowWriter struct {
	http.ResponseWriter

	done      <-chan struct{}
	chunkSize int
	remaining int
}

func throttle(ctx context.Context, w http.ResponseWriter, bytesPerSecond int) http.ResponseWriter {
	if bytesPerSecond <= 0 {
		return w
	}
	chunkSize := max(1, bytesPerSecond/10)
	return &slowWriter{ResponseWriter: w, done: ctx.Done(), chunkSize: chunkSize, remaining: chunkSize}
}

// Write writes content at the limited rate. It returns an error if the client disconnects.
func (w *slowWriter) Write(content []byte) (int, error) {
	written := 0
	for written < len(content) {
		n, err := w.ResponseWriter.Write(content[written:min(written+w.remaining, len(content))])
		written += n
		w.remaining -= n
		if err != nil {
			return written, err
		}
		if w.remaining > 0 {
			continue
		}
		if err := w.pause(); err != nil {
			return written, err
		}
	}
	return written, nil
}

func (w *slowWriter) pause() error {
	w.remaining = w.chunkSize
	if flusher, ok := w.ResponseWriter.(http.Flusher); ok {
		flusher.Flush()
	}
	select {
	case <-w.done:
		return io.ErrClosedPipe
	case <-time.After(100 * time.Millisecond):
		return nil
	}
}
