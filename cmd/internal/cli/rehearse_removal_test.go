package cli

import (
	"bytes"
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/simulator"
)

// A saved plan that removes a cluster is simulated to completion, whether that cluster is reachable or lost.
func TestRehearseSavedClusterRemoval(t *testing.T) {
	t.Parallel()
	const (
		remaining = "{name: paris, clusters: [{name: par1, replicas: 2, zones: [a, b]}]}, " +
			"{name: lyon, clusters: [{name: lyo1, replicas: 2, zones: [c, d]}]}"
		removed = ", {name: nice, clusters: [{name: nic1, replicas: 3, zones: [e, f]}]}"
	)
	for name, test := range map[string]struct {
		locality string
		lost     bool
	}{"reachable": {"none", false}, "statefulset-per-zone": {"statefulSetPerZone", false}, "lost": {"none", true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			load := func(regions string) (string, planner.Input) {
				file := writeTempFile(t, "topology.yaml", strings.NewReplacer("{name: paris, clusters: [{name: par1, replicas: 3}]}",
					regions,
					"zone: none", "zone: "+test.locality).Replace(shopTopology))
				s := &session.Session{}
				s.File = file
				d, err := s.LoadDeployment(t.Context())
				assert.NilError(t, err)
				return file, d.OfflinePlanInput()
			}
			previous, before := load(remaining + removed)
			topology, wanted := load(remaining)
			sim := simulator.New(before.Topology, simulator.Assumptions{Start: simulationStartTime(), Restart: time.Second})
			assert.NilError(t, installInitialState(t.Context(), sim, before, "before"))
			if test.lost {
				simulator.LoseClusters(t.Context(), sim, []string{"nic1"})
				wanted.ExcludedRegions = []string{"nice"}
			}
			wanted.AllowRemoval = []string{"nic1"}
			in := sim.Observe(wanted)
			plan := planner.Build(in)
			assert.Assert(t, len(plan.RemovedClusters) == 1 && len(plan.Refusals) == 0, "%+v", plan.Refusals)
			saved, err := planner.EncodeSaved(planner.Save(plan, in))
			assert.NilError(t, err)

			rehearse := func(want int, args ...string) {
				t.Helper()
				var out bytes.Buffer
				p := &process{
					in: strings.NewReader(""), out: &out, err: &out, env: func(string) string { return "" }, now: time.Now,
					random: rand.Reader,
				}
				code := p.runCommandLine(t.Context(), append([]string{"rehearse", "-f", topology, "--output", "json"}, args...))
				assert.Equal(t, code, want, out.String())
			}
			file := writeTempFile(t, "plan", string(saved))
			rehearse(ExitUnsafe, file)
			rehearse(ExitOK, file, "--allow-removal=nic1")
			if test.lost {
				rehearse(ExitOK, "--from", previous, "--allow-removal=nic1", "--exclude-region=nice")
			}
		})
	}
}
