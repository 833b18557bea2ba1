package view

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/simulator"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// loadCustomBaseInput builds the plan input for a topology in kustomize/testdata.
func loadCustomBaseInput(t *testing.T, name string) planner.Input {
	t.Helper()
	const dir = "../../../kustomize/testdata"
	text, err := os.ReadFile(filepath.Join(dir, name+".yaml"))
	assert.NilError(t, err)
	topology, problems := load.Parse(text, name)
	assert.Assert(t, len(problems.Errors()) == 0, problems)
	in := planner.Input{Topology: topology, Desired: map[string][]map[string]any{}, AllowRemoval: regions.ClusterNames(topology)}
	in.Profile, err = kustomize.ProfileOf(topology)
	assert.NilError(t, err)
	r, err := kustomize.Render(topology, in.Profile, os.DirFS(filepath.Join(dir, name)))
	assert.NilError(t, err)
	for _, overlay := range r.Overlays {
		stream, err := build.Build(r.Files, overlay.Dir)
		assert.NilError(t, err)
		in.Desired[overlay.Cluster], err = build.Objects(stream)
		assert.NilError(t, err)
	}
	return in
}

// This covers the plan from one cluster to three regions, and the remaining plan after the first new replica.
func TestRegionExpansionPlanOutput(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"members", "nodes"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			from, to := loadCustomBaseInput(t, "adopted-"+name), loadCustomBaseInput(t, "spread-"+name)
			simulator := simulator.New(to.Topology, simulator.Assumptions{Restart: 30 * time.Second})
			in := simulator.Observe(from)
			assert.NilError(t, simulator.RunSetup(t.Context(), in, planner.Build(in)))
			in = simulator.Observe(to)
			plan, output := planner.Build(in), &strings.Builder{}
			WritePlan(output, Style{}, plan)

			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			err := simulator.Run(ctx, in, plan, "stopped", func(e rollout.Event) {
				if e.Type == rollout.EventStepDone && strings.HasPrefix(e.Step, "use1/") && strings.HasSuffix(e.Step, "/db-0/soak") {
					stop()
				}
			})
			assert.Assert(t, err != nil)
			output.WriteString("\n--- after the first new replica\n\n")
			WritePlan(output, Style{}, planner.Build(simulator.Observe(to)))
			golden.Assert(t, regexp.MustCompile(` sha256:\w+`).ReplaceAllString(output.String(), ""), "plan-spread-"+name+".golden")
		})
	}
}
