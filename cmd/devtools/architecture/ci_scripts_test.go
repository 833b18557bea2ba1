package architecture

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"
)

// recordingMake logs its target, and counts it as one test. The targets in FAIL fail, and those in HANG never finish.
const recordingMake = `#!/usr/bin/env bash
[[ $1 != --no-print-directory ]] || shift
echo "$1" >> bin/targets
[[ " $HANG " != *" $1 "* ]] || exec sleep 600
[[ " $FAIL " != *" $1 "* ]] || exit 1
echo "$1 1 tests, 0 failed, 0 skipped, 0 errors, 0s" >> bin/test-results
`

// ciCheckout is a git repository with the CI scripts and tables, in which nothing is installed, built or tested.
type ciCheckout struct {
	t   *testing.T
	dir string
}

func newCICheckout(t *testing.T) ciCheckout {
	t.Helper()
	c := ciCheckout{t, t.TempDir()}
	for _, name := range []string{"run", "select", "stages", "stages.txt", "release-check", "lib.sh"} {
		script, err := os.ReadFile(filepath.Join(repoRoot, ".ci", name))
		assert.NilError(t, err)
		c.write(".ci/"+name, string(script))
	}
	for _, name := range []string{".ci/packages", ".ci/lint-python", ".ci/golangci-lint", ".ci/postgres-image", "bin/go"} {
		c.write(name, "#!/bin/sh\n")
	}
	c.write("bin/make", recordingMake)
	c.write(".gitignore", "bin\n")
	c.mustRun("git init --quiet && git add . && git commit --quiet --message first")
	return c
}

func (c ciCheckout) write(name, text string) {
	c.t.Helper()
	assert.NilError(c.t, os.MkdirAll(filepath.Dir(filepath.Join(c.dir, name)), 0o700))
	assert.NilError(c.t, os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o700))
}

// run returns the output and exit code of a shell command, and the make targets that it ran.
func (c ciCheckout) run(command string) (output string, code int, targets []string) {
	c.t.Helper()
	c.write("bin/targets", "")
	c.write("bin/test-results", "")
	cmd := exec.CommandContext(c.t.Context(), "bash", "-c", command)
	cmd.Dir, cmd.Stderr = c.dir, c.t.Output()
	cmd.Env = []string{
		"PATH=" + filepath.Join(c.dir, "bin") + ":" + os.Getenv("PATH"), "HOME=" + c.dir, "EMAIL=ci@example.com", "GIT_AUTHOR_NAME=ci",
		"GIT_COMMITTER_NAME=ci",
	}
	out, _ := cmd.Output()
	log, err := os.ReadFile(filepath.Join(c.dir, "bin/targets"))
	assert.NilError(c.t, err)
	return string(out), cmd.ProcessState.ExitCode(), strings.Fields(string(log))
}

func (c ciCheckout) mustRun(command string) string {
	c.t.Helper()
	output, code, _ := c.run(command)
	assert.Equal(c.t, code, 0, command)
	return output
}

// selectedStages returns the stages that .ci/select chooses, in order.
func (c ciCheckout) selectedStages(env string) (names []string) {
	c.t.Helper()
	for line := range strings.Lines(c.mustRun(env + " .ci/select")) {
		if fields := strings.Fields(line); fields[2] != "-" {
			names = append(names, fields[0])
		}
	}
	return names
}

// readStageTable returns the fields of the rows of .ci/stages.txt whose names start with the prefix.
func readStageTable(t *testing.T, prefix string) (rows [][]string) {
	t.Helper()
	table, err := os.ReadFile(filepath.Join(repoRoot, ".ci/stages.txt"))
	assert.NilError(t, err)
	for line := range strings.Lines(string(table)) {
		if fields := strings.Fields(line); len(fields) > 0 && line[0] != '#' && strings.HasPrefix(line, prefix) {
			rows = append(rows, fields)
		}
	}
	return rows
}

// pathsColumn is only present in the rows that .ci/run considers.
const pathsColumn = 4

// alternatives expands the choices in a regular expression, such as a(b|c)|d to ab, ac and d.
func alternatives(pattern string) []string {
	at := regexp.MustCompile(`\(([^()]*\|[^()]*)\)`).FindStringSubmatchIndex(pattern)
	if at == nil {
		return strings.Split(pattern, "|")
	}
	var all []string
	for choice := range strings.SplitSeq(pattern[at[2]:at[3]], "|") {
		all = append(all, alternatives(pattern[:at[0]]+choice+pattern[at[1]:])...)
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

// After a file has moved, its pattern would silently stop selecting the stage.
func TestEveryPathPatternMatchesAFile(t *testing.T) {
	t.Parallel()
	assert.DeepEqual(t, alternatives(`a(b|c(d|e))|f(g)?`), []string{"ab", "acd", "ace", "f(g)?"})
	var files []string
	assert.NilError(t, fs.WalkDir(repoFS{}, ".", func(name string, entry fs.DirEntry, err error) error {
		if entry.IsDir() && (name == ".git" || name == "bin") {
			return fs.SkipDir
		}
		files = append(files, name)
		return err
	}))
	for _, row := range readStageTable(t, "") {
		for _, paths := range row[min(pathsColumn, len(row)):] {
			for _, pattern := range alternatives(paths) {
				assert.Check(t, slices.ContainsFunc(files, regexp.MustCompile(pattern).MatchString), "%s: %s matches no file", row[0],
					pattern)
			}
		}
	}
}

func TestChangedPathsSelectStages(t *testing.T) {
	t.Parallel()
	c := newCICheckout(t)
	c.write("internal/profiles/postgres/base/restore.py", "")
	c.write("planner/rollout/lock.go", "")
	selected := c.selectedStages("CI_BASE=HEAD CI_ROTATION=0")
	for _, want := range []string{"soak/postgres-restore", "soak/postgres-faults", "gate/lock", "gate/wide", "gate/race"} {
		assert.Check(t, cmp.Contains(selected, want))
	}
	assert.Check(t, !slices.Contains(selected, "gate/browser") && !slices.Contains(selected, "soak/postgres-config"), selected)
	assert.Check(t, cmp.Equal(selected[0], "soak/postgres-restore"), "the tests of a profile come first")

	c.mustRun("git update-ref refs/remotes/origin/main HEAD && git add . && git commit --quiet --message second")
	assert.DeepEqual(t, c.selectedStages("CI_ROTATION=0"), selected)
	c.mustRun("git update-ref refs/remotes/origin/main HEAD")
	assert.Check(t, cmp.Contains(c.selectedStages(""), "gate/lock"), "a fresh clone counts its recent commits")
	_, code, _ := c.run("CI_BASE=unknown .ci/select")
	assert.Equal(t, code, 2)
}

func TestRotationReachesEveryStage(t *testing.T) {
	t.Parallel()
	c, want, reached := newCICheckout(t), map[string]bool{}, map[string]bool{}
	for _, row := range readStageTable(t, "gate") {
		if !strings.HasPrefix(row[0], "gate/core-") {
			want[row[0]] = true
		}
	}
	for turn := range len(want) {
		selected := c.selectedStages("CI_BASE=HEAD CI_ROTATION=" + strconv.Itoa(turn))
		assert.Assert(t, cmp.Len(selected, 1))
		reached[selected[0]] = true
	}
	assert.DeepEqual(t, reached, want)
}

func TestRunDefersStagesWithoutCountingThem(t *testing.T) {
	t.Parallel()
	c := newCICheckout(t)
	c.write("planner/rollout/lock.go", "")
	core := []string{"test", "test-safety", "generate-check", "lint", "test-adapter", "gate/core-stories", "gate/core-containers"}
	for env, tt := range map[string]struct {
		runsLock, runsWide bool
		code               int
	}{
		"CI_BUDGET=100000": {true, true, 0}, "CI_BUDGET=800": {true, false, 0}, "CI_BUDGET=0": {false, false, 0},
		"FAIL=lint": {false, false, 1}, "FAIL=gate/lock": {true, true, 1},
	} {
		output, code, targets := c.run(env + " CI_BASE=HEAD CI_ROTATION=0 .ci/run")
		assert.Check(t, cmp.Equal(code, tt.code), env)
		for _, target := range core {
			assert.Check(t, cmp.Contains(targets, target), env)
		}
		assert.Check(t, slices.Contains(targets, "gate/lock") == tt.runsLock && slices.Contains(targets, "gate/wide") == tt.runsWide, env)
		assert.Check(t, strings.HasSuffix(output, fmt.Sprintf("\n%d passed, %d failed, 0 skipped\n", len(targets)-tt.code, tt.code)), env)
		for _, row := range readStageTable(t, "") {
			ran, isDeferred := slices.Contains(targets, row[0]), strings.Contains(output, "deferred: "+row[0]+" ")
			assert.Check(t, ran != isDeferred || len(row) <= pathsColumn, "%s: %s", env, row[0])
		}
	}
}

func TestFullRunHasEveryTargetOfThePullRequestWorkflow(t *testing.T) {
	t.Parallel()
	workflow, err := os.ReadFile(filepath.Join(repoRoot, ".github/workflows/pull-request.yaml"))
	assert.NilError(t, err)
	want := map[string]bool{"test": true}
	for _, job := range regexp.MustCompile(`targets: ([a-z -]+)}`).FindAllStringSubmatch(string(workflow), -1) {
		for target := range strings.FieldsSeq(strings.Replace(job[1], "test-python test-unit", "test", 1)) {
			want[target] = true
		}
	}
	_, code, targets := newCICheckout(t).run("CI_BUDGET=0 .ci/run --full")
	assert.Equal(t, code, 0)
	assert.DeepEqual(t, slices.Sorted(slices.Values(targets)), slices.Sorted(maps.Keys(want)))
}

func TestReleaseShardsExist(t *testing.T) {
	t.Parallel()
	makefile, err := os.ReadFile(filepath.Join(repoRoot, "Makefile"))
	assert.NilError(t, err)
	named := strings.Fields(strings.ReplaceAll(regexp.MustCompile(`RELEASE_SHARDS \?=((?:.*\\\n)*.*)`).FindStringSubmatch(string(makefile))[1],
		`\`, ""))
	shards := readStageTable(t, "soak")
	for _, name := range named {
		assert.Check(t, slices.ContainsFunc(shards, func(row []string) bool { return row[0] == "soak/"+name }), name)
	}
}

func TestEveryEndToEndTestHasAStageAndAShard(t *testing.T) {
	t.Parallel()
	declaration := regexp.MustCompile(`(?m)^func Test(\w+)\(t \*testing\.T\)`)
	for kind, dir := range map[string]string{"stories": "cmd/internal/e2e", "containers": "cmd/internal/e2e/containers"} {
		files, err := filepath.Glob(filepath.Join(repoRoot, dir, "*_test.go"))
		assert.NilError(t, err)
		unassigned := map[string][]string{}
		for _, file := range files {
			source, err := os.ReadFile(file)
			assert.NilError(t, err)
			for _, test := range declaration.FindAllStringSubmatch(string(source), -1) {
				unassigned["soak"] = append(unassigned["soak"], test[1])
				if !strings.HasPrefix(string(source), "//go:build soak") {
					unassigned["gate"] = append(unassigned["gate"], test[1])
				}
			}
		}
		assert.Equal(t, len(unassigned), 2)
		for table, tests := range unassigned {
			for _, row := range readStageTable(t, table) {
				if row[1] != kind {
					continue
				}
				patterns := []string{row[2]}
				if strings.HasPrefix(row[0], "gate/core-") { // a renamed test must not leave the core unnoticed
					patterns = strings.Split(row[2], "|")
				}
				for _, pattern := range patterns {
					before := len(tests)
					tests = slices.DeleteFunc(tests, regexp.MustCompile("^("+pattern+")").MatchString)
					assert.Check(t, len(tests) < before, "%s of row %s selects no test", pattern, row[0])
				}
			}
			assert.Check(t, cmp.Len(tests, 0), "tests without a %s stage", table)
		}
	}
}

func TestReleaseCheckResumes(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("timeout"); err != nil {
		t.Skip("the release check needs timeout from GNU coreutils")
	}
	c := newCICheckout(t)
	expect := func(env string, wantCode int, wantShards ...string) {
		t.Helper()
		_, code, targets := c.run(env + " .ci/release-check guides restore lock")
		assert.Equal(t, code, wantCode, env)
		assert.Equal(t, strings.ReplaceAll(strings.Join(targets, " "), "soak/", ""), strings.Join(wantShards, " "), env)
	}
	expect("FAIL='soak/guides soak/lock'", 1, "guides", "restore", "lock")
	_, code, targets := c.run("HANG=soak/guides RELEASE_CHECK_SECONDS=1 .ci/release-check guides restore lock")
	assert.Check(t, code == 1 && !slices.Contains(targets, "soak/lock"), "exit code %d after %v", code, targets)
	expect("", 0, "guides", "lock")
	expect("", 0)
	c.write("changed", "")
	expect("", 2)
	c.mustRun("git add . && git commit --quiet --message second")
	expect("", 0, "guides", "restore", "lock")
}
