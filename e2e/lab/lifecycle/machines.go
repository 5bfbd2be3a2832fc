// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"context"
	"fmt"
	"path/filepath"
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

// prepareMachines selects the k0s binaries and builds the root file system and images for machines.
func (l *Lab) prepareMachines(ctx context.Context) (string, error) {
	root, err := l.packageK0s(ctx)
	if err != nil {
		return "", err
	}
	return l.k0s.Origin, machines.Prepare(ctx, l.Paths, root, append([]k0s.Binary{l.k0s}, l.upgrades...))
}

// Attach is the alternative to Up for a lab that is running and must not be changed. It only selects the k0s binaries.
func (l *Lab) Attach(ctx context.Context) error {
	_, err := l.packageK0s(ctx)
	return err
}

// packageK0s selects the k0s binaries and embeds their components. It returns the root file system for machines.
func (l *Lab) packageK0s(ctx context.Context) (string, error) {
	binary, err := k0s.Find(ctx, l.Paths)
	if err != nil {
		return "", err
	}
	binaries := []k0s.Binary{binary}
	next, found, err := k0s.Next(ctx)
	if err != nil {
		return "", err
	}
	if found {
		binaries = append(binaries, next)
	}
	root, err := rootfs.Ensure(ctx, l.Paths.Cache, l.Out)
	if err != nil {
		return "", err
	}
	for i := range binaries {
		binaries[i], err = k0s.Embed(binaries[i], k0s.Payload(l.Paths, root), filepath.Join(l.Paths.Cache, "k0s-packaged"))
		if err != nil {
			return "", err
		}
	}
	l.k0s, l.upgrades = binaries[0], binaries[1:]
	return root, nil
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

// importK0s imports the k0s and etcd images for hosted control planes, including the k0s versions to upgrade to.
func (l *Lab) importK0s(ctx context.Context) (string, error) {
	required := []image.Image{k0s.Image(l.Paths, l.k0s), k0s.EtcdImage(l.Paths)}
	for _, next := range l.upgrades {
		required = append(required, k0s.Image(l.Paths, next))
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
