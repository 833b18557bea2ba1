package simulator

import (
	"errors"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func TestKeepWithoutSnapshotIgnoresWhichReplicaServes(t *testing.T) {
	t.Parallel()
	runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
		d.install()
		bringBack := d.loseRegions(eastOnly...)
		d.rebuildManually(etcdClusterID, east0)
		bringBack()
		request := keepRequest(eastOnly...)
		request.RequireSnapshot = false
		run := d.prepareRecovery(request, "keep")
		denied := map[regions.ReplicaID]bool{run.plan.Recovery.Serving: true}
		d.mutateLocked(func() { d.original.execDenied, d.database.execDenied = denied, denied })
		assert.NilError(t, run.executePlan())
	})
}

// No snapshot was promised while the other side was stopped, or one from a member that has since stopped responding.
func TestKeepFencesNothingIfItsSnapshotNoLongerCoversTheOtherSide(t *testing.T) {
	t.Parallel()
	west, north := regions.ReplicaID{Cluster: "west", Pool: "bank"}, regions.ReplicaID{Cluster: "north", Pool: "bank"}
	for name, tt := range map[string]struct {
		stoppedAtPlanning bool
		denied            map[regions.ReplicaID]bool
	}{
		"it starts serving":                {true, nil},
		"it starts, and cannot be queried": {true, map[regions.ReplicaID]bool{west: true, north: true}},
		"it can no longer be queried":      {false, map[regions.ReplicaID]bool{west: true, north: true}},
	} {
		t.Run(name, func(t *testing.T) {
			runDisaster(t, 1, threeMemberEtcd(), func(d *disaster) {
				d.install()
				bringBack := d.loseRegions(eastOnly...)
				d.rebuildManually(etcdClusterID, east0)
				bringBack()
				setPhase := func(phase string) {
					d.mutateLocked(func() {
						for _, id := range []regions.ReplicaID{west, north} {
							d.clusters[id.Cluster].pods[id.Pod()].phase = phase
							d.clusters[id.Cluster].recordChange()
						}
					})
				}
				if tt.stoppedAtPlanning {
					setPhase("Failed")
				}
				run := d.prepareRecovery(keepRequest(eastOnly...), "keep")
				assert.Assert(t, len(run.plan.Refusals) == 0, "%+v", run.plan.Refusals)
				assert.Equal(t, run.plan.Recovery.Serving == regions.ReplicaID{}, tt.stoppedAtPlanning)

				setPhase("Running")
				d.mutateLocked(func() { d.original.execDenied, d.database.execDenied = tt.denied, tt.denied })
				err := run.executePlan()
				_, stoppedByCheck := errors.AsType[*rollout.CheckError](err)
				assert.Assert(t, stoppedByCheck, "the run ended with %v", err)
				d.readLocked(func() { assert.Check(t, len(d.clusters["west"].pods) == 1 && len(d.clusters["north"].pods) == 1) })
			})
		})
	}
}
