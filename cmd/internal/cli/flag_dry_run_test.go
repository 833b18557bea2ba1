package cli

import (
	"strings"
	"testing"
)

// commandsExemptFromDryRun maps each command without --dry-run to the reason why it needs none.
func commandsExemptFromDryRun() map[string]string {
	const (
		reads  = "it only reads"
		prints = "it only prints"
		files  = "it writes only the files that its flags name"
	)
	return map[string]string{
		"certs check": reads, "dns plan": reads, "dns records": reads, "dns serve": "it only answers", "dns verify": reads,
		"drill list": reads, "drill report": reads, "job": "its schedule says what it does",
		"history": reads, "lock": reads, "plan": files, "preflight": "it removes the pod with which it looks at the network",
		"probe listen": reads, "probe reach": reads, "rehearse": reads, "sql": "people say what it does", "status": reads,
		"terraform check": reads, "terraform external": reads, "validate": reads, "eviction-webhook": reads,
		"monitor rules": prints, "completion": prints, "man": prints, "rbac": prints, "schema": prints,
		"backup create": "it changes no data, and removes its helper pod", "backup verify": "it removes its scratch namespace",
		"explain": prints, "logs": reads, "support-bundle": files,
		"version": prints, "profile show": prints, "certs client": files, "init": files, "render": files,
		"import check": reads, "import status": reads,
	}
}

// A new command needs either --dry-run or an entry in commandsExemptFromDryRun.
func TestMutatingCommandsHaveDryRun(t *testing.T) {
	reasons := commandsExemptFromDryRun()
	for _, cmd := range allCommands(newCommandTree()) {
		path := strings.TrimPrefix(cmd.CommandPath(), "quorate ")
		if !cmd.Runnable() || cmd.HasSubCommands() {
			continue
		}
		flag, reason := cmd.Flags().Lookup("dry-run"), reasons[path]
		delete(reasons, path)
		switch {
		case flag == nil && reason == "":
			t.Errorf("quorate %s has no --dry-run: add it, or list the command in this test as read-only", path)
		case flag != nil && reason != "":
			t.Errorf("quorate %s has --dry-run, but is exempted in this test because %s", path, reason)
		}
	}
	for path := range reasons {
		t.Errorf("there is no command %q", path)
	}
}
