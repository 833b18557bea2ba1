//go:build soak

package containers

import (
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/cmd/internal/profiletest"
)

// The test runs beside an installed deployment, whose pods, data and plan do not change.
func TestProfileTestPassesOnEtcd(t *testing.T) {
	d := newEtcdDeployment(t, "beside")
	d.writeTopology(func(s *topologySettings) { s.Secure = true })
	d.mustApply()
	running, data := d.podAndContainerIDs(), d.readData("eu1")

	report := d.runProfileTest(0)
	assert.Equal(t, report.Count(profiletest.Skipped), 0)
	assert.DeepEqual(t, checksWith(report, profiletest.NotDeclared), []string{"replication-factor", "version-pinning"})

	d.expectExit(exitInvalidInput, "profile", "test", "--clean-up", d.settings.Name)
	assert.Equal(t, d.podAndContainerIDs(), running)
	assert.DeepEqual(t, d.readData("eu1"), data)
	d.expectEmptyPlan()
}

func TestProfileTestCleansUpAfterSignals(t *testing.T) {
	d := newEtcdDeployment(t, "signalled")
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		run := subprocess.Start(t, d.quorateCommand("profile", "test", "--auto-approve"))
		namespace := run.WaitForSubmatch(t, regexp.MustCompile(`--clean-up (quorate-test-[0-9a-f]+)`))
		run.WaitForSubmatch(t, regexp.MustCompile(`(pass|FAIL) install`))
		assert.NilError(t, run.Signal(signal))
		if code := run.Wait(); signal == syscall.SIGINT {
			assert.Equal(t, code, 14, run.Output())
		} else {
			d.expectExit(0, "profile", "test", "--clean-up", namespace)
		}
		d.expectNoScratchObjects("eu1", namespace)
	}
}

// The engine would repeat this command until its timeout.
func TestProfileTestReportsWrongRemoveCommand(t *testing.T) {
	w := newNATSProfileWorkspace(t, "nats-removal", "peer-remove,", "peer-delete,")
	report := w.runProfileTest(1, "--copy-secret", "nats-users")
	assert.DeepEqual(t, checksWith(report, profiletest.Fail), []string{"remove-member"})
	for _, check := range report.Checks {
		assert.Check(t, check.Verdict != profiletest.Fail || check.Command.Key == "members.postRemove", check)
	}
}

// One run finds a wrong command, a missing client and changed output.
func TestProfileTestReportsFaultyCommands(t *testing.T) {
	t.Parallel()
	w := newNATSProfileWorkspace(t, "nats-faulty",
		"argv: *meta-leader-status", "argv: [nats, server, list-members]",
		"argv: [nats, stream, ls,", "argv: [nats-cli, stream, ls,",
		"mustBeTrue: [current]", "mustBeTrue: [is_current]",
		"messages: {current:", "messages: {is_current:")
	report := w.runProfileTest(1, "--cluster", "ap1", "--copy-secret", "nats-users")
	failed := map[string]*profiletest.Execution{}
	for _, check := range report.Checks {
		failed[check.Check] = check.Command
	}
	// The installation runs the faulty commands too, so whether it is reported as failed depends on timing.
	faults := slices.DeleteFunc(checksWith(report, profiletest.Fail), func(name string) bool { return name == "install" })
	assert.DeepEqual(t, faults, []string{"health-check", "member-list", "quorum-read"})
	assert.Assert(t, failed["health-check"].ExitCode == 0 && strings.Contains(failed["health-check"].Stdout, `"current":true`))
	assert.Assert(t, failed["member-list"].ExitCode > 0 && strings.Contains(failed["member-list"].Stderr, "list-members"))
	assert.Assert(t, strings.Contains(failed["quorum-read"].Error, "executable file not found"))
}
