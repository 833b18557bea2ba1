package planner_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func buildWithReplicationRules(w *fakeDeployment, rules ...regions.ReplicationRule) *planner.Plan {
	in := w.buildInput()
	in.Replication = rules
	return planner.Build(in)
}

// Three voters do not tolerate the loss of a zone during a restart. If there is no update, the plan is empty and only has a note.
func TestReplicationFactorIsRaisedBeforeUpdate(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	few := regions.ReplicationRule{Of: "RANGE default", Voters: 3}
	idle := buildWithReplicationRules(w, few)
	assert.Assert(t, idle.Empty(), formatPlan(idle))
	assert.Equal(t, len(idle.Notes), 1, formatPlan(idle))
	w.image = "B"
	p := buildWithReplicationRules(w, few)
	assert.Equal(t, len(p.Refusals), 0, formatPlan(p))
	raised := false
	for _, s := range p.Steps {
		raised = raised || s.Payload.Hook == planner.HookReplication && s.Payload.Voters == 5
		if s.Disruptive() && !raised {
			t.Fatalf("%s precedes the replication factor change\n%s", s.ID, formatPlan(p))
		}
	}
	assert.Equal(t, p.Goal.Replication[0].Voters, 5)
	enough := buildWithReplicationRules(w, regions.ReplicationRule{Of: "RANGE default", Voters: 7})
	for _, s := range enough.Steps {
		assert.Assert(t, s.Payload.Hook != planner.HookReplication, "a replication factor of seven was changed")
	}
}

// A scale-up raises the replication factor last. A run applies the plan's rules to all steps, so they must use the current factor.
func TestReplicationRaisedAfterScaleUpIsNotAssumed(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	w.topology = mustParseTopology(t, "cockroachdb", "us: use1*3; west: usw1*3; eu: euw1*4", surviveRegionGoal)
	p := buildWithReplicationRules(w, regions.ReplicationRule{Of: "RANGE default", Voters: 3})
	assert.Assert(t, slices.ContainsFunc(p.Steps, func(s planner.Step) bool { return s.Payload.Hook == planner.HookReplication }),
		formatPlan(p))
	assert.Equal(t, p.Goal.Replication[0].Voters, 3)
}

// User-defined replication rules are not changed, but count towards the survival goal.
func TestRefusalNamesWeakestReplicationRule(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	w.image = "B"
	var out strings.Builder
	for _, rule := range []regions.ReplicationRule{
		{Of: "TABLE bank.public.log", Voters: 3}, {Of: "DATABASE bank", Voters: 3, OneRegion: true},
	} {
		p := buildWithReplicationRules(w, regions.ReplicationRule{Of: "RANGE default", Voters: 5}, rule)
		assert.Assert(t, len(p.Refusals) > 0, formatPlan(p))
		assert.Equal(t, p.Refusals[0].Code, "breaks-promise")
		out.WriteString(p.Refusals[0].Message + "\n" + p.Refusals[0].Hint + "\n")
	}
	golden.Assert(t, out.String(), "refusals-weakest-data.golden")
}

// The data version is pinned before the first replica is updated. The upgrade is finalized at the end of the run, or after
// rollout.finalizeAfter.
func TestUpgradeCanBeRolledBackUntilFinalized(t *testing.T) {
	t.Parallel()
	hooks := func(p *planner.Plan) string {
		var out []string
		for _, s := range p.Steps {
			switch {
			case s.Payload.Hook != "":
				out = append(out, s.Payload.Hook+s.Payload.Version)
			case s.Disruptive() && (len(out) == 0 || out[len(out)-1] != "update"):
				out = append(out, "update")
			}
		}
		return strings.Join(out, " ")
	}
	at := func(w *fakeDeployment, hours int) *planner.Plan {
		in := w.buildInput()
		in.Now = upgradeCompletedAt.Add(time.Duration(hours) * time.Hour)
		return planner.Build(in)
	}
	baseline, delayed := []string{surviveRegionGoal}, []string{surviveRegionGoal, "rollout: {finalizeAfter: 72h}"}
	for name, test := range map[string]struct {
		spec     []string
		from, to string
		steps    string
		after    [2]string // steps one hour and four days later
		rollback string    // steps of a rollback one hour later
	}{
		"to the next release": {baseline, "v25.4.1", "v26.2.0", "settings hold update finalize26.2", [2]string{"", ""}, ""},
		"with a finalization delay": {
			delayed, "v25.4.1", "v26.2.0", "settings hold update updated", [2]string{"", "finalize26.2"}, "update finalize25.4",
		},
		"a patch":          {delayed, "v25.4.1", "v25.4.2", "update", [2]string{"", ""}, "update"},
		"no version known": {baseline, "A", "B", "settings hold update finalize", [2]string{"", ""}, "settings hold update finalize"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newFakeDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, test.spec...), test.from)
			w.runPlan(w.buildPlan())
			w.image = test.to
			p := w.buildPlan()
			assert.Equal(t, hooks(p), test.steps, formatPlan(p))
			w.runPlan(p)
			assert.Equal(t, hooks(at(w, 1)), test.after[0])
			assert.Equal(t, hooks(at(w, 96)), test.after[1])
			if test.rollback != "" {
				w.image = test.from
				assert.Equal(t, hooks(at(w, 1)), test.rollback)
			}
		})
	}
}
