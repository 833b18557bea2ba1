package simulator

import (
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// consumeViolation clears the recorded invariant violations, and reports whether one of them contained the text.
func (f *testSimulator) consumeViolation(text string) (found bool) {
	f.mutateLocked(func() {
		found = slices.ContainsFunc(f.violations, func(v string) bool { return strings.Contains(v, text) })
		f.violations = nil
	})
	return found
}

func (f *testSimulator) containerWaitingReason(id regions.ReplicaID) (reason string) {
	f.readLocked(func() { reason = f.clusters[id.Cluster].pods[id.Pod()].waiting })
	return reason
}

// Two members with empty volumes that cannot reach the third bootstrap a second cluster with static membership. With dynamic membership
// they exit with an error.
func TestTwoEmptyVolumesBootstrapOnlyWithStaticMembership(t *testing.T) {
	emptied := func(f *testSimulator, w testTopology) {
		f.mustApply(w, "install")
		f.setRegionLost("north", true)
		f.wipeVolumes(replicaIn("east", 0), replicaIn("west", 0))
	}
	runScenarios(t, map[string]func(*testSimulator){
		"static": func(f *testSimulator) {
			if emptied(f, etcdTopology(etcdImageV1)); !f.consumeViolation("second database") {
				f.t.Errorf("no second database was bootstrapped\n%s", f.logTail())
			}
		},
		"dynamic": func(f *testSimulator) {
			emptied(f, threeMemberEtcd())
			_ = f.runApply(threeMemberEtcd(), "without north")
			f.setRegionLost("north", false)
			_ = f.runApply(threeMemberEtcd(), "with north")
			_ = f.prepareReplace(threeMemberEtcd(), replicaIn("east", 0), "replace").executePlan()
			time.Sleep(10 * time.Minute)
			if east, west := f.containerWaitingReason(replicaIn("east", 0)), f.containerWaitingReason(replicaIn("west",
				0)); east != reasonCrashLoop || west != reasonCrashLoop {
				f.t.Errorf("the pods wait for %q and %q\n%s", east, west, f.logTail())
			}
		},
	})
}

// A replica with an unusable volume stays down, whatever is applied, until it is replaced.
func TestReplaceReplicaVolume(t *testing.T) {
	id := replicaIn("east", 0)
	type volumeFailure struct {
		inject   func(*testSimulator)
		retained int
	}
	all := map[string]func(*testSimulator){}
	for how, m := range map[string]volumeFailure{
		"healthy":      {func(*testSimulator) {}, 1},
		"lost":         {func(f *testSimulator) { f.loseVolume(id) }, 0},
		"damaged":      {func(f *testSimulator) { f.damageVolume(id, func(v *fakePV) { v.damaged = true }) }, 1},
		"node is gone": {func(f *testSimulator) { f.damageVolume(id, func(v *fakePV) { v.lostNode = "node-7" }) }, 1},
		"emptied":      {func(f *testSimulator) { f.wipeVolumes(id) }, -1},
	} {
		for name, w := range sampling.Map(t, 1, map[string]testTopology{"etcd": threeMemberEtcd(), "cockroachdb": fiveNodeCockroach()}) {
			if how == "healthy" && name == "etcd" {
				w = fiveMemberEtcd()
			}
			all[name+" "+how] = func(f *testSimulator) {
				f.mustApply(w, "install")
				m.inject(f)
				_ = f.runApply(w, "meanwhile")
				if f.asEtcd() != nil && how != "healthy" && f.containerWaitingReason(id) == "" {
					f.t.Errorf("the replica came back\n%s", f.logTail())
				}
				f.mustRun(f.prepareReplace(w, id, "replace"))
				f.assertMembersConverged(w, m.retained)
				f.assertNoRestartsExcept(id)
			}
		}
	}
	runScenarios(t, all)
}

// Several volumes, or a whole cluster, are lost at once. The replicas are replaced sequentially.
func TestReplaceMultipleReplicas(t *testing.T) {
	first, second := replicaIn("east", 0), replicaIn("east", 1)
	lost := func(w testTopology) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(w, "install")
			f.loseVolume(first)
			f.loseVolume(second)
			f.assertRefused(f.prepareReplace(w, replicaIn("west", 0), "a healthy one"), "breaks-promise")
			f.mustReplaceEach(w, "replace", second, first)
			f.mustApply(w, "rest")
			f.assertMembersConverged(w, 0)
		}
	}
	rebuilt := func(w testTopology) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(w, "install")
			f.rebuildCluster("east", "second")
			if f.mustRun(f.prepareApplyConfirmingRebuilt(w, "said", "east")); f.clusters["east"].observedState().MemberList.IsMissing() {
				f.t.Errorf("east has no member list\n%s", f.logTail())
			}
			for _, r := range w.buildTopology(f.t).Replicas() {
				if r.ID.Cluster == "east" {
					f.mustReplaceEach(w, "replace", r.ID)
				}
			}
			f.mustApply(w, "rest")
			f.assertMembersConverged(w, 0)
			f.assertNoRestartsExcept()
		}
	}
	runScenarios(t, sampling.Map(t, 2, map[string]func(*testSimulator){
		"etcd": lost(fiveMemberEtcd()), "cockroachdb": lost(sevenNodeCockroach()), "rebuilt etcd": rebuilt(fiveMemberEtcd()),
		"rebuilt etcd by zone": rebuilt(withStatefulSetPerZone(fiveMemberEtcd(), fiveReplicaCounts())),
		"rebuilt cockroachdb":  rebuilt(fiveNodeCockroach()),
	}))
}

// The member list stays in bootstrap mode until every initial member has started or been replaced.
func TestInitialMemberThatNeverStarted(t *testing.T) {
	id, w := replicaIn("north", 0), threeMemberEtcd()
	startInstall := func(f *testSimulator) {
		f.runAndCrashWhen(f.prepareApply(w, "install"), func() bool { return f.clusters["east"].pods[id.Pod()] != nil })
		f.mutateLocked(func() { f.clusters["north"].ensurePVCs(id).volume.damaged = true })
		if err := f.runApply(w, "again"); err == nil || !f.clusters["north"].observedState().MemberList.Bootstraps() {
			f.t.Errorf("the run ended with %v, and the member list is %+v", err, f.clusters["north"].memberList)
		}
	}
	runScenarios(t, map[string]func(*testSimulator){
		"starts later": func(f *testSimulator) {
			startInstall(f)
			f.mutateLocked(func() { f.dataVolumeOf(id).damaged = false })
			time.Sleep(5 * time.Minute)
			f.mustApply(w, "rest")
			f.assertMembersConverged(w, 0)
		},
		"is replaced": func(f *testSimulator) {
			startInstall(f)
			f.mustRun(f.prepareReplace(w, id, "replace"))
			f.mustApply(w, "rest")
			f.assertMembersConverged(w, 1)
		},
	})
}

// A member list that is missing or still open is closed before any other step.
func TestMemberListIsRepairedFirst(t *testing.T) {
	w := fiveMemberEtcd()
	repairs := func(damage func(*testSimulator, *fakeCluster), next func(*testSimulator) *preparedRun) func(*testSimulator) {
		return func(f *testSimulator) {
			f.mustApply(w, "install")
			f.mutateLocked(func() { damage(f, f.clusters["east"]) })
			time.Sleep(time.Minute)
			c := next(f)
			if len(c.plan.Steps) == 0 || c.plan.Steps[0].Kind != planner.KindMemberList {
				f.t.Errorf("unexpected first step: %v, refused with %v", c.plan.Steps, c.plan.Refusals)
			}
			f.mustRun(c)
			time.Sleep(time.Minute)
			f.assertMembersConverged(w, 0)
		}
	}
	missing := func(_ *testSimulator, c *fakeCluster) { c.memberList = regions.MemberList{} }
	stuck := func(f *testSimulator, c *fakeCluster) { missing(f, c); f.deletePodManually("east", 0) }
	open := func(f *testSimulator, c *fakeCluster) {
		c.setMemberList(kustomize.BootstrapMemberList(f.topology, w.loadProfile(f.t)))
	}
	apply := func(f *testSimulator) *preparedRun { return f.prepareApply(w, "next") }
	restart := func(f *testSimulator) *preparedRun { return f.prepareRestart(w, "east/bank-1", "next") }
	runScenarios(t, map[string]func(*testSimulator){
		"missing": repairs(missing, apply), "a pod waits for the list": repairs(stuck, apply), "open": repairs(open, apply),
		"missing before a restart": repairs(missing, restart), "open before a restart": repairs(open, restart),
	})
}
