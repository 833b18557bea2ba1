//go:build !unix

package programs

import "os/exec"

// endTogether does nothing, because process groups are specific to Unix.
func endTogether(*exec.Cmd) {}
