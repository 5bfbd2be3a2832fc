// SPDX-License-Identifier: Apache-2.0

//go:build !linux

package kernel

import (
	"errors"
	"os"
	"syscall"
)

// MountTmpfs requires Linux.
func MountTmpfs(_, _ string) error { return errors.ErrUnsupported }

// Detach requires Linux.
func Detach(string) error { return errors.ErrUnsupported }

// EnterNetns requires Linux.
func EnterNetns(*os.File) error { return errors.ErrUnsupported }

// PeerPID requires Linux.
func PeerPID(uintptr) (int, error) { return 0, errors.ErrUnsupported }

// Isolated requires Linux.
func Isolated() *syscall.SysProcAttr { return &syscall.SysProcAttr{} }

// Supervised requires Linux.
func Supervised(syscall.Signal) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
