package fleet

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// drilled returns a healthy simulated deployment and the plan of a five-minute drill.
func drilled(t *testing.T, w wanted, fault planner.Fault, loss string) (*Fleet, planner.Input, *planner.Plan) {
	t.Helper()
	f := New(w.topology(t), assumed)
	course(t, f, w)
	in, _ := inputOf(t, f, w)
	l, err := LossNamed(in.Topology, loss)
	assert.NilError(t, err)
	plan := planner.BuildDrill(in, planner.Drill{
		What: l.Title(), Fault: fault, Replicas: l.Replicas, Before: time.Minute, Hold: 5 * time.Minute, After: time.Minute,
	})
	assert.Equal(t, len(plan.Refusals), 0, "%+v", plan.Refusals)
	return f, in, plan
}

func (f *Fleet) brokenIn() []string {
	var out []string
	for _, name := range f.names() {
		if f.clusters[name].failure != nil {
			out = append(out, name)
		}
	}
	return out
}

func (f *Fleet) passes(t *testing.T, d time.Duration) {
	t.Helper()
	f.clock.Run(func() { f.clock.Wait(t.Context(), nil, d) })
}

// A drill injects the specified fault for the specified duration, and then reverts it.
func TestDrill(t *testing.T) {
	t.Parallel()
	for _, w := range []wanted{want(imageOne), wantEtcd(etcdOne)} {
		for fault, loss := range map[planner.Fault]string{planner.FaultStop: "r-east", planner.FaultRestart: "east/bank-0"} {
			f, in, plan := drilled(t, w, fault, loss)
			at := map[rollout.EventType]map[string]time.Time{}
			err := f.Run(t.Context(), in, plan, "drill", func(e rollout.Event) {
				if at[e.Type] == nil {
					at[e.Type] = map[string]time.Time{}
				}
				at[e.Type][e.Step] = e.Time
			})
			assert.NilError(t, err)
			assert.Equal(t, len(f.Broken()), 0, "%v", f.Broken())
			assert.Equal(t, len(f.brokenIn()), 0)
			assert.Assert(t, !f.allUpSince.IsZero())
			lasted := at[rollout.EventStepStart]["heal"].Sub(at[rollout.EventFault]["fault"])
			assert.Equal(t, lasted.Round(10*time.Second), map[planner.Fault]time.Duration{planner.FaultStop: 5 * time.Minute}[fault])
		}
	}
}

// Whenever quorate crashes, the clusters revert the injected fault by themselves.
func TestFailuresEndWithoutQuorate(t *testing.T) {
	t.Parallel()
	struck, runs := 0, sampling.Size(t, 16, 200)
	for seed := range uint64(runs) {
		f, in, plan := drilled(t, wantEtcd(etcdOne), planner.FaultStop, "r-east")
		r := f.process(in, plan, "drill")
		moment := time.Duration(rand.New(rand.NewPCG(seed, 19)).Int64N(int64(9 * time.Minute)))
		f.after(moment, func() { _ = r.crash() })
		_ = r.execute(t.Context(), in, plan)
		struck += len(f.brokenIn())
		f.passes(t, faultPatience+30*time.Second)
		assert.Equal(t, len(f.brokenIn()), 0, "quorate died after %s", moment)
		f.passes(t, time.Minute)
		assert.Assert(t, !f.allUpSince.IsZero(), "quorate died after %s", moment)
	}
	assert.Assert(t, struck > runs/4, "only %d failures were left for the clusters to revert", struck)
}

// If another replica goes down during a drill, the fault is reverted immediately.
func TestDrillEndsWhenOthersFall(t *testing.T) {
	t.Parallel()
	f, in, plan := drilled(t, want(imageOne), planner.FaultStop, "r-east")
	r := f.process(in, plan, "drill")
	r.on = func(e rollout.Event) {
		if e.Type == rollout.EventFault {
			f.after(time.Minute, func() { f.clusters["west"].pods["bank-1"].remove(f.clusters["west"].pods["bank-1"], "hand") })
		}
	}
	began := f.Now()
	err := r.execute(t.Context(), in, plan)
	assert.Assert(t, err != nil && strings.Contains(err.Error(), "west/bank-1"), "%v", err)
	assert.Equal(t, len(f.brokenIn()), 0)
	assert.Assert(t, f.Now().Sub(began) < 5*time.Minute, "the drill took %s", f.Now().Sub(began))
}

// A fault that cannot be renewed expires early. That must not be measured as a recovery.
func TestDrillThatIsNotRenewed(t *testing.T) {
	t.Parallel()
	f, in, plan := drilled(t, wantEtcd(etcdOne), planner.FaultStop, "r-east")
	r := f.process(in, plan, "drill")
	r.fault = func(op string, _ int) fault {
		if op == "renew-fault" {
			return lostBefore
		}
		return fine
	}
	err := r.execute(t.Context(), in, plan)
	assert.Assert(t, err != nil && strings.Contains(err.Error(), "east/bank-0"), "%v", err)
}

// A region loses access to the other regions, to DNS or to its API server, and regains it afterwards. If the partition has no effect, the
// drill ends early.
func TestCuts(t *testing.T) {
	t.Parallel()
	for _, fault := range planner.Faults() {
		if fault.Cuts() {
			t.Run(string(fault), func(t *testing.T) { t.Parallel(); cuts(t, fault) })
		}
	}
}

func cuts(t *testing.T, fault planner.Fault) {
	for _, w := range []wanted{want(imageOne), wantEtcd(etcdOne)} {
		w.edit = func(topology *regions.Topology) {
			for i := range topology.Spec.Regions {
				topology.Spec.Regions[i].Clusters[0].PodCIDRs = []string{fmt.Sprintf("10.%d.0.0/16", i)}
			}
		}
		for _, network := range []string{"enforces", "leaves open", "lets through"} {
			f, in, plan := drilled(t, w, fault, "r-east")
			f.opts.unguarded, f.opts.lingering = network == "lets through", network == "leaves open"
			enforced := !f.opts.unguarded
			r := f.process(in, plan, "drill")
			struck, cut, lacks := 0, 0, planner.Fault("")
			r.on = func(e rollout.Event) {
				if e.Type == rollout.EventFault {
					struck++
				}
				if e.Type == rollout.EventStepStart && e.Step == "heal" {
					cut, lacks = len(f.database.cut), f.clusters["east"].failure.lacks
				}
			}
			err := r.execute(t.Context(), in, plan)
			assert.Equal(t, err == nil, enforced, "%v", err)
			isolated := fault == planner.FaultIsolate
			// If open connections survive the policy, the fault is reported again after the replicas restart.
			assert.Equal(t, struck, map[bool]int{false: 1, true: 2}[f.opts.lingering && isolated])
			assert.Equal(t, cut, map[bool]int{true: w.replicas["east"]}[enforced && isolated])
			assert.Equal(t, lacks, map[bool]planner.Fault{true: fault}[enforced && !isolated])
			assert.Equal(t, len(f.database.cut), 0)
			assert.Equal(t, len(f.brokenIn()), 0)
			assert.Equal(t, len(f.Broken()), 0, "%v", f.Broken())
		}
	}
}
