package cli

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"
)

// mustParseCommandLine returns the command that a command line selects, with its flags parsed.
func mustParseCommandLine(t *testing.T, line string) *cobra.Command {
	t.Helper()
	cmd, args, err := newCommandTree().Find(strings.Fields(line))
	assert.NilError(t, err, line)
	assert.NilError(t, cmd.ParseFlags(args), line)
	return cmd
}

func TestPreviousFlagNamesAreHiddenAliases(t *testing.T) {
	values := map[string]string{"bool": "true", "duration": "17s", "int": "7", "string": "a", "stringArray": "a"}
	for previous, current := range renamedFlags() {
		commands := 0
		for _, cmd := range allCommands(newCommandTree()) {
			flag := cmd.Flags().Lookup(current)
			if flag == nil {
				continue
			}
			commands++
			path, value := strings.TrimPrefix(cmd.CommandPath(), "quorate "), "="+values[flag.Value.Type()]
			got, want := mustParseCommandLine(t, path+" --"+previous+value).Flags(), mustParseCommandLine(t,
				path+" --"+current+value).Flags()
			assert.Check(t, got.Changed(current), "%s --%s", path, previous)
			assert.Check(t, cmp.Equal(got.Lookup(current).Value.String(), want.Lookup(current).Value.String()))
			shown := regexp.MustCompile(`--` + previous + `([^a-z-]|$)`)
			assert.Check(t, !shown.MatchString(helpText(cmd)), "the help of %s shows --%s", path, previous)
		}
		assert.Check(t, commands > 0, "no command has --%s", current)
	}
}

func TestAliasesMixWithCurrentNames(t *testing.T) {
	excluded, err := mustParseCommandLine(t, "apply --without a --exclude-region b --without c").Flags().GetStringArray("exclude-region")
	assert.NilError(t, err)
	assert.DeepEqual(t, excluded, []string{"a", "b", "c"})

	for _, line := range []string{
		"apply --new-disks --restart-to-grow", "apply --new-disks --restart-to-expand", "plan --new-volumes-only --restart-to-grow",
		"replace --all --leave-claims",
	} {
		assert.Check(t, mustParseCommandLine(t, line).ValidateFlagGroups() != nil, line)
	}
	assert.Equal(t, mustParseCommandLine(t, "status --watch").Flag("watch").Name, "watch")
}

func TestSavedPlansAcceptBothFlagNames(t *testing.T) {
	chdirToFixture(t)
	assert.NilError(t, os.WriteFile("kubeconfig", []byte(unreachableKubeconfig), 0o600))
	text, code := runForStderr(t, "plan --offline --leave-claims -o bank.plan")
	assert.Equal(t, code, ExitOK, text)
	assert.Check(t, cmp.Contains(text, "quorate apply bank.plan --keep-pvc-names"))
	text, code = runForStderr(t, "apply --kubeconfig kubeconfig bank.plan")
	assert.Equal(t, code, ExitInvalid, text)
	assert.Check(t, cmp.Contains(text, "saved with --keep-pvc-names"))
	for _, flag := range []string{"--leave-claims", "--keep-pvc-names"} {
		text, code = runForStderr(t, "apply --kubeconfig kubeconfig --dry-run bank.plan "+flag)
		assert.Check(t, cmp.Equal(code, ExitUnreachable), text)
	}
}

func TestDrillFilesKeepTheirFieldNames(t *testing.T) {
	flags := mustParseCommandLine(t, "drill schedule --duration 20s --watch 5s --probe tcp://127.0.0.1:1").LocalNonPersistentFlags()
	name, err := parseDrillFile([]byte("{drill: zone-loss, lasts: 1h, watch: 1h, recover: 30s, at-most: 3, writes-lost: 2}"), flags)
	assert.NilError(t, err)
	assert.DeepEqual(t, drillFileFromFlags(flags, name), map[string]any{
		"drill": "zone-loss", "lasts": "20s", "watch": "5s", "recover": "30s", "at-most": "3", "writes-lost": "2",
		"ask": []string{"tcp://127.0.0.1:1"},
	})
	_, err = parseDrillFile([]byte("{drill: zone-loss, duration: 1h}"), flags)
	assert.ErrorContains(t, err, `equivalent of --duration is the field "lasts"`)
}

func TestOutputFlagShorthand(t *testing.T) {
	paths := map[string]string{"quorate plan": "out", "quorate render": "out", "quorate adopt": "output-dir"}
	for _, cmd := range allCommands(newCommandTree()) {
		line := strings.TrimPrefix(cmd.CommandPath(), "quorate")
		flags := mustParseCommandLine(t, line+" -o json").Flags()
		if name, isPath := paths[cmd.CommandPath()]; isPath {
			assert.Check(t, flags.Changed(name) && !flags.Changed("output"), line)
			flags = mustParseCommandLine(t, line+" --output json").Flags()
		}
		assert.Check(t, cmp.Equal(flags.Lookup("output").Value.String(), "json"), line)
	}
	assert.Equal(t, mustRunForStdout(t, "version -o json"), mustRunForStdout(t, "version --output json"))
}
