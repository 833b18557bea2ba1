package simulator

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func (w testTopology) withEastZones(zones ...string) testTopology {
	return w.withEdit(func(t *regions.Topology) {
		t.Spec.Regions = slices.Clone(t.Spec.Regions)
		east := &t.Spec.Regions[1]
		east.Clusters = slices.Clone(east.Clusters)
		east.Clusters[0].Zones = zones
	})
}

// planWithFirstPodIn edits the observation, because the simulator's nodes follow the topology's zones.
// With an empty zone, the pod is not scheduled.
func (f *testSimulator) planWithFirstPodIn(zone string, w testTopology) *planner.Plan {
	in := f.observeInput(w, "plan")
	for _, o := range in.Observed {
		if pod := regions.FindPod(o.State, replicaIn("east", 0)); pod != nil && o.State.Cluster == "east" {
			if pod.Zone = zone; zone == "" {
				pod.Node = ""
			}
		}
	}
	return planner.Build(in)
}

func TestZoneAffinityIsAddedWithOneRestart(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := cockroachTopology(imageV1)
		f.rendersOverlays = true
		f.mustApply(w.withPreviousDefaults(), "install")

		obstacle := f.planWithFirstPodIn("elsewhere", w).DefaultsObstacle()
		assert.Assert(t, strings.Contains(obstacle, "east/bank-0"), obstacle)

		before, c := f.podUIDs(), f.prepareWithInstalledValues(w, "upgrade", false)
		assert.Assert(t, len(c.plan.Defaults) == 1 && c.plan.Defaults[0].Setting == regions.SettingZones && c.plan.Defaults[0].Restart)
		f.mustRun(c)
		f.assertPodsRestartedOnce(before)
		assert.Assert(t, f.prepareWithInstalledValues(w, "again", false).plan.Empty())

		for _, zone := range []string{"east-a", ""} {
			narrowed := f.planWithFirstPodIn(zone, w.withEastZones("east-b", "east-c"))
			codes := lists.Map(narrowed.Refusals, func(r planner.Refusal) string { return r.Code })
			assert.DeepEqual(t, codes, []string{"volume-outside-zones"})
		}
		assert.Equal(t, len(f.planWithFirstPodIn("", w.withEastZones("east-a", "east-b", "east-c", "east-d")).Refusals), 0)

		f.mustApply(w.withEastZones(), "without zones")
		rollback := f.observeInput(w, "rollback")
		rollback.IsRollback = true
		assert.Equal(t, len(planner.InstalledValues(rollback, false)), 0, "the other clusters would lose their affinity")
	})
}
