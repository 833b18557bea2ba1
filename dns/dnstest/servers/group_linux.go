package servers

import "syscall"

// ownGroup starts a process in its own group, and kills it if the test process dies.
func ownGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
