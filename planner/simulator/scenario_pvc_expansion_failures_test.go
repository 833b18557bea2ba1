package simulator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// withDefaultTimeout uses the default rollout.timeout, which is longer than the resizer's backoff.
func (w testTopology) withDefaultTimeout() testTopology {
	return w.withEdit(func(t *regions.Topology) { t.Spec.Rollout.Timeout = "15m" })
}

// replicasResizedWhileAttached runs a command and returns the replicas whose PVC was in the resizer's backoff when their pod was deleted.
func (f *testSimulator) replicasResizedWhileAttached(c *preparedRun) (out []regions.ReplicaID) {
	f.t.Helper()
	c.fault = func(op string, _ int) writeFault {
		for _, name := range f.clusterNames() {
			for _, pvc := range f.clusters[name].pvcs {
				if op == "delete-pod" && pvc.resize.Stage == regions.ResizeInUse && !slices.Contains(out, pvc.replica) {
					out = append(out, pvc.replica)
				}
			}
		}
		return noFault
	}
	f.mustRun(c)
	return out
}

// With a driver that expands only detached volumes, no replica but the first waits out a long backoff of the resizer while it is down.
func TestOfflineExpansionAvoidsResizerBackoff(t *testing.T) {
	t.Parallel()
	w := fiveNodeCockroach().withDefaultTimeout()
	large := w.withVolumeSize("2Gi")
	for name, to := range map[string]testTopology{"size": large, "size and image": large.withImage(imageV2)} {
		t.Run(name, func(t *testing.T) {
			runVolumeScenario(t, expandOffline, w, func(f *testSimulator) {
				f.mustFailAndGetStep(f.prepareApply(large, "online"))
				time.Sleep(time.Hour)
				c, slow := f.prepareRestartToExpand(to, "offline"), map[regions.ReplicaID]bool{}
				c.onEvent = func(rollout.Event) {
					for _, cluster := range f.clusters {
						for _, pvc := range cluster.pvcs {
							if cluster.driver.backoff[pvc.uid] > 2*time.Minute {
								slow[pvc.replica] = true
							}
						}
					}
				}
				early := f.replicasResizedWhileAttached(c)
				f.assertVolumesConverged(to)
				assert.DeepEqual(f.t, slow, map[regions.ReplicaID]bool{replicaIn("west", 0): true})
				assert.DeepEqual(f.t, early, []regions.ReplicaID{replicaIn("west", 0), replicaIn("east", 0), replicaIn("north", 0)})
			})
		})
	}
}

// One cluster's driver needs detaching. The StatefulSets of the other clusters are recreated only once, for their volume templates.
func TestOfflineExpansionInOneClusterOnly(t *testing.T) {
	t.Parallel()
	for name, others := range map[string]expansionMode{"online": expandOnline, "at next mount": expandAtNextMount} {
		t.Run(name, func(t *testing.T) {
			runVolumeScenario(t, others, fiveNodeCockroach(), func(f *testSimulator) {
				large := fiveNodeCockroach().withVolumeSize("2Gi")
				f.mutateLocked(func() { f.clusters["west"].driver.expansion = expandOffline })
				f.mustRun(f.prepareRestartToExpand(large, "restarts"))
				f.assertVolumesConverged(large)
				assert.DeepEqual(f.t, slices.DeleteFunc(f.recreatedStatefulSets(), func(set string) bool { return set == "west/bank" }),
					[]string{"east/bank", "north/bank"})
				assert.Equal(f.t, len(f.disruptedReplicas()), map[expansionMode]int{expandOnline: 2, expandAtNextMount: 5}[others])
			})
		})
	}
}

// A re-run succeeds right after the driver is fixed, at any point of the resizer's backoff.
func TestRerunSucceedsDuringResizerBackoff(t *testing.T) {
	t.Parallel()
	w := etcdTopology(etcdImageV1).withDefaultTimeout()
	for _, pause := range []time.Duration{time.Hour, time.Hour + 2*time.Minute, time.Hour + 4*time.Minute} {
		t.Run(pause.String(), func(t *testing.T) {
			runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
				west := f.clusters["west"].driver
				f.mutateLocked(func() { west.failsAt = map[string]regions.ResizeStage{"data-bank-0": regions.ResizeFailed} })
				f.mustFailAndGetStep(f.prepareApply(w.withVolumeSize("2Gi"), "fails"))
				time.Sleep(pause)
				f.mutateLocked(func() { west.failsAt = nil })
				f.mustRun(f.prepareApply(w.withVolumeSize("2Gi"), "fixed"))
				f.assertVolumesConverged(w.withVolumeSize("2Gi"))
			})
		})
	}
}

// mustFailAndGetAdvice runs a command that must fail, and returns the advice in its error.
func (f *testSimulator) mustFailAndGetAdvice(c *preparedRun) string {
	f.t.Helper()
	assert.Assert(f.t, len(c.plan.Refusals) == 0, "%v", c.plan.Refusals)
	stopped, ok := errors.AsType[*rollout.StoppedError](c.executePlan())
	assert.Assert(f.t, ok, f.logTail())
	return stopped.Next
}

// Each failure names the command that finishes or undoes the expansion, and that command works.
func TestFailedExpansionNamesAWorkingCommand(t *testing.T) {
	t.Parallel()
	w, large := fiveNodeCockroach(), fiveNodeCockroach().withVolumeSize("2Gi")
	t.Run("volume in use", func(t *testing.T) {
		runVolumeScenario(t, expandOffline, w, func(f *testSimulator) {
			assert.Check(f.t, strings.Contains(f.mustFailAndGetAdvice(f.prepareApply(large, "fails")), "quorate apply --restart-to-expand"))
			f.mustRun(f.prepareRestartToExpand(large, "advice"))
			f.assertVolumesConverged(large)
		})
	})
	t.Run("driver error halfway", func(t *testing.T) {
		runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
			f.mutateLocked(func() {
				f.clusters["east"].driver.failsAt = map[string]regions.ResizeStage{"data-bank-1": regions.ResizeFailed}
			})
			assert.Check(f.t, strings.Contains(f.mustFailAndGetAdvice(f.prepareApply(large, "fails")), "`quorate apply`"))
			f.mustRun(f.prepareApply(w.withImage(imageV2), "previous-size"))
			f.assertConverged(w.withImage(imageV2))
		})
	})
	t.Run("patch rejected while the pod is gone", func(t *testing.T) {
		runVolumeScenario(t, expandOffline, w, func(f *testSimulator) {
			c, west := f.prepareRestartToExpand(large, "fails"), f.clusters["west"]
			f.mutateLocked(func() { west.admission.quota = 3 << 30 })
			assert.Equal(f.t, f.mustFailAndGetStep(c.withoutReplanning()).ID, "west/remount/bank-1")
			time.Sleep(time.Minute)
			f.mutateLocked(func() {
				assert.Check(f.t, west.statefulSets["bank"] != nil && len(west.downReplicas()) == 0, f.logTail())
				west.admission.quota = 0
			})
			f.mustRun(f.prepareRestartToExpand(large, "advice"))
			f.assertVolumesConverged(large)
		})
	})
	t.Run("StatefulSet deletion denied", func(t *testing.T) {
		runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
			before, c := f.podUIDs(), f.prepareApply(large, "fails")
			f.mutateLocked(func() { f.deniedRequests = map[admissionRule]bool{{"east", "delete", "statefulsets"}: true} })
			assert.Equal(f.t, f.mustFailAndGetStep(c.withoutReplanning()).ID, "east/remake/bank")
			f.mutateLocked(func() { f.deniedRequests = nil })
			f.mustRun(f.prepareApply(large, "advice"))
			f.assertVolumesConverged(large)
			f.assertPodsUnchanged(before)
		})
	})
	t.Run("StatefulSet not created", func(t *testing.T) {
		runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
			before, c := f.podUIDs(), f.prepareApply(large, "fails")
			c.fault = crashPoint{"install", 1}.injectFault(faultRequestLost)
			assert.Check(f.t, f.mustFailAndGetAdvice(c) != "" && f.clusters["west"].statefulSets["bank"] == nil)
			f.mustRun(f.prepareApply(large, "advice"))
			f.assertVolumesConverged(large)
			f.assertPodsUnchanged(before)
		})
	})
}

// Before Kubernetes 1.32 a request cannot be lowered. The refusal names the sizes that work, and does not blame the StorageClass.
func TestLowerPVCRequestRefusedBeforeKubernetes132(t *testing.T) {
	w := etcdTopology(etcdImageV1)
	runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
		f.configureCSIDrivers(func(d *fakeCSIDriver) {
			d.admission.noRecovery, d.failsAt = true, map[string]regions.ResizeStage{"data-bank-0": regions.ResizeFailed}
		})
		f.mustFailAndGetStep(f.prepareApply(w.withVolumeSize("100Gi"), "too-large"))
		c := f.prepareApply(w.withVolumeSize("4Gi"), "smaller")
		f.assertRefused(c, "cannot-grow")
		hint := c.plan.Refusals[0].Hint
		assert.Check(f.t, strings.Contains(hint, "100Gi") && !strings.Contains(hint, "allowVolumeExpansion"), hint)
		f.mustRun(f.prepareApply(w, "previous-size"))
		f.assertConverged(w)
	})
}

// staleQuotaStatefulSets rejects new StatefulSets until the quota controller has observed a deletion.
type staleQuotaStatefulSets struct {
	rollout.StatefulSets
	rejections *int
}

func (q staleQuotaStatefulSets) Install(ctx context.Context, cluster string, object map[string]any, partition int) error {
	if *q.rejections--; *q.rejections >= 0 {
		return errors.New(`statefulsets.apps "bank" is forbidden: exceeded quota: objects, requested: count/statefulsets.apps=1`)
	}
	return q.StatefulSets.Install(ctx, cluster, object, partition)
}

func TestStatefulSetRecreationRetriesOnStaleQuota(t *testing.T) {
	runVolumeScenario(t, expandOnline, fiveNodeCockroach(), func(f *testSimulator) {
		large := fiveNodeCockroach().withVolumeSize("2Gi")
		c := f.prepareApply(large, "grow")
		defer c.cancel()
		ports := c.enginePorts()
		ports.StatefulSets = staleQuotaStatefulSets{ports.StatefulSets, new(3)}
		assert.NilError(f.t, rollout.Run(c.ctx, ports, c.work, c.plan))
		f.assertVolumesConverged(large)
	})
}

// replicaFailureModes take a replica down in ways that a larger volume does not fix.
func replicaFailureModes() map[string]func(*testSimulator, regions.ReplicaID) {
	return map[string]func(*testSimulator, regions.ReplicaID){
		"unready":    func(f *testSimulator, id regions.ReplicaID) { f.hangReplicas(id.String()) },
		"crash loop": func(f *testSimulator, id regions.ReplicaID) { f.damageVolume(id, func(v *fakePV) { v.damaged = true }) },
		"node is down": func(f *testSimulator, id regions.ReplicaID) {
			f.mutateLocked(func() { f.clusters[id.Cluster].failNode(id) })
		},
	}
}

func firstReplicaOfEachCluster() []regions.ReplicaID {
	return []regions.ReplicaID{replicaIn("west", 0), replicaIn("east", 0), replicaIn("north", 0)}
}

// Without a quorum, volumes are expanded and StatefulSets recreated, also when the run is killed while a StatefulSet is missing.
func TestExpansionWithoutQuorum(t *testing.T) {
	t.Parallel()
	for database, w := range sampling.Map(t, 1, map[string]testTopology{
		"cockroachdb": fiveNodeCockroach(), "static": etcdTopology(etcdImageV1),
		"dynamic": fiveMemberEtcd(),
	}) {
		for how, takeDown := range replicaFailureModes() {
			for _, killed := range []bool{false, true} {
				t.Run(fmt.Sprint(database, "-", how, "-", killed), func(t *testing.T) {
					runVolumeScenario(t, expandOnline, w, func(f *testSimulator) {
						for _, id := range firstReplicaOfEachCluster() {
							takeDown(f, id)
						}
						before, large := f.podUIDs(), w.withVolumeSize("2Gi")
						if killed {
							f.runAndCrashWhen(f.prepareApply(large, "killed"), f.isStatefulSetMissing)
						}
						f.mustRun(f.prepareApply(large, "grow"))
						f.assertPodsUnchanged(before)
						assert.Equal(f.t, len(f.replicasWithMatchingPVC(isResizeRequested)), len(before))
						assert.Equal(f.t, len(f.recreatedStatefulSets()), 3)
					})
				})
			}
		}
	}
}

// A pod on a failed node never finishes terminating. Only its own StatefulSet waits for it.
func TestStuckTerminatingPodDefersOnlyItsStatefulSet(t *testing.T) {
	runVolumeScenario(t, expandOnline, fiveNodeCockroach(), func(f *testSimulator) {
		large, loss := fiveNodeCockroach().withVolumeSize("2Gi"), Failure{Part: DomainNode, Replicas: firstReplicaOfEachCluster()}
		f.mutateLocked(func() {
			f.Simulator.injectFailure(loss)
			evicted := f.clusters["west"].pods["bank-0"]
			evicted.terminatePod(evicted, "hand")
		})
		c := f.prepareApply(large, "grow")
		assert.Check(f.t, slices.EqualFunc(c.plan.Held, []string{"west/remake/bank"}, func(h planner.DeferredStep, id string) bool {
			return h.Step == id && h.Until == c.plan.DeferredUntil()
		}), "%v", c.plan.Held)
		f.mustRun(c)
		assert.DeepEqual(f.t, f.recreatedStatefulSets(), []string{"east/bank", "north/bank"})
		f.mutateLocked(func() {
			f.revertFailure(loss)
			for _, id := range loss.Replicas { // a kubelet that comes back finishes pending expansions
				for _, pvc := range f.clusters[id.Cluster].replicaPVCs(id) {
					f.clusters[id.Cluster].driver.nodeExpandVolume(pvc)
				}
			}
		})
		time.Sleep(5 * time.Minute)
		f.mustRun(f.prepareApply(large, "node-is-back"))
		f.assertVolumesConverged(large)
	})
}
