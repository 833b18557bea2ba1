package servers

import "syscall"

// newProcessGroupAttr starts a process in its own group, and kills it if the test process dies.
func newProcessGroupAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
