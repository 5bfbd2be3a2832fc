// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// MountTmpfs mounts a tmpfs on dir.
func MountTmpfs(dir, options string) error {
	return unix.Mount("k0slab", dir, "tmpfs", 0, options)
}

// Detach unmounts target even if it is in use.
func Detach(target string) error {
	return unix.Unmount(target, unix.MNT_DETACH)
}

// EnterNetns moves the calling thread into a network namespace.
func EnterNetns(namespace *os.File) error {
	return unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET)
}

// PeerPID returns the process at the other end of a Unix socket.
func PeerPID(socket uintptr) (int, error) {
	peer, err := unix.GetsockoptUcred(int(socket), unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return 0, err
	}
	return int(peer.Pid), nil
}

// Isolated returns the attributes of a process with its own PID and mount namespaces.
func Isolated() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWPID, Unshareflags: unix.CLONE_NEWNS}
}

// Supervised returns the attributes of a process group leader that receives signal when its parent exits.
func Supervised(signal syscall.Signal) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: signal}
}
