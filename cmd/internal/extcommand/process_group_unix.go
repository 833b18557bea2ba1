//go:build unix

package extcommand

import (
	"os/exec"
	"syscall"
)

// killProcessGroupOnCancel runs the program in its own process group, so that cancellation also kills its children.
func killProcessGroupOnCancel(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
}
