// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/spf13/pflag"

	"github.com/k0smotron/k0smotron/e2e/lab/k0sstandin/internal/clusterconfig"
)

// controllerOptions are the supported controller flags. Other flags are rejected.
type controllerOptions struct {
	dataDir       string
	config        string
	tokenFile     string
	disabled      []string
	dynamicConfig bool
	ignoreChecks  bool
	enableWorker  bool
	noTaints      bool
	logging       map[string]string
	// worker applies only with --enable-worker.
	worker workerOptions
}

func (o *controllerOptions) register(flags *pflag.FlagSet) {
	registerDataDir(flags, &o.dataDir)
	flags.StringVarP(&o.config, "config", "c", clusterconfig.DefaultPath, "configuration file")
	flags.StringVar(
		&o.tokenFile,
		"token-file",
		"",
		"path of the join token file; ignored if the controller is already initialized",
	)
	flags.StringSliceVar(&o.disabled, "disable-components", nil, "components to disable")
	flags.BoolVar(&o.dynamicConfig, "enable-dynamic-config", false, "take cluster-wide configuration from the cluster")
	flags.BoolVar(
		&o.ignoreChecks,
		"ignore-pre-flight-checks",
		false,
		"has no effect: the stand-in runs no preflight checks",
	)
	flags.BoolVar(&o.enableWorker, "enable-worker", false, "also run a kubelet")
	flags.BoolVar(&o.noTaints, "no-taints", false, "do not taint the node; requires --enable-worker")
	o.worker.registerNode(flags)
	flags.StringToStringVarP(&o.logging, "logging", "l", nil, "verbosity of components")
}

// check returns an error if the controller would join an existing cluster, which the stand-in does not support.
func (o *controllerOptions) check(cfg clusterconfig.Config) error {
	if o.joins(cfg.Spec.Storage) {
		return errors.New("the stand-in cannot join a controller to an existing cluster;" +
			" set K0S_BINARY to a real k0s to run multiple controllers")
	}
	return nil
}

// joins reports whether k0s would join an existing cluster. It does so if it has a token and is not initialized: it has
// no etcd data (managed etcd) or no CA (other storage).
func (o *controllerOptions) joins(storage clusterconfig.Storage) bool {
	if o.tokenFile == "" {
		return false
	}
	if storage.Type == clusterconfig.StorageEtcd && storage.Etcd.ExternalCluster == nil {
		return !exists(filepath.Join(o.dataDir, "etcd", "member", "snap", "db"))
	}
	return !exists(filepath.Join(o.dataDir, "pki", "ca.key")) || !exists(filepath.Join(o.dataDir, "pki", "ca.crt"))
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// workerOptions are the flags of a worker.
type workerOptions struct {
	dataDir             string
	tokenFile           string
	profile             string
	labels              []string
	taints              []string
	kubeletExtraArgs    string
	kubeletRootDir      string
	enableCloudProvider bool
	ignoreChecks        bool
}

func (o *workerOptions) register(flags *pflag.FlagSet) {
	registerDataDir(flags, &o.dataDir)
	flags.StringVar(&o.tokenFile, "token-file", "", "file with the join token")
	flags.BoolVar(
		&o.ignoreChecks,
		"ignore-pre-flight-checks",
		false,
		"has no effect: the stand-in runs no preflight checks",
	)
	o.registerNode(flags)
}

// registerNode registers the kubelet-related flags.
func (o *workerOptions) registerNode(flags *pflag.FlagSet) {
	flags.StringVar(&o.profile, "profile", "default", "worker profile")
	flags.StringSliceVar(&o.labels, "labels", nil, "labels of the new node")
	flags.StringSliceVar(&o.taints, "taints", nil, "taints of the new node")
	flags.StringVar(&o.kubeletExtraArgs, "kubelet-extra-args", "", "additional kubelet flags")
	flags.StringVar(&o.kubeletRootDir, "kubelet-root-dir", "", "kubelet root directory")
	flags.BoolVar(&o.enableCloudProvider, "enable-cloud-provider", false, "use an external cloud controller manager")
}

func registerDataDir(flags *pflag.FlagSet, dataDir *string) {
	flags.StringVar(dataDir, "data-dir", "/var/lib/k0s", "data directory")
}

// lockNode creates the data and run directories, and takes the host-wide k0s lock until release is called.
func lockNode(dataDir string) (release func(), err error) {
	for _, dir := range []string{dataDir, runDir, filepath.Join(dataDir, "bin")} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return nil, fmt.Errorf("creating %s: %w", dir, err)
		}
	}
	lock, err := os.OpenFile(filepath.Join(runDir, "k0s.yaml.lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("opening lock: %w", err)
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		_ = lock.Close()
		return nil, fmt.Errorf("another k0s process is still running: %w", err)
	}
	return func() { _ = lock.Close() }, nil
}
