package simulator

import (
	"strconv"
	"testing"
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// misbehavingRun makes forbidden writes, to test that the simulator detects them.
type misbehavingRun struct {
	*testSimulator
	run *simulatedRun
}

func (r misbehavingRun) execInPod(argv ...string) {
	_, _ = podsPort{r.run}.Exec(r.t.Context(), replicaIn("north", 0), append(argv, "--host=bank-0.north.bank.example.com:26257"))
}

func (r misbehavingRun) runEtcdctlMember(args ...string) {
	_, _ = podsPort{r.run}.Exec(r.t.Context(), replicaIn("north", 0), append([]string{"etcdctl", "member"}, args...))
}

func (r misbehavingRun) addLearner(name string) {
	r.runEtcdctlMember("add", name, "--learner", "--peer-urls=http://"+name)
}

func (r misbehavingRun) scaleStatefulSet(replicas int) {
	version := strconv.Itoa(r.clusters["east"].statefulSets["bank"].version)
	_, _ = statefulSetsPort{r.run}.SetRollout(r.t.Context(), "east", "bank", replicas, replicas, version)
	time.Sleep(time.Minute)
}

func (r misbehavingRun) writeMemberList(list regions.MemberList) {
	list.ResourceVersion = r.clusters["east"].memberList.ResourceVersion
	_ = memberListsPort{r.run}.Write(r.t.Context(), "east", list)
}

func (r misbehavingRun) replicaVolume() regions.RetainedVolumeRef {
	return regions.VolumesToRetain(r.clusters["east"].observedState(), replicaIn("east", 1), r.now())[0]
}

func TestMembershipInvariantViolationsAreDetected(t *testing.T) {
	east, all := replicaIn("east", 1), map[string]func(*testSimulator){}
	addCase := func(w testTopology, rule string, violate func(misbehavingRun)) {
		all[rule] = func(f *testSimulator) {
			f.mustApply(w, "install")
			time.Sleep(time.Minute)
			if violate(misbehavingRun{f, f.prepareApply(w, "rogue").simulatedRun}); !f.consumeViolation(rule) {
				f.t.Errorf("the violation was not detected\n%s", f.logTail())
			}
		}
	}
	five := fiveMemberEtcd()
	addCase(five, "while it was still member", func(r misbehavingRun) { r.scaleStatefulSet(1) })
	addCase(five, "before its PV was retained", func(r misbehavingRun) {
		_ = volumeRetainerPort{r.run}.DeletePVC(r.t.Context(), "east",
			r.replicaVolume())
	})
	addCase(five, "an acknowledged write could be lost", func(r misbehavingRun) {
		_ = volumeRetainerPort{r.run}.DeletePVC(r.t.Context(), "east",
			r.replicaVolume())
	})
	addCase(five, "the claimRef of", func(r misbehavingRun) {
		_ = volumeRetainerPort{r.run}.BindRetainedPVC(r.t.Context(), "east",
			r.replicaVolume())
	})
	addCase(five, "the volume of a removed member", func(r misbehavingRun) { r.scaleStatefulSet(1); r.scaleStatefulSet(2) })
	addCase(five, "was still joining", func(r misbehavingRun) { r.addLearner("bank-2.east"); r.addLearner("bank-2.west") })
	addCase(five, "although one already exists", func(r misbehavingRun) {
		r.writeMemberList(kustomize.BootstrapMemberList(r.topology, five.loadProfile(r.t)))
	})
	addCase(five, "removed while it was the leader", func(r misbehavingRun) {
		r.mutateLocked(func() { r.asEtcd().setLeader(east) })
		r.runEtcdctlMember("remove", r.database.members.byReplica(east).hexID())
	})
	addCase(five, "was taken down while the membership change of", func(r misbehavingRun) {
		r.addLearner("bank-2.west")
		_ = podsPort{r.run}.Delete(r.t.Context(), "east", r.clusters["east"].pods[east.Pod()].observedState())
	})
	addCase(five, "under its previous member ID", func(r misbehavingRun) {
		bootstrapList := kustomize.BootstrapMemberList(r.topology, five.loadProfile(r.t))
		r.writeMemberList(regions.MemberList{State: regions.ClosedMemberList().State, List: bootstrapList.List})
		r.wipeVolumes(east)
	})
	addCase(fiveNodeCockroach(), "was still being decommissioned", func(r misbehavingRun) {
		r.execInPod("cockroach", "node", "decommission", strconv.FormatUint(r.database.members.byReplica(replicaIn("west", 1)).id, 10))
		r.scaleStatefulSet(1)
	})
	runScenarios(t, all)
}
