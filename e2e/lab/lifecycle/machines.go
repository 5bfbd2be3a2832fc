// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/image"
	"github.com/k0smotron/k0smotron/e2e/lab/images"
	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/machines"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
	"github.com/k0smotron/k0smotron/e2e/lab/process"
	"github.com/k0smotron/k0smotron/e2e/lab/rootfs"
)

// prepareMachines packages the k0s binaries and builds the root file system and images for machines.
func (l *Lab) prepareMachines(ctx context.Context) (string, error) {
	root, err := l.packageK0s(ctx)
	if err != nil {
		return "", err
	}
	return "Debian " + rootfs.Suite(), machines.Prepare(ctx, l.Paths, root, l.allK0s())
}

// Attach is the alternative to Up for a lab that is running and must not be changed. It only selects the k0s binaries.
func (l *Lab) Attach(ctx context.Context) error {
	if _, err := l.selectK0s(ctx); err != nil {
		return err
	}
	_, err := l.packageK0s(ctx)
	return err
}

func (l *Lab) selectK0s(ctx context.Context) (origin string, err error) {
	if l.k0s, err = k0s.Find(ctx, l.Paths); err != nil {
		return "", err
	}
	l.otherK0s = map[string]k0s.Binary{}
	for _, variable := range []string{k0s.NextBinaryEnvVar, k0s.PreviousBinaryEnvVar} {
		other, found, err := k0s.FromEnv(ctx, variable)
		switch {
		case err != nil:
			return "", err
		case other.Version == l.k0s.Version:
			return "", fmt.Errorf("%s is the lab's default version; use a different version", other.Origin)
		case found:
			l.otherK0s[variable] = other
		}
	}
	return l.k0s.Origin, nil
}

// packageK0s embeds the components in the selected k0s binaries. It returns the root file system for machines.
func (l *Lab) packageK0s(ctx context.Context) (string, error) {
	root, err := rootfs.Ensure(ctx, l.Paths.Cache, l.Out)
	if err != nil {
		return "", err
	}
	payload, dir := k0s.Payload(l.Paths, root), filepath.Join(l.Paths.Cache, "k0s-packaged")
	if l.k0s, err = k0s.Embed(l.k0s, payload, dir); err != nil {
		return "", err
	}
	for variable, other := range l.otherK0s {
		if l.otherK0s[variable], err = k0s.Embed(other, payload, dir); err != nil {
			return "", err
		}
	}
	return root, nil
}

// allK0s returns the lab's k0s binaries, starting with the default.
func (l *Lab) allK0s() []k0s.Binary {
	binaries := []k0s.Binary{l.k0s}
	for _, variable := range slices.Sorted(maps.Keys(l.otherK0s)) {
		binaries = append(binaries, l.otherK0s[variable])
	}
	return binaries
}

// OtherK0s returns the binary from k0s.NextBinaryEnvVar or k0s.PreviousBinaryEnvVar, if that variable is set.
func (l *Lab) OtherK0s(variable string) (binary k0s.Binary, found bool) {
	binary, found = l.otherK0s[variable]
	return binary, found
}

// K0s returns the k0s binary that the lab uses, or the zero value before Up or Attach is called.
func (l *Lab) K0s() k0s.Binary { return l.k0s }

func (l *Lab) startAgent(ctx context.Context) (string, error) {
	spec := machines.Agent(l.Paths, l.labBinary(machines.AgentProgram))
	if err := l.checkOrphan(spec); err != nil {
		return "", err
	}
	if err := mgmt.Start(ctx, l.Paths, spec); err != nil {
		return "", err
	}
	return machines.DownloadAddress, machines.Wait(ctx, l.Paths)
}

// checkOrphan returns an error if the program is already running without a PID file. The orphaned process occupies the
// ports that a new process needs, and the user must decide whether to kill it.
func (l *Lab) checkOrphan(spec process.Spec) error {
	found, err := process.WithArgument(filepath.Base(spec.Args[0]), spec.Args[len(spec.Args)-1])
	if err != nil {
		return err
	}
	known, _ := l.programs().PID(spec.Name)
	for _, pid := range found {
		if pid != strconv.Itoa(known) {
			return fmt.Errorf("process %s is an orphaned %s from an earlier lab; "+
				"run `lab down` or `kill %s` and try again", pid, spec.Name, pid)
		}
	}
	return nil
}

// importK0s imports the k0s and etcd images for hosted control planes.
func (l *Lab) importK0s(ctx context.Context) (string, error) {
	required := []image.Image{k0s.EtcdImage(l.Paths)}
	nextEtcd, found, err := k0s.NextEtcdImage(ctx)
	if err != nil {
		return "", err
	}
	if found {
		required = append(required, nextEtcd)
	}
	for _, binary := range l.allK0s() {
		required = append(required, k0s.Image(l.Paths, binary))
	}
	var names []string
	for _, img := range required {
		if err := images.Ensure(ctx, l.Paths, img); err != nil {
			return "", err
		}
		names = append(names, img.Name)
	}
	return strings.Join(names, " "), nil
}

// destroyMachines must be called after the machine agent has stopped.
func (l *Lab) destroyMachines(ctx context.Context) (string, error) {
	names, err := machines.DestroyAll(ctx, l.Paths)
	return fmt.Sprintf("%d machines", len(names)), err
}
