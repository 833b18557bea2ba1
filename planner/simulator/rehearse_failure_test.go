package simulator

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/internal/survival"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func TestParseFailure(t *testing.T) {
	t.Parallel()
	topology := cockroachTopology(imageV1).buildTopology(t)
	for name, expected := range map[string]string{
		"r-east": "region:r-east", "region:r-east": "region:r-east", "east-b": "zone:east-b", "east/bank-1": "replica:east/bank-1",
		"node:east/bank-1": "node:east/bank-1", "quorate": "quorate",
	} {
		if l, err := ParseFailure(topology, name); err != nil || l.String() != expected {
			t.Errorf("%s is %s: %v", name, l, err)
		}
	}
	for _, name := range []string{"", "east", "r-south", "node:r-east", "east/bank-9"} {
		if l, err := ParseFailure(topology, name); err == nil {
			t.Errorf("%q is %s", name, l)
		}
	}
	topology.Spec.Regions[0].Clusters[0].Zones = []string{"r-east"}
	if l, err := ParseFailure(topology, "r-east"); err == nil {
		t.Errorf("an ambiguous name resolved to %s", l)
	}
}

// rehearseFailure injects a ten-minute failure at the first matching step of an update, and returns the outcome.
func rehearseFailure(t *testing.T, before, after testTopology, at func(planner.Step) bool, loss string) ScenarioOutcome {
	t.Helper()
	return rehearseFailureLasting(t, 10*time.Minute, before, after, at, loss)
}

func rehearseFailureLasting(t *testing.T, duration time.Duration, before, after testTopology, at func(planner.Step) bool,
	loss string,
) ScenarioOutcome {
	t.Helper()
	return rehearseFailureWithEvents(t, duration, before, after, at, loss, func(rollout.Event) {})
}

func rehearseFailureWithEvents(
	t *testing.T, duration time.Duration, before, after testTopology, at func(planner.Step) bool, loss string, emit func(rollout.Event),
) ScenarioOutcome {
	t.Helper()
	f := New(before.buildTopology(t), testAssumptions)
	applyAllAndCollectEvents(t, f, before)
	in, plan := observeAndPlan(t, f, after)
	scenario := FailureScenario{Away: duration}
	for _, s := range plan.Steps {
		if scenario.Step == "" && at(s) {
			scenario.Step = s.ID
		}
	}
	var err error
	if scenario.Loss, err = ParseFailure(TopologyUnion(before.buildTopology(t), in.Topology), loss); err != nil {
		t.Fatal(err)
	}
	outcome, err := f.RunWithFailure(t.Context(), in, plan, scenario, emit)
	if err != nil || len(f.Violations()) > 0 {
		t.Errorf("%s at %s: %v, %v", loss, scenario.Step, err, f.Violations())
	}
	return outcome
}

func observeAndPlan(t *testing.T, f *Simulator, w testTopology) (planner.Input, *planner.Plan) {
	t.Helper()
	topology := w.buildTopology(t)
	in := f.Observe(planner.Input{
		Topology: topology, Profile: w.loadProfile(t), Desired: desiredObjects(topology, f.opts), AllowRemoval: rolloutOrder,
	})
	return in, planner.Build(in)
}

func matchDisruptiveStepIn(cluster string) func(planner.Step) bool {
	return func(s planner.Step) bool { return s.Disruptive() && s.Cluster == cluster }
}

// If a region fails while a replica in another region restarts, a three-member cluster has no quorum until that replica is back. The
// region's replicas recover with it, and a re-run finishes the update.
func TestRegionOutageDuringReplicaRestart(t *testing.T) {
	t.Parallel()
	o := rehearseFailure(t, etcdTopology(etcdImageV1), etcdTopology(etcdImageV2), matchDisruptiveStepIn("west"), "r-east")
	if o.Outage.Round(time.Second) != testAssumptions.Restart || o.Runs == 0 || o.Stuck != "" || o.RecoveryTime < 10*time.Minute {
		t.Errorf("unexpected outcome %+v", o)
	}
}

// A member's peer URL cannot be updated without quorum. The run waits for the election instead of failing.
func TestRunWaitsOutBriefQuorumLoss(t *testing.T) {
	t.Parallel()
	for _, cluster := range rolloutOrder {
		lostRegion := "r-east"
		if cluster == "east" {
			lostRegion = "r-west"
		}
		if o := rehearseFailureLasting(t, time.Minute, etcdTopology(etcdImageV1), etcdTopology(etcdImageV2),
			matchDisruptiveStepIn(cluster), lostRegion); o.Outage <= 0 || o.Runs != 0 ||
			o.Stuck != "" {
			t.Errorf("losing %s while %s restarts: unexpected outcome %+v", lostRegion, cluster, o)
		}
	}
}

// A cluster that is unreachable for minutes is reported once, not for every request.
func TestUnreachableClusterNoteIsNotRepeated(t *testing.T) {
	t.Parallel()
	digits, reported := regexp.MustCompile(`\d+`), map[string]int{}
	rehearseFailureWithEvents(t, 4*time.Minute, etcdTopology(etcdImageV1), etcdTopology(etcdImageV2), matchDisruptiveStepIn("west"),
		"r-east", func(e rollout.Event) {
			if e.Type == rollout.EventNote {
				reported[digits.ReplaceAllString(e.Message, "N")]++
			}
		})
	for message, times := range reported {
		if times > 2 {
			t.Errorf("%d times: %s", times, message)
		}
	}
}

// The machine that runs quorate fails, and another run resumes after the lock expires.
func TestRerunAfterRunnerFailure(t *testing.T) {
	t.Parallel()
	o := rehearseFailure(t, cockroachTopology(imageV1), cockroachTopology(imageV2), matchDisruptiveStepIn("east"), "quorate")
	if o.Outage != 0 || o.Runs != 1 || o.Stuck != "" {
		t.Errorf("unexpected outcome %+v", o)
	}
}

// In steady state the survival goal holds: one of three regions can fail, and it recovers without a run.
func TestRegionOutageInSteadyState(t *testing.T) {
	t.Parallel()
	o := rehearseFailure(t, etcdTopology(etcdImageV1), etcdTopology(etcdImageV1), func(planner.Step) bool { return true }, "r-east")
	if o.Step != "" || o.FaultTolerance == nil || o.FaultTolerance.QuorumMargin != 0 || o.Outage != 0 || o.Runs != 0 ||
		o.RecoveryTime < 10*time.Minute ||
		o.RecoveryTime > 11*time.Minute {
		t.Errorf("unexpected outcome %+v", o)
	}
}

// If the plan says that a step tolerates the loss of a zone or region, losing one preserves quorum. After any failure, re-running the
// command succeeds.
func TestPlannedFaultToleranceHoldsAtEachStep(t *testing.T) {
	t.Parallel()
	domains := map[FailureDomain]regions.Failure{
		DomainRegion: regions.FailureRegion, DomainZone: regions.FailureZone,
		DomainNode: regions.FailureNode,
	}
	for _, w := range sampling.Subset(t, 1, [][2]testTopology{{cockroachTopology(imageV1), cockroachTopology(imageV2)}, {
		etcdTopology(etcdImageV1),
		etcdTopology(etcdImageV2),
	}}) {
		f := New(w[0].buildTopology(t), testAssumptions)
		applyAllAndCollectEvents(t, f, w[0])
		_, plan := observeAndPlan(t, f, w[1])
		losses, stride := PossibleFailures(w[1].buildTopology(t)), sampling.Size(t, 18, 6)
		if !sampling.Wide(t) { // one loss of each kind
			slices.SortStableFunc(losses, func(a, b Failure) int { return cmp.Compare(a.Part, b.Part) })
			losses = slices.CompactFunc(losses, func(a, b Failure) bool { return a.Part == b.Part })
		}
		for i, s := range plan.Steps {
			if os.Getenv("QUORATE_SEEDS") == "" && i%stride != 4 { // exhaustive mode tests every step
				continue
			}
			for _, loss := range losses {
				t.Run(fmt.Sprint(w[0].profileName(), " ", s.ID, " ", loss), func(t *testing.T) {
					t.Parallel()
					o := rehearseFailure(t, w[0], w[1], func(other planner.Step) bool { return other.ID == s.ID }, loss.String())
					if o.Stuck != "" {
						t.Errorf("the run is stuck: %s", o.Stuck)
					}
					if s.FaultTolerance != nil && s.FaultTolerance.Survives[domains[loss.Part]] && o.Outage > 0 {
						t.Errorf("expected to keep quorum (%s), but lost it for %s", s.FaultTolerance, o.Outage)
					}
				})
			}
		}
	}
}

// Of two outcomes with the same downtime, the one with the lower quorum margin is worse.
func TestCompareOutcomeSeverity(t *testing.T) {
	t.Parallel()
	outcome := func(outage, late time.Duration, margin int) ScenarioOutcome {
		return ScenarioOutcome{Outage: outage, Late: late, FaultTolerance: &regions.FaultTolerance{QuorumMargin: margin}}
	}
	worstFirst := []ScenarioOutcome{
		{Stuck: "for ever"},
		outcome(time.Minute, 0, 2), outcome(time.Second, time.Hour, 0), outcome(0, 0, 0), outcome(0, time.Hour, 1),
		outcome(0, 0, 1),
	}
	for i := range worstFirst[1:] {
		if worstFirst[i].CompareSeverity(worstFirst[i+1]) >= 0 || worstFirst[i+1].CompareSeverity(worstFirst[i]) <= 0 {
			t.Errorf("%+v is not worse than %+v", worstFirst[i], worstFirst[i+1])
		}
	}
}

// slowRestartRehearsal returns a simulator in which a restart takes three minutes, with the plan that changes one topology to another.
func slowRestartRehearsal(t *testing.T, before, after testTopology) (*Simulator, planner.Input, *planner.Plan) {
	t.Helper()
	f := New(before.buildTopology(t), Assumptions{Start: testAssumptions.Start, Restart: 3 * time.Minute})
	in, plan := observeAndPlan(t, f, before)
	assert.NilError(t, f.RunSetup(t.Context(), in, plan))
	in, plan = observeAndPlan(t, f, after)
	return f, in, plan
}

func TestOutageCoversWholeRestart(t *testing.T) {
	t.Parallel()
	for cluster, lost := range map[string]string{"west": "r-east", "east": "node:west/bank-0", "north": "east/bank-0"} {
		f, in, plan := slowRestartRehearsal(t, etcdTopology(etcdImageV1), etcdTopology(etcdImageV2))
		o, err := f.RunWithFailure(t.Context(), in, plan, FailureScenario{
			Loss: mustValue(ParseFailure(in.Topology, lost)), Step: plan.Steps[findStepIndex(plan, matchDisruptiveStepIn(cluster))].ID,
			Away: 10 * time.Minute,
		}, func(rollout.Event) {})
		assert.Check(t, err == nil && o.Outage.Round(time.Second) == 3*time.Minute, "%s: %+v, %v", lost, o, err)
	}
}

// No moment of a step is worse than the worst of the offsets that its trace lists.
func TestTracedOffsetsIncludeWorstMoment(t *testing.T) {
	t.Parallel()
	isSoak := func(s planner.Step) bool { return s.Traits().Soaks }
	adds := func(s planner.Step) bool { return s.Traits().ChangesMemberCount }
	three, five, upgraded := threeMemberEtcd(), threeMemberEtcd().withReplicas(2, 2, 1), etcdTopology(etcdImageV2)
	for name, c := range sampling.Map(t, 1, map[string]struct {
		before, after testTopology
		at            func(planner.Step) bool
		loss          string
	}{
		"region during a restart":  {etcdTopology(etcdImageV1), upgraded, matchDisruptiveStepIn("north"), "r-east"},
		"replica during a restart": {etcdTopology(etcdImageV1), upgraded, matchDisruptiveStepIn("west"), "east/bank-0"},
		"runner during a soak":     {etcdTopology(etcdImageV1), upgraded, isSoak, "quorate"},
		"region during a join":     {three, five, adds, "r-west"},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, in, plan := slowRestartRehearsal(t, c.before, c.after)
			trace, err := f.TraceRun(t.Context(), in, plan, func(rollout.Event) {})
			assert.NilError(t, err)
			step := plan.Steps[findStepIndex(plan, c.at)].ID
			worstOf := func(offsets []time.Duration) (outage, late time.Duration) {
				for _, offset := range offsets {
					f, in, plan := slowRestartRehearsal(t, c.before, c.after)
					o, err := f.RunWithFailure(t.Context(), in, plan, FailureScenario{
						Loss: mustValue(ParseFailure(in.Topology, c.loss)), Step: step, Offset: offset,
						Away: 5 * time.Minute, Usual: trace.Took,
					}, func(rollout.Event) {})
					assert.Assert(t, err == nil && len(f.Violations()) == 0, "at %s: %v, %v", offset, err, f.Violations())
					outage, late = max(outage, o.Outage), max(late, o.Late)
				}
				return outage, late
			}
			var sweep []time.Duration
			for i, n := 0, sampling.Size(t, 2, 40); i < n; i++ {
				sweep = append(sweep, slices.Max(trace.Offsets[step])*time.Duration(2*i+1)/time.Duration(2*n))
			}
			reported, reportedLate := worstOf(trace.Offsets[step])
			outage, late := worstOf(sweep)
			assert.Check(t, outage+late > 0 && outage <= reported, "reported %s, found %s", reported, outage)
			assert.Check(t, c.loss != "quorate" || late <= reportedLate, "reported a delay of %s, found %s", reportedLate, late)
		})
	}
}

// steadyStateOutcome installs a topology, and loses region r-east for a minute.
func steadyStateOutcome(t *testing.T, w testTopology, prepare func(*Simulator, planner.Input)) ScenarioOutcome {
	t.Helper()
	f, in, plan := slowRestartRehearsal(t, w, w)
	prepare(f, in)
	scenario := FailureScenario{Loss: mustValue(ParseFailure(in.Topology, "r-east")), Away: time.Minute}
	o, err := f.RunWithFailure(t.Context(), in, plan, scenario, func(rollout.Event) {})
	assert.Assert(t, err == nil && o.Stuck == "" && o.FaultTolerance != nil &&
		len(f.Violations()) == 0, "%+v: %v, %v", o, err, f.Violations())
	return o
}

func TestRehearsalCountsDataThatIsNotSimulated(t *testing.T) {
	t.Parallel()
	constrained := func(count int) regions.ReplicationRule {
		return regions.ReplicationRule{Of: "DATABASE home", Voters: 5, Constraints: &survival.PlacementConstraints{
			Sets: [][]survival.Constraint{{{Count: count, Terms: []survival.ConstraintTerm{{Region: "r-east"}}}}},
		}}
	}
	for name, c := range map[string]struct {
		goal   regions.Failure
		saved  []regions.ReplicationRule
		margin int
	}{
		"as declared":           {regions.FailureRegion, nil, 0},
		"a weaker goal":         {regions.FailureZone, nil, -1},
		"data in one region":    {regions.FailureRegion, []regions.ReplicationRule{{Of: "DATABASE home", Voters: 3, OneRegion: true}}, -2},
		"two voters at home":    {regions.FailureRegion, []regions.ReplicationRule{constrained(2)}, 0},
		"three voters at home":  {regions.FailureRegion, []regions.ReplicationRule{constrained(3)}, -1},
		"a single default copy": {regions.FailureRegion, []regions.ReplicationRule{{Of: "RANGE default", Voters: 1}}, -1},
	} {
		w := cockroachTopology(imageV1).withEdit(func(t *regions.Topology) {
			t.Spec.Survive.Failure, t.Spec.Survive.WhileUpdating = c.goal, regions.FailureNone
		})
		o := steadyStateOutcome(t, w, func(f *Simulator, in planner.Input) {
			AssumeSavedReplication(f, in, &planner.Plan{Goal: planner.SurvivalGoal{Replication: c.saved}})
		})
		assert.Check(t, o.FaultTolerance.QuorumMargin == c.margin && o.Outage > 0 == (c.margin < 0), "%s: %+v", name, o)
	}
}

func TestFailureDuringOutageIsMeasured(t *testing.T) {
	t.Parallel()
	o := steadyStateOutcome(t, etcdTopology(etcdImageV1), func(f *Simulator, in planner.Input) {
		f.mutateLocked(func() {
			f.injectFailure(mustValue(ParseFailure(in.Topology, "west/bank-0")))
			f.injectFailure(mustValue(ParseFailure(in.Topology, "north/bank-0")))
		})
	})
	assert.Assert(t, o.Outage >= 3*time.Minute && o.FaultTolerance.QuorumMargin == -2, "%+v", o)
}

func TestOutcomeWithoutQuorumModel(t *testing.T) {
	t.Parallel()
	for model, unknown := range map[regions.Model]bool{regions.ModelNone: true, regions.ModelQuorumGroup: false} {
		w := etcdTopology(etcdImageV1)
		o := steadyStateOutcome(t, w, func(_ *Simulator, in planner.Input) { in.Topology.Spec.Survive.Model = model })
		assert.Equal(t, o.NoQuorumModel, unknown)
	}
}

// If every run succeeds but leaves work, the outcome names the remaining step, because there is no error to report.
func TestRehearsalThatNeverConvergesNamesTheStep(t *testing.T) {
	t.Parallel()
	w := etcdTopology(etcdImageV1)
	f := New(w.buildTopology(t), testAssumptions)
	applyAllAndCollectEvents(t, f, w)
	f.queries.editState = func(s *regions.ClusterState) { s.Stored.Inventory = nil }
	in, plan := observeAndPlan(t, f, w)
	o, err := f.RunWithFailure(t.Context(), in, plan, FailureScenario{Loss: Failure{Part: DomainRunner}}, func(rollout.Event) {})
	assert.NilError(t, err)
	assert.Assert(t, o.Runs == maxReruns && strings.Contains(o.Stuck, plan.Steps[0].Summary), "%+v", o)
}
