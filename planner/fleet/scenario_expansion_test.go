package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// withDefaultTimeout uses the default rollout.timeout, which is longer than the resizer's backoff.
func (w wanted) withDefaultTimeout() wanted {
	return w.and(func(t *regions.Topology) { t.Spec.Rollout.Timeout = "15m" })
}

// requestedWhileAttached runs a command and returns the replicas whose PVC was in the resizer's backoff when their pod was deleted.
func (f *fleet) requestedWhileAttached(c *command) (out []regions.ReplicaID) {
	f.t.Helper()
	c.fault = func(op string, _ int) fault {
		for _, name := range f.names() {
			for _, of := range f.clusters[name].claims {
				if op == "delete-pod" && of.resize.Stage == regions.ResizeInUse && !slices.Contains(out, of.replica) {
					out = append(out, of.replica)
				}
			}
		}
		return fine
	}
	f.must(c)
	return out
}

// With a driver that expands only detached volumes, no replica but the first waits out a long backoff of the resizer while it is down.
func TestOfflineExpansionAvoidsResizerBackoff(t *testing.T) {
	t.Parallel()
	w := fiveNodes().withDefaultTimeout()
	large := w.sized("2Gi")
	for name, to := range map[string]wanted{"size": large, "size and image": large.at(imageTwo)} {
		t.Run(name, func(t *testing.T) {
			onDisks(t, whileDetached, w, func(f *fleet) {
				f.fails(f.prepare(large, "online"))
				time.Sleep(time.Hour)
				c, slow := f.restartToGrow(to, "offline"), map[regions.ReplicaID]bool{}
				c.on = func(rollout.Event) {
					for _, cluster := range f.clusters {
						for _, of := range cluster.claims {
							if cluster.driver.backoff[of.uid] > 2*time.Minute {
								slow[of.replica] = true
							}
						}
					}
				}
				early := f.requestedWhileAttached(c)
				f.fitted(to)
				assert.DeepEqual(f.t, slow, map[regions.ReplicaID]bool{bankIn("west", 0): true})
				assert.DeepEqual(f.t, early, []regions.ReplicaID{bankIn("west", 0), bankIn("east", 0), bankIn("north", 0)})
			})
		})
	}
}

// One cluster's driver needs detaching. The StatefulSets of the other clusters are recreated only once, for their volume templates.
func TestOfflineExpansionInOneClusterOnly(t *testing.T) {
	t.Parallel()
	for name, others := range map[string]growth{"online": whileMounted, "at next mount": atNextMount} {
		t.Run(name, func(t *testing.T) {
			onDisks(t, others, fiveNodes(), func(f *fleet) {
				large := fiveNodes().sized("2Gi")
				f.do(func() { f.clusters["west"].driver.grows = whileDetached })
				f.must(f.restartToGrow(large, "restarts"))
				f.fitted(large)
				assert.DeepEqual(f.t, slices.DeleteFunc(f.remade(), func(set string) bool { return set == "west/bank" }),
					[]string{"east/bank", "north/bank"})
				assert.Equal(f.t, len(f.tookDown()), map[growth]int{whileMounted: 2, atNextMount: 5}[others])
			})
		})
	}
}

// A re-run succeeds right after the driver is fixed, at any point of the resizer's backoff.
func TestRerunOutlastsResizerBackoff(t *testing.T) {
	t.Parallel()
	w := wantEtcd(etcdOne).withDefaultTimeout()
	for _, pause := range []time.Duration{time.Hour, time.Hour + 2*time.Minute, time.Hour + 4*time.Minute} {
		t.Run(pause.String(), func(t *testing.T) {
			onDisks(t, whileMounted, w, func(f *fleet) {
				west := f.clusters["west"].driver
				f.do(func() { west.failsAt = map[string]regions.ResizeStage{"data-bank-0": regions.ResizeFailed} })
				f.fails(f.prepare(w.sized("2Gi"), "fails"))
				time.Sleep(pause)
				f.do(func() { west.failsAt = nil })
				f.must(f.prepare(w.sized("2Gi"), "fixed"))
				f.fitted(w.sized("2Gi"))
			})
		})
	}
}

// nextStepOf runs a command that must fail, and returns the advice in its error.
func (f *fleet) nextStepOf(c *command) string {
	f.t.Helper()
	assert.Assert(f.t, len(c.plan.Refusals) == 0, "%v", c.plan.Refusals)
	stopped, ok := errors.AsType[*rollout.Stopped](c.execute())
	assert.Assert(f.t, ok, f.tail())
	return stopped.Next
}

// Each failure names the command that finishes or undoes the expansion, and that command works.
func TestFailedExpansionNamesAWorkingCommand(t *testing.T) {
	t.Parallel()
	w, large := fiveNodes(), fiveNodes().sized("2Gi")
	t.Run("volume in use", func(t *testing.T) {
		onDisks(t, whileDetached, w, func(f *fleet) {
			assert.Check(f.t, strings.Contains(f.nextStepOf(f.prepare(large, "fails")), "quorate apply --restart-to-expand"))
			f.must(f.restartToGrow(large, "advice"))
			f.fitted(large)
		})
	})
	t.Run("driver error halfway", func(t *testing.T) {
		onDisks(t, whileMounted, w, func(f *fleet) {
			f.do(func() {
				f.clusters["east"].driver.failsAt = map[string]regions.ResizeStage{"data-bank-1": regions.ResizeFailed}
			})
			assert.Check(f.t, strings.Contains(f.nextStepOf(f.prepare(large, "fails")), "`quorate apply`"))
			f.must(f.prepare(w.at(imageTwo), "previous-size"))
			f.settled(w.at(imageTwo))
		})
	})
	t.Run("patch rejected while the pod is gone", func(t *testing.T) {
		onDisks(t, whileDetached, w, func(f *fleet) {
			c, west := f.restartToGrow(large, "fails"), f.clusters["west"]
			f.do(func() { west.admission.quota = 3 << 30 })
			assert.Equal(f.t, f.fails(c).ID, "west/remount/bank-1")
			time.Sleep(time.Minute)
			f.do(func() {
				assert.Check(f.t, west.sets["bank"] != nil && len(west.down()) == 0, f.tail())
				west.admission.quota = 0
			})
			f.must(f.restartToGrow(large, "advice"))
			f.fitted(large)
		})
	})
	t.Run("StatefulSet deletion denied", func(t *testing.T) {
		onDisks(t, whileMounted, w, func(f *fleet) {
			before, c := f.uids(), f.prepare(large, "fails")
			f.do(func() { f.deniedRequests = map[admissionRule]bool{{"east", "delete", "statefulsets"}: true} })
			assert.Equal(f.t, f.fails(c).ID, "east/remake/bank")
			f.do(func() { f.deniedRequests = nil })
			f.must(f.prepare(large, "advice"))
			f.fitted(large)
			f.samePods(before)
		})
	})
	t.Run("StatefulSet not created", func(t *testing.T) {
		onDisks(t, whileMounted, w, func(f *fleet) {
			before, c := f.uids(), f.prepare(large, "fails")
			c.fault = crashPoint{"install", 1}.at(lostBefore)
			assert.Check(f.t, f.nextStepOf(c) != "" && f.clusters["west"].sets["bank"] == nil)
			f.must(f.prepare(large, "advice"))
			f.fitted(large)
			f.samePods(before)
		})
	})
}

// Before Kubernetes 1.32 a request cannot be lowered. The refusal names the sizes that work, and does not blame the StorageClass.
func TestSmallerSizeBeforeKubernetes132(t *testing.T) {
	w := wantEtcd(etcdOne)
	onDisks(t, whileMounted, w, func(f *fleet) {
		f.drivers(func(d *driver) {
			d.admission.noRecovery, d.failsAt = true, map[string]regions.ResizeStage{"data-bank-0": regions.ResizeFailed}
		})
		f.fails(f.prepare(w.sized("100Gi"), "too-large"))
		c := f.prepare(w.sized("4Gi"), "smaller")
		f.isRefused(c, "cannot-grow")
		hint := c.plan.Refusals[0].Hint
		assert.Check(f.t, strings.Contains(hint, "100Gi") && !strings.Contains(hint, "allowVolumeExpansion"), hint)
		f.must(f.prepare(w, "previous-size"))
		f.settled(w)
	})
}

// staleQuota rejects new StatefulSets until the quota controller has observed a deletion.
type staleQuota struct {
	rollout.StatefulSets
	rejections *int
}

func (q staleQuota) Install(ctx context.Context, cluster string, object map[string]any, partition int) error {
	if *q.rejections--; *q.rejections >= 0 {
		return errors.New(`statefulsets.apps "bank" is forbidden: exceeded quota: objects, requested: count/statefulsets.apps=1`)
	}
	return q.StatefulSets.Install(ctx, cluster, object, partition)
}

func TestRecreationOutlastsStaleQuotaUsage(t *testing.T) {
	onDisks(t, whileMounted, fiveNodes(), func(f *fleet) {
		large := fiveNodes().sized("2Gi")
		c := f.prepare(large, "grow")
		defer c.cancel()
		ports := c.ports()
		ports.StatefulSets = staleQuota{ports.StatefulSets, new(3)}
		assert.NilError(f.t, rollout.Run(c.ctx, ports, c.work, c.plan))
		f.fitted(large)
	})
}

// quorumLosses take a replica down in ways that a larger volume does not fix.
func quorumLosses() map[string]func(*fleet, regions.ReplicaID) {
	return map[string]func(*fleet, regions.ReplicaID){
		"unready":      func(f *fleet, id regions.ReplicaID) { f.hang(id.String()) },
		"crash loop":   func(f *fleet, id regions.ReplicaID) { f.spoils(id, func(v *volume) { v.damaged = true }) },
		"node is down": func(f *fleet, id regions.ReplicaID) { f.do(func() { f.clusters[id.Cluster].strand(id) }) },
	}
}

func firstOfEachCluster() []regions.ReplicaID {
	return []regions.ReplicaID{bankIn("west", 0), bankIn("east", 0), bankIn("north", 0)}
}

// Without a quorum, volumes are expanded and StatefulSets recreated, also when the run is killed while a StatefulSet is missing.
func TestExpansionWithoutQuorum(t *testing.T) {
	t.Parallel()
	for database, w := range map[string]wanted{"cockroachdb": fiveNodes(), "static": wantEtcd(etcdOne), "dynamic": fiveMembers()} {
		for how, takeDown := range quorumLosses() {
			for _, killed := range []bool{false, true} {
				t.Run(fmt.Sprint(database, "-", how, "-", killed), func(t *testing.T) {
					onDisks(t, whileMounted, w, func(f *fleet) {
						for _, id := range firstOfEachCluster() {
							takeDown(f, id)
						}
						before, large := f.uids(), w.sized("2Gi")
						if killed {
							f.killedWhen(f.prepare(large, "killed"), f.lacksSet)
						}
						f.must(f.prepare(large, "grow"))
						f.samePods(before)
						assert.Equal(f.t, len(f.claimsWhere(wasAsked)), len(before))
						assert.Equal(f.t, len(f.remade()), 3)
					})
				})
			}
		}
	}
}

// A pod on a failed node never finishes terminating. Only its own StatefulSet waits for it.
func TestStuckTerminatingPodDefersOnlyItsStatefulSet(t *testing.T) {
	onDisks(t, whileMounted, fiveNodes(), func(f *fleet) {
		large, loss := fiveNodes().sized("2Gi"), Loss{Part: PartNode, Replicas: firstOfEachCluster()}
		f.do(func() {
			f.Fleet.lose(loss)
			evicted := f.clusters["west"].pods["bank-0"]
			evicted.remove(evicted, "hand")
		})
		c := f.prepare(large, "grow")
		assert.Check(f.t, slices.EqualFunc(c.plan.Held, []string{"west/remake/bank"}, func(h planner.Held, id string) bool {
			return h.Step == id && h.Until == c.plan.Until()
		}), "%v", c.plan.Held)
		f.must(c)
		assert.DeepEqual(f.t, f.remade(), []string{"east/bank", "north/bank"})
		f.do(func() {
			f.giveBack(loss)
			for _, id := range loss.Replicas { // a kubelet that comes back finishes pending expansions
				for _, of := range f.clusters[id.Cluster].claimsOf(id) {
					f.clusters[id.Cluster].driver.expandOnNode(of)
				}
			}
		})
		time.Sleep(5 * time.Minute)
		f.must(f.prepare(large, "node-is-back"))
		f.fitted(large)
	})
}
