package simulator

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// checkedOperations returns the commands of the crash tests, so that a new one is covered here too, and those that only a check needs.
func checkedOperations() []commandCase {
	out := slices.Concat(applyCases(), maintenanceCases(), membershipCases(), volumeCases(), commonRegionRemovalCases(), cleanUpCases())
	out = slices.DeleteFunc(out, func(k commandCase) bool { // without a running database, there is no quorum to protect
		return strings.Contains(k.name, "install") || slices.Contains([]string{"founding", "restart", "restart-static", "recovery"}, k.name)
	})
	out = slices.DeleteFunc(out, func(k commandCase) bool { return k.name == "webhook" }) // it stops no replica
	old, next := withRollbackWindow(fiveNodeCockroachAt(cockroachV25Image)), withRollbackWindow(fiveNodeCockroachAt(cockroachV26Image))
	upgraded := func(f *testSimulator) { f.mustApply(old, "install"); f.mustApply(next, "upgrade") }
	etcd := restorable(threeMemberEtcd())
	return append(slices.Concat(out, postgresCases(), readReplicaCases()),
		commandCase{
			name: "evacuate-three-nodes", target: cockroachTopology(imageV1), setup: func(f *testSimulator) { installCockroach(f) },
			newRun: func(f *testSimulator, id string) *preparedRun {
				return f.prepareEvacuate(cockroachTopology(imageV1), "r-east", id)
			},
			verify: func(f *testSimulator) { f.assertEvacuated(cockroachTopology(imageV1), "east") },
		},
		commandCase{name: "upgrade", target: next, setup: func(f *testSimulator) { f.mustApply(old, "install") }},
		commandCase{name: "downgrade", target: old, setup: upgraded},
		commandCase{name: "finalize", target: next, setup: upgraded, newRun: func(f *testSimulator, id string) *preparedRun {
			return f.prepareWithEvidence(f.observeInput(next, id), id, planner.BuildFinalize)
		}},
		commandCase{name: "lower-quota", target: etcdWithDataQuota("64Mi"), setup: func(f *testSimulator) {
			f.mustApply(etcdWithDataQuota("128Mi"), "install")
		}},
		commandCase{
			name: "data-checks", setup: installWithPreviousDefaults,
			target: minimalEtcd().withEdit(func(t *regions.Topology) {
				t.Spec.Membership, t.Spec.DataChecks = regions.MembershipStatic, regions.DataChecksEnabled
			}),
		},
		commandCase{
			name: "release", target: old, setup: func(f *testSimulator) { f.mustApply(old, "install") },
			newRun: func(f *testSimulator, id string) *preparedRun {
				return f.preparePartitionRelease(old, id, false, "east")
			},
			verify: func(f *testSimulator) { f.assertQuorum(true) },
		},
		checkedRecovery("backup-restore", etcd, restoreRequest("first")),
		checkedRecovery("recover", etcd, confirmUnfenced(recoverRequest(eastOnly...))),
		regionExpansionCases()[0],
	)
}

// postgresCases include the repair of a standby that is unready but serves.
func postgresCases() []commandCase {
	w, logical := postgresTopology().withArchive().withParameter("100"), logicalTopology()
	install := func(f *testSimulator) { f.installWithLeader(w) }
	withSickStandby := func(f *testSimulator) { install(f); f.sickenUntilRestarted(sickReplicas{west0: unreadyButServing}) }
	restart := func(f *testSimulator, id string) *preparedRun { return f.prepareRestart(w, west0.String(), id) }
	replace := func(f *testSimulator, id string) *preparedRun { return f.prepareReplace(w, west0, id) }
	return []commandCase{
		{name: "postgres-update", target: withCure(w), setup: install},
		{name: "postgres-parameter", target: w.withParameter("200"), setup: install},
		{name: "postgres-leader", target: w.preferringLeaderIn("r-west"), setup: install},
		{name: "postgres-logical", target: withCure(logical), setup: func(f *testSimulator) { f.installWithLeader(logical) }},
		{name: "postgres-replace", target: w, setup: install, newRun: replace},
		{name: "postgres-restart-unready", target: w, setup: withSickStandby, newRun: restart},
		{name: "postgres-replace-unready", target: w, setup: withSickStandby, newRun: replace},
		{
			name: "postgres-evacuate", target: w, setup: install, verify: func(f *testSimulator) { f.assertEvacuated(w, "east") },
			newRun: func(f *testSimulator, id string) *preparedRun { return f.prepareEvacuate(w, "r-east", id) },
		},
	}
}

func withRollbackWindow(w testTopology) testTopology {
	return w.withEdit(func(t *regions.Topology) { t.Spec.Rollout.FinalizeAfter = "72h" })
}

func checkedRecovery(name string, w testTopology, request planner.RecoveryRequest) commandCase {
	return commandCase{
		name: name, target: w,
		setup: func(f *testSimulator) {
			d := &disaster{testSimulator: f, file: w}
			d.saveSnapshots()
			if d.install(); len(request.Lost) > 0 {
				f.endOutage = d.loseRegions(request.Lost...)
			}
		},
		newRun: func(f *testSimulator, id string) *preparedRun {
			return (&disaster{testSimulator: f, file: w}).prepareRecovery(request, id)
		},
		verify: func(f *testSimulator) { (&disaster{testSimulator: f}).mustPut("east", "afterwards") },
	}
}

// checkTrial is one way of introducing one check's hazard.
type checkTrial struct {
	check string
	// hiddenBy, if set, is the query that fails instead.
	hiddenBy evidence.Kind
	moment   hazardMoment
}

type hazardMoment string

const (
	atThePrompt       hazardMoment = "at the prompt"
	whilePlanning     hazardMoment = "while planning"
	duringPause       hazardMoment = "during a pause"
	withoutReplanning hazardMoment = "without replanning"
)

func (c checkTrial) String() string {
	if c.hiddenBy != "" {
		return fmt.Sprintf("%s hidden by %s %s", c.check, c.hiddenBy, c.moment)
	}
	return c.check + " " + string(c.moment)
}

// listTrials returns the trials for every check that applies to a plan.
func listTrials(c *preparedRun) (out []checkTrial) {
	waitsForResume := c.plan.Recovery == nil && len(c.plan.Steps) > 0 && !slices.ContainsFunc(c.plan.Steps, planner.Step.StopsOnPause) &&
		!c.plan.HasStep(func(t planner.Traits) bool { return t.IsPlannedOutage }) &&
		slices.ContainsFunc(c.plan.Steps, planner.Step.Disruptive)
	for _, check := range planner.AppliedChecks(c.input, c.plan) {
		moments := []hazardMoment{atThePrompt}
		if check.BeforeStep {
			moments = append(moments, withoutReplanning)
		}
		if waitsForResume && check.Name != "pause" {
			moments = append(moments, duringPause)
		}
		for _, moment := range moments {
			out = append(out, checkTrial{check.Name, "", moment})
		}
		for _, kind := range check.Evidence {
			for _, moment := range append(moments, whilePlanning) {
				out = append(out, checkTrial{check.Name, kind, moment})
			}
		}
	}
	return out
}

// TestEveryCheckStopsEveryOperation introduces each check's hazard after planning, or fails the queries that would show it. The steps that
// the check protects must not run. `make test` tries a sample.
func TestEveryCheckStopsEveryOperation(t *testing.T) {
	t.Parallel()
	hazards := hazardsByCheck()
	assert.DeepEqual(t, slices.Sorted(maps.Keys(hazards)), slices.Sorted(slices.Values(planner.CheckNames())))
	detected := &detectedHazards{}
	wide := sampling.Wide(t)
	t.Cleanup(func() {
		if wide && !t.Failed() && detected.operations == len(checkedOperations()) {
			assert.DeepEqual(t, lists.SortedUnique(detected.checks), slices.Sorted(maps.Keys(hazards)))
		}
	})
	for _, k := range sampling.Subset(t, 3, checkedOperations()) {
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			var trials []checkTrial
			for first := true; first || len(trials) > 0; first = false {
				runSimulation(t, optionsWithExpansionMode(expandOnline), func(f *testSimulator) {
					if k.setup(f); first {
						trials = sampleTrials(listTrials(k.prepareRun(f, "list")), wide)
					}
					// Most trials are refused before they change anything, so they share one deployment.
					for unchanged := true; unchanged && len(trials) > 0; trials = trials[1:] {
						unchanged = f.runTrial(k, trials[0], hazards[trials[0].check], detected)
					}
				})
			}
			detected.add("")
		})
	}
}

// sampleTrials puts the trials first that leave the deployment unchanged. Unless wide is set, it keeps only two of the others.
func sampleTrials(all []checkTrial, wide bool) []checkTrial {
	cheap := lists.Filter(all, func(c checkTrial) bool { return c.moment == atThePrompt && !hazardsByCheck()[c.check].waits })
	others := lists.Difference(all, cheap)
	if !wide && len(others) > 2 {
		others = []checkTrial{others[len(all)%len(others)], others[len(others)/2]}
	}
	return append(cheap, others...)
}

// detectedHazards collects the checks whose hazards were tried.
type detectedHazards struct {
	mu         sync.Mutex
	checks     []string
	operations int
}

// add records a check or, for an empty name, a finished operation.
func (d *detectedHazards) add(check string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if check == "" {
		d.operations++
	} else {
		d.checks = append(d.checks, check)
	}
}

// runTrial reports whether the deployment is unchanged afterwards.
func (f *testSimulator) runTrial(k commandCase, trial checkTrial, h hazard, detected *detectedHazards) (unchanged bool) {
	defer f.clearQueryFaults()
	s := hazardScene{preparedRun: k.prepareRun(f, "trial")}
	for _, check := range planner.AppliedChecks(s.input, s.plan) {
		if check.Name == trial.check {
			s.check = check
		}
	}
	forbidden := s.forbiddenSteps(trial)
	if trial.hiddenBy == "" && h.impossible != nil && h.impossible(s) != "" || len(forbidden) == 0 {
		return true
	}
	introduce := func() bool {
		if trial.hiddenBy != "" {
			return s.failQuery(trial.hiddenBy)
		}
		h.introduce(s)
		return true
	}
	if trial.hiddenBy != "" && !introduce() {
		return true
	}
	if f.clearQueryFaults(); trial.moment == duringPause {
		f.mutateLocked(f.pauseDeployment)
		s.onEvent = func(e rollout.Event) {
			if e.Awaits == planner.AwaitResume && s.pausedAt == 0 {
				s.pausedAt = len(s.events)
				time.AfterFunc(time.Second, func() { introduce(); f.clearPause() })
			}
		}
	} else {
		introduce()
	}
	switch trial.moment {
	case whilePlanning:
		s.preparedRun = k.prepareRun(f, "blind")
		if len(s.plan.Refusals) > 0 {
			return true
		}
	case withoutReplanning:
		s.withoutReplanning()
	case atThePrompt:
		s.assertFreshPlanIsStopped(trial, h)
	case duringPause:
	}
	defer time.AfterFunc(10*time.Minute, s.cancel).Stop()
	err := s.executePlan()
	if done := s.completedSteps(forbidden); len(done) > 0 {
		f.t.Errorf("%s: these steps ran: %v; the run ended with %v\n%s", trial, done, err, f.logTail())
	}
	detected.add(trial.check)
	stopped, isCheck := errors.AsType[*rollout.CheckError](err)
	return !h.isReal && (isCheck && stopped.Unchanged || len(s.events) == 0)
}

// forbiddenSteps returns the IDs of the steps that must not run in a trial. Harmless ones may precede them, and so may those that restore
// service if the evidence is only unknown.
func (s hazardScene) forbiddenSteps(trial checkTrial) []string {
	isHarmless := func(step planner.Step) bool {
		t := step.Traits()
		isDown := len(step.Payload.Targets) > 0 && len(lists.Difference(step.Payload.Targets, s.plan.Down)) == 0
		changesDatabase := step.Disruptive() || t.Final != "" || t.ChangesMemberCount || t.Replicas == planner.EffectStops || t.Orphans
		switch {
		case slices.Contains([]string{"needed-replica", "last-copy", "archive-gap"}, trial.check):
			return false
		case trial.hiddenBy != "" && (isDown || step.Payload.Missing || step.Payload.Together || len(step.Payload.RemovedClusters) > 0):
			return true
		case trial.hiddenBy == evidence.Identities:
			return !step.Disruptive() && t.Replicas != planner.EffectChangesMembership
		case trial.moment == atThePrompt && !hazardsByCheck()[trial.check].waits && trial.hiddenBy == "":
			return t.First
		}
		return !changesDatabase && t.Replicas != planner.EffectAdds && step.Payload.Phase == ""
	}
	return lists.Map(slices.DeleteFunc(s.protectedSteps(), isHarmless), func(step planner.Step) string { return step.ID })
}

// completedSteps returns those of the steps that the run has performed, since the pause if there was one.
func (s hazardScene) completedSteps(ids []string) (out []string) {
	for _, e := range s.events[s.pausedAt:] {
		isSkipped := s.steps[e.Step].Kind == planner.KindSwitchover && warnsAboutLeader(s.preparedRun)
		if e.Type == rollout.EventStepDone && slices.Contains(ids, e.Step) && !isSkipped {
			out = append(out, e.Step)
		}
	}
	return out
}

// assertFreshPlanIsStopped verifies that the hazard is one for this check, and not only for another.
func (s hazardScene) assertFreshPlanIsStopped(trial checkTrial, h hazard) {
	if h.waits || trial.hiddenBy != "" {
		return
	}
	fresh := mustValue(s.Replan(s.ctx, s.plan))
	if len(fresh.DisksAtRisk) > 0 && len(fresh.Held)+len(fresh.Refusals) == 0 &&
		!slices.ContainsFunc(fresh.Steps, planner.Step.Disruptive) {
		return // a terminating PVC is not expanded, so no restart is needed
	}
	if slices.Contains([]string{"backup", "lost-node"}, trial.check) && fresh.DefaultsDeferredBy() != "" &&
		!slices.ContainsFunc(fresh.Steps, planner.Step.Disruptive) {
		return // a missing backup, or a member that is down, defers the restart for a changed default
	}
	isOptional := func(step planner.Step) bool { return step.Kind == planner.KindSwitchover && !step.Payload.IsRequested }
	if protected := s.protectedSteps(); len(protected) == 1 && isOptional(protected[0]) && !slices.ContainsFunc(fresh.Steps, isOptional) {
		return // the plan skips the move
	}
	if !slices.ContainsFunc(fresh.Refusals, func(r planner.Refusal) bool { return r.Check == trial.check }) &&
		!slices.ContainsFunc(fresh.Held, func(d planner.DeferredStep) bool { return d.Check == trial.check }) {
		s.sim.t.Errorf("%s: a new plan is not stopped by that check; refusals: %v", trial, fresh.Refusals)
	}
}
