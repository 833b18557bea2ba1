//go:build !linux

package servers

import "syscall"

// newProcessGroupAttr starts a process in its own group.
func newProcessGroupAttr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
