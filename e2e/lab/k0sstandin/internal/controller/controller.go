// SPDX-License-Identifier: Apache-2.0

// Package controller implements `k0s controller` for the stand-in. It starts real control plane components in the same
// order and with the same files as k0s.
package controller

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/utils/clock"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/e2e/lab/k0sstandin/internal/clusterconfig"
	"github.com/k0smotron/k0smotron/e2e/lab/k0sstandin/internal/pki"
	"github.com/k0smotron/k0smotron/e2e/lab/k0sstandin/internal/process"
)

// Components lists the valid values of --disable-components.
var Components = []string{
	"applier-manager", "autopilot", "control-api", "coredns", "csr-approver", "endpoint-reconciler", "helm",
	"konnectivity-server", "kube-controller-manager", "kube-proxy", "kube-scheduler", "metrics-server",
	"network-provider", "node-role", "system-rbac", "update-prober", "windows-node", "worker-config",
}

// readyTimeout is the time a component has to become ready.
const readyTimeout = 2 * time.Minute

// Controller is one controller node.
type Controller struct {
	Layout        Layout
	Config        clusterconfig.Config
	Disabled      []string
	DynamicConfig bool
	// Verbosity is the log level by component.
	Verbosity map[string]string
	// Worker, if not nil, runs a kubelet on the same host once the API server is ready.
	Worker func(context.Context) error
	Log    *slog.Logger

	invocation string
	processes  process.Group
	client     kubernetes.Interface
	rest       *rest.Config
}

type anonymousRule string

const (
	anonymousByFlag anonymousRule = "flag"
	anonymousByFile anonymousRule = "file"
)

// Run runs the control plane until ctx is canceled. Any failure before the API server is ready is fatal.
func (c *Controller) Run(ctx context.Context) error {
	if err := c.checkNames(); err != nil {
		return err
	}
	c.invocation = invocationID()
	if err := c.prepare(ctx); err != nil {
		return err
	}
	// The processes must outlive ctx so that StopAll can stop the API server after its clients.
	processCtx := context.WithoutCancel(ctx)
	defer c.processes.StopAll()
	for _, start := range []func(context.Context, context.Context) error{c.startStorage, c.startKonnectivity, c.startAPIServer} {
		if err := start(ctx, processCtx); err != nil {
			return err
		}
	}
	return c.runControllers(ctx, processCtx)
}

func (c *Controller) checkNames() error {
	for _, name := range c.Disabled {
		if !slices.Contains(Components, name) {
			return fmt.Errorf("unknown component %s", name)
		}
	}
	logging := []string{
		"containerd", "etcd", "konnectivity-server", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet",
	}
	for name := range c.Verbosity {
		if !slices.Contains(logging, name) {
			return fmt.Errorf("unknown component name: %q", name)
		}
	}
	return nil
}

func (c *Controller) prepare(ctx context.Context) error {
	store := pki.Store{Dir: c.Layout.pki(""), Clock: clock.RealClock{}}
	if err := store.CheckModes(); err != nil {
		return fmt.Errorf("checking certificates: %w", err)
	}
	hosts, err := c.hosts(ctx)
	if err != nil {
		return err
	}
	server := "https://localhost:" + strconv.Itoa(c.Config.Spec.API.Port)
	if c.Config.Spec.API.OnlyBindToAddress {
		server = "https://" + net.JoinHostPort(c.Config.Spec.API.Address, strconv.Itoa(c.Config.Spec.API.Port))
	}
	if err := store.EnsureController(pki.Controller{Server: server, Hosts: hosts}); err != nil {
		return fmt.Errorf("issuing certificates: %w", err)
	}
	storage := c.Config.Spec.Storage
	if storage.Type == clusterconfig.StorageEtcd && storage.Etcd.ExternalCluster == nil {
		if err := store.EnsureEtcd(storage.Etcd.PeerAddress); err != nil {
			return fmt.Errorf("issuing etcd certificates: %w", err)
		}
	}
	return nil
}

func (c *Controller) startStorage(ctx, processCtx context.Context) error {
	storage := c.Config.Spec.Storage
	switch {
	case storage.Type == clusterconfig.StorageKine:
		owner := pki.UID(pki.UserAPIServer)
		if err := ensureOwnedDir(filepath.Dir(c.Layout.kineSocket()), 0o755, owner); err != nil {
			return err
		}
		if err := ensureOwnedDir(filepath.Join(c.Layout.DataDir, "db"), 0o750, owner); err != nil {
			return err
		}
		if _, err := c.start(processCtx, "kine", owner, c.kineFlags().args()); err != nil {
			return err
		}
		return process.WaitFor(
			ctx,
			readyTimeout,
			func(context.Context) error { _, err := os.Stat(c.Layout.kineSocket()); return err },
		)
	case storage.Etcd.ExternalCluster == nil:
		hostname, err := os.Hostname()
		if err != nil {
			return fmt.Errorf("reading hostname: %w", err)
		}
		owner := pki.UID(pki.UserEtcd)
		if err := ensureOwnedDir(filepath.Join(c.Layout.DataDir, "etcd"), 0o700, owner); err != nil {
			return err
		}
		_, err = c.start(processCtx, "etcd", owner, c.etcdFlags(hostname).args())
		return err
	}
	return nil
}

func (c *Controller) startKonnectivity(ctx, processCtx context.Context) error {
	if !c.enabled("konnectivity-server") {
		return nil
	}
	owner := pki.UID(pki.UserKonnectivity)
	if err := ensureOwnedDir(filepath.Dir(c.Layout.konnectivitySocket()), 0o755, owner); err != nil {
		return err
	}
	egress := map[string]any{
		"apiVersion": "apiserver.k8s.io/v1beta1", "kind": "EgressSelectorConfiguration",
		"egressSelections": []any{map[string]any{"name": "cluster", "connection": map[string]any{
			"proxyProtocol": "GRPC",
			"transport":     map[string]any{"uds": map[string]any{"udsName": c.Layout.konnectivitySocket()}},
		}}},
	}
	data, err := yaml.Marshal(egress)
	if err != nil {
		return fmt.Errorf("encoding egress configuration: %w", err)
	}
	if err := os.WriteFile(c.Layout.egressConfig(), data, 0o644); err != nil {
		return fmt.Errorf("writing egress configuration: %w", err)
	}
	if _, err := c.start(processCtx, "konnectivity-server", owner, c.konnectivityFlags().args()); err != nil {
		return err
	}
	return c.waitHealthy(ctx, "konnectivity-server", &http.Client{Timeout: time.Second}, "http://localhost:8092/healthz")
}

func (c *Controller) startAPIServer(ctx, processCtx context.Context) error {
	anonymous, err := c.anonymousRule()
	if err != nil {
		return err
	}
	args := c.apiServerFlags(anonymous).args(c.Config.Spec.API.RawArgs...)
	if _, err := c.start(processCtx, "kube-apiserver", pki.UID(pki.UserAPIServer), args); err != nil {
		return err
	}
	c.rest, err = clientcmd.BuildConfigFromFlags("", c.Layout.AdminConfig())
	if err != nil {
		return fmt.Errorf("reading admin.conf: %w", err)
	}
	c.rest.QPS, c.rest.Burst = 40, 400
	client, err := rest.HTTPClientFor(c.rest)
	if err != nil {
		return fmt.Errorf("creating client: %w", err)
	}
	if c.client, err = kubernetes.NewForConfigAndClient(c.rest, client); err != nil {
		return fmt.Errorf("creating client: %w", err)
	}
	api := c.Config.Spec.API
	return c.waitHealthy(
		ctx,
		"kube-apiserver",
		client,
		"https://"+net.JoinHostPort(api.Address, strconv.Itoa(api.Port))+"/readyz",
	)
}

// anonymousRule returns anonymousByFile if the user's AuthenticationConfiguration configures anonymous access.
func (c *Controller) anonymousRule() (anonymousRule, error) {
	path := c.Config.Spec.API.ExtraArgs["authentication-config"]
	if path == "" {
		return anonymousByFlag, nil
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("reading authentication configuration: %w", err)
	}
	var config struct {
		Anonymous map[string]any `json:"anonymous"`
	}
	if err := yaml.Unmarshal(data, &config); err != nil {
		return "", fmt.Errorf("reading authentication configuration %s: %w", path, err)
	}
	if config.Anonymous == nil {
		return anonymousByFlag, nil
	}
	return anonymousByFile, nil
}

func (c *Controller) start(ctx context.Context, name string, uid int, args []string) (*process.Process, error) {
	path, err := process.Find(filepath.Join(c.Layout.DataDir, "bin"), name)
	if err != nil {
		return nil, err
	}
	c.Log.Info("Starting component", "component", name)
	if level, found := c.Verbosity[name]; found && name != "etcd" {
		args = append(args, "--v="+level)
	}
	program := &process.Process{Name: name, Path: path, Args: args, Dir: c.Layout.DataDir, UID: uid, Output: os.Stderr}
	return program, c.processes.Start(ctx, program)
}

func (c *Controller) waitHealthy(ctx context.Context, name string, client *http.Client, url string) error {
	err := process.WaitFor(ctx, readyTimeout, func(ctx context.Context) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return fmt.Errorf("creating request: %w", err)
		}
		response, err := client.Do(request)
		if err != nil {
			return fmt.Errorf("sending request: %w", err)
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return errors.New(response.Status)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("%s health-check timed out: %w", name, err)
	}
	c.Log.Info("Component is ready", "component", name)
	return nil
}

func (c *Controller) enabled(component string) bool { return !slices.Contains(c.Disabled, component) }

// writesEndpoints reports whether the stand-in, instead of the API server, manages the Endpoints of the kubernetes
// Service.
func (c *Controller) writesEndpoints() bool {
	return c.Config.Spec.API.ExternalAddress != "" && c.enabled("endpoint-reconciler")
}

func ensureOwnedDir(path string, mode os.FileMode, owner int) error {
	if err := os.MkdirAll(path, mode); err != nil {
		return fmt.Errorf("creating %s: %w", path, err)
	}
	return errors.Join(os.Chmod(path, mode), os.Chown(path, owner, -1))
}

func invocationID() string {
	var id [16]byte
	_, _ = rand.Read(id[:])
	return hex.EncodeToString(id[:])
}
