// SPDX-License-Identifier: Apache-2.0

// Package pinned adds third-party programs to the cache, at the versions that the repository pins. It downloads official
// binaries where they exist, and otherwise compiles them. It needs no program other than Go.
package pinned

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
)

// Builder fills the cache. Concurrent builders, also in other processes, wait for each other.
type Builder struct {
	// Repo is the root of the source tree, and Cache is the cache directory.
	Repo, Cache string
	// Progress receives one line per step.
	Progress io.Writer
	// FromSource disables downloads, and replaces the downloaded binaries in the cache.
	FromSource bool
}

// module is a Go module that pins programs.
type module struct {
	dir string
	// out is the cache directory of the programs.
	out string
	// fingerprint is a hash of the module and the Go toolchain.
	fingerprint      string
	version, ldflags string
	// release contains the download URLs. It is empty if the programs must be compiled.
	release settings
}

var majorVersion = regexp.MustCompile(`/v\d+$`)

// Tools builds the `tool` directives of the module .github/tools/<name> and returns the directory of the binaries.
func (b Builder) Tools(ctx context.Context, name string) (string, error) {
	m, err := loadModule(ctx, filepath.Join(b.Repo, ".github", "tools", name))
	if err != nil {
		return "", err
	}
	m.out = filepath.Join(b.Cache, "tools", m.fingerprint)
	packages, err := m.runGo(ctx, "list", "-find", "tool")
	if err != nil {
		return "", err
	}
	for pkg := range strings.FieldsSeq(packages) {
		if err := b.ensure(ctx, m, path.Base(majorVersion.ReplaceAllString(pkg, "")), pkg); err != nil {
			return "", err
		}
	}
	return m.out, nil
}

// Binaries provides the programs of e2e/lab/binaries/<family> and returns their directory. selector is <family> for all
// programs that are not optional, or <family>:<program>,<program>.
func (b Builder) Binaries(ctx context.Context, selector string) (string, error) {
	family, selected, _ := strings.Cut(selector, ":")
	m, err := loadModule(ctx, filepath.Join(b.Repo, "e2e", "lab", "binaries", family))
	if err != nil {
		return "", err
	}
	config, err := readSettings(filepath.Join(m.dir, "binaries"))
	if err != nil {
		return "", err
	}
	if m.release, err = readSettings(filepath.Join(m.dir, "release")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	if m.version, err = m.requiredVersion(ctx, config.get("version")); err != nil {
		return "", err
	}
	m.out = filepath.Join(b.Cache, "bin", family+"-"+m.version)
	m.ldflags = strings.ReplaceAll(config.get("ldflags"), "{version}", m.version)
	programs, err := selectPrograms(config, selected)
	if err != nil {
		return "", fmt.Errorf("selecting from %s: %w", family, err)
	}
	for _, program := range programs {
		name, pkg, _ := strings.Cut(program, " ")
		if err := b.ensure(ctx, m, name, pkg); err != nil {
			return "", err
		}
	}
	return m.out, nil
}

// selectPrograms returns "<name> <package>" for each name in a comma-separated list.
func selectPrograms(config settings, names string) ([]string, error) {
	if names == "" {
		return config["binary"], nil
	}
	var selected []string
	all := slices.Concat(config["binary"], config["optional"])
	for name := range strings.SplitSeq(names, ",") {
		i := slices.IndexFunc(all, func(program string) bool { return strings.HasPrefix(program, name+" ") })
		if i < 0 {
			return nil, fmt.Errorf("unknown program %q", name)
		}
		selected = append(selected, all[i])
	}
	return selected, nil
}

// ensure downloads or compiles a program unless it is cached. A stamp file records its origin and serves as the lock.
func (b Builder) ensure(ctx context.Context, m *module, name, pkg string) error {
	if err := os.MkdirAll(m.out, 0o755); err != nil {
		return err
	}
	stamp, err := os.OpenFile(filepath.Join(m.out, "."+name), os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return err
	}
	defer stamp.Close()
	if err := syscall.Flock(int(stamp.Fd()), syscall.LOCK_EX); err != nil {
		return fmt.Errorf("locking %s: %w", stamp.Name(), err)
	}
	recorded, err := io.ReadAll(stamp)
	if err != nil {
		return err
	}
	const official = "official"
	origin := strings.TrimSpace(string(recorded))
	current := origin == m.fingerprint || origin == official && !b.FromSource
	if _, err := os.Stat(filepath.Join(m.out, name)); err == nil && current {
		return nil
	}
	fmt.Fprintln(b.Progress, "==>", name, m.version)
	downloaded, err := b.download(ctx, m, name)
	origin = official
	if err == nil && !downloaded {
		origin, err = m.fingerprint, b.compile(ctx, m, name, pkg)
	}
	if err != nil {
		return err
	}
	return os.WriteFile(stamp.Name(), []byte(origin+"\n"), 0o644)
}

// compile builds a main package, or the tests of a package if name has the suffix ".test".
func (b Builder) compile(ctx context.Context, m *module, name, pkg string) error {
	started, part, done := time.Now(), filepath.Join(m.out, ".partial-"+name), make(chan error)
	defer os.Remove(part)
	args := []string{"build"}
	if strings.HasSuffix(name, ".test") {
		args = []string{"test", "-c", "-vet=off"}
	}
	args = append(args, "-trimpath", "-buildvcs=false", "-ldflags=-s -w "+m.ldflags, "-o", part, pkg)
	go func() {
		_, err := m.runGo(ctx, args...)
		done <- err
	}()
	for {
		select {
		case <-time.After(time.Minute):
			fmt.Fprintf(b.Progress, "    still building %s after %.0f s\n", name, time.Since(started).Seconds())
		case err := <-done:
			if err != nil {
				return err
			}
			fmt.Fprintf(b.Progress, "    built %s in %.0f s\n", name, time.Since(started).Seconds())
			return os.Rename(part, filepath.Join(m.out, name))
		}
	}
}

func loadModule(ctx context.Context, dir string) (*module, error) {
	m := &module{dir: dir}
	toolchain, err := m.runGo(ctx, "env", "GOVERSION", "GOOS", "GOARCH")
	if err != nil {
		return nil, err
	}
	hash := sha256.New()
	fmt.Fprintln(hash, toolchain)
	files := os.DirFS(dir)
	err = fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || name == "release" {
			return err
		}
		content, err := fs.ReadFile(files, name)
		hash.Write(content)
		return err
	})
	m.fingerprint = fmt.Sprintf("%.8x", hash.Sum(nil))
	return m, err
}

// requiredVersion returns the version of a dependency. Unlike `go list -m`, it does not contact the module proxy.
func (m *module) requiredVersion(ctx context.Context, dependency string) (string, error) {
	output, err := m.runGo(ctx, "mod", "edit", "-json")
	if err != nil {
		return "", err
	}
	var file struct {
		Require []struct{ Path, Version string }
	}
	if err := json.Unmarshal([]byte(output), &file); err != nil {
		return "", fmt.Errorf("parsing the go.mod file in %s: %w", m.dir, err)
	}
	for _, required := range file.Require {
		if required.Path == dependency {
			return required.Version, nil
		}
	}
	return "", fmt.Errorf("the module in %s does not require %q", m.dir, dependency)
}

// runGo runs the go command in the module. The compiler is faster if it collects garbage less often.
func (m *module) runGo(ctx context.Context, args ...string) (string, error) {
	prefix := []string{"GOWORK=off", "CGO_ENABLED=0", "GOGC=400", "go", "-C", m.dir}
	output, err := command.Output(ctx, "env", append(prefix, args...)...)
	return strings.TrimSpace(output), err
}

// settings contains the values of a file with "<key> <value>" lines.
type settings map[string][]string

func (s settings) get(key string) string { return strings.Join(s[key], " ") }

func readSettings(file string) (settings, error) {
	content, err := os.ReadFile(file)
	values := settings{}
	for line := range strings.Lines(string(content)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		values[key] = append(values[key], value)
	}
	return values, err
}
