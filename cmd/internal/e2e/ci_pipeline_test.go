package e2e

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// A pull request shows the plan and its merge applies it, each with its own account. A refused plan fails the check.
func TestPipelineAppliesReviewedPlan(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "reviewed")
	d.mustApply()
	p := newWorkflowRunner(t, "github.yaml")
	p.env = append(p.env, "XDG_STATE_HOME="+filepath.Join(d.dir, "state"))
	assert.NilError(t, os.Symlink(testEnv.quorate, filepath.Join(p.githubDir, "quorate")))
	p.expressions["secrets.APPLY_KUBECONFIG"] = mustReadFile(t, d.sandbox.kubeconfig)
	p.expressions["secrets.PLAN_KUBECONFIG"] = mustReadFile(t, d.createPlanOnlyKubeconfig())
	p.commitFile("bank/bank.yaml", mustReadFile(t, d.topologyPath()))
	// the plan account cannot query backups
	d.writeTopology(func(s *topologySettings) { s.Image, s.Rollout = "v25.4.1", "requireBackup: 24h" })
	p.commitFile("bank/bank.yaml", mustReadFile(t, d.topologyPath()))
	code, output := p.runJob("plan")
	assert.Assert(t, code == 0 && strings.Contains(p.pullRequestComment(), "usw1/reviewed-1"), "exit %d\n%s%s", code, output,
		p.pullRequestComment())
	assert.Assert(t, strings.Contains(p.pullRequestComment(), "Rehearsal complete"), p.pullRequestComment())
	p.storeArtifactFile("newest", "plan", "bank.plan", "of another workflow")
	for _, unknown := range []string{"", "another"} {
		p.setMergedCommit(unknown)
		code, output = p.runJob("apply")
		_, err := os.Stat(filepath.Join(p.runnerTempDir, "bank/bank.plan"))
		assert.Assert(t, code != 0 && errors.Is(err, fs.ErrNotExist), "%q: a plan was accepted (%v)\n%s", unknown, err, output)
	}
	p.setMergedCommit("reviewed")
	code, output = p.runJob("apply")
	assert.Equal(t, code, 12, output)
	d.takeBackup()
	code, output = p.runJob("apply")
	assert.Equal(t, code, 0, output)
	d.expectSteadyState()
	d.expectEmptyPlan()

	p.commitFile("bank/bank.yaml", strings.Replace(mustReadFile(t, d.topologyPath()), ".db.example.com", ".elsewhere.example.com", 1))
	code, output = p.runJob("plan")
	assert.Equal(t, code, 12, output)
	assert.Assert(t, strings.Contains(p.pullRequestComment(), "zone-changed"))
}

// A pull request adds symlinks and directories with the names of the jobs' files, and an earlier job has left a comment. No job writes
// through a symlink, and only the plan is posted.
func TestPipelineIgnoresSymlinksInCheckout(t *testing.T) {
	t.Parallel()
	p := newWorkflowRunner(t, "github.yaml")
	p.expressions["secrets.PLAN_KUBECONFIG"], p.expressions["secrets.APPLY_KUBECONFIG"] = "a token", "a token"
	outside := filepath.Join(p.runnerTempDir, "outside")
	assert.NilError(t, os.WriteFile(outside, []byte("a token"), 0o600))
	p.commitFile("bank/bank.yaml", "")
	for _, name := range []string{"plan.txt", "said.txt", "comment.md", "bank.plan", "run.html", "bank/bank.plan", "bank/comment.md"} {
		assert.NilError(t, os.Symlink(outside, filepath.Join(p.checkoutDir, name)))
	}
	p.commitFile("whole.md/x", "")
	p.setMergedCommit("reviewed")
	subprocess.WriteShellScript(t, filepath.Join(p.githubDir, "quorate"),
		`for word; do case "$before" in -o|--report) echo made > "$word" ;; esac; before=$word; done; echo the plan`)
	for _, job := range []string{"plan", "apply", "plan"} {
		code, output := p.runJob(job)
		assert.Equal(t, code, 0, output)
		assert.Equal(t, mustReadFile(t, outside), "a token", job)
		assert.Assert(t, strings.Contains(p.pullRequestComment(), "    the plan") && !strings.Contains(p.pullRequestComment(), "token"),
			p.pullRequestComment())
	}
	assert.Equal(t, mustReadFile(t, filepath.Join(p.githubDir, "runs/reviewed/run/run.html")), "made\n")

	assert.NilError(t, os.Remove(filepath.Join(p.githubDir, "comment")))
	p.expressions["secrets.PLAN_KUBECONFIG"] = "a token"
	subprocess.WriteShellScript(t, filepath.Join(p.githubDir, "mkdir"), "exit 1") // the job fails before there is a plan
	code, output := p.runJob("plan")
	assert.Assert(t, code != 0 && p.pullRequestComment() == "", "exit %d: %s\n%s", code, output, p.pullRequestComment())
}

// If the deployment is unchanged, the check passes without a plan or a comment.
func TestPipelineSkipsUnrelatedChanges(t *testing.T) {
	t.Parallel()
	p := newWorkflowRunner(t, "github.yaml")
	p.expressions["secrets.PLAN_KUBECONFIG"] = ""
	subprocess.WriteShellScript(t, filepath.Join(p.githubDir, "quorate"), "exit 17")
	p.commitFile("bank/bank.yaml", "")
	for _, test := range []struct {
		file string
		code int
	}{{"README.md", 0}, {"bank/base/service.yaml", 17}} {
		p.commitFile(test.file, "changed")
		code, output := p.runJob("plan")
		assert.Equal(t, code, test.code, output)
		assert.Equal(t, p.pullRequestComment() != "", code != 0, p.pullRequestComment())
	}
}

// An approval covers one version of the topology. The rollout outlasts GitHub's default timeout, and replaces the step's shell, which is
// the only process that a cancellation signals.
func TestPipelinesPassApprovalsAndSignals(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"github.yaml", "github-gitops.yaml"} {
		p := newWorkflowRunner(t, file)
		p.expressions["secrets.PLAN_KUBECONFIG"], p.expressions["secrets.APPLY_KUBECONFIG"] = "", ""
		subprocess.WriteShellScript(t, filepath.Join(p.githubDir, "quorate"), `echo "$PPID $*" > "$GITHUB/$1"
[ "$1" != render ] || cp -r rendered "$5"; : > "$RUNNER_TEMP/bank/bank.plan"`)
		run := func(job string) (parentAndArgs string) {
			code, output := p.runJob(job)
			assert.Equal(t, code, 0, output)
			return mustReadFile(t, filepath.Join(p.githubDir, job))
		}
		p.setMergedCommit("reviewed")
		p.commitFile("rendered/overlay", "")
		p.commitFile("bank/bank.yaml", "smaller")
		p.approveRemoval("use1", "euw1")
		const flags = " --allow-removal=use1 --allow-removal=euw1\n"
		assert.Check(t, strings.HasSuffix(run("plan"), flags), file)
		p.commitFile("README.md", "merged before the job starts")
		assert.Check(t, strings.HasSuffix(run("apply"), flags), file)

		p.commitFile("bank/bank.yaml", "even smaller")
		code, output := p.runJob("plan")
		assert.Check(t, code == 1, output)
		apply := run("apply")
		assert.Check(t, !strings.Contains(apply, "--allow-removal"), apply)
		assert.Check(t, strings.HasPrefix(apply, strconv.Itoa(os.Getpid())+" "), "%s: quorate is a child of the shell", file)
		assert.Check(t, p.jobs["apply"].TimeoutMinutes > 360, file)
	}
}

// A plan is truncated to the size limit of a comment, and is rendered as a code block whatever it contains.
func TestPipelineTruncatesLongPlanComment(t *testing.T) {
	t.Parallel()
	p := newWorkflowRunner(t, "github.yaml")
	p.expressions["secrets.PLAN_KUBECONFIG"] = ""
	p.commitFile("README.md", "")
	p.commitFile("bank/bank.yaml", "")
	quorate := filepath.Join(p.githubDir, "quorate")
	subprocess.WriteShellScript(t, quorate, "printf '```\\n\\n# a\\r# b\\n'; head -c 70000 /dev/zero | tr '\\0' x; : > "+
		"\"$RUNNER_TEMP/bank/bank.plan\"")
	code, output := p.runJob("plan")
	assert.Equal(t, code, 0, output)
	comment := p.pullRequestComment()
	assert.Assert(t, len(comment) < 1<<16 && !strings.Contains(comment, "\r"), "%d bytes", len(comment))
	lines := strings.Split(strings.TrimSpace(comment), "\n")
	for _, line := range lines[2 : len(lines)-2] { // between the heading and the truncation notice
		assert.Assert(t, strings.HasPrefix(line, "    "), "%.80q", line)
	}
	assert.Assert(t, strings.Count(mustReadFile(t, filepath.Join(p.githubDir, "summary")), "x") >= 70000)
	subprocess.WriteShellScript(t, quorate, "echo no such topology >&2; exit 10")
	code, output = p.runJob("plan")
	assert.Equal(t, code, 10, output)
	assert.Assert(t, strings.Contains(p.pullRequestComment(), "no such topology"))
}

// createPlanOnlyKubeconfig returns the kubeconfig of an account that can plan but cannot write.
func (d *testDeployment) createPlanOnlyKubeconfig() (kubeconfig string) {
	d.t.Helper()
	d.grantRBACMode("plan", "bank-planner")
	planner, _ := d.sandbox.impersonateUser(d.t, "bank-planner")
	for _, cluster := range clusterNames {
		d.sandbox.kubectl(d.t, mustReadFile(d.t, "../../../docs/examples/pipelines/only-dry-runs.yaml"), "--context", cluster, "apply",
			"-f", "-")
		patch := []string{
			"--kubeconfig", planner.kubeconfig, "--context", cluster, "-n", d.settings.Name, "annotate", "--overwrite", "statefulset",
			d.settings.Name, "tried=yes",
		}
		// the API server loads admission policies asynchronously
		for deadline := time.Now().Add(waitTimeout); ; time.Sleep(100 * time.Millisecond) {
			r := subprocess.Run(d.t, exec.CommandContext(d.t.Context(), kubectlPath(d.t), patch...))
			if r.Code != 0 && strings.Contains(r.Stderr, "only dry runs are allowed") {
				break
			}
			assert.Assert(d.t, time.Now().Before(deadline), "%s: the planner has write access: %s%s", cluster, r.Stdout, r.Stderr)
		}
		canI := subprocess.Run(d.t, exec.CommandContext(d.t.Context(), kubectlPath(d.t), "--kubeconfig", planner.kubeconfig, "--context",
			cluster, "auth", "can-i", "--list", "-n", d.settings.Name))
		assert.Equal(d.t, canI.Code, 0, "%s: the planner cannot review its permissions: %s", cluster, canI.Stderr)
	}
	return planner.kubeconfig
}

func mustReadFile(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	assert.NilError(t, err)
	return string(text)
}
