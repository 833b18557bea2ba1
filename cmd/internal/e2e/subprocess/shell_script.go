package subprocess

import (
	"os"
	"regexp"
	"slices"
	"strings"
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

var shellBlockPattern = regexp.MustCompile("(?s)(?:\n\\*\\*([\\w ]+)\\*\\*\n\n)?```sh\n(.*?)```")

// ShellCommands returns the commands in the sh blocks of a Markdown page, in order. A block whose preceding paragraph is a bold label, such
// as "etcd and CockroachDB", is included only if that names the database.
func ShellCommands(page, database string) []string {
	var out []string
	for _, block := range shellBlockPattern.FindAllStringSubmatch(page, -1) {
		if block[1] != "" && !slices.Contains(strings.Fields(block[1]), database) {
			continue
		}
		for line := range strings.Lines(strings.ReplaceAll(block[2], "\\\n", " ")) {
			if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
				out = append(out, line)
			}
		}
	}
	return out
}
