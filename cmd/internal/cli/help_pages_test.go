package cli

import (
	"bytes"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// mustRunForStdout runs a command line that must succeed, and returns its standard output.
func mustRunForStdout(t *testing.T, line string) string {
	t.Helper()
	var stdout, stderr bytes.Buffer
	p := &process{in: strings.NewReader(""), out: &stdout, err: &stderr, env: func(string) string { return "" }, now: time.Now}
	assert.Equal(t, p.runCommandLine(t.Context(), strings.Fields(line)), ExitOK, "%s: %s", line, &stderr)
	return stdout.String()
}

func TestEveryHelpPageFits80Columns(t *testing.T) {
	root := newCommandTree()
	root.InitDefaultHelpCmd()
	for _, cmd := range allCommands(root) {
		page := mustRunForStdout(t, strings.TrimPrefix(cmd.CommandPath(), "quorate")+" --help")
		assert.Check(t, cmp.Contains(page, "Usage:\n  "+cmd.CommandPath()))
		for line := range strings.SplitSeq(page, "\n") {
			assert.Check(t, utf8.RuneCountInString(line) <= 80, "%s: %q", cmd.CommandPath(), line)
		}
	}
}

func TestRootHelp(t *testing.T) {
	page := mustRunForStdout(t, "--help")
	first, _, _ := strings.Cut(page, "\n")
	for _, term := range []string{"database", "Kubernetes clusters", "regions"} {
		assert.Check(t, cmp.Contains(first, term))
	}
	assert.Check(t, cmp.Regexp(`To\supgrade\sthe\sdatabase,\schange\sspec.image`, page))

	var listed, available []string
	for _, match := range regexp.MustCompile(`(?m)^  ([a-z][a-z-]+)  +[A-Z]`).FindAllStringSubmatch(page, -1) {
		listed = append(listed, match[1])
	}
	assert.DeepEqual(t, listed[:4], []string{"init", "plan", "apply", "status"})
	root := newCommandTree()
	root.InitDefaultHelpCmd()
	for _, cmd := range root.Commands() {
		if !cmd.Hidden {
			available = append(available, cmd.Name())
		}
	}
	slices.Sort(listed)
	assert.DeepEqual(t, listed, available) // every command is in exactly one group
}

func TestApplyHelpListsEveryOverrideFlag(t *testing.T) {
	basis := planner.Baseline{
		AllowRemoval: []string{"a"}, ForceManagers: []string{"a"}, Rebuilt: map[string]string{"a": ""},
		DiscardVolume: regions.ReplicaID{Cluster: "a"}, CleanUp: []string{"a"}, DropTombstones: []string{"a"},
	}
	for _, field := range reflect.ValueOf(&basis).Elem().Fields() {
		if field.Kind() == reflect.Bool {
			field.SetBool(true)
		}
	}
	apply, _, err := newCommandTree().Find([]string{"apply"})
	assert.NilError(t, err)
	var want []string
	for _, flag := range basis.OverrideFlags() {
		name := strings.Fields(flag)[0]
		assert.Equal(t, "--"+apply.Flag(name[2:]).Name, name)
		want = append(want, name)
	}
	_, list, _ := strings.Cut(apply.Long, "The override flags are")
	assert.DeepEqual(t, regexp.MustCompile(`--[a-z-]+`).FindAllString(list, -1), want)
}

func TestUnknownCommandsSuggestAlternatives(t *testing.T) {
	for guess, want := range map[string]string{
		"upgrade": "spec.image", "update": "quorate apply", "install": "quorate init", "deploy": "quorate apply",
		"delete": "quorate destroy", "uninstall": "quorate destroy", "diff": "quorate plan", "get": "quorate status",
		"get pods": "quorate status", "describe": "quorate status", "snapshot": "quorate backup", "promote": "quorate switchover",
		"get pods --watch": "quorate status", "resize": "spec.storage.size", "expand": "spec.storage.size",
		"failover": "quorate region evacuate", "drain": "quorate region evacuate", "evacuate eu": "quorate region evacuate",
		"decommission": "quorate scale", "restore": "quorate region restore", "rollout": "quorate apply",
		"rollout status": "did you mean `quorate status`", "aply": "did you mean `quorate apply`",
	} {
		text, code := runForStderr(t, guess)
		assert.Check(t, cmp.Equal(code, ExitInvalid), guess)
		assert.Check(t, cmp.Contains(lastLine(text), want), guess)
	}
	for guess, advice := range commandAlternatives() {
		for _, match := range regexp.MustCompile("`quorate ([^`]+)`").FindAllStringSubmatch(advice, -1) {
			cmd, _, err := newCommandTree().Find(strings.Fields(match[1]))
			assert.Check(t, err == nil && cmd.HasParent(), "%s points to %s", guess, match[0])
		}
	}
	text, _ := runForStderr(t, "dns upgrade")
	assert.Check(t, !strings.Contains(text, "spec.image"), "the advice applies only to top-level commands: %s", text)
}
