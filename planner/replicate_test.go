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

func counted(w *world, rules ...regions.Replication) *planner.Plan {
	in := w.input()
	in.Replication = rules
	return planner.Build(in)
}

// Three voters do not tolerate the loss of a zone during a restart. If there is no update, the plan is empty and only has a note.
func TestMissingVotersComeFirst(t *testing.T) {
	t.Parallel()
	w := installed(t, deployment(t, "cockroachdb", three, promised))
	few := regions.Replication{Of: "RANGE default", Voters: 3}
	idle := counted(w, few)
	assert.Assert(t, idle.Empty(), text(idle))
	assert.Equal(t, len(idle.Notes), 1, text(idle))
	w.image = "B"
	p := counted(w, few)
	assert.Equal(t, len(p.Refusals), 0, text(p))
	raised := false
	for _, s := range p.Steps {
		raised = raised || s.Payload.Hook == planner.HookReplication && s.Payload.Voters == 5
		if s.Disruptive() && !raised {
			t.Fatalf("%s precedes the replication factor change\n%s", s.ID, text(p))
		}
	}
	assert.Equal(t, p.Promise.Replication[0].Voters, 5)
	enough := counted(w, regions.Replication{Of: "RANGE default", Voters: 7})
	for _, s := range enough.Steps {
		assert.Assert(t, s.Payload.Hook != planner.HookReplication, "a replication factor of seven was changed")
	}
}

// A scale-up raises the replication factor last. A run applies the plan's rules to all steps, so they must use the current factor.
func TestLateVotersDoNotCountBefore(t *testing.T) {
	t.Parallel()
	w := installed(t, deployment(t, "cockroachdb", three, promised))
	w.topology = deployment(t, "cockroachdb", "us: use1*3; west: usw1*3; eu: euw1*4", promised)
	p := counted(w, regions.Replication{Of: "RANGE default", Voters: 3})
	assert.Assert(t, slices.ContainsFunc(p.Steps, func(s planner.Step) bool { return s.Payload.Hook == planner.HookReplication }), text(p))
	assert.Equal(t, p.Promise.Replication[0].Voters, 3)
}

// User-defined replication rules are not changed, but count towards the survival goal.
func TestWeakestDataIsNamed(t *testing.T) {
	t.Parallel()
	w := installed(t, deployment(t, "cockroachdb", three, promised))
	w.image = "B"
	var said strings.Builder
	for _, rule := range []regions.Replication{
		{Of: "TABLE bank.public.log", Voters: 3}, {Of: "DATABASE bank", Voters: 3, OneRegion: true},
	} {
		p := counted(w, regions.Replication{Of: "RANGE default", Voters: 5}, rule)
		assert.Assert(t, len(p.Refusals) > 0, text(p))
		assert.Equal(t, p.Refusals[0].Code, "breaks-promise")
		said.WriteString(p.Refusals[0].Message + "\n" + p.Refusals[0].Hint + "\n")
	}
	golden.Assert(t, said.String(), "refusals-weakest-data.golden")
}

// The data version is pinned before the first replica is updated. The upgrade is finalized at the end of the run, or after
// rollout.finalizeAfter.
func TestUpgradeCanBeTakenBack(t *testing.T) {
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
	at := func(w *world, hours int) *planner.Plan {
		in := w.input()
		in.Now = upgraded.Add(time.Duration(hours) * time.Hour)
		return planner.Build(in)
	}
	usual, patient := []string{promised}, []string{promised, "rollout: {finalizeAfter: 72h}"}
	for name, test := range map[string]struct {
		spec     []string
		from, to string
		steps    string
		after    [2]string // steps one hour and four days later
		back     string    // steps of a rollback one hour later
	}{
		"to the next release": {usual, "v25.4.1", "v26.2.0", "settings hold update finalize26.2", [2]string{"", ""}, ""},
		"with a finalization delay": {
			patient, "v25.4.1", "v26.2.0", "settings hold update updated", [2]string{"", "finalize26.2"}, "update finalize25.4",
		},
		"a patch":          {patient, "v25.4.1", "v25.4.2", "update", [2]string{"", ""}, "update"},
		"no version known": {usual, "A", "B", "settings hold update finalize", [2]string{"", ""}, "settings hold update finalize"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, deployment(t, "cockroachdb", three, test.spec...), test.from)
			w.run(w.build())
			w.image = test.to
			p := w.build()
			assert.Equal(t, hooks(p), test.steps, text(p))
			w.run(p)
			assert.Equal(t, hooks(at(w, 1)), test.after[0])
			assert.Equal(t, hooks(at(w, 96)), test.after[1])
			if test.back != "" {
				w.image = test.from
				assert.Equal(t, hooks(at(w, 1)), test.back)
			}
		})
	}
}
