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
	"quorate.dev/quorate/planner/fleet"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

const (
	cockroach = "profile: cockroachdb\n  image: cockroachdb/cockroach:v25.4.1"
	etcd      = "profile: etcd\n  image: quay.io/coreos/etcd:v3.6.16\n  membership: dynamic\n" +
		"  survive: {failure: region, whileUpdating: none}"
)

// sized returns the input for a database with the given replica counts in three regions.
func sized(t *testing.T, database string, replicas [3]int) planner.Input {
	t.Helper()
	text := strings.Replace(otherTopology, "profile: cockroachdb\n  image: cockroachdb/cockroach:VERSION", database, 1)
	for i, cluster := range []string{"e1", "w1", "n1"} {
		text = strings.Replace(text, cluster+", replicas: 3", fmt.Sprintf("%s, replicas: %d", cluster, replicas[i]), 1)
	}
	file := filepath.Join(t.TempDir(), "topology.yaml")
	assert.NilError(t, os.WriteFile(file, []byte(text), 0o600))
	d, err := (&session.Session{File: file}).Load(t.Context())
	assert.NilError(t, err)
	return d.Wanted()
}

// This covers the plan, the history entry and the health events of each membership change.
func TestMembersComeAndGo(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		database      string
		before, after [3]int // if after is zero, the first replica is replaced
		changes       string
		leave         int
	}{
		"fewer":        {cockroach, [3]int{4, 4, 3}, [3]int{3, 3, 3}, "e1 4 → 3 replicas, w1 4 → 3 replicas", 2},
		"replace":      {cockroach, [3]int{3, 3, 3}, [3]int{}, "e1/bank-0 replaced", 0},
		"etcd-more":    {etcd, [3]int{1, 1, 1}, [3]int{2, 2, 1}, "e1 1 → 2 replicas, w1 1 → 2 replicas", 0},
		"etcd-fewer":   {etcd, [3]int{2, 2, 1}, [3]int{1, 1, 1}, "e1 2 → 1 replicas, w1 2 → 1 replicas", 2},
		"etcd-replace": {etcd, [3]int{2, 2, 1}, [3]int{}, "e1/bank-0 replaced", 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := sized(t, c.database, c.before)
			start := time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC)
			model := fleet.New(in.Topology, fleet.Assumptions{Start: start, Restart: 30 * time.Second})
			in = model.Observe(in)
			assert.NilError(t, model.Bring(t.Context(), in, planner.Build(in)))
			in, plan := model.Replace(in, regions.ReplicaID{Cluster: "e1", Pool: "bank"})
			if c.after != [3]int{} {
				in = model.Observe(sized(t, c.database, c.after))
				plan = planner.Build(in)
			}
			assert.Check(t, regions.Brief(planner.WhatChanges(in, plan), 9) == c.changes, "%v", planner.WhatChanges(in, plan))
			assert.Check(t, plan.Summary.Removed == c.leave)
			var out bytes.Buffer
			shown := *plan
			shown.Digest = "sha256:0"
			for _, width := range []int{80, 160} {
				view.Plan(&out, view.Style{Width: width}, &shown)
				fmt.Fprintln(&out)
			}
			golden.Assert(t, out.String(), "members-"+name+".golden")
			watchLeaving(t, model, in, plan)
		})
	}
}

// watchLeaving runs a plan, and checks that departing replicas appear while they exist and that their removal never shows as a loss of
// quorum.
func watchLeaving(t *testing.T, model *fleet.Fleet, in planner.Input, plan *planner.Plan) {
	t.Helper()
	var pictures []*rollout.Health
	assert.NilError(t, model.Run(t.Context(), in, plan, "run", func(e rollout.Event) {
		if e.Type == rollout.EventHealth {
			pictures = append(pictures, e.Health)
		}
	}))
	leaving := func(h *rollout.Health) int {
		stays := func(r rollout.ReplicaHealth) bool { return r.State != rollout.ReplicaLeaving }
		return len(slices.DeleteFunc(slices.Clone(h.Replicas), stays))
	}
	assert.Equal(t, leaving(rollout.HealthAtFirst(in, plan)), plan.Summary.Removed)
	last := pictures[len(pictures)-1]
	assert.Equal(t, len(last.Replicas), len(in.Topology.Replicas()))
	assert.Assert(t, last.Exposure.Survives[regions.FailureRegion], last.Exposure)
	for _, h := range pictures {
		assert.Assert(t, h.Unsure || h.Exposure.Available(), "%+v", h)
		if leaving(h) > 0 && !h.Unsure && in.Profile.Members.Together {
			assert.Assert(t, h.Exposure.Survives[regions.FailureRegion], "%+v", h)
		}
	}
}
