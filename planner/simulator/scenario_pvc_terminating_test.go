package simulator

import (
	"errors"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func replicaIn(cluster string, ordinal int) regions.ReplicaID {
	return regions.ReplicaID{Cluster: cluster, Pool: "bank", Ordinal: ordinal}
}

// prepareDiscardVolume prepares an apply with --discard-volume.
func (f *testSimulator) prepareDiscardVolume(w testTopology, id regions.ReplicaID, run string) *preparedRun {
	in := f.observeInput(w, run)
	in.DiscardVolume = id
	return f.preparePlan(in, planner.Build(in), run)
}

// discardTerminatingPVCs runs an apply with --discard-volume for each terminating PVC in turn, and returns their number.
func (f *testSimulator) discardTerminatingPVCs(w testTopology, run string) (discarded int) {
	f.t.Helper()
	for _, name := range f.clusterNames() {
		for _, pvc := range f.clusters[name].pvcStates() {
			_, ordinal, _ := regions.ParsePVCName(pvc.Name, []string{"bank"})
			if pvc.Terminating && w.database == "postgres" { // a voter cannot rejoin with an empty volume
				f.mustRun(f.prepareReplace(w, replicaIn(name, ordinal), run+"-"+name))
				discarded++
				break
			}
			if pvc.Terminating {
				f.mustRun(f.prepareDiscardVolume(w, replicaIn(name, ordinal), run+"-"+name+"-"+pvc.Name))
				discarded++
			}
		}
	}
	return discarded
}

// All PVCs of a cluster are deleted. No update restarts a replica there until the user has named each one with --discard-volume.
func TestUpdateSkipsReplicasWithTerminatingPVCs(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		f.mutateLocked(func() {
			for ordinal := range w.replicas["east"] {
				f.clusters["east"].deletePVCManually(replicaIn("east", ordinal), regions.ReclaimRetain)
			}
		})
		two := cockroachTopology(imageV2)
		before := len(f.disruptedReplicas())
		f.mustApply(two, "elsewhere")
		if took := f.disruptedReplicas()[before:]; len(took) != 6 || slices.ContainsFunc(took, func(id regions.ReplicaID) bool {
			return id.Cluster == "east"
		}) {
			t.Errorf("the update took down %v", took)
		}
		f.discardTerminatingPVCs(two, "renew")
		if took := f.disruptedReplicas()[before+6:]; len(took) != w.replicas["east"] {
			t.Errorf("replacing volumes took down %v", took)
		}
		f.mustApply(two, "update")
		f.assertConverged(two)
	})
}

// No update repairs it, so the step must not wait for it to be healthy.
func TestSickReplicaWithTerminatingPVCCanBeDiscarded(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w, id := installCockroach(f), replicaIn("east", 2)
		f.mutateLocked(func() { f.clusters["east"].deletePVCManually(id, regions.ReclaimRetain) })
		f.sickenUntilRestarted(sickReplicas{id: unreadyButServing})
		f.mustRun(f.prepareDiscardVolume(w, id, "discard"))
		f.assertConverged(w)
	})
}

// The run fails before it takes that replica down.
func TestPVCDeletedDuringRunFailsRun(t *testing.T) {
	t.Parallel()
	last := replicaIn("north", 0)
	for name, begin := range map[string]func(*testSimulator, testTopology) *preparedRun{
		"update": func(f *testSimulator, _ testTopology) *preparedRun {
			return f.prepareApply(cockroachTopology(imageV2), "update")
		},
		"evacuation": func(f *testSimulator, w testTopology) *preparedRun {
			return f.prepareEvacuate(w, "r-north", "evacuation")
		},
		"drill": func(f *testSimulator, w testTopology) *preparedRun { return f.prepareFailoverDrill(w, "drill") },
	} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			w := installCockroach(f)
			c := begin(f, w)
			id := last
			if name == "drill" {
				id = replicaIn("east", 0)
			}
			f.runAfter(2*time.Second, func() { f.clusters[id.Cluster].deletePVCManually(id, "Delete") })
			if err := c.executePlan(); !errors.Is(err, rollout.ErrOutdated) {
				t.Errorf("%s: the run ended with %v", name, err)
			}
			if slices.Contains(f.disruptedReplicas(), id) || f.dataVolumeOf(id) == nil {
				t.Errorf("%s: %s was taken down", name, id)
			}
		})
	}
}

// After a crash at any write, a re-run resumes, and finishes once the data is fully replicated.
func TestCrashDuringDiscardVolume(t *testing.T) {
	t.Parallel()
	id := replicaIn("west", 1)
	for at, ended, stride := 1, false, sampling.Size(t, 29, 1); !ended; at += stride {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			w := installCockroach(f)
			f.mutateLocked(func() { f.clusters["west"].deletePVCManually(id, regions.ReclaimRetain) })
			c := f.prepareDiscardVolume(w, id, "killed")
			c.fault = func(_ string, n int) writeFault {
				if n == at {
					return faultCrashAfterWrite
				}
				return noFault
			}
			if ended = c.executePlan() == nil; !ended {
				time.Sleep(2 * defaultLeaseTTL)
				f.mustRun(f.prepareDiscardVolume(w, id, "again"))
			}
			if f.database.replicaStatuses[id].dataLost || len(f.clusters["west"].terminatingPVCs) > 0 {
				t.Errorf("killed at write %d: the data of %s is not intact", at, id)
			}
			f.assertConverged(w)
		})
	}
}

// Deleting a namespace deletes its replicas. Nothing is planned in that cluster until the namespace is gone; then they are recreated.
func TestRecoverFromDeletedNamespace(t *testing.T) {
	t.Parallel()
	for name, during := range map[string]bool{"between runs": false, "during a run": true} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			w := installCockroach(f)
			two := cockroachTopology(imageV2)
			if during {
				f.runAfter(3*time.Minute, func() { f.clusters["west"].terminateNamespace() })
				if err := f.runApply(two, "update"); err == nil {
					t.Errorf("%s: the run did not notice", name)
				}
				w = two
			} else {
				f.mutateLocked(func() { f.clusters["west"].terminateNamespace() })
				plan := f.prepareApply(two, "meanwhile").plan
				if terminating := plan.ClustersWithTerminatingNamespace(); !slices.Equal(terminating, []string{"west"}) ||
					plan.Summary.Disruptive > 0 {
					t.Errorf("%s: terminating %v, %d replicas restart", name, terminating, plan.Summary.Disruptive)
				}
			}
			time.Sleep(time.Minute)
			f.mutateLocked(f.finishReplicationOfDownReplicas)
			f.mustApply(w, "back")
			f.assertConverged(w)
		})
	}
}

// finishReplicationOfDownReplicas simulates the database re-replicating their data to the remaining replicas.
func (f *testSimulator) finishReplicationOfDownReplicas() {
	voters, atOnce := f.currentVoters(), f.fakeDB.replication()
	atOnce.DeadAfter, atOnce.MoveTime = 0, 0
	voters.Update(f.now(), f.database.judged, atOnce)
}

// A CA rotation restarts every replica. One that lost its volume in that restart would not trust the others.
func TestCARotationRefusedWithTerminatingPVC(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := withBuiltinTLS(etcdTopology(etcdImageV1))
		f.mustApply(w, "install")
		for _, rotation := range []planner.Rotation{planner.RotateCA, planner.RotateCertificates} {
			if refused := planner.CheckRotation(f.rotationInput(w, "before", ""), rotation); refused != nil {
				t.Errorf("%s: refused with %+v", rotation, refused.Refusals)
			}
		}
		f.mutateLocked(func() { f.clusters["east"].deletePVCManually(replicaIn("east", 0), regions.ReclaimRetain) })
		if planner.CheckRotation(f.rotationInput(w, "authority", ""), planner.RotateCA) == nil {
			t.Error("the CA would be replaced")
		}
		if refused := planner.CheckRotation(f.rotationInput(w, "certificates", ""), planner.RotateCertificates); refused != nil {
			t.Errorf("new certificates are refused with %+v", refused.Refusals)
		}
	})
}
