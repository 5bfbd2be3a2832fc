// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/step"
)

// New returns the lab for the source tree that contains the working directory. It prints progress to out.
func New(out io.Writer) (*Lab, error) {
	repo, err := sourceTree()
	if err != nil {
		return nil, err
	}
	paths, err := layout.Default(repo)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(avoidHomeDirWrites(paths), bypassProxy()); err != nil {
		return nil, err
	}
	realTime := clock.RealClock{}
	return &Lab{Paths: paths, Printer: step.NewPrinter(out, realTime), Clock: realTime, Out: out}, nil
}

// avoidHomeDirWrites sets environment variables that prevent kubectl and clusterctl from writing to the home directory.
func avoidHomeDirWrites(p layout.Paths) error {
	return errors.Join(
		os.Setenv("KUBECACHEDIR", filepath.Join(p.Cache, "kubectl")),
		os.Setenv("CLUSTERCTL_DISABLE_VERSIONCHECK", "true"),
	)
}

// bypassProxy keeps connections within the lab away from the user's HTTP proxy.
func bypassProxy() error {
	hosts := strings.Trim(strings.Join([]string{
		cmp.Or(os.Getenv("NO_PROXY"), os.Getenv("no_proxy")),
		layout.Subnet, layout.PodCIDR, layout.ServiceCIDR, layout.DockerSubnet, layout.NodeName, ".svc",
	}, ","), ",")
	return errors.Join(os.Setenv("NO_PROXY", hosts), os.Setenv("no_proxy", hosts))
}

// sourceTree returns the working directory or its closest ancestor that contains go.work.
func sourceTree() (string, error) {
	start, err := os.Getwd()
	if err != nil {
		return "", fmt.Errorf("finding the source tree: %w", err)
	}
	for dir := start; ; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.work")); err == nil {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", fmt.Errorf("finding the source tree: no go.work in %s or above; run this in a clone", start)
		}
	}
}
