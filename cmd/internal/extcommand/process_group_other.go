//go:build !unix

package extcommand

import "os/exec"

// killProcessGroupOnCancel does nothing, because process groups are specific to Unix.
func killProcessGroupOnCancel(*exec.Cmd) {}
