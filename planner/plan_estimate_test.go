package planner_test

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Every kind of plan tells the approver how to undo it.
func TestUndoInstructions(t *testing.T) {
	t.Parallel()
	topology := mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal, "rollout: {finalizeAfter: 72h}")
	w := installedDeployment(t, topology)
	in := w.buildInput()
	undo := func(p *planner.Plan) planner.Undo {
		t.Helper()
		assert.Assert(t, p.Estimate != nil, "%v %v", p.Refusals, p.Notes)
		return p.Estimate.Undo
	}
	assert.DeepEqual(t, undo(newFakeDeployment(t, topology, "A").buildPlan()), planner.Undo{Command: "quorate destroy --delete-data bank"})
	withPVCs := newFakeDeployment(t, topology, "A").buildInput()
	withPVCs.Observed[0].State.PVCs = []regions.PVCState{{Name: "data-bank-0", Phase: "Bound"}}
	assert.DeepEqual(t, undo(planner.Build(withPVCs)), planner.Undo{Command: "quorate destroy"}) // earlier data exists
	assert.DeepEqual(t, undo(planner.BuildRestart(in, planner.Restart{})), planner.Undo{})
	evacuation := planner.BuildEvacuate(in, planner.Evacuation{Region: "us"})
	assert.DeepEqual(t, undo(evacuation), planner.Undo{Command: "quorate region restore us"})
	release := planner.BuildRelease(in, []string{"use1"}, false)
	assert.DeepEqual(t, undo(release), planner.Undo{Command: "quorate release --undo use1"})
	assert.DeepEqual(t, undo(planner.BuildDestroy(in, false)), planner.Undo{Command: "quorate apply"})
	assert.Equal(t, len(undo(planner.BuildDestroy(in, true)).Final), 1)
	drill := planner.Drill{Fault: planner.FaultRestart, Replicas: []regions.ReplicaID{in.Topology.Replicas()[0].ID}, What: "one"}
	assert.DeepEqual(t, undo(planner.BuildDrill(in, drill)), planner.Undo{})

	gone := installedDeployment(t, topology)
	for ref := range gone.clusters["use1"].objects {
		delete(gone.clusters["use1"].objects, ref)
	}
	repair := planner.Build(gone.buildInput())
	assert.Assert(t, len(repair.Objects) > 0)
	assert.DeepEqual(t, undo(repair), planner.Undo{}) // the topology did not change

	w.image = "B"
	in = w.buildInput()
	in.Now = time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC)
	assert.DeepEqual(t, undo(planner.Build(in)), planner.Undo{
		Command: "quorate apply",
		First:   "restore the previous values in the topology",
	})
	in.IsRollback = true
	assert.DeepEqual(t, undo(planner.Build(in)), planner.Undo{Command: "quorate apply --reapply"})
	in.IsRollback = false
	recordSuccessfulRun(t, in)
	assert.DeepEqual(t, undo(planner.Build(in)), planner.Undo{Command: "quorate rollback", Within: "72h"})
}

// A scale-up can be rolled back if the database supports removing members. A scale-down cannot.
func TestUndoInstructionsForScaling(t *testing.T) {
	t.Parallel()
	scaledUp := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	scaledUp.topology.Spec.Regions[0].Clusters[0].Replicas++
	in := scaledUp.buildInput()
	in.Now = time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC)
	recordSuccessfulRun(t, in)
	assert.DeepEqual(t, planner.Build(in).Estimate.Undo, planner.Undo{Command: "quorate rollback"})
	in.Profile.Members.PreRemove = nil
	assert.Equal(t, len(planner.Build(in).Estimate.Undo.Final), 1)

	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal, "rollout: {approve: [us, eu]}"))
	w.setPoolState("use1/bank", "replicas=4 partition=4 claims=4 pods=A,A,A,A")
	w.setPoolState("euw1/bank", "replicas=4 partition=4 claims=4 pods=A,A,A,A")
	estimate := w.buildPlan().Estimate
	assert.Equal(t, len(estimate.Undo.Final), 1)
	assert.Equal(t, len(estimate.Length.Open), 1)
	assert.DeepEqual(t, estimate.Waits, []planner.ExpectedWait{
		{For: planner.AwaitApproval, Place: "us"}, {For: planner.AwaitApproval, Place: "eu"},
	})
}

func TestEtcdMinorUpgradeIsIrreversible(t *testing.T) {
	t.Parallel()
	for image, want := range map[string]planner.Undo{
		"v3.6.17": {Command: "quorate rollback"},
		"v3.7.3":  {Final: []string{"etcd cannot be downgraded to v3.6 once all replicas run v3.7"}},
	} {
		w := installedDeployment(t, mustParseTopology(t, "etcd", threeMemberLayout, etcdSurviveRegionGoal))
		for _, c := range w.clusters {
			s := c.statefulSets["bank"]
			s.image, s.current, s.history, s.pods[0].image = "v3.6.16", "v3.6.16", []string{"v3.6.16"}, "v3.6.16"
		}
		w.image = image
		in := w.buildInput()
		in.Now = time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC)
		recordSuccessfulRun(t, in)
		assert.DeepEqual(t, planner.Build(in).Estimate.Undo, want)
	}
}

// recordSuccessfulRun records a successful run whose StatefulSets differ from the desired ones.
func recordSuccessfulRun(t *testing.T, in planner.Input) {
	t.Helper()
	var topologies regions.TopologyHistory
	topologies, err := topologies.WithTopology("kind: Topology\n")
	assert.NilError(t, err)
	runs, err := regions.RunHistory("").WithRun(regions.RunRecord{
		ID: "20260301T100000Z-000000", Started: in.Now.Add(-time.Hour), Ended: in.Now, Outcome: regions.OutcomeDone,
		StatefulSetsDigest: "others",
		Topology:           regions.TopologyID("kind: Topology\n"),
	})
	assert.NilError(t, err)
	for i := range in.Observed {
		in.Observed[i].State.Stored.Runs, in.Observed[i].State.Stored.Topologies = runs, topologies
	}
}

// A plan lists the approvals and maintenance windows that it will wait for, and a window that closes too early.
func TestExpectedWaits(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal,
		`rollout: {soak: 2m, approve: [us], windows: [{from: "22:00", to: "23:00"}]}`))
	w.image = "B"
	waits := func(in planner.Input, at time.Time) []planner.ExpectedWait {
		t.Helper()
		in.Now = at
		p := planner.Build(in)
		assert.Assert(t, p.Estimate != nil, "%v", p.Refusals)
		return p.Estimate.Waits
	}
	day := func(hour, minute int) time.Time { return time.Date(2026, 3, 2, hour, minute, 0, 0, time.UTC) }
	approval := planner.ExpectedWait{For: planner.AwaitApproval, Place: "us"}
	in := w.buildInput()
	assert.DeepEqual(t, waits(in, day(12, 0)), []planner.ExpectedWait{
		{For: planner.AwaitWindow, Opens: day(22, 0), Closes: day(23, 0), In: 10 * 3600}, approval,
	})
	assert.DeepEqual(t, waits(in, day(22, 1)), []planner.ExpectedWait{approval})
	assert.DeepEqual(t, waits(in, day(22, 58)), []planner.ExpectedWait{{For: planner.AwaitWindow, Closes: day(23, 0)}, approval})
	for i := range in.Observed {
		in.Observed[i].State.Stored.Control.Pause = &regions.Pause{On: true, By: "jane", At: day(9, 0)}
	}
	in.IsRollback = true // a rollback waits only for the pause
	paused := waits(in, day(12, 0))
	assert.Equal(t, len(paused), 1)
	assert.Equal(t, paused[0].For, planner.AwaitResume)
}

// Replicas that were temporarily unready, or have no timestamps, do not affect the estimate.
func TestStartupTimeEstimate(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	w.image = "B"
	in := w.buildInput()
	assert.Equal(t, planner.Build(in).Estimate.Length.Seen, false)
	created := time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC)
	for i := range in.Observed {
		for j := range in.Observed[i].State.Pods {
			pod := &in.Observed[i].State.Pods[j]
			pod.Created, pod.ReadySince = created, created.Add(50*time.Second)
			if j == 0 {
				pod.ReadySince = created.AddDate(0, 0, 3)
			}
		}
	}
	length := planner.Build(in).Estimate.Length
	assert.Equal(t, length.Seen, true)
	assert.Equal(t, length.Start, 50)
}

func TestPlanListsChangedDatabaseSettings(t *testing.T) {
	t.Parallel()
	w := newFakeDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal), "v25.4.1")
	var names []string
	for _, c := range w.buildPlan().Settings {
		names = append(names, c.Name+" "+c.Before+" "+c.After)
	}
	assert.DeepEqual(t, names, []string{"server.shutdown.drain_wait 0s 10s", "num_replicas of RANGE default 3 5"})
	w.runPlan(w.buildPlan())
	w.image = "v26.2.0"
	names = nil
	for _, c := range w.buildPlan().Settings {
		names = append(names, c.Step+" "+c.Name+" "+c.Before+" "+c.After)
	}
	assert.DeepEqual(t, names, []string{
		"settings server.shutdown.drain_wait 0s 10s", "hold cluster.preserve_downgrade_option  25.4",
		"finalize cluster.preserve_downgrade_option 25.4 ",
	})
	w.image = "v25.4.2"
	assert.Equal(t, len(w.buildPlan().Settings), 0)
}
