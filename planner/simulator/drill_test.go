package simulator

import (
	"context"
	"errors"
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

// installAndPlanDrill returns a healthy simulated deployment and the plan of a five-minute drill.
func installAndPlanDrill(t *testing.T, w testTopology, fault planner.Fault, loss string) (*Simulator, planner.Input, *planner.Plan) {
	t.Helper()
	f := New(w.buildTopology(t), testAssumptions)
	applyAllAndCollectEvents(t, f, w)
	in, _ := observeAndPlan(t, f, w)
	l, err := ParseFailure(in.Topology, loss)
	assert.NilError(t, err)
	plan := planner.BuildDrill(in, planner.Drill{
		What: l.Title(), Fault: fault, Replicas: l.Replicas, Before: time.Minute, Duration: 5 * time.Minute, After: time.Minute,
	})
	assert.Equal(t, len(plan.Refusals), 0, "%+v", plan.Refusals)
	return f, in, plan
}

func (f *Simulator) clustersWithDrillFault() []string {
	var out []string
	for _, name := range f.clusterNames() {
		if f.clusters[name].drillFault != nil {
			out = append(out, name)
		}
	}
	return out
}

func (f *Simulator) advanceTime(t *testing.T, d time.Duration) {
	t.Helper()
	f.clock.Run(func() { f.clock.Wait(t.Context(), nil, d) })
}

func TestDrillDisruptsNothingBeforeTestWrite(t *testing.T) {
	t.Parallel()
	for _, d := range []planner.Drill{{Fault: planner.FaultStop}, {Fault: planner.FaultRestart}, {Evacuates: "r-east"}} {
		for delay, finishes := range map[time.Duration]bool{2 * time.Minute: true, 24 * time.Hour: false} {
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				in := f.observeInput(installCockroach(f), "drill")
				d.Replicas, d.Duration = replicasInRegion(in, "r-east"), time.Minute
				c := f.prepareWithEvidence(in, "drill", func(in planner.Input) *planner.Plan { return planner.BuildDrill(in, d) })
				acknowledged := time.Now().Add(delay)
				c.work.CheckTestWrite = func() error {
					if time.Now().Before(acknowledged) {
						return context.DeadlineExceeded
					}
					return nil
				}
				assert.Equal(f.t, c.executePlan() == nil, finishes, "%+v", d)
				for _, e := range c.events {
					hasActed := e.Type == rollout.EventFault || e.Type == rollout.EventStepDone && e.Step != "gate"
					assert.Check(f.t, !hasActed || !e.Time.Before(acknowledged), "%+v", e)
				}
			})
		}
	}
}

// A drill injects the specified fault for the specified duration, and then reverts it.
func TestDrillInjectsAndRevertsFault(t *testing.T) {
	t.Parallel()
	for _, w := range []testTopology{cockroachTopology(imageV1), etcdTopology(etcdImageV1)} {
		for fault, loss := range map[planner.Fault]string{planner.FaultStop: "r-east", planner.FaultRestart: "east/bank-0"} {
			f, in, plan := installAndPlanDrill(t, w, fault, loss)
			at := map[rollout.EventType]map[string]time.Time{}
			err := f.Run(t.Context(), in, plan, "drill", func(e rollout.Event) {
				if at[e.Type] == nil {
					at[e.Type] = map[string]time.Time{}
				}
				at[e.Type][e.Step] = e.Time
			})
			assert.NilError(t, err)
			assert.Equal(t, len(f.Violations()), 0, "%v", f.Violations())
			assert.Equal(t, len(f.clustersWithDrillFault()), 0)
			assert.Assert(t, !f.allUpSince.IsZero())
			lasted := at[rollout.EventStepStart]["heal"].Sub(at[rollout.EventFault]["fault"])
			assert.Equal(t, lasted.Round(10*time.Second), map[planner.Fault]time.Duration{planner.FaultStop: 5 * time.Minute}[fault])
		}
	}
}

// Whenever quorate crashes, the clusters revert the injected fault by themselves.
func TestDrillFaultExpiresAfterCrash(t *testing.T) {
	t.Parallel()
	leftActive, runs := 0, sampling.Size(t, 16, 200)
	for seed := range uint64(runs) {
		f, in, plan := installAndPlanDrill(t, etcdTopology(etcdImageV1), planner.FaultStop, "r-east")
		r := f.newRun(in, plan, "drill")
		crashDelay := time.Duration(rand.New(rand.NewPCG(seed, 19)).Int64N(int64(9 * time.Minute)))
		f.runAfter(crashDelay, func() { _ = r.crashProcess() })
		_ = r.runEngine(t.Context(), in, plan)
		leftActive += len(f.clustersWithDrillFault())
		f.advanceTime(t, faultTTL+30*time.Second)
		assert.Equal(t, len(f.clustersWithDrillFault()), 0, "quorate died after %s", crashDelay)
		f.advanceTime(t, time.Minute)
		assert.Assert(t, !f.allUpSince.IsZero(), "quorate died after %s", crashDelay)
	}
	assert.Assert(t, leftActive > runs/4, "only %d failures were left for the clusters to revert", leftActive)
}

// If another replica goes down during a drill, the fault is reverted immediately.
func TestDrillEndsWhenAnotherReplicaFails(t *testing.T) {
	t.Parallel()
	f, in, plan := installAndPlanDrill(t, cockroachTopology(imageV1), planner.FaultStop, "r-east")
	r := f.newRun(in, plan, "drill")
	r.onEvent = func(e rollout.Event) {
		if e.Type == rollout.EventFault {
			f.runAfter(time.Minute, func() { f.clusters["west"].pods["bank-1"].terminatePod(f.clusters["west"].pods["bank-1"], "hand") })
		}
	}
	began := f.Now()
	err := r.runEngine(t.Context(), in, plan)
	assert.Assert(t, err != nil && strings.Contains(err.Error(), "west/bank-1"), "%v", err)
	assert.Equal(t, len(f.clustersWithDrillFault()), 0)
	assert.Assert(t, f.Now().Sub(began) < 5*time.Minute, "the drill took %s", f.Now().Sub(began))
}

// A drill cannot be resumed, and `drill revert` is needed only if the run could not revert the fault itself.
func TestInterruptedDrillReportsWhetherItsFaultWasReverted(t *testing.T) {
	t.Parallel()
	for _, unreachable := range []bool{false, true} {
		f, in, plan := installAndPlanDrill(t, etcdTopology(etcdImageV1), planner.FaultStop, "r-east")
		r := f.newRun(in, plan, "drill")
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		r.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventFault {
				f.runAfter(time.Minute, func() { f.clusters["east"].apiUnreachable = unreachable; interrupt() })
			}
		}
		stopped, ok := errors.AsType[*rollout.StoppedError](r.runEngine(ctx, in, plan))
		assert.Assert(t, ok && strings.Contains(stopped.Next, "`quorate apply`"), "%#v", stopped)
		assert.Equal(t, strings.Contains(stopped.Next, "`quorate drill revert`"), unreachable, stopped.Next)
		assert.Equal(t, len(f.clustersWithDrillFault()) > 0, unreachable)
	}
}

// A fault that cannot be renewed expires early. That must not be measured as a recovery.
func TestDrillFailsIfFaultIsNotRenewed(t *testing.T) {
	t.Parallel()
	f, in, plan := installAndPlanDrill(t, etcdTopology(etcdImageV1), planner.FaultStop, "r-east")
	r := f.newRun(in, plan, "drill")
	r.fault = func(op string, _ int) writeFault {
		if op == "renew-fault" {
			return faultRequestLost
		}
		return noFault
	}
	err := r.runEngine(t.Context(), in, plan)
	assert.Assert(t, err != nil && strings.Contains(err.Error(), "east/bank-0"), "%v", err)
}

// A region loses access to the other regions, to DNS or to its API server, and regains it afterwards. If the partition has no effect, the
// drill ends early.
func TestNetworkPartitionDrills(t *testing.T) {
	t.Parallel()
	for _, fault := range planner.Faults() {
		if fault.IsNetworkPartition() {
			t.Run(string(fault), func(t *testing.T) { t.Parallel(); testPartitionDrill(t, fault) })
		}
	}
}

func testPartitionDrill(t *testing.T, fault planner.Fault) {
	for _, w := range []testTopology{cockroachTopology(imageV1), etcdTopology(etcdImageV1)} {
		w.edit = func(topology *regions.Topology) {
			for i := range topology.Spec.Regions {
				topology.Spec.Regions[i].Clusters[0].PodCIDRs = []string{fmt.Sprintf("10.%d.0.0/16", i)}
			}
		}
		for _, network := range []string{"enforces", "leaves open", "lets through"} {
			f, in, plan := installAndPlanDrill(t, w, fault, "r-east")
			f.opts.ignoreNetworkPolicy, f.opts.connectionsSurvive = network == "lets through", network == "leaves open"
			enforced := !f.opts.ignoreNetworkPolicy
			r := f.newRun(in, plan, "drill")
			injected, partitioned, blocked := 0, 0, planner.Fault("")
			r.onEvent = func(e rollout.Event) {
				if e.Type == rollout.EventFault {
					injected++
				}
				if e.Type == rollout.EventStepStart && e.Step == "heal" {
					partitioned, blocked = len(f.database.partitioned), f.clusters["east"].drillFault.blocked
				}
			}
			err := r.runEngine(t.Context(), in, plan)
			assert.Equal(t, err == nil, enforced, "%v", err)
			isolated := fault == planner.FaultIsolate
			// If open connections survive the policy, the fault is reported again after the replicas restart.
			assert.Equal(t, injected, map[bool]int{false: 1, true: 2}[f.opts.connectionsSurvive && isolated])
			assert.Equal(t, partitioned, map[bool]int{true: w.replicas["east"]}[enforced && isolated])
			assert.Equal(t, blocked, map[bool]planner.Fault{true: fault}[enforced && !isolated])
			assert.Equal(t, len(f.database.partitioned), 0)
			assert.Equal(t, len(f.clustersWithDrillFault()), 0)
			assert.Equal(t, len(f.Violations()), 0, "%v", f.Violations())
		}
	}
}
