package seeded

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
	"gotest.tools/v3/assert"
)

// seededBug is an entry of bugs.yaml: it replaces the text Was with Is in File.
type seededBug struct {
	Bug   string   `yaml:"bug"`
	File  string   `yaml:"file"`
	Was   string   `yaml:"was"`
	Is    string   `yaml:"is"`
	Tests []string `yaml:"tests"` // packages
}

const repoRoot = "../../.."

func loadSeededBugs(t *testing.T) []seededBug {
	t.Helper()
	data, err := os.ReadFile("bugs.yaml")
	assert.NilError(t, err)
	var out []seededBug
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	decoder.KnownFields(true)
	assert.NilError(t, decoder.Decode(&out))
	return out
}

func (b seededBug) mutatedSource(t *testing.T) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(repoRoot, b.File))
	assert.NilError(t, err)
	assert.Equal(t, strings.Count(string(data), b.Was), 1, "%s: the original code (%s) must appear exactly once in %s", b.Bug, b.Was,
		b.File)
	return []byte(strings.Replace(string(data), b.Was, b.Is, 1))
}

func TestSeededBugsApplyToSource(t *testing.T) {
	t.Parallel()
	for _, b := range loadSeededBugs(t) {
		assert.Assert(t, b.Was != b.Is && len(b.Tests) > 0, b.Bug)
		b.mutatedSource(t)
	}
}

// Each bug must make a test fail. Compiling is slow, so QUORATE_BUGS sets the size of an evenly spaced sample.
func TestSeededBugsAreCaught(t *testing.T) {
	limit, _ := strconv.Atoi(os.Getenv("QUORATE_BUGS"))
	if limit == 0 {
		t.Skip("set QUORATE_BUGS to the number of bugs to try; make soak tries all")
	}
	all := loadSeededBugs(t)
	stride, tried := max(1, len(all)/limit), 0
	for i := stride / 2; i < len(all); i += stride {
		t.Run(strconv.Itoa(i)+": "+all[i].Bug, func(t *testing.T) { // .ci/stages.txt selects by the number
			tried++
			all[i].assertCaughtByTests(t)
		})
	}
	assert.Assert(t, tried > 0, "-run selects no bug")
}

func (b seededBug) assertCaughtByTests(t *testing.T) {
	t.Helper()
	dir := t.TempDir()
	file, err := filepath.Abs(filepath.Join(repoRoot, b.File))
	assert.NilError(t, err)
	mutated := filepath.Join(dir, "mutated.go")
	assert.NilError(t, os.WriteFile(mutated, b.mutatedSource(t), 0o600))
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {file: mutated}})
	assert.NilError(t, err)
	assert.NilError(t, os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o600))
	for _, sample := range []string{"quick", "wide"} { // the wide sample runs only if the quick one misses the bug
		for _, p := range b.Tests {
			binary := filepath.Join(dir, "mutated.test")
			build := exec.CommandContext(t.Context(), "go", "test", "-overlay", filepath.Join(dir, "overlay.json"), "-c", "-o", binary)
			build.Dir = filepath.Join(repoRoot, p)
			out, err := build.CombinedOutput()
			assert.NilError(t, err, "the code does not compile:\n%s", out)
			if failure := firstFailure(t, binary, build.Dir, sample); failure != "" {
				t.Log(failure)
				return
			}
		}
	}
	t.Errorf("no test in %s detects the bug", strings.Join(b.Tests, ", "))
}

// firstFailure runs a test binary until a test fails, and returns that line. -failfast would still finish all parallel tests.
func firstFailure(t *testing.T, binary, dir, sample string) string {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, "-test.v", "-test.timeout", "15m")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "QUORATE_SAMPLE="+sample, "QUORATE_SEEDS=", "QUORATE_BUGS=")
	out, err := cmd.StdoutPipe()
	assert.NilError(t, err)
	cmd.Stderr = cmd.Stdout
	assert.NilError(t, cmd.Start())
	for lines := bufio.NewReader(out); ; {
		line, err := lines.ReadString('\n')
		if line = strings.TrimSpace(line); strings.HasPrefix(line, "--- FAIL") || strings.HasPrefix(line, "panic: ") {
			cancel()
			_ = cmd.Wait()
			return line
		}
		if err != nil {
			assert.NilError(t, cmd.Wait(), "the tests do not run")
			return ""
		}
	}
}
