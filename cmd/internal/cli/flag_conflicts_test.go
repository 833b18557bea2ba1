package cli

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/regions"
)

// mustParseCommandLine returns the command that a command line selects, with its flags parsed.
func mustParseCommandLine(t *testing.T, line string) *cobra.Command {
	t.Helper()
	cmd, args, err := newCommandTree().Find(strings.Fields(line))
	assert.NilError(t, err, line)
	assert.NilError(t, cmd.ParseFlags(args), line)
	return cmd
}

func TestExclusiveFlags(t *testing.T) {
	for _, line := range []string{
		"apply --new-volumes-only --restart-to-expand", "plan --new-volumes-only --restart-to-expand", "replace --all --keep-pvc-names",
	} {
		assert.Check(t, mustParseCommandLine(t, line).ValidateFlagGroups() != nil, line)
	}
}

func TestSavedPlanNamesItsFlags(t *testing.T) {
	chdirToFixture(t)
	assert.NilError(t, os.WriteFile("kubeconfig", []byte(unreachableKubeconfig), 0o600))
	text, code := runForStderr(t, "plan --offline --keep-pvc-names -o bank.plan")
	assert.Equal(t, code, ExitOK, text)
	assert.Check(t, cmp.Contains(text, "quorate apply bank.plan --keep-pvc-names"))
	text, code = runForStderr(t, "apply --kubeconfig kubeconfig bank.plan")
	assert.Equal(t, code, ExitInvalid, text)
	assert.Check(t, cmp.Contains(text, "saved with --keep-pvc-names"))
	text, code = runForStderr(t, "apply --kubeconfig kubeconfig --dry-run bank.plan --keep-pvc-names")
	assert.Check(t, cmp.Equal(code, ExitUnreachable), text)
}

func TestDrillFilesKeepTheirFieldNames(t *testing.T) {
	flags := mustParseCommandLine(t, "drill run --duration 20s --observe 5s --probe tcp://127.0.0.1:1").LocalNonPersistentFlags()
	name, err := parseDrillFile([]byte("{drill: zone-loss, lasts: 1h, watch: 1h, recover: 30s, at-most: 3, writes-lost: 2}"), flags)
	assert.NilError(t, err)
	assert.Equal(t, name, "zone-loss")
	for flag, want := range map[string]string{
		"duration": "20s", "observe": "5s", "max-recovery-time": "30s", "max-replicas": "3", "max-lost-writes": "2",
		"probe": "[tcp://127.0.0.1:1]",
	} {
		assert.Check(t, cmp.Equal(flags.Lookup(flag).Value.String(), want), flag)
	}
	_, err = parseDrillFile([]byte("{drill: zone-loss, max-lost-writes: 1, writes-lost: 2}"), flags)
	assert.ErrorContains(t, err, `"writes-lost"`)
}

// A new flag of `drill run` needs a field in regions.DrillSchedule, or an entry here.
func TestScheduledDrillsHaveTheFlagsAsFields(t *testing.T) {
	fields := []string{"assume-safe", "auto-approve", "dry-run", "notify-command", "report", "run-backup-command"}
	for field := range reflect.TypeFor[regions.DrillSchedule]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		if !slices.Contains([]string{"drill", "name", "cron", "deadline", "uploader"}, name) {
			assert.Check(t, !slices.Contains(fields, name) && !strings.HasPrefix(name, "skip-"), name)
			fields = append(fields, name)
		}
	}
	var flags []string
	mustParseCommandLine(t, "drill run").LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && f.Deprecated == "" && !strings.HasPrefix(f.Name, "skip-") {
			flags = append(flags, f.Name)
		}
	})
	assert.DeepEqual(t, slices.Sorted(slices.Values(fields)), flags)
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
