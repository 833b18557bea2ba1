package simulator

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const etcdImagePatched = "example.com/etcd:v3.6.17"

// crashOnImage makes every container with this image crash, now and whenever it starts, in the given clusters.
func (f *testSimulator) crashOnImage(image string, clusters ...string) {
	f.mutateLocked(func() {
		f.opts.crashingImage = image
		for _, name := range clusters {
			for _, p := range f.clusters[name].pods {
				p.failContainer(reasonCrashLoop)
			}
		}
	})
	time.Sleep(time.Minute)
}

func TestApplyCorrectsTemplateOnWhichAllMembersCrash(t *testing.T) {
	t.Parallel()
	for _, ordered := range sampling.Subset(t, 1, []bool{false, true}) {
		for killedAt := range 4 {
			t.Run(fmt.Sprintf("ordered=%t/killed=%d", ordered, killedAt), func(t *testing.T) {
				opts := defaultOptions()
				opts.ordered = ordered
				runSimulation(t, opts, func(f *testSimulator) {
					corrected := fiveMemberEtcd().withImage(etcdImagePatched)
					f.mustApply(fiveMemberEtcd(), "install")
					f.crashOnImage(etcdImageV1, rolloutOrder...)
					if killedAt > 0 {
						killed := f.prepareApply(corrected, "killed")
						killed.fault = crashPoint{"set-rollout", killedAt}.injectFault(faultCrashAfterWrite)
						if err := killed.executePlan(); !killed.crashed {
							t.Fatalf("the run was not killed: %v", err)
						}
						time.Sleep(time.Minute)
					}
					f.mustApply(corrected, "correct")
					f.assertConverged(corrected)
				})
			})
		}
	}
}

// The member that still runs is updated last, under the simulator's invariants for a serving replica.
func TestCrashLoopRepairRestartsOnlyCrashingPods(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		corrected := threeMemberEtcd().withImage(etcdImagePatched)
		f.mustApply(threeMemberEtcd(), "install")
		f.crashOnImage(etcdImageV1, eastOnly...)
		f.mustApply(corrected, "correct")
		if got := f.disruptedReplicas(); len(got) != 1 || got[0] != east0 {
			t.Errorf("the serving replicas %v were restarted, want only %s", got, east0)
		}
		f.assertConverged(corrected)
	})
}

func TestCrashLoopRepairKeepsItsChecks(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := threeMemberEtcd()
		f.mustApply(w, "install")
		f.crashOnImage(etcdImageV1, rolloutOrder...)
		f.assertRefused(f.prepareApply(w.withImage("example.com/etcd:v3.8.0"), "skip"), "skipped-version")
		older := w.withImage("example.com/etcd:v3.5.30")
		f.assertRefused(f.prepareApply(older, "downgrade"), "incompatible-image")
		_, assumed := f.prepareApplyWithFlags(older, "assumed", func(in *planner.Input) { in.AssumeSafe = []string{"data-version"} })
		checks := planner.AppliedChecks(assumed.input, assumed.plan)
		for _, name := range []string{"volume-at-risk", "destructive-flags"} {
			if !slices.ContainsFunc(checks, func(c planner.AppliedCheck) bool {
				return c.Name == name && slices.Contains(c.Steps, "east/partition/bank-0")
			}) {
				t.Errorf("check %s does not protect the repair", name)
			}
		}
		f.mustRun(assumed)
	})
}

// crashSidecars makes the pods of an image appear as if another container crashed, while their members keep serving.
func (f *testSimulator) crashSidecars(image string) {
	f.mutateLocked(func() {
		f.queries.editState = func(state *regions.ClusterState) {
			state.Pods = slices.Clone(state.Pods)
			for i := range state.Pods {
				if pod := &state.Pods[i]; pod.Image == image && pod.Running() {
					pod.Ready, pod.Waiting, pod.Container = false, reasonCrashLoop, regions.ContainerRunning
				}
			}
		}
	})
}

func TestCrashingSidecarsAreNotALostQuorum(t *testing.T) {
	t.Parallel()
	runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
		d.install()
		corrected := d.file.withImage(etcdImagePatched)
		d.crashSidecars(etcdImageV1)
		d.crashOnImage(etcdImageV1, "north")
		steps := slices.DeleteFunc(d.prepareApply(corrected, "plan").plan.Steps, func(s planner.Step) bool { return !s.Disruptive() })
		if len(steps) != 3 || steps[0].Cluster != "north" ||
			slices.ContainsFunc(steps, func(s planner.Step) bool { return s.Payload.Condition != planner.ConditionReady }) {
			t.Errorf("want three restarts that wait for readiness, north first: %+v", steps)
		}

		d.loseRegions("north")
		before := d.podUIDs()
		outage := d.prepareApply(corrected, "outage")
		if err := outage.executePlan(); !isDeferredBy(outage.plan, "needed-replica") || !maps.Equal(d.podUIDs(), before) {
			t.Errorf("a member that the quorum needs was restarted; the run ended with %v", err)
		}
	})
}
