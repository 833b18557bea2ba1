package simulator

import (
	"slices"
	"testing"
	"time"
)

// A volume is lost and replaced many hours later. By then the dead node's address has expired from gossip, and the node reports no range
// count while its ranges move, which takes much longer than the step timeout.
func TestReplaceLongDeadCockroachNode(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w, lost := installCockroach(f), replicaIn("east", 1)
		db := f.fakeDB.(*fakeCockroachDB)
		f.mutateLocked(func() { db.moveDuration = 3 * w.buildTopology(t).Spec.Rollout.TimeoutDuration() })
		f.loseVolume(lost)
		time.Sleep(gossipTTL + time.Hour)
		in, plan := f.Replace(f.observeInput(w, "replace"), lost)
		f.mustRun(f.preparePlan(in, plan, "replace"))
		if slices.ContainsFunc(db.members, func(e *databaseMember) bool { return !e.removed && !db.isMemberLive(e) }) {
			t.Errorf("a dead node is still a member\n%s", f.logTail())
		}
	})
}
