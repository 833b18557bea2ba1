package fleet

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func TestLossNamed(t *testing.T) {
	t.Parallel()
	topology := want(imageOne).topology(t)
	for name, wanted := range map[string]string{
		"r-east": "region:r-east", "region:r-east": "region:r-east", "east-b": "zone:east-b", "east/bank-1": "replica:east/bank-1",
		"node:east/bank-1": "node:east/bank-1", "quorate": "quorate",
	} {
		if l, err := LossNamed(topology, name); err != nil || l.String() != wanted {
			t.Errorf("%s is %s: %v", name, l, err)
		}
	}
	for _, name := range []string{"", "east", "r-south", "node:r-east", "east/bank-9"} {
		if l, err := LossNamed(topology, name); err == nil {
			t.Errorf("%q is %s", name, l)
		}
	}
	topology.Spec.Regions[0].Clusters[0].Zones = []string{"r-east"}
	if l, err := LossNamed(topology, "r-east"); err == nil {
		t.Errorf("an ambiguous name resolved to %s", l)
	}
}

// lost injects a ten-minute failure at the first matching step of an update, and returns the outcome.
func lost(t *testing.T, before, after wanted, at func(planner.Step) bool, loss string) Outcome {
	t.Helper()
	return lostFor(t, 10*time.Minute, before, after, at, loss)
}

func lostFor(t *testing.T, away time.Duration, before, after wanted, at func(planner.Step) bool, loss string) Outcome {
	t.Helper()
	return lostTold(t, away, before, after, at, loss, func(rollout.Event) {})
}

func lostTold(
	t *testing.T, away time.Duration, before, after wanted, at func(planner.Step) bool, loss string, tell func(rollout.Event),
) Outcome {
	t.Helper()
	f := New(before.topology(t), assumed)
	course(t, f, before)
	in, plan := inputOf(t, f, after)
	trial := Trial{Away: away}
	for _, s := range plan.Steps {
		if trial.Step == "" && at(s) {
			trial.Step = s.ID
		}
	}
	var err error
	if trial.Loss, err = LossNamed(Spanning(before.topology(t), in.Topology), loss); err != nil {
		t.Fatal(err)
	}
	outcome, err := f.Lose(t.Context(), in, plan, trial, tell)
	if err != nil || len(f.Broken()) > 0 {
		t.Errorf("%s at %s: %v, %v", loss, trial.Step, err, f.Broken())
	}
	return outcome
}

func inputOf(t *testing.T, f *Fleet, w wanted) (planner.Input, *planner.Plan) {
	t.Helper()
	topology := w.topology(t)
	in := f.Observe(planner.Input{Topology: topology, Profile: w.loadProfile(t), Desired: desired(topology, f.opts)})
	return in, planner.Build(in)
}

func disrupts(cluster string) func(planner.Step) bool {
	return func(s planner.Step) bool { return s.Disruptive() && s.Cluster == cluster }
}

// If a region fails while a replica in another region restarts, a three-member cluster has no quorum until that replica is back. The
// region's replicas recover with it, and a re-run finishes the update.
func TestLoseARegionDuringARestart(t *testing.T) {
	t.Parallel()
	o := lost(t, wantEtcd(etcdOne), wantEtcd(etcdTwo), disrupts("west"), "r-east")
	if o.Outage <= 0 || o.Outage > assumed.Restart || o.Runs == 0 || o.Stuck != "" || o.Whole < 10*time.Minute {
		t.Errorf("unexpected outcome %+v", o)
	}
}

// A member's peer URL cannot be updated without quorum. The run waits for the election instead of failing.
func TestLoseARegionForAMinute(t *testing.T) {
	t.Parallel()
	for _, cluster := range rolloutOrder {
		away := "r-east"
		if cluster == "east" {
			away = "r-west"
		}
		if o := lostFor(t, time.Minute, wantEtcd(etcdOne), wantEtcd(etcdTwo), disrupts(cluster), away); o.Outage <= 0 || o.Runs != 0 ||
			o.Stuck != "" {
			t.Errorf("losing %s while %s restarts: unexpected outcome %+v", away, cluster, o)
		}
	}
}

// A cluster that is unreachable for minutes is reported once, not for every request.
func TestASilentClusterIsToldOnce(t *testing.T) {
	t.Parallel()
	digits, told := regexp.MustCompile(`\d+`), map[string]int{}
	lostTold(t, 4*time.Minute, wantEtcd(etcdOne), wantEtcd(etcdTwo), disrupts("west"), "r-east", func(e rollout.Event) {
		if e.Type == rollout.EventNote {
			told[digits.ReplaceAllString(e.Message, "N")]++
		}
	})
	for message, times := range told {
		if times > 2 {
			t.Errorf("%d times: %s", times, message)
		}
	}
}

// The machine that runs quorate fails, and another run resumes after the lock expires.
func TestLoseTheRunner(t *testing.T) {
	t.Parallel()
	o := lost(t, want(imageOne), want(imageTwo), disrupts("east"), "quorate")
	if o.Outage != 0 || o.Runs != 1 || o.Stuck != "" {
		t.Errorf("unexpected outcome %+v", o)
	}
}

// In steady state the survival goal holds: one of three regions can fail, and it recovers without a run.
func TestLoseARegionAtRest(t *testing.T) {
	t.Parallel()
	o := lost(t, wantEtcd(etcdOne), wantEtcd(etcdOne), func(planner.Step) bool { return true }, "r-east")
	if o.Step != "" || o.Exposure == nil || o.Exposure.Slack != 0 || o.Outage != 0 || o.Runs != 0 || o.Whole < 10*time.Minute ||
		o.Whole > 11*time.Minute {
		t.Errorf("unexpected outcome %+v", o)
	}
}

// If the plan says that a step tolerates the loss of a zone or region, losing one preserves quorum. After any failure, re-running the
// command succeeds.
func TestLossesEndAsThePlanSays(t *testing.T) {
	t.Parallel()
	domains := map[Part]regions.Failure{PartRegion: regions.FailureRegion, PartZone: regions.FailureZone, PartNode: regions.FailureNode}
	for _, w := range [][2]wanted{{want(imageOne), want(imageTwo)}, {wantEtcd(etcdOne), wantEtcd(etcdTwo)}} {
		f := New(w[0].topology(t), assumed)
		course(t, f, w[0])
		_, plan := inputOf(t, f, w[1])
		losses, stride := Losses(w[1].topology(t)), sampling.Size(t, 18, 6)
		if !sampling.Wide(t) { // one loss of each kind
			slices.SortStableFunc(losses, func(a, b Loss) int { return cmp.Compare(a.Part, b.Part) })
			losses = slices.CompactFunc(losses, func(a, b Loss) bool { return a.Part == b.Part })
		}
		for i, s := range plan.Steps {
			if os.Getenv("QUORATE_SEEDS") == "" && i%stride != 4 { // exhaustive mode tests every step
				continue
			}
			for _, loss := range losses {
				t.Run(fmt.Sprint(w[0].profileName(), " ", s.ID, " ", loss), func(t *testing.T) {
					t.Parallel()
					o := lost(t, w[0], w[1], func(other planner.Step) bool { return other.ID == s.ID }, loss.String())
					if o.Stuck != "" {
						t.Errorf("the run is stuck: %s", o.Stuck)
					}
					if s.Exposure != nil && s.Exposure.Survives[domains[loss.Part]] && o.Outage > 0 {
						t.Errorf("expected to keep quorum (%s), but lost it for %s", s.Exposure, o.Outage)
					}
				})
			}
		}
	}
}

// Of two outcomes with the same downtime, the one with the lower quorum margin is worse.
func TestWorse(t *testing.T) {
	t.Parallel()
	outcome := func(outage, late time.Duration, slack int) Outcome {
		return Outcome{Outage: outage, Late: late, Exposure: &regions.Exposure{Slack: slack}}
	}
	worstFirst := []Outcome{
		{Stuck: "for ever"},
		outcome(time.Minute, 0, 2), outcome(time.Second, time.Hour, 0), outcome(0, 0, 0), outcome(0, time.Hour, 1),
		outcome(0, 0, 1),
	}
	for i := range worstFirst[1:] {
		if worstFirst[i].Worse(worstFirst[i+1]) >= 0 || worstFirst[i+1].Worse(worstFirst[i]) <= 0 {
			t.Errorf("%+v is not worse than %+v", worstFirst[i], worstFirst[i+1])
		}
	}
}
