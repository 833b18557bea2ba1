package simulator

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// operatorCommand plans a command in one cluster's region, from the operator's topology file.
type operatorCommand struct {
	name    string
	prepare func(f *testSimulator, file testTopology, cluster, id string) *preparedRun
}

func operatorCommands() []operatorCommand {
	return []operatorCommand{
		{"evacuate", func(f *testSimulator, file testTopology, cluster, id string) *preparedRun {
			return f.prepareEvacuate(file, "r-"+cluster, id)
		}},
		{"drill", func(f *testSimulator, file testTopology, cluster, id string) *preparedRun {
			return f.prepareWithEvidence(f.observeInput(file, id), id, func(in planner.Input) *planner.Plan {
				return planner.BuildDrill(in, planner.Drill{
					What: "region r-" + cluster, Fault: planner.FaultStop, Replicas: replicasInRegion(in, "r-"+cluster),
					Before: time.Minute, Duration: time.Minute,
				})
			})
		}},
		{"restart", func(f *testSimulator, file testTopology, cluster, id string) *preparedRun {
			return f.prepareRestart(file, replicaIn(cluster, 0).String(), id)
		}},
		{"replace", func(f *testSimulator, file testTopology, cluster, id string) *preparedRun {
			return f.prepareReplace(file, replicaIn(cluster, 0), id)
		}},
		{"apply", func(f *testSimulator, file testTopology, _, id string) *preparedRun { return f.prepareApply(file, id) }},
	}
}

// runWithPatience runs a plan that is not refused. The operator interrupts a run that takes more than two hours.
func (f *testSimulator) runWithPatience(c *preparedRun) error {
	if len(c.plan.Refusals) > 0 {
		return nil
	}
	defer time.AfterFunc(2*time.Hour, c.cancel).Stop()
	return c.executePlan()
}

// Two operators with their own topology files leave their prompts open, and approve them in any order, or at the same time. There are no
// faults, so the database must never lose its quorum, nor end up short of its survival goal.
func TestRandomOperatorsWithOpenPrompts(t *testing.T) {
	t.Parallel()
	histories := max(2, seedCount(t)/3)
	t.Cleanup(func() { logCoverageStat(t, "%s: %d histories", t.Name(), histories) })
	for seed := range uint64(histories) {
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) { f.runOperators(seed) })
		})
	}
}

func (f *testSimulator) runOperators(seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 17))
	base, image := withoutUpdateSurvivalGoal(threeMemberEtcd()), etcdImageV2
	files := []testTopology{base.withReplicas(2, 2, 1), base.withReplicas(1, 2, 2), base.withReplicas(3, 2, 2), base}
	if seed%2 == 1 {
		base, image = fiveNodeCockroach(), imageV2
		files = []testTopology{base, base.withReplicas(1, 2, 2), base.withReplicas(3, 2, 2), base.withReplicas(2, 2, 3)}
	}
	if seed%5 == 4 {
		base, image = postgresTopology(), withCure(postgresTopology()).image
		files = []testTopology{base, base.withParameter("100"), base.withParameter("200")}
	}
	files = append(files, files[0].withImage(image))
	clusters, commands := f.clusterNames(), operatorCommands()
	deployed := files[0]
	f.mustApply(deployed, "install")
	type prompt struct {
		run     *preparedRun
		applies *testTopology
	}
	plan := func(id string) prompt {
		cluster := clusters[rng.IntN(len(clusters))]
		switch n := rng.IntN(len(commands) + 4); {
		case n < len(commands):
			return prompt{run: commands[n].prepare(f, deployed, cluster, id+"-"+commands[n].name)}
		case n == len(commands):
			return prompt{run: f.prepareEvacuate(deployed, "r-"+cluster, id+"-evacuate")}
		}
		file := files[rng.IntN(len(files))]
		return prompt{f.prepareApply(file, id+"-edit"), &file}
	}
	for round := range 4 {
		prompts := []prompt{plan(fmt.Sprint("first-", round)), plan(fmt.Sprint("second-", round))}
		if rng.IntN(2) == 0 {
			prompts[0], prompts[1] = prompts[1], prompts[0]
		}
		var running sync.WaitGroup
		for _, p := range prompts {
			running.Go(func() {
				_ = f.runWithPatience(p.run) // it may be refused, or find the lock taken
				hasBegun := slices.ContainsFunc(p.run.events, func(e rollout.Event) bool { return e.Type == rollout.EventStepDone })
				if p.applies != nil && hasBegun {
					f.mutateLocked(func() { deployed = *p.applies })
				}
			})
			if time.Sleep(time.Duration(1+rng.IntN(120)) * time.Second); rng.IntN(4) > 0 {
				running.Wait()
				time.Sleep(time.Duration(rng.IntN(20)) * time.Minute)
			}
		}
		running.Wait()
		f.assertQuorum(true)
		if rng.IntN(3) > 0 || round == 3 {
			for _, region := range f.prepareApply(deployed, "status").plan.EvacuatedRegions() {
				f.mustRun(f.prepareRestore(deployed, region, "restore"))
			}
		}
	}
	f.waitForReReplication()
	f.readLocked(func() {
		assert.Check(f.t, f.actualFaultTolerance().Cap(regions.FailureRegion) == regions.FailureRegion, "%s\n%s", f.actualFaultTolerance(),
			f.logTail())
	})
	f.mustApply(deployed, "last")
	f.assertMembersConverged(deployed, -1)
}
