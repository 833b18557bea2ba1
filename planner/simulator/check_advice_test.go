package simulator

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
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

// obstacle is a change to the deployment that stops some commands. Unlike a hazard, it is real, so only the right commands remove it.
type obstacle struct {
	name   string
	create func(*testSimulator, testTopology)
}

func obstacles() []obstacle {
	return []obstacle{
		{"evacuation", func(f *testSimulator, w testTopology) { f.mustRun(f.prepareEvacuate(w, "r-west", "other")) }},
		{"pause", func(f *testSimulator, _ testTopology) { f.mutateLocked(f.pauseDeployment) }},
		{"scaled to zero", func(f *testSimulator, _ testTopology) { f.scaleByHand("north", 0) }},
		{"deleted StatefulSet", func(f *testSimulator, _ testTopology) { f.deleteStatefulSetsAndWait("north") }},
		{"lost volume", func(f *testSimulator, _ testTopology) { f.loseVolume(replicaIn("north", 0)) }},
		{"terminating PVC", func(f *testSimulator, w testTopology) {
			highest := replicaIn("east", w.replicas["east"]-1)
			f.mutateLocked(func() { f.clusters["east"].deletePVCManually(highest, regions.ReclaimRetain) })
		}},
		{"lost node", func(f *testSimulator, _ testTopology) { f.loseNode(replicaIn("north", 0), false) }},
		{"lost node with a local volume", func(f *testSimulator, _ testTopology) { f.loseNode(replicaIn("north", 0), true) }},
		{"unfinished replacement", func(f *testSimulator, w testTopology) {
			killed := f.prepareReplace(w, replicaIn("north", 0), "killed")
			f.runAndCrashWhen(killed, func() bool { return len(f.clusters["north"].stateConfigMap.MembershipChanges) > 0 })
			time.Sleep(2 * defaultLeaseTTL)
		}},
	}
}

// TestAdviceAfterAnUnsafeResultWorks lets each obstacle appear at the prompt of each command. The operator does only what the output says.
func TestAdviceAfterAnUnsafeResultWorks(t *testing.T) {
	t.Parallel()
	type trial struct {
		file     testTopology
		command  operatorCommand
		obstacle obstacle
	}
	var trials []trial
	for _, file := range []testTopology{withoutUpdateSurvivalGoal(fiveMemberEtcd()), fiveNodeCockroach(), postgresTopology()} {
		for _, command := range operatorCommands() {
			for _, o := range obstacles() {
				trials = append(trials, trial{file, command, o})
			}
		}
	}
	for _, k := range sampling.Subset(t, 3, trials) {
		t.Run(fmt.Sprintf("%s %s after %s", cmp.Or(k.file.database, "cockroachdb"), k.command.name, k.obstacle.name), func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				f.mustApply(k.file, "install")
				file := k.file
				if k.command.name == "apply" {
					file = withCure(file)
				}
				prepare := func(id string) *preparedRun { return k.command.prepare(f, file, "east", id) }
				waiting := prepare(k.command.name)
				k.obstacle.create(f, k.file)
				f.followAdvice(file, waiting, prepare, 0)
				f.assertHealthyAfterAdvice(file)
			})
		})
	}
}

// assertHealthyAfterAdvice runs an apply, and follows its advice too, since a command may have succeeded despite the obstacle.
func (f *testSimulator) assertHealthyAfterAdvice(w testTopology) {
	for _, region := range f.prepareApply(w, "status").plan.EvacuatedRegions() {
		f.runAdvisedCommand(w, "region restore "+region, 0)
	}
	apply := func(id string) *preparedRun { return f.prepareApply(w, id) }
	f.followAdvice(w, apply("apply"), apply, 0)
	f.assertConverged(w)
	f.assertQuorum(true)
}

// followAdvice repeats a command until it is complete. In between, it runs the first command that the output names, or else waits.
func (f *testSimulator) followAdvice(w testTopology, c *preparedRun, prepare func(id string) *preparedRun, depth int) {
	f.t.Helper()
	var history []string
	for range 4 {
		advice := f.runForAdvice(c)
		if advice == "" {
			return
		}
		history = append(history, advice)
		for _, named := range regexp.MustCompile(`with --assume-safe ([a-z-]+)`).FindAllStringSubmatch(advice, -1) {
			if f.acceptsRisks {
				f.assumeSafe = append(f.assumeSafe, named[1])
			}
		}
		if isTainted := f.followLostNodeAdvice(advice); isTainted && !strings.Contains(advice, "so then run") {
			advice = ""
		}
		if pvc := regexp.MustCompile(`^refused: [^(]*kubectl --context (\w+) -n bank delete pvc \w+-bank-(\d)`).FindStringSubmatch(
			advice); pvc != nil {
			f.mutateLocked(func() {
				f.clusters[pvc[1]].deletePVCManually(replicaIn(pvc[1], mustValue(strconv.Atoi(pvc[2]))), reclaimPolicyDelete)
			})
		} else if command := advisedCommand(advice, c.id); command != "" && depth < 3 {
			f.runAdvisedCommand(w, command, depth+1)
		}
		time.Sleep(5 * time.Minute)
		c = prepare(c.id)
	}
	f.t.Fatalf("the advice leads nowhere:\n%s\n%s", strings.Join(history, "\n"), f.logTail())
}

// advisedCommand returns the first command in the advice that changes the deployment, other than the one that printed it.
func advisedCommand(advice, printedBy string) string {
	pattern := regexp.MustCompile(`quorate (apply(?: --discard-volume [\w/-]+)?|(?:replace|region restore) [\w/-]+|resume)`)
	for _, match := range pattern.FindAllStringSubmatch(advice, -1) {
		if match[1] != printedBy {
			return match[1]
		}
	}
	return ""
}

// runForAdvice runs a plan, and returns what the output tells the operator to do. It returns "" if the command is complete.
func (f *testSimulator) runForAdvice(c *preparedRun) string {
	c.onEvent = func(e rollout.Event) {
		if e.Awaits == planner.AwaitResume && strings.Contains(e.Message, "`quorate resume`") {
			time.AfterFunc(time.Minute, f.clearPause)
		}
	}
	return adviceOf(c, f.runWithPatience(c))
}

func adviceOf(c *preparedRun, err error) string {
	if len(c.plan.Refusals) > 0 {
		return "refused: " + c.plan.Refusals[0].Hint + " (" + c.plan.Refusals[0].Code + ")"
	}
	if stopped, ok := errors.AsType[*rollout.StoppedError](err); ok {
		return "stopped: " + stopped.Report() + "\n" + stopped.Next + "\n" + strings.Join(c.plan.Notes, "\n")
	}
	if err != nil {
		return "failed: " + err.Error()
	}
	if len(c.plan.Held)+len(c.plan.ToReplace) == 0 && (c.id != "apply" || len(c.plan.DisksAtRisk) == 0) {
		return ""
	}
	reasons := lists.Map(c.plan.Held, func(d planner.DeferredStep) string { return d.Reason + " " + d.Until })
	return "deferred: " + strings.Join(append(reasons, c.plan.Notes...), "; ")
}

func (f *testSimulator) runAdvisedCommand(w testTopology, command string, depth int) {
	f.t.Helper()
	words := strings.Fields(command)
	if words[0] == "resume" {
		f.clearPause()
		return
	}
	prepare := func(id string) *preparedRun {
		switch {
		case words[0] == "region":
			return f.prepareRestore(w, words[2], id)
		case command == "replace --all":
			return f.prepareReplaceAll(w, id)
		case command == "apply --new-volumes-only":
			return f.prepareNewVolumesOnly(w, id)
		case words[0] == "replace":
			return f.prepareReplace(w, mustValue(regions.ParseReplicaID(words[1])), id)
		case words[0] == "restart":
			return f.prepareRestart(w, words[1], id)
		case len(words) > 1:
			return f.prepareDiscardVolume(w, mustValue(regions.ParseReplicaID(words[2])), id)
		}
		return f.prepareApply(w, id)
	}
	f.followAdvice(w, prepare(command), prepare, depth)
}

// TestAdviceAfterAnUnknownResultWorks fails each query that each operation needs. The output offers two ways forward, and both must work.
func TestAdviceAfterAnUnknownResultWorks(t *testing.T) {
	t.Parallel()
	for _, k := range sampling.Subset(t, 1, checkedOperations()) {
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			var kinds []evidence.Kind
			for i := 0; i == 0 || i < 2*len(kinds); i++ {
				runSimulation(t, optionsWithExpansionMode(expandOnline), func(f *testSimulator) {
					f.recordConditions()
					k.setup(f)
					s := hazardScene{preparedRun: k.prepareRun(f, "waiting")}
					if i == 0 {
						kinds = overridableEvidence(s)
					}
					if len(kinds) > 0 {
						f.followAdviceAfterFailedQuery(k, s, kinds[i/2], i%2 == 0)
					}
				})
			}
		})
	}
}

// overridableEvidence returns the evidence of the plan's checks that --assume-safe accepts, as far as failQuery can fail it.
func overridableEvidence(s hazardScene) []evidence.Kind {
	defer s.sim.clearQueryFaults()
	var kinds []evidence.Kind
	for _, c := range planner.AppliedChecks(s.input, s.plan) {
		if slices.Contains(planner.AssumableChecks(), c.Name) {
			kinds = append(kinds, c.Evidence...)
		}
	}
	return lists.Filter(lists.SortedUnique(kinds), s.failQuery)
}

// followAdviceAfterFailedQuery either overrides the checks that the output names, or repairs the query. Some queries are also part of the
// health check or of a step. Nothing overrides those, so the output names no further check, and the operator repairs the query.
func (f *testSimulator) followAdviceAfterFailedQuery(k commandCase, s hazardScene, kind evidence.Kind, override bool) {
	s.failQuery(kind)
	for attempt := 0; ; attempt++ {
		c := k.prepareRun(f, "blind")
		advice := f.runForAdvice(c)
		if warnsAboutLeader(c) { // the run succeeded, and its warning advises a switchover
			f.clearQueryFaults()
			f.mustRun(f.prepareSwitchover(k.target, c.work.Topology.Spec.PreferredLeaderRegions[0], "advised"))
		}
		if note := regexp.MustCompile("the leader is not moved.* run `quorate (\\w+) ?(.*)`").FindStringSubmatch(
			strings.Join(c.plan.Notes, "\n")); note != nil && advice == "" {
			if f.clearQueryFaults(); note[1] == "apply" {
				f.mustApply(k.target, "advised")
			} else {
				f.mustRun(f.prepareSwitchover(k.target, note[2], "advised"))
			}
		}
		if c.plan.DefaultsDeferredBy() != "" && attempt == 0 { // nothing overrides that
			f.clearQueryFaults()
			continue
		}
		if advice == "" || strings.HasPrefix(advice, "deferred") && !strings.Contains(advice, "re-run the command with --assume-safe") {
			break
		}
		assert.Assert(f.t, attempt < 4, "%s: the advice leads nowhere: %s", kind, advice)
		named := regexp.MustCompile(`with --assume-safe ([a-z-]+)`).FindAllStringSubmatch(advice, -1)
		checks := lists.SortedUnique(lists.Map(named, func(match []string) string { return match[1] }))
		assert.DeepEqual(f.t, len(lists.Difference(checks, f.assumeSafe)), len(checks))
		if f.assumeSafe = append(f.assumeSafe, checks...); !override || len(checks) == 0 {
			f.assumeSafe = nil
			f.clearQueryFaults()
		}
		if command := advisedCommand(advice, ""); command != "" && len(c.plan.Refusals) > 0 {
			f.runAdvisedCommand(k.target, command, 1)
		}
	}
	f.clearQueryFaults()
	if f.assumeSafe = nil; k.afterRun != nil {
		k.afterRun(f)
	}
	if k.verify != nil {
		k.verify(f)
	} else {
		f.assertConverged(k.target)
	}
}
