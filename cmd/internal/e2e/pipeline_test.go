package e2e

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// A pull request shows the plan and its merge applies it, each with its own account. A refused plan fails the check.
func TestPipeline(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "reviewed")
	b.apply()
	p := newPipeline(t, "github.yaml")
	p.env = append(p.env, "XDG_STATE_HOME="+filepath.Join(b.dir, "state"))
	assert.NilError(t, os.Symlink(shared.quorate, filepath.Join(p.github, "quorate")))
	p.expressions["secrets.APPLY_KUBECONFIG"] = contentOf(t, b.sandbox.kubeconfig)
	p.expressions["secrets.PLAN_KUBECONFIG"] = contentOf(t, b.planner())
	p.commits("bank/bank.yaml", contentOf(t, b.file()))
	b.write(func(s *settings) { s.Image, s.Rollout = "v25.4.1", "requireBackup: 24h" }) // the plan account cannot query backups
	p.commits("bank/bank.yaml", contentOf(t, b.file()))
	code, said := p.runs("plan")
	assert.Assert(t, code == 0 && strings.Contains(p.comment(), "usw1/reviewed-1"), "exit %d\n%s%s", code, said, p.comment())
	p.holds("newest", "plan", "bank.plan", "of another workflow")
	for _, unknown := range []string{"", "another"} {
		p.merges(unknown)
		code, said = p.runs("apply")
		_, err := os.Stat(filepath.Join(p.temp, "bank/bank.plan"))
		assert.Assert(t, code != 0 && errors.Is(err, fs.ErrNotExist), "%q: a plan was accepted (%v)\n%s", unknown, err, said)
	}
	p.merges("reviewed")
	code, said = p.runs("apply")
	assert.Equal(t, code, 12, said)
	b.backsUp()
	code, said = p.runs("apply")
	assert.Equal(t, code, 0, said)
	b.expectSettled()
	b.expectEmpty()

	p.commits("bank/bank.yaml", strings.Replace(contentOf(t, b.file()), ".db.example.com", ".elsewhere.example.com", 1))
	code, said = p.runs("plan")
	assert.Equal(t, code, 12, said)
	assert.Assert(t, strings.Contains(p.comment(), "zone-changed"))
}

// A pull request adds symlinks and directories with the names of the jobs' files, and an earlier job has left a comment. No job writes
// through a symlink, and only the plan is posted.
func TestPipelineTrustsNoFile(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, "github.yaml")
	p.expressions["secrets.PLAN_KUBECONFIG"], p.expressions["secrets.APPLY_KUBECONFIG"] = "a token", "a token"
	outside := filepath.Join(p.temp, "outside")
	assert.NilError(t, os.WriteFile(outside, []byte("a token"), 0o600))
	p.commits("bank/bank.yaml", "")
	for _, name := range []string{"plan.txt", "said.txt", "comment.md", "bank.plan", "run.html", "bank/bank.plan", "bank/comment.md"} {
		assert.NilError(t, os.Symlink(outside, filepath.Join(p.dir, name)))
	}
	p.commits("whole.md/x", "")
	p.merges("reviewed")
	subprocess.Program(t, filepath.Join(p.github, "quorate"),
		`for word; do case "$before" in -o|--report) echo made > "$word" ;; esac; before=$word; done; echo the plan`)
	for _, job := range []string{"plan", "apply", "plan"} {
		code, said := p.runs(job)
		assert.Equal(t, code, 0, said)
		assert.Equal(t, contentOf(t, outside), "a token", job)
		assert.Assert(t, strings.Contains(p.comment(), "    the plan") && !strings.Contains(p.comment(), "token"), p.comment())
	}
	assert.Equal(t, contentOf(t, filepath.Join(p.github, "runs/reviewed/run/run.html")), "made\n")

	assert.NilError(t, os.Remove(filepath.Join(p.github, "comment")))
	p.expressions["secrets.PLAN_KUBECONFIG"] = "a token"
	subprocess.Program(t, filepath.Join(p.github, "mkdir"), "exit 1") // the job fails before there is a plan
	code, said := p.runs("plan")
	assert.Assert(t, code != 0 && p.comment() == "", "exit %d: %s\n%s", code, said, p.comment())
}

// If the deployment is unchanged, the check passes without a plan or a comment.
func TestPipelineLeavesOthersAlone(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, "github.yaml")
	p.expressions["secrets.PLAN_KUBECONFIG"] = ""
	subprocess.Program(t, filepath.Join(p.github, "quorate"), "exit 17")
	p.commits("bank/bank.yaml", "")
	for _, test := range []struct {
		file string
		code int
	}{{"README.md", 0}, {"bank/base/service.yaml", 17}} {
		p.commits(test.file, "changed")
		code, said := p.runs("plan")
		assert.Equal(t, code, test.code, said)
		assert.Equal(t, p.comment() != "", code != 0, p.comment())
	}
}

// A plan is truncated to the size limit of a comment, and is rendered as a code block whatever it contains.
func TestPipelineCommentsLongPlans(t *testing.T) {
	t.Parallel()
	p := newPipeline(t, "github.yaml")
	p.expressions["secrets.PLAN_KUBECONFIG"] = ""
	p.commits("README.md", "")
	p.commits("bank/bank.yaml", "")
	quorate := filepath.Join(p.github, "quorate")
	subprocess.Program(t, quorate, "printf '```\\n\\n# a\\r# b\\n'; head -c 70000 /dev/zero | tr '\\0' x; : > "+
		"\"$RUNNER_TEMP/bank/bank.plan\"")
	code, said := p.runs("plan")
	assert.Equal(t, code, 0, said)
	comment := p.comment()
	assert.Assert(t, len(comment) < 1<<16 && !strings.Contains(comment, "\r"), "%d bytes", len(comment))
	lines := strings.Split(strings.TrimSpace(comment), "\n")
	for _, line := range lines[2 : len(lines)-2] { // between the heading and the truncation notice
		assert.Assert(t, strings.HasPrefix(line, "    "), "%.80q", line)
	}
	assert.Assert(t, strings.Count(contentOf(t, filepath.Join(p.github, "summary")), "x") >= 70000)
	subprocess.Program(t, quorate, "echo no such topology >&2; exit 10")
	code, said = p.runs("plan")
	assert.Equal(t, code, 10, said)
	assert.Assert(t, strings.Contains(p.comment(), "no such topology"))
}

// planner returns the kubeconfig of an account that can plan but cannot write.
func (b *bank) planner() (kubeconfig string) {
	b.t.Helper()
	b.grant("plan", "bank-planner")
	planner, _ := b.sandbox.as(b.t, "bank-planner")
	for _, cluster := range clusterNames {
		b.sandbox.kubectl(b.t, contentOf(b.t, "../../../docs/examples/pipelines/only-dry-runs.yaml"), "--context", cluster, "apply",
			"-f", "-")
		patch := []string{
			"--kubeconfig", planner.kubeconfig, "--context", cluster, "-n", b.settings.Name, "annotate", "--overwrite", "statefulset",
			b.settings.Name, "tried=yes",
		}
		// the API server loads admission policies asynchronously
		for deadline := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
			r := subprocess.Run(b.t, exec.CommandContext(b.t.Context(), kubectlPath(b.t), patch...))
			if r.Code != 0 && strings.Contains(r.Stderr, "only dry runs are allowed") {
				break
			}
			assert.Assert(b.t, time.Now().Before(deadline), "%s: the planner has write access: %s%s", cluster, r.Stdout, r.Stderr)
		}
		asked := subprocess.Run(b.t, exec.CommandContext(b.t.Context(), kubectlPath(b.t), "--kubeconfig", planner.kubeconfig, "--context",
			cluster, "auth", "can-i", "--list", "-n", b.settings.Name))
		assert.Equal(b.t, asked.Code, 0, "%s: the planner cannot review its permissions: %s", cluster, asked.Stderr)
	}
	return planner.kubeconfig
}

func contentOf(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	assert.NilError(t, err)
	return string(text)
}
