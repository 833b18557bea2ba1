package view_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/simulator"
	"quorate.dev/quorate/regions"
)

const (
	cockroachSpecYAML = "profile: cockroachdb\n  image: cockroachdb/cockroach:v25.4.1"
	etcdSpecYAML      = "profile: etcd\n  image: quay.io/coreos/etcd:v3.6.16\n  membership: dynamic\n" +
		"  survive: {failure: region, whileUpdating: none}"
)

// desiredInputWithReplicas returns the input for a database with the given replica counts in three regions.
func desiredInputWithReplicas(t *testing.T, database string, replicas [3]int) planner.Input {
	t.Helper()
	text := strings.Replace(threeRegionTopologyYAML, "profile: cockroachdb\n  image: cockroachdb/cockroach:VERSION", database, 1)
	for i, cluster := range []string{"e1", "w1", "n1"} {
		text = strings.Replace(text, cluster+", replicas: 3", fmt.Sprintf("%s, replicas: %d", cluster, replicas[i]), 1)
	}
	file := filepath.Join(t.TempDir(), "topology.yaml")
	assert.NilError(t, os.WriteFile(file, []byte(text), 0o600))
	d, err := (&session.Session{File: file}).LoadDeployment(t.Context())
	assert.NilError(t, err)
	return d.OfflinePlanInputWith(planner.Input{AllowRemoval: []string{"e1", "w1"}})
}

// This covers the plan, the history entry and the health events of each membership change.
func TestMembershipChangeOutput(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		database      string
		before, after [3]int // if after is zero, the first replica is replaced
		changes       string
		removed       int
	}{
		"fewer":        {cockroachSpecYAML, [3]int{4, 4, 3}, [3]int{3, 3, 3}, "e1 4 → 3 replicas, w1 4 → 3 replicas", 2},
		"replace":      {cockroachSpecYAML, [3]int{3, 3, 3}, [3]int{}, "e1/bank-0 replaced", 0},
		"etcd-more":    {etcdSpecYAML, [3]int{1, 1, 1}, [3]int{2, 2, 1}, "e1 1 → 2 replicas, w1 1 → 2 replicas", 0},
		"etcd-fewer":   {etcdSpecYAML, [3]int{2, 2, 1}, [3]int{1, 1, 1}, "e1 2 → 1 replicas, w1 2 → 1 replicas", 2},
		"etcd-replace": {etcdSpecYAML, [3]int{2, 2, 1}, [3]int{}, "e1/bank-0 replaced", 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := desiredInputWithReplicas(t, c.database, c.before)
			start := time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC)
			simulator := simulator.New(in.Topology, simulator.Assumptions{Start: start, Restart: 30 * time.Second})
			in = simulator.Observe(in)
			assert.NilError(t, simulator.RunSetup(t.Context(), in, planner.Build(in)))
			in, plan := simulator.Replace(in, regions.ReplicaID{Cluster: "e1", Pool: "bank"})
			if c.after != [3]int{} {
				in = simulator.Observe(desiredInputWithReplicas(t, c.database, c.after))
				plan = planner.Build(in)
			}
			assert.Check(t, regions.SummarizeChanges(planner.IntendedChanges(in, plan), 9) == c.changes, "%v",
				planner.IntendedChanges(in, plan))
			assert.Check(t, plan.Summary.Removed == c.removed)
			var out bytes.Buffer
			shown := *plan
			shown.Digest = "sha256:0"
			for _, width := range []int{80, 160} {
				view.WritePlan(&out, view.Style{Width: width}, &shown)
				fmt.Fprintln(&out)
			}
			golden.Assert(t, out.String(), "members-"+name+".golden")
			assertRemovalHealthEvents(t, simulator, in, plan)
		})
	}
}

// assertRemovalHealthEvents runs a plan, and checks that departing replicas appear while they exist and that their removal never shows as
// a loss of quorum.
func assertRemovalHealthEvents(t *testing.T, simulator *simulator.Simulator, in planner.Input, plan *planner.Plan) {
	t.Helper()
	var snapshots []*rollout.Health
	assert.NilError(t, simulator.Run(t.Context(), in, plan, "run", func(e rollout.Event) {
		if e.Type == rollout.EventHealth {
			snapshots = append(snapshots, e.Health)
		}
	}))
	countLeaving := func(h *rollout.Health) int {
		isStaying := func(r rollout.ReplicaHealth) bool { return r.State != rollout.ReplicaLeaving }
		return len(slices.DeleteFunc(slices.Clone(h.Replicas), isStaying))
	}
	assert.Equal(t, countLeaving(rollout.InitialHealth(in, plan)), plan.Summary.Removed)
	last := snapshots[len(snapshots)-1]
	assert.Equal(t, len(last.Replicas), len(in.Topology.Replicas()))
	assert.Assert(t, last.FaultTolerance.Survives[regions.FailureRegion], last.FaultTolerance)
	for _, h := range snapshots {
		assert.Assert(t, h.IsUnknown || h.FaultTolerance.HasQuorum(), "%+v", h)
		if countLeaving(h) > 0 && !h.IsUnknown && in.Profile.Members.RemoveTogether {
			assert.Assert(t, h.FaultTolerance.Survives[regions.FailureRegion], "%+v", h)
		}
	}
}
