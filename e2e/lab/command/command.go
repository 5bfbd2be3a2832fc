// SPDX-License-Identifier: Apache-2.0

// Package command runs commands on the host. Its errors include the command line and output.
package command

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os/exec"
	"strings"
)

// Run runs a command to completion. On failure, the error includes the command line, stdout and stderr.
func Run(ctx context.Context, name string, args ...string) error {
	return RunWithStdin(ctx, nil, name, args...)
}

// RunWithStdin is like Run but passes input as stdin.
func RunWithStdin(ctx context.Context, input io.Reader, name string, args ...string) error {
	var output bytes.Buffer
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = input, &output, &output
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("running %s: %w: %s", cmd, err, strings.TrimSpace(output.String()))
	}
	return nil
}

// Output runs a command to completion and returns its stdout. On failure, the error includes stderr.
func Output(ctx context.Context, name string, args ...string) (string, error) {
	var output, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stdout, cmd.Stderr = &output, &stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("running %s: %w: %s", cmd, err, strings.TrimSpace(stderr.String()))
	}
	return output.String(), nil
}
