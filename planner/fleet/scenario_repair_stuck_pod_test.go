package fleet

import (
	"cmp"
	"sync"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

// repairStuckPod updates west/bank-0, which is unready but serves, and which the controller therefore does not replace. meanwhile runs
// under the simulator's lock just after the partition is lowered. It returns whether the pod was replaced.
func (f *testSimulator) repairStuckPod(w testTopology, meanwhile func()) bool {
	f.installWithLeader(w)
	f.sickenUntilUpdated(w, sickReplicas{west0: unreadyButServing})
	c, before := f.prepareApply(withCure(w), "fix").withoutReplanning(), f.podUIDs()[west0]
	once := sync.OnceFunc(func() { f.runAfter(time.Millisecond, meanwhile) })
	c.fault = func(op string, _ int) writeFault {
		if op == "set-rollout" {
			once()
		}
		return noFault
	}
	_ = f.runWithPatience(c)
	return f.podUIDs()[west0] != before
}

// Time passes between the safety checks and the deletion of a pod that the controller does not replace.
func TestStuckPodIsCheckedAgainBeforeDeletion(t *testing.T) {
	t.Parallel()
	opts := defaultOptions()
	opts.strictController, opts.controllerLag, opts.watchLag = true, 3*time.Second, 6*time.Second
	for name, w := range map[string]testTopology{"postgres": postgresTopology(), "etcd": threeMemberEtcd()} {
		t.Run(name+": the database needs it now", func(t *testing.T) {
			runSimulation(t, opts, func(f *testSimulator) {
				assert.Check(t, !f.repairStuckPod(w, func() {
					f.makeSick(func(p *fakePod) sickness { return sickReplicas{west0: unreadyButServing, north0: unreadyAndDown}[p.id] })
				}))
				assert.Check(t, f.isCommitting())
			})
		})
	}
	t.Run("it has become the leader", func(t *testing.T) {
		runSimulation(t, opts, func(f *testSimulator) {
			var successor regions.ReplicaID
			assert.Check(t, f.repairStuckPod(threeMemberEtcd(), func() {
				f.asEtcd().setLeader(west0)
				f.asEtcd().onTransfer = func(to regions.ReplicaID) bool { successor = cmp.Or(successor, to); return false }
			}))
			assert.Check(t, successor != regions.ReplicaID{} && successor != west0)
		})
	})
}
