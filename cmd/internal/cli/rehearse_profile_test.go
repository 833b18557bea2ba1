package cli

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner/simulator"
)

// Every kind of rehearsal works for a profile from a directory, and lists its assumptions in text and in JSON.
func TestRehearseDirectoryProfile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	assert.NilError(t, os.CopyFS(dir, os.DirFS("../../../docs/examples/profiles/nats")))
	three, five := filepath.Join(dir, "topology.yaml"), filepath.Join(dir, "five.yaml")
	text, err := os.ReadFile(three)
	assert.NilError(t, err)
	text = bytes.Replace(text, []byte("replicas: 1, replicaIDBase"), []byte("replicas: 2, replicaIDBase"), 2)
	assert.NilError(t, os.WriteFile(five, text, 0o600))
	s := &session.Session{}
	s.File = three
	d, err := s.LoadDeployment(t.Context())
	assert.NilError(t, err)
	assumptions, first := simulator.ProfileAssumptions(d.Topology, d.Profile), d.Topology.Replicas()[0]
	assert.Assert(t, len(assumptions) > 0)

	rehearse := func(args ...string) string {
		var out bytes.Buffer
		p := &process{
			in: strings.NewReader(""), out: &out, err: &out, env: func(string) string { return "" }, now: time.Now, random: rand.Reader,
		}
		code := p.runCommandLine(t.Context(), append([]string{"rehearse", "--restart-time=2s"}, args...))
		assert.Equal(t, code, ExitOK, "%v: %s", args, &out)
		return out.String()
	}
	for _, args := range sampling.Subset(t, 1, [][]string{
		{"-f", three, "--replace", first.ID.String()},
		{"-f", three, "--from", five, "--allow-removal=eu1", "--allow-removal=us1", "--lose", first.Region + "@4", "--outage-duration=20s"},
		{"-f", three, "--from", three, "--every-loss", "--outage-duration=20s"},
	}) {
		words := strings.Join(strings.Fields(rehearse(args...)), " ")
		assert.Check(t, strings.Count(words, assumptions[1]) == 1, "%v: %s", args, words)
	}
	var line struct{ Plan struct{ Notes []string } }
	assert.NilError(t, json.NewDecoder(strings.NewReader(rehearse("-f", three, "--output", "json"))).Decode(&line))
	assert.Assert(t, slices.Contains(line.Plan.Notes, assumptions[1]), line.Plan.Notes)
}
