//go:build soak

package helperpod

import (
	"bufio"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// These tests check the etcd profile's flag rules against the real programs.

func TestEtcdHasExactlyTheProfilesFlags(t *testing.T) {
	t.Parallel()
	facts, _ := profiles.Of("etcd")
	checks, minors := facts.CommandLine.Checks, []string{}
	for _, bin := range etcdDirs(t) {
		minor := firstGroup(`etcd-(v\d+\.\d+)`, bin)
		minors = append(minors, minor)
		run := func(arg string) (string, bool) { // etcd parses its flags before it prints the version
			out, err := exec.CommandContext(t.Context(), bin+"/etcd", "--version", arg).CombinedOutput()
			return string(out), err == nil
		}
		help, _ := run("--help")
		documented := lists.Map(regexp.MustCompile(`(?m)^\s+--[a-z][-a-z0-9]+`).FindAllString(help, -1), strings.TrimSpace)
		assert.Assert(t, len(documented) > 80)
		for _, flag := range lists.Difference(lists.SortedUnique(append(documented, checks.Names()...)), []string{"--version"}) {
			output, isBoolean := run(flag)
			group, isListed := checks.GroupOf(flag)
			exists := !strings.Contains(output, "flag provided but not defined")
			assert.Check(t, exists == (isListed && group.ExistsIn(minor)), "%s %s", minor, flag)
			assert.Check(t, !exists || isBoolean == slices.Contains(checks.BooleanFlags, flag), "%s %s", minor, flag)
			isInteger := slices.Contains(checks.IntegerFlags, flag)
			if exists && (isInteger || slices.Contains(checks.DurationFlags, flag)) {
				_, takesInteger := run(flag + "=5")
				_, takesDuration := run(flag + "=5s")
				assert.Check(t, takesInteger == isInteger && takesDuration != isInteger, "%s %s", minor, flag)
			}
		}
	}
	assert.DeepEqual(t, minors, checks.Versions)
}

func etcdFlagCases() []string {
	cases := []string{
		"--heartbeat-interval=200", "--heartbeat-interval=201", "--heartbeat-interval=0", "--election-timeout=499", "--pre-vote true",
		"--election-timeout=50000", "--election-timeout=50001", "--pre-vote=yes", "--pre-vote=0", "--initial-cluster-state=New",
		"--auto-compaction-mode=revision", "--auto-compaction-mode=hourly", "--log-level=INFO", "--log-level=trace", "--logger=zap",
		"--logger=capnslog", "--log-format=console", "--log-format=text", "--tls-min-version=TLS1.3", "--tls-min-version=1.2",
		"--tls-max-version=TLS1.1", "--tls-min-version=TLS1.3 --tls-max-version=TLS1.2", "--feature-gates=InitialCorruptCheck",
		"--tls-min-version=TLS1.3 --cipher-suites=TLS_AES_128_GCM_SHA256", "--feature-gates=InitialCorruptCheck=True,",
		"--feature-gates=InitialCorruptCheck=true --experimental-initial-corrupt-check",
		"--feature-gates=CompactHashCheck=true --experimental-initial-corrupt-check",
		"--feature-gates=CompactHashCheck=true --experimental-compact-hash-check-enabled",
		"--pre-vote snapshot-count=1", "--log-level", "--log-level info", "--auto-compaction-mode=", "--v2-deprecation=not-yet",
		"--cipher-suites=AES128-SHA", "--auth-token=JWT", "--auth-token=simple", "--snapshot-count=-1", "--max-concurrent-streams=1k",
	}
	for _, value := range []string{"1d", "24", "1.5h", "1h30m", "1.5", "-1", "1H", ""} {
		cases = append(cases, "--auto-compaction-retention="+value)
	}
	facts, _ := profiles.Of("etcd")
	checks := facts.CommandLine.Checks
	for _, pair := range checks.AllConflicts()[len(checks.Conflicts):] {
		value := map[bool]string{true: "=5s", false: "=0"}[slices.Contains(checks.DurationFlags, pair[0])]
		cases = append(cases, pair[0]+value+" "+pair[1]+value)
	}
	return cases
}

func TestEtcdExitsExactlyIfTheFlagChecksPredictIt(t *testing.T) {
	t.Parallel()
	for _, bin := range etcdDirs(t) {
		for _, flags := range etcdFlagCases() {
			container := map[string]any{
				"name": "etcd", "image": "etcd:" + firstGroup(`etcd-(v[\d.]+)$`, bin), "command": []any{"sh", "-c", "etcd " + flags},
			}
			template := map[string]any{"spec": map[string]any{"containers": []any{container}}}
			sts := map[string]any{"spec": map[string]any{"template": template}}
			workload := manifest.NewWorkload(&regions.Topology{Spec: regions.Spec{Profile: "etcd"}}, regions.Cluster{}, sts, nil)
			predicted := slices.ContainsFunc(workload.Findings(), func(f manifest.Finding) bool {
				return f.Code == load.CodeInvalidArgument && !f.Advisory
			})
			assert.Check(t, etcdStarts(t, bin, flags) != predicted, "%s %s: predicted to exit: %t", container["image"], flags, predicted)
		}
	}
}

func etcdStarts(t *testing.T, bin, flags string) bool {
	t.Helper()
	m := newEtcdMember(t, bin, t.TempDir())
	defer func() { _ = os.RemoveAll(m.dataDir) }() // each has a preallocated log
	m.process = m.command(strings.Fields(flags)...)
	log, err := m.process.StderrPipe()
	assert.NilError(t, err)
	assert.NilError(t, m.process.Start())
	defer m.stop(syscall.SIGKILL)
	for lines := bufio.NewScanner(log); lines.Scan(); {
		if strings.Contains(lines.Text(), "now serving peer/client/metrics") {
			return true
		}
	}
	return false
}
