package architecture

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

const datedChangelog = `# Changelog

## [1.3.0] - Unreleased

- future

## [1.2.0] - 2030-01-02

- [current](docs/a.md)

## [1.1.0] - 2030-01-01

- previous
`

// recordingTool replaces gh and regctl, which would publish. It logs the subcommand, and the arguments and input separately.
const recordingTool = `#!/usr/bin/env bash
echo "$1-$2" >> calls; echo "$*" >> arguments; cat >> input
[[ $1-$2 != "$FAIL" ]] || exit 1
[[ $1-$2 != release-view ]] || { [[ $DRAFT ]] && echo "$DRAFT"; }
`

// recordingDocker leaves a file behind even if it fails.
const recordingDocker = `#!/usr/bin/env bash
[[ $* =~ dest=([^ ]+) ]] && echo "$*" > "${BASH_REMATCH[1]}" && [[ $FAIL != build ]]
`

// newReleaseCheckout returns a directory with .ci/release and the built files of v1.2.0.
func newReleaseCheckout(t *testing.T) string {
	t.Helper()
	script, err := os.ReadFile("../../../.ci/release")
	assert.NilError(t, err)
	dir := t.TempDir()
	for name, text := range map[string]string{
		".ci/release": string(script), "CHANGELOG.md": datedChangelog, "bin/gh": recordingTool, "bin/dist/tools/regctl": recordingTool,
		"bin/docker": recordingDocker, "bin/release/postgres-v1.2.0-image.tar": "image",
		postgresDockerfile: mustReadRepoFile(t, postgresDockerfile),
		"calls":            "", "dist/quorate-v1.2.0-image.tar": "image",
		"dist/SHA256SUMS": fmt.Sprintf("%x  quorate-v1.2.0-image.tar\n", sha256.Sum256([]byte("image"))),
	} {
		assert.NilError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		assert.NilError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700))
	}
	return dir
}

func releaseCommand(dir, step, tag string, env ...string) *exec.Cmd {
	cmd := exec.Command("bash", filepath.Join(dir, ".ci/release"), step, tag)
	cmd.Env = append([]string{
		"PATH=" + filepath.Join(dir, "bin") + ":" + os.Getenv("PATH"), "RELEASE_IMAGE=registry.example.com/quorate",
		"REGISTRY_USER=user", "REGISTRY_PASSWORD=hunter2", "GITHUB_SERVER_URL=https://example.com", "GITHUB_REPOSITORY=o/r",
	}, env...)
	return cmd
}

func TestReleaseNotesAreTheDatedChangelogEntry(t *testing.T) {
	dir := newReleaseCheckout(t)
	notes, err := releaseCommand(dir, "check", "v1.2.0").Output()
	assert.NilError(t, err)
	assert.Equal(t, strings.TrimSpace(string(notes)), "- [current](https://example.com/o/r/blob/v1.2.0/docs/a.md)")
	for _, tag := range []string{"v1.3.0", "v1.4.0", "1.2.0", "v1.2.0-rc.1"} {
		assert.Check(t, releaseCommand(dir, "check", tag).Run() != nil, tag)
	}
	assert.Check(t, releaseCommand(dir, "check", "v1.2.0", "RELEASE_IMAGE=").Run() != nil)
}

func TestReleaseStaysDraftUntilEverythingIsUploaded(t *testing.T) {
	const push = "release-upload registry-login image-import"
	const finish = " image-digest image-import image-digest release-edit"
	for name, c := range map[string]struct {
		env, calls string
		succeeds   bool
	}{
		"new":         {"DRAFT=", "release-view release-create " + push + finish, true},
		"resumed":     {"DRAFT=true", "release-view " + push + finish, true},
		"published":   {"DRAFT=false", "release-view", false},
		"failed push": {"FAIL=image-import", "release-view release-create " + push, false},
	} {
		t.Run(name, func(t *testing.T) {
			dir := newReleaseCheckout(t)
			out, err := releaseCommand(dir, "publish", "v1.2.0", c.env).CombinedOutput()
			assert.Equal(t, err == nil, c.succeeds, string(out))
			calls, err := os.ReadFile(filepath.Join(dir, "calls"))
			assert.NilError(t, err)
			assert.Equal(t, strings.Join(strings.Fields(string(calls)), " "), c.calls)
			arguments, err := os.ReadFile(filepath.Join(dir, "arguments"))
			assert.NilError(t, err)
			assert.Assert(t, !strings.Contains(string(arguments)+string(out), "hunter2"))
		})
	}
}

func TestReleasePublishesPostgresImage(t *testing.T) {
	const built = "bin/release/postgres-v1.2.0-image.tar"
	dir := newReleaseCheckout(t)
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(dir, name))
		assert.NilError(t, err)
		return string(text)
	}
	assert.NilError(t, os.Remove(filepath.Join(dir, built)))
	assert.Assert(t, releaseCommand(dir, "build", "v1.2.0", "FAIL=build").Run() != nil)
	assert.Assert(t, releaseCommand(dir, "publish", "v1.2.0").Run() != nil)
	assert.Equal(t, read("calls"), "")

	assert.NilError(t, releaseCommand(dir, "build", "v1.2.0").Run())
	assert.NilError(t, releaseCommand(dir, "publish", "v1.2.0").Run())
	assert.Assert(t, strings.Contains(read(built), "--platform linux/amd64,linux/arm64 "))
	pushed := regexp.MustCompile(`image import (registry.example.com/quorate-postgres:\d+\.\d+-v1.2.0) ` + built).
		FindStringSubmatch(read("arguments"))
	assert.Assert(t, pushed != nil && strings.Contains(read("input"), pushed[1]+"@"), read("arguments"))
}
