// SPDX-License-Identifier: Apache-2.0

// Package service installs, starts and stops the systemd unit of a controller or worker.
package service

import (
	"context"
	_ "embed" // for the unit template
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"text/template"
)

// UnitDir is the directory for locally installed systemd units.
const UnitDir = "/etc/systemd/system"

//go:embed k0s.service.tmpl
var unitTemplate string

// Unit describes the systemd service of a controller or worker.
type Unit struct {
	Role        string
	Executable  string
	Args        []string
	Environment []string
}

// Name returns the unit name without the .service suffix.
func (u Unit) Name() string { return "k0s" + u.Role }

// Text renders the unit file.
func (u Unit) Text() (string, error) {
	parsed, err := template.New("unit").Funcs(template.FuncMap{"quote": quote}).Parse(unitTemplate)
	if err != nil {
		return "", fmt.Errorf("parsing unit template: %w", err)
	}
	var text strings.Builder
	if err := parsed.Execute(&text, u); err != nil {
		return "", fmt.Errorf("rendering unit: %w", err)
	}
	return text.String(), nil
}

// quote escapes an argument to prevent word splitting and expansion by systemd.
func quote(argument string) string {
	argument = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "%", "%%", "$", "$$").Replace(argument)
	if strings.ContainsAny(argument, " \t'") || argument == "" {
		return `"` + argument + `"`
	}
	return argument
}

// ConflictPolicy specifies how Install handles an existing unit.
type ConflictPolicy string

// With KeepExisting, Install returns an error if the unit exists. With ReplaceExisting, it overwrites the unit.
const (
	KeepExisting    ConflictPolicy = "keep"
	ReplaceExisting ConflictPolicy = "replace"
)

// Install writes and enables the unit.
func Install(ctx context.Context, unit Unit, existing ConflictPolicy) error {
	path := filepath.Join(UnitDir, unit.Name()+".service")
	if _, err := os.Stat(path); err == nil && existing == KeepExisting {
		return fmt.Errorf("failed to install %s service: Init already exists: %s", unit.Role, path)
	}
	text, err := unit.Text()
	if err != nil {
		return err
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		return fmt.Errorf("writing unit: %w", err)
	}
	return errors.Join(systemctl(ctx, "enable", unit.Name()), systemctl(ctx, "daemon-reload"))
}

// Start starts the installed unit. It returns an error if the unit is already running.
func Start(ctx context.Context) error {
	name, err := installed()
	if err != nil {
		return err
	}
	if systemctl(ctx, "is-active", "--quiet", name) == nil {
		return errors.New("already running")
	}
	return systemctl(ctx, "start", name)
}

// Stop stops the installed unit. It returns an error if the unit is not running.
func Stop(ctx context.Context) error {
	name, err := installed()
	if err != nil {
		return err
	}
	if systemctl(ctx, "is-active", "--quiet", name) != nil {
		return errors.New("already stopped")
	}
	return systemctl(ctx, "stop", name)
}

func installed() (string, error) {
	for _, role := range []string{"controller", "worker"} {
		name := Unit{Role: role}.Name()
		if _, err := os.Stat(filepath.Join(UnitDir, name+".service")); err == nil {
			return name, nil
		}
	}
	return "", errors.New("k0s has not been installed as a service")
}

func systemctl(ctx context.Context, args ...string) error {
	if output, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("systemctl %s: %w: %s", strings.Join(args, " "), err, output)
	}
	return nil
}
