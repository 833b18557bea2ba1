package simulator

import (
	"cmp"
	"fmt"
	"sync"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

// updateStuckPod applies a cure, and calls meanwhile under the simulator's lock just after the first partition is lowered. It returns
// whether the target's pod was replaced.
func (f *testSimulator) updateStuckPod(w testTopology, target regions.ReplicaID, meanwhile func()) bool {
	c, before := f.prepareApply(withCure(w), "fix").withoutReplanning(), f.podUIDs()[target]
	assert.DeepEqual(f.t, firstDisruption(c.plan).Disrupts, []regions.ReplicaID{target})
	once := sync.OnceFunc(func() { f.runAfter(time.Millisecond, meanwhile) })
	c.fault = func(op string, _ int) writeFault {
		if op == "set-rollout" {
			once()
		}
		return noFault
	}
	_ = f.runWithPatience(c)
	return f.podUIDs()[target] != before
}

// Time passes between the safety checks and the deletion of a pod that the controller does not replace.
func TestStuckPodIsCheckedAgainBeforeDeletion(t *testing.T) {
	t.Parallel()
	opts := defaultOptions()
	opts.strictController, opts.controllerLag, opts.watchLag = true, 3*time.Second, 6*time.Second
	for name, w := range map[string]testTopology{"postgres": postgresTopology(), "etcd": threeMemberEtcd()} {
		for _, isRepair := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s: the database needs it now, repair=%t", name, isRepair), func(t *testing.T) {
				runSimulation(t, opts, func(f *testSimulator) {
					if f.installWithLeader(w); isRepair {
						f.sickenUntilUpdated(w, sickReplicas{west0: unreadyButServing})
					}
					sick := sickReplicas{west0: unreadyButServing, north0: unreadyAndDown}
					f.withoutOutage(func() {
						assert.Check(t, !f.updateStuckPod(w, west0, func() {
							f.makeSick(func(p *fakePod) sickness { return map[string]sickness{w.image: sick[p.id]}[p.image] })
						}))
						f.mustRun(f.prepareApply(withCure(w), "again"))
					})
					f.assertConverged(withCure(w))
				})
			})
		}
	}
	t.Run("its PVC has been deleted", func(t *testing.T) {
		runSimulation(t, opts, func(f *testSimulator) {
			w := threeMemberEtcd()
			f.installWithLeader(w)
			f.sickenUntilUpdated(w, sickReplicas{west0: unreadyButServing})
			assert.Check(t, !f.updateStuckPod(w, west0, func() { f.clusters["west"].deletePVCManually(west0, reclaimPolicyDelete) }))
			f.readLocked(func() {
				assert.Equal(t, f.clusters["west"].statefulSets["bank"].spec.partition, 1, "the pod is pinned again")
			})
		})
	})
	t.Run("it has become the leader", func(t *testing.T) {
		runSimulation(t, opts, func(f *testSimulator) {
			var successor regions.ReplicaID
			w := threeMemberEtcd()
			f.installWithLeader(w)
			f.sickenUntilUpdated(w, sickReplicas{west0: unreadyButServing})
			assert.Check(t, f.updateStuckPod(w, west0, func() {
				f.asEtcd().setLeader(west0)
				f.asEtcd().onTransfer = func(to regions.ReplicaID) bool { successor = cmp.Or(successor, to); return false }
			}))
			assert.Check(t, successor != regions.ReplicaID{} && successor != west0)
		})
	})
}
