// SPDX-License-Identifier: Apache-2.0

// Package machines configures the machine agent and prepares the images and downloads for machines. The agent is a host
// process that outlives the lab command.
package machines

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/k0smotron/k0smotron/e2e/lab/download"
	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/machine"
	"github.com/k0smotron/k0smotron/e2e/lab/machine/agent"
	"github.com/k0smotron/k0smotron/e2e/lab/process"
	"github.com/k0smotron/k0smotron/e2e/lab/workerimages"
)

// DownloadAddress is the address of the k0s download server. See download.FileName for the file names.
const DownloadAddress = layout.HostIP + ":8480"

// AgentProgram is the name of the agent's binary and process.
const AgentProgram = "machine-agent"

// AgentConfig is the content of the agent's configuration file.
type AgentConfig struct {
	// Machine contains the settings shared by all machines.
	Machine machine.Config `json:"machine"`
	// Balancers is the state directory of the load balancers.
	Balancers string `json:"balancers"`
	// Socket is the path of the API socket.
	Socket string `json:"socket"`
	// Address is the listen address of the download server. Downloads maps download names to host paths.
	Address   string            `json:"address"`
	Downloads map[string]string `json:"downloads"`
	// Version is the default k0s version.
	Version string `json:"version"`
}

// Socket returns the path of the agent's API socket. It is in a dedicated directory that the provider's pod mounts.
func Socket(p layout.Paths) string { return filepath.Join(p.Run, "agent", "agent.sock") }

// ConfigFile returns the path of the agent's configuration file.
func ConfigFile(p layout.Paths) string { return filepath.Join(p.Config(), AgentProgram+".json") }

// Prepare builds the container images for machines with the given root file system, and writes the agent's
// configuration. The agent serves all k0s binaries; the first is the default version.
func Prepare(ctx context.Context, p layout.Paths, root string, binaries []k0s.Binary) error {
	var names []string
	for _, binary := range binaries {
		defaults, err := binary.DefaultImages(ctx)
		if err != nil {
			return err
		}
		names = append(names, defaults...)
	}
	images, err := workerimages.Ensure(ctx, p.Images(), root, workerimages.DefaultPrograms(p), names)
	if err != nil {
		return err
	}
	config := newAgentConfig(p, binaries[0], root, images)
	for _, binary := range binaries[1:] {
		config.Downloads[download.FileName(binary.Version, layout.Arch())] = binary.Path
	}
	return writeConfig(p, config)
}

func newAgentConfig(p layout.Paths, binary k0s.Binary, root, images string) AgentConfig {
	config := machine.DefaultConfig(p)
	config.Rootfs = root
	config.Images = []string{images}
	config.Programs = programs(p, binary)
	// Mount the agent's socket for the infrastructure provider of a second management cluster, which runs on machines.
	config.Mounts = map[string]string{
		workerimages.SharedDir:  p.Programs(),
		filepath.Dir(Socket(p)): filepath.Dir(Socket(p)),
	}
	return AgentConfig{
		Machine: config, Balancers: p.Balancers(), Socket: Socket(p), Address: DownloadAddress, Version: binary.Version,
		Downloads: map[string]string{download.FileName(binary.Version, layout.Arch()): binary.Path},
	}
}

// programs returns the executables mounted into every machine: kubectl, and the components that the stand-in looks up in
// PATH. A real k0s embeds its components.
func programs(p layout.Paths, binary k0s.Binary) []machine.Program {
	sources := map[string]string{"kubectl": p.Kubernetes("kubectl")}
	if binary.StandIn {
		maps.Copy(sources, k0s.MachineComponents(p))
	}
	found := make([]machine.Program, 0, len(sources))
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		found = append(found, machine.Program{Source: sources[name], Path: "/usr/local/bin/" + name})
	}
	return found
}

func writeConfig(p layout.Paths, config AgentConfig) error {
	content, err := json.MarshalIndent(config, "", "  ")
	if err != nil {
		return fmt.Errorf("writing the machine agent's configuration: %w", err)
	}
	for _, dir := range []string{p.Config(), filepath.Dir(config.Socket)} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return fmt.Errorf("creating a directory for the machine agent: %w", err)
		}
	}
	if err := os.WriteFile(ConfigFile(p), content, 0o644); err != nil {
		return fmt.Errorf("writing the machine agent's configuration: %w", err)
	}
	return nil
}

// ReadConfig reads a configuration file that Prepare wrote.
func ReadConfig(path string) (AgentConfig, error) {
	var config AgentConfig
	content, err := os.ReadFile(path)
	if err != nil {
		return config, fmt.Errorf("reading the machine agent's configuration: %w", err)
	}
	if err := json.Unmarshal(content, &config); err != nil {
		return config, fmt.Errorf("reading the machine agent's configuration: %w", err)
	}
	return config, nil
}

// Agent returns the process spec of the machine agent. The agent is restarted when its binary, its configuration or a
// served file changes. A restart does not affect machines.
func Agent(p layout.Paths, binary string) process.Spec {
	inputs := []string{binary, ConfigFile(p)}
	if config, err := ReadConfig(ConfigFile(p)); err == nil {
		inputs = append(inputs, slices.Sorted(maps.Values(config.Downloads))...)
	}
	return process.Spec{Name: AgentProgram, Args: []string{binary, "-config", ConfigFile(p)}, Inputs: inputs}
}

// Wait waits up to ten seconds for the agent to serve requests.
func Wait(ctx context.Context, p layout.Paths) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	client := agent.NewClient(Socket(p))
	for {
		_, err := client.List(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("waiting for the machine agent: %w", err)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// DestroyAll destroys all machines and returns their names. The agent must be stopped first.
func DestroyAll(ctx context.Context, p layout.Paths) ([]string, error) {
	host := machine.NewHost(machine.DefaultConfig(p))
	states, err := host.List()
	if err != nil {
		return nil, err
	}
	names := make([]string, 0, len(states))
	for _, state := range states {
		if err := host.Destroy(ctx, state.Name); err != nil {
			return names, err
		}
		names = append(names, state.Name)
	}
	return names, nil
}
