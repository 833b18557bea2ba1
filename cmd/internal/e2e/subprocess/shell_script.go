package subprocess

import (
	"os"
	"syscall"
	"testing"
)

// WriteShellScript writes a script that can be executed immediately. It holds ForkLock, because a process that another test forks
// meanwhile would briefly inherit the open file, and Linux does not execute a file that is open for writing.
func WriteShellScript(t testing.TB, path, script string) {
	t.Helper()
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil { //nolint:gosec // must be executable
		t.Fatal(err)
	}
}
