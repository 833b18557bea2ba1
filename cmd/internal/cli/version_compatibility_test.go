package cli

import (
	"compress/gzip"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/terraform"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// TestOutputMatchesReleasedVersion compares the current output with that of commit 94c3d5b9 (see testdata/released/README.md).
func TestOutputMatchesReleasedVersion(t *testing.T) {
	t.Parallel()
	dir := t.TempDir() // loading a topology in place looks for .git, whose modification time then invalidates Go's test cache
	assert.NilError(t, os.CopyFS(dir, os.DirFS("testdata/released")))
	topologies, err := filepath.Glob(filepath.Join(dir, "*.yaml"))
	assert.NilError(t, err)
	assert.Assert(t, len(topologies) > 0)
	for _, file := range topologies {
		name := strings.TrimSuffix(file, ".yaml")
		t.Run(filepath.Base(name), func(t *testing.T) {
			t.Parallel()
			d, err := (&session.Session{File: file, Env: os.Getenv}).LoadDeployment(t.Context())
			assert.NilError(t, err)
			in := d.OfflinePlanInput()
			in.Offline = true

			canonical, err := regions.CanonicalYAML(d.Topology)
			assert.NilError(t, err)
			built, err := json.MarshalIndent(map[string]any{"objects": d.Desired, "canonical": string(canonical)}, "", " ")
			assert.NilError(t, err)
			assert.Equal(t, string(built), readFixture(t, name+".built.json.gz"))

			saved, err := planner.DecodeSaved([]byte(readFixture(t, name+".plan.json.gz")))
			assert.NilError(t, err)
			plan, stale := planner.ReplanSaved(saved, in)
			assert.Equal(t, len(stale), 0, "%v", stale)
			assert.Equal(t, saved.CountCompletedSteps(plan), 0, "steps of the saved plan are missing")

			assert.Equal(t, terraform.DesiredState(in)["wanted"]+"\n", readFixture(t, name+".wanted"))

			entry, err := exec.CommandContext(t.Context(), "quorate", "dns", "stub", "-f", file, "--cluster", saved.Clusters[0].Name,
				"--corefile", "testdata/released/Corefile", "--to", "192.0.2.53").Output()
			assert.NilError(t, err)
			assert.Equal(t, string(entry), readFixture(t, name+".Corefile"))
		})
	}
}

// readFixture returns the content of a file, decompressed if its name ends in .gz.
func readFixture(t *testing.T, name string) string {
	t.Helper()
	file, err := os.Open(name)
	assert.NilError(t, err)
	defer func() { _ = file.Close() }()
	var content io.Reader = file
	if strings.HasSuffix(name, ".gz") {
		content, err = gzip.NewReader(file)
		assert.NilError(t, err)
	}
	data, err := io.ReadAll(content)
	assert.NilError(t, err)
	return string(data)
}
