package view_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/simulator"
	"quorate.dev/quorate/regions"
)

// Through the life of a deployment, each plan ends with what it will change, and each run with what it has changed.
func TestPlanAndRunSummariesListChanges(t *testing.T) {
	t.Parallel()
	text := strings.Replace(threeRegionTopologyYAML, "VERSION", "v25.4.0", 1)
	edited := func(before, after string) planner.Input {
		text = strings.Replace(text, before, after, 1)
		file := filepath.Join(t.TempDir(), "topology.yaml")
		assert.NilError(t, os.WriteFile(file, []byte(text), 0o600))
		d, err := (&session.Session{File: file}).LoadDeployment(t.Context())
		assert.NilError(t, err)
		return d.OfflinePlanInputWith(planner.Input{AllowRemoval: []string{"e1"}})
	}
	in := edited("", "")
	simulator := simulator.New(in.Topology, simulator.Assumptions{
		Start:   time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC),
		Restart: 30 * time.Second,
	})
	var out strings.Builder
	run := func(name string, rollback bool, plan *planner.Plan) string {
		var shown, narration strings.Builder
		view.WritePlan(&shown, view.Style{}, plan)
		assert.Assert(t, len(plan.Refusals) == 0, shown.String())
		fmt.Fprintf(&out, "# %s\n%s", name, regexp.MustCompile(`(?m)^Plan: .*\n`).FindString(shown.String()))
		progress := view.NewProgressPrinter(view.OutputOptions{Out: &out, Err: &narration, Now: simulator.Now, Rollback: rollback}, plan)
		err := simulator.Run(t.Context(), in, plan, name, progress.Event)
		progress.Finish(err)
		assert.NilError(t, err, name)
		return shown.String()
	}
	apply := func(name, before, after string) string {
		in = simulator.Observe(edited(before, after))
		return run(name, name == "rollback", planner.Build(in))
	}
	apply("install", "", "")
	apply("upgrade", "v25.4.0", "v25.4.1")
	apply("rollback", "v25.4.1", "v25.4.0")
	apply("scale-up", "e1, replicas: 3", "e1, replicas: 4")
	apply("scale-down", "e1, replicas: 4", "e1, replicas: 3")
	expansion := apply("expand", "1Gi", "2Gi")
	golden.Assert(t, regexp.MustCompile(`(?s)Changes\n.*?\n\n`).FindString(expansion), "plan-expansion.golden")
	in, plan := simulator.Replace(simulator.Observe(in), regions.ReplicaID{Cluster: "e1", Pool: "bank"})
	run("replace", false, plan)
	golden.Assert(t, out.String(), "run-results.golden")
}
