//go:build soak

package containers

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/cmd/internal/podlogs"
	"quorate.dev/quorate/cmd/internal/profiletest"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// crashMessage is what etcd logs about the flag that addCrashingFlag adds.
const crashMessage = "flag provided but not defined"

func (d *etcdDeployment) addCrashingFlag() {
	d.writeTopology(func(s *topologySettings) {
		s.Timeout, s.Patch = "40s", "{op: add, path: /spec/template/spec/containers/0/command/-, value: --no-such-flag}"
	})
}

// runInTerminal returns both streams as Stdout.
func (d *workspace) runInTerminal(args ...string) subprocess.Result {
	inner := d.quorateCommand(args...)
	cmd := exec.CommandContext(d.t.Context(), "script", "--quiet", "--return", "--command",
		"stty cols 200 rows 50; "+strings.Join(lists.Map(inner.Args, planner.ShellQuote), " "), os.DevNull)
	cmd.Env, cmd.Dir = append(inner.Environ(), "TERM=xterm"), inner.Dir
	return subprocess.Run(d.t, cmd)
}

func TestDiagnosticsOfCrashingReplica(t *testing.T) {
	d := newEtcdDeployment(t, "noisy")
	d.writeTopology(func(s *topologySettings) { s.Secure = true })
	d.mustApply()
	as := func(kubeconfig string, args ...string) *exec.Cmd {
		cmd := d.quorateCommand(args...)
		cmd.Args[slices.Index(cmd.Args, "--kubeconfig")+1] = kubeconfig
		return cmd
	}
	reader, operator := d.kubeconfigWithRole("logs", "read-only"), d.kubeconfigWithRole("apply")
	follower := subprocess.Start(t, as(reader, "logs", "--follow", "--tail", "1"))
	follower.WaitForOutput(t, "", "[eu1/noisy-0] ")
	assert.Equal(t, subprocess.Run(t, as(operator, "logs", "--follow")).Code, 1)
	assert.Equal(t, failureOf(subprocess.Run(t, as(operator, "switchover", "us-east", "--auto-approve"))), "")
	dnsLogs := d.expectExit(0, subprocess.RunbookArgs(t, "stale-dns", "logs --dns", "$", "us-east")...)
	assert.Check(t, is.Contains(dnsLogs.Stdout, "[us1/"+regions.DNSServerName("noisy")))

	d.addCrashingFlag()
	piped := subprocess.Run(t, as(operator, "apply", "--auto-approve"))
	report := filepath.Join(t.TempDir(), "report.json")
	shown := d.runInTerminal("apply", "--auto-approve", "--report", report)
	stored, err := os.ReadFile(report)
	assert.NilError(t, err)
	for _, text := range []string{piped.Stderr, shown.Stdout, string(stored)} {
		assert.Check(t, is.Regexp(`eu1/noisy-0, container etcd: .*restart count [1-9].*exit code [1-9]`, text))
	}
	assert.Check(t, piped.Code == 1 && shown.Code == 1)
	assert.Check(t, is.Contains(shown.Stdout, crashMessage))
	assert.Check(t, !strings.Contains(fmt.Sprint(piped, string(stored), d.journalEntries()), crashMessage))
	follower.WaitForOutput(t, "", crashMessage)

	d.writeTopology(func(s *topologySettings) { s.Timeout, s.Patch = "", "" })
	d.mustApply()
	d.stopClusters("ap1")
	var lines []podlogs.Line
	for text := range strings.Lines(d.expectExit(17, "logs", "--tail", "3", "--output", "json").Stdout) {
		lines = append(lines, podlogs.Line{})
		assert.NilError(t, json.Unmarshal([]byte(text), &lines[len(lines)-1]))
	}
	assert.Check(t, len(lines) == 6 && slices.IsSortedFunc(lines, func(a, b podlogs.Line) int { return a.Time.Compare(b.Time) }), lines)
	archive := filepath.Join(t.TempDir(), "bundle.tar.gz")
	assert.Equal(t, subprocess.Run(t, as(reader, "support-bundle", archive, "--logs")).Code, 17)
	assert.Check(t, is.Contains(subprocess.Run(t, exec.CommandContext(t.Context(), "tar", "tzf", archive)).Stdout,
		"us1/logs/noisy-0_etcd.log"))
	for _, c := range d.settings.Clusters[:2] {
		d.expectExit(0, "switchover", c.Region, "--auto-approve")
		assert.Equal(t, d.leaderCluster(), c.Name)
	}
	d.startClusters("ap1")
	follower.WaitForSubmatch(t, regexp.MustCompile(`\[ap1/noisy-0\].*(restarting local member)`))
	assert.NilError(t, follower.Signal(syscall.SIGINT))
	assert.Equal(t, follower.Wait(), 0)
}

func TestDiagnosticsOfKeptProfileTest(t *testing.T) {
	d := newEtcdDeployment(t, "kept")
	d.addCrashingFlag()
	var report profiletest.Report
	r := d.expectExit(1, "profile", "test", "--auto-approve", "--keep", "--timeout", "40s", "--output", "json")
	assert.NilError(t, json.Unmarshal([]byte(r.Stdout), &report))
	pods := lists.FlatMap(report.Checks, func(c profiletest.Result) []podlogs.Failure { return c.Pods })
	assert.Assert(t, !report.CleanedUp && len(pods) > 0, r.Stdout)
	assert.Check(t, pods[0].Container == "etcd" && pods[0].Restarts > 0 && pods[0].ExitCode != nil && pods[0].Event != "", pods)
	assert.Check(t, !strings.Contains(r.Stdout+r.Stderr, crashMessage))
	assert.Check(t, is.Contains(d.mustKubectl(report.Cluster, "-n", report.Namespace, "logs", filepath.Base(pods[0].Pod)), crashMessage))
	d.expectExit(0, "profile", "test", "--clean-up", report.Namespace)
	d.expectNoScratchObjects(report.Cluster, report.Namespace)
}
