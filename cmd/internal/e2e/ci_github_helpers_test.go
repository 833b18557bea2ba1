package e2e

import (
	"bufio"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// fakeGitHubCLIScript implements the `gh` commands that the workflow uses, following its manual. The pull request has at most one comment
// from the workflow. That comment and the artifacts are files, and the file `merged` names the merged commit. A run's ID is its commit.
// Without a run ID, the newest artifact of any run is downloaded.
const fakeGitHubCLIScript = `case "$*" in
"api --paginate repos/$GITHUB_REPOSITORY/issues/7/comments --jq "*) [ ! -e "$GITHUB/comment" ] || echo 1 ;;
"api --silent --method POST repos/$GITHUB_REPOSITORY/issues/7/comments --field body=@"*) [ ! -e "$GITHUB/comment" ] && cp "${7#body=@}" "$GITHUB/comment" ;;
"api --silent --method PATCH repos/$GITHUB_REPOSITORY/issues/comments/1 --field body=@"*) cp "${7#body=@}" "$GITHUB/comment" ;;
"api repos/$GITHUB_REPOSITORY/commits/$GITHUB_SHA/pulls --jq "*) cat "$GITHUB/merged" ;;
"run list "*) while [ "$1" != --commit ]; do shift; done; [ ! -d "$GITHUB/runs/$2" ] || echo "$2" ;;
"run download "*" --name "*" --dir "*) cp "$GITHUB/runs/${3:-newest}/$5"/* "$7" ;;
*) exit 1 ;;
esac`

// workflowRunner runs the scripts of a GitHub Actions workflow, and simulates its actions.
type workflowRunner struct {
	t             *testing.T
	checkoutDir   string
	githubDir     string // the fake GitHub's state and executables
	runnerTempDir string // RUNNER_TEMP; keeps the files of earlier jobs
	commit        string // identifies the head commit of the pull request
	env           []string
	// expressions holds the values of ${{ … }} expressions.
	expressions map[string]string
	jobs        map[string]workflowJob
}

type workflowJob struct {
	TimeoutMinutes int `yaml:"timeout-minutes"`
	Steps          []workflowStep
}

type workflowStep struct {
	ID, If, Uses, Run string
	Env, With         map[string]string
}

func newWorkflowRunner(t *testing.T, file string) *workflowRunner {
	t.Helper()
	skipUnlessConfigured(t)
	p := &workflowRunner{t: t, checkoutDir: t.TempDir(), githubDir: t.TempDir(), runnerTempDir: t.TempDir(), commit: "reviewed"}
	p.expressions = map[string]string{"github.token": "token", "github.event.number": "7", "runner.temp": p.runnerTempDir}
	p.env = append(os.Environ(), "PATH="+p.githubDir+":"+os.Getenv("PATH"), "GITHUB="+p.githubDir,
		"GITHUB_STEP_SUMMARY="+filepath.Join(p.githubDir, "summary"), "GITHUB_OUTPUT="+filepath.Join(p.githubDir, "output"),
		"GITHUB_REPOSITORY=example/databases", "GITHUB_SHA=merge", "RUNNER_TEMP="+p.runnerTempDir)
	data, err := os.ReadFile("../../../docs/examples/pipelines/" + file)
	assert.NilError(t, err)
	var workflow struct{ Jobs yaml.Node }
	assert.NilError(t, yaml.Unmarshal(data, &workflow))
	assert.NilError(t, workflow.Jobs.Decode(&p.jobs))
	subprocess.WriteShellScript(t, filepath.Join(p.githubDir, "gh"), fakeGitHubCLIScript)
	p.runGit("init", "--quiet")
	return p
}

func (p *workflowRunner) runGit(args ...string) (output string) {
	p.t.Helper()
	cmd := exec.CommandContext(p.t.Context(), "git", append([]string{
		"-C", p.checkoutDir, "-c", "user.name=author", "-c", "user.email=author@example.com",
	}, args...)...)
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_SYSTEM=/dev/null")
	r := subprocess.Run(p.t, cmd)
	assert.Equal(p.t, r.Code, 0, r.Stderr)
	return r.Stdout
}

// commitFile writes a file into the checkout, and commits it with all other changes.
func (p *workflowRunner) commitFile(file, text string) {
	p.t.Helper()
	file = filepath.Join(p.checkoutDir, file)
	assert.NilError(p.t, os.MkdirAll(filepath.Dir(file), 0o700))
	assert.NilError(p.t, os.WriteFile(file, []byte(text), 0o600))
	p.runGit("add", "--all")
	p.runGit("commit", "--quiet", "--allow-empty", "--message", file)
}

// approveRemoval commits an approval for the current topology, as docs/guides/pipelines.md describes.
func (p *workflowRunner) approveRemoval(clusters ...string) {
	p.t.Helper()
	prefix := strings.TrimSpace(p.runGit("hash-object", "bank/bank.yaml")) + " "
	p.commitFile("bank/allow-removal", prefix+strings.Join(clusters, "\n"+prefix)+"\n")
}

// runJob returns a job's exit code and output, and checks that it did not modify the checkout.
func (p *workflowRunner) runJob(job string) (code int, output string) {
	p.t.Helper()
	maps.DeleteFunc(p.expressions, func(name, _ string) bool { return strings.HasPrefix(name, "steps.") })
	for _, step := range p.jobs[job].Steps {
		switch {
		case !p.shouldRunStep(step.If, code):
		case strings.HasPrefix(step.Uses, "actions/upload-artifact@"):
			p.uploadArtifact(step.With)
		case step.Run != "":
			r := p.runStepScript(step)
			output += r.Stdout + r.Stderr
			if code == 0 {
				code = r.Code
			}
		}
	}
	assert.Equal(p.t, p.runGit("status", "--porcelain", "--ignored"), "", output)
	return code, output
}

// shouldRunStep evaluates a step's `if` condition. After a failure, only steps with always() or !cancelled() run.
func (p *workflowRunner) shouldRunStep(condition string, code int) bool {
	shouldRun := code == 0
	for term := range strings.SplitSeq(condition, " && ") {
		switch {
		case term == "!cancelled()", term == "always()":
			shouldRun = true
		case term != "" && p.expressions[term] == "":
			return false
		}
	}
	return shouldRun
}

func (p *workflowRunner) runStepScript(step workflowStep) subprocess.Result {
	p.t.Helper()
	script := filepath.Join(p.githubDir, "step.sh") // a file, as on GitHub: `bash -c` would exec its last command
	assert.NilError(p.t, os.WriteFile(script, []byte(step.Run), 0o600))
	cmd := exec.CommandContext(p.t.Context(), "bash", "-e", script)
	cmd.Dir, cmd.Env = p.checkoutDir, p.env
	for name, value := range step.Env {
		cmd.Env = append(cmd.Env, name+"="+p.expandExpressions(value))
	}
	output := filepath.Join(p.githubDir, "output")
	assert.NilError(p.t, os.WriteFile(output, nil, 0o600))
	r := subprocess.Run(p.t, cmd)
	for lines := bufio.NewScanner(strings.NewReader(mustReadFile(p.t, output))); lines.Scan(); {
		name, value, _ := strings.Cut(lines.Text(), "=")
		p.expressions["steps."+step.ID+".outputs."+name] = value
	}
	return r
}

var workflowExpressionPattern = regexp.MustCompile(`\$\{\{ (.*?) \}\}`)

func (p *workflowRunner) expandExpressions(value string) string {
	p.t.Helper()
	return workflowExpressionPattern.ReplaceAllStringFunc(value, func(one string) string {
		text, known := p.expressions[workflowExpressionPattern.FindStringSubmatch(one)[1]]
		assert.Assert(p.t, known, "no value for %s", one)
		return text
	})
}

// uploadArtifact simulates actions/upload-artifact.
func (p *workflowRunner) uploadArtifact(with map[string]string) {
	p.t.Helper()
	file := p.expandExpressions(with["path"])
	if _, err := os.Stat(file); err != nil && with["if-no-files-found"] != "error" {
		return
	}
	p.storeArtifactFile(p.commit, with["name"], filepath.Base(file), mustReadFile(p.t, file))
}

func (p *workflowRunner) storeArtifactFile(run, artifact, file, text string) {
	p.t.Helper()
	dir := filepath.Join(p.githubDir, "runs", run, artifact)
	assert.NilError(p.t, os.MkdirAll(dir, 0o700))
	assert.NilError(p.t, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600))
}

// setMergedCommit takes "" for a push that is not a merge.
func (p *workflowRunner) setMergedCommit(commit string) {
	p.t.Helper()
	assert.NilError(p.t, os.WriteFile(filepath.Join(p.githubDir, "merged"), []byte(commit), 0o600))
}

// pullRequestComment returns "" if there is no comment.
func (p *workflowRunner) pullRequestComment() string {
	text, _ := os.ReadFile(filepath.Join(p.githubDir, "comment"))
	return string(text)
}
