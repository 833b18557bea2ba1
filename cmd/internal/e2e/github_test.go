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

// gh plays GitHub's command as far as the workflow uses it, by its manual: the pull request has one comment of this
// workflow at most, which is a file, and so is an artifact. Which commit was merged says the file `merged`. A run has
// the number of its commit. Without a number, the newest artifact of all runs comes.
const gh = `case "$*" in
"api --paginate repos/$GITHUB_REPOSITORY/issues/7/comments --jq "*) [ ! -e "$GITHUB/comment" ] || echo 1 ;;
"api --silent --method POST repos/$GITHUB_REPOSITORY/issues/7/comments --field body=@"*) [ ! -e "$GITHUB/comment" ] && cp "${7#body=@}" "$GITHUB/comment" ;;
"api --silent --method PATCH repos/$GITHUB_REPOSITORY/issues/comments/1 --field body=@"*) cp "${7#body=@}" "$GITHUB/comment" ;;
"api repos/$GITHUB_REPOSITORY/commits/$GITHUB_SHA/pulls --jq "*) cat "$GITHUB/merged" ;;
"run list "*) while [ "$1" != --commit ]; do shift; done; [ ! -d "$GITHUB/runs/$2" ] || echo "$2" ;;
"run download "*" --name "*" --dir "*) cp "$GITHUB/runs/${3:-newest}/$5"/* "$7" ;;
*) exit 1 ;;
esac`

// pipeline runs a workflow as GitHub does, other than its actions: what they do is played.
type pipeline struct {
	t      *testing.T
	dir    string // what is checked out
	github string // what GitHub knows, and the programs
	temp   string // the runner's directory for files of a job; what a former job left is there
	commit string // the last one of the pull request, or its name
	env    []string
	// expressions are what GitHub puts in the place of ${{ … }}.
	expressions map[string]string
	jobs        map[string]struct{ Steps []pipelineStep }
}

type pipelineStep struct {
	ID, If, Uses, Run string
	Env, With         map[string]string
}

func newPipeline(t *testing.T, file string) *pipeline {
	t.Helper()
	p := &pipeline{t: t, dir: t.TempDir(), github: t.TempDir(), temp: t.TempDir(), commit: "reviewed"}
	p.expressions = map[string]string{"github.token": "token", "github.event.number": "7", "runner.temp": p.temp}
	p.env = append(os.Environ(), "PATH="+p.github+":"+os.Getenv("PATH"), "GITHUB="+p.github,
		"GITHUB_STEP_SUMMARY="+filepath.Join(p.github, "summary"), "GITHUB_OUTPUT="+filepath.Join(p.github, "output"),
		"GITHUB_REPOSITORY=example/databases", "GITHUB_SHA=merge", "RUNNER_TEMP="+p.temp)
	data, err := os.ReadFile("../../../docs/examples/pipelines/" + file)
	assert.NilError(t, err)
	var workflow struct{ Jobs yaml.Node }
	assert.NilError(t, yaml.Unmarshal(data, &workflow))
	assert.NilError(t, workflow.Jobs.Decode(&p.jobs))
	subprocess.Program(t, filepath.Join(p.github, "gh"), gh)
	p.git("init", "--quiet")
	return p
}

func (p *pipeline) git(args ...string) (said string) {
	p.t.Helper()
	cmd := exec.CommandContext(p.t.Context(), "git", append([]string{
		"-C", p.dir, "-c", "user.name=author", "-c", "user.email=author@example.com",
	}, args...)...)
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_SYSTEM=/dev/null")
	r := subprocess.Run(p.t, cmd)
	assert.Equal(p.t, r.Code, 0, r.Stderr)
	return r.Stdout
}

// commits puts a file into the checkout, beside what else lies there, and all of that into a commit.
func (p *pipeline) commits(file, text string) {
	p.t.Helper()
	file = filepath.Join(p.dir, file)
	assert.NilError(p.t, os.MkdirAll(filepath.Dir(file), 0o700))
	assert.NilError(p.t, os.WriteFile(file, []byte(text), 0o600))
	p.git("add", "--all")
	p.git("commit", "--quiet", "--allow-empty", "--message", file)
}

// runs gives the exit code of a job, and what its scripts said. They write nothing into the checkout.
func (p *pipeline) runs(job string) (code int, said string) {
	p.t.Helper()
	maps.DeleteFunc(p.expressions, func(name, _ string) bool { return strings.HasPrefix(name, "steps.") })
	for _, step := range p.jobs[job].Steps {
		switch {
		case !p.goesOn(step.If, code):
		case strings.HasPrefix(step.Uses, "actions/upload-artifact@"):
			p.uploads(step.With)
		case step.Run != "":
			r := p.script(step)
			said += r.Stdout + r.Stderr
			if code == 0 {
				code = r.Code
			}
		}
	}
	assert.Equal(p.t, p.git("status", "--porcelain", "--ignored"), "", said)
	return code, said
}

// goesOn: after a failure only those steps run that are told to.
func (p *pipeline) goesOn(condition string, code int) bool {
	goes := code == 0
	for term := range strings.SplitSeq(condition, " && ") {
		switch {
		case term == "!cancelled()", term == "always()":
			goes = true
		case term != "" && p.expressions[term] == "":
			return false
		}
	}
	return goes
}

func (p *pipeline) script(step pipelineStep) subprocess.Result {
	p.t.Helper()
	cmd := exec.CommandContext(p.t.Context(), "bash", "-e", "-c", step.Run)
	cmd.Dir, cmd.Env = p.dir, p.env
	for name, value := range step.Env {
		cmd.Env = append(cmd.Env, name+"="+p.filledIn(value))
	}
	output := filepath.Join(p.github, "output")
	assert.NilError(p.t, os.WriteFile(output, nil, 0o600))
	r := subprocess.Run(p.t, cmd)
	for lines := bufio.NewScanner(strings.NewReader(contentOf(p.t, output))); lines.Scan(); {
		name, value, _ := strings.Cut(lines.Text(), "=")
		p.expressions["steps."+step.ID+".outputs."+name] = value
	}
	return r
}

var expression = regexp.MustCompile(`\$\{\{ (.*?) \}\}`)

func (p *pipeline) filledIn(value string) string {
	p.t.Helper()
	return expression.ReplaceAllStringFunc(value, func(one string) string {
		text, known := p.expressions[expression.FindStringSubmatch(one)[1]]
		assert.Assert(p.t, known, "no value for %s", one)
		return text
	})
}

// uploads does what the action for artifacts does.
func (p *pipeline) uploads(with map[string]string) {
	p.t.Helper()
	file := p.filledIn(with["path"])
	if _, err := os.Stat(file); err != nil && with["if-no-files-found"] != "error" {
		return
	}
	p.holds(p.commit, with["name"], filepath.Base(file), contentOf(p.t, file))
}

// holds puts a file into an artifact of a run.
func (p *pipeline) holds(run, artifact, file, text string) {
	p.t.Helper()
	dir := filepath.Join(p.github, "runs", run, artifact)
	assert.NilError(p.t, os.MkdirAll(dir, 0o700))
	assert.NilError(p.t, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600))
}

// merges says which commit was merged; empty: the push is no merge.
func (p *pipeline) merges(commit string) {
	p.t.Helper()
	assert.NilError(p.t, os.WriteFile(filepath.Join(p.github, "merged"), []byte(commit), 0o600))
}

// comment is the one of the pull request; empty: none.
func (p *pipeline) comment() string {
	text, _ := os.ReadFile(filepath.Join(p.github, "comment"))
	return string(text)
}
