package simulator

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

func drainTopologies() map[string]testTopology {
	return map[string]testTopology{
		"postgres": postgresTopology(), "etcd": withoutUpdateSurvivalGoal(threeMemberEtcd()), "cockroachdb": cockroachTopology(imageV1),
	}
}

func runWithWebhooks(t *testing.T, w testTopology, scenario func(*drainSimulator)) {
	t.Helper()
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) { f.withWebhooks(w, scenario) })
}

func TestSimultaneousDrainsTakeTurns(t *testing.T) {
	t.Parallel()
	for name, w := range sortedEntries(drainTopologies()) {
		t.Run(name, func(t *testing.T) {
			runWithWebhooks(t, w, func(d *drainSimulator) {
				d.oneAtATime(func() {
					var all sync.WaitGroup
					for _, id := range d.replicas() {
						all.Go(func() { d.mustDrain(id, time.Hour) })
					}
					all.Wait()
				})
				assert.Equal(d.t, len(d.evicted), len(d.replicas()))
				time.Sleep(10 * time.Minute)
				assert.Check(d.t, len(d.prepareApply(d.file, "again").plan.Objects) == 0)
			})
		})
	}
}

func TestDryRunOfEvictionReservesNothing(t *testing.T) {
	runWithWebhooks(t, postgresTopology(), func(d *drainSimulator) {
		before := d.lockChanges
		assert.Equal(d.t, d.requestEviction(east0, true), "")
		assert.Equal(d.t, d.lockChanges, before)
		d.loseRegion(d.file, "north")
		assert.Check(d.t, d.requestEviction(west0, true) != "")
	})
}

// The webhook crashes as it admits, and the eviction happens as late as the API server allows.
func TestAdmittedEvictionOutlivesItsWebhook(t *testing.T) {
	runWithWebhooks(t, postgresTopology(), func(d *drainSimulator) {
		d.landing = func() (time.Duration, bool) { return drains.AdmissionWindow - time.Second, true }
		d.oneAtATime(func() {
			var others sync.WaitGroup
			d.onAdmit = func(cluster string) {
				d.crashWebhook(cluster)
				d.onAdmit = func(string) {}
				others.Go(func() { d.mustDrain(north0, time.Hour) })
				others.Go(func() { assert.Check(d.t, d.prepareRestart(d.file, east0.String(), "restart").executePlan()) })
			}
			d.mustDrain(west0, time.Hour)
			others.Wait()
		})
	})
}

// The webhook keeps the lock until the eviction has happened, so a drain that is already waiting cannot be admitted before that.
func TestAdmittedEvictionKeepsLockUntilItHappens(t *testing.T) {
	runWithWebhooks(t, postgresTopology(), func(d *drainSimulator) {
		var admitted []time.Time
		d.onAdmit = func(string) { admitted = append(admitted, d.now()) }
		d.landing = func() (time.Duration, bool) { return drains.AdmissionWindow - time.Second, true }
		d.oneAtATime(func() {
			var all sync.WaitGroup
			for _, id := range []regions.ReplicaID{west0, north0} {
				all.Go(func() { d.mustDrain(id, time.Hour) })
			}
			all.Wait()
		})
		assert.Equal(d.t, len(admitted), 2)
		assert.Check(d.t, admitted[1].Sub(admitted[0]) >= drains.AdmissionWindow-time.Second, admitted)
	})
}

func TestDrainWaitsOnlyForNeededReplicas(t *testing.T) {
	t.Parallel()
	etcd := withoutUpdateSurvivalGoal(threeMemberEtcd())
	t.Run("needed during an outage", func(t *testing.T) {
		runWithWebhooks(t, etcd, func(d *drainSimulator) {
			bringBack := d.loseRegion(d.file, "north")
			assert.Check(d.t, d.drain(west0, 10*time.Minute) != "")
			d.readLocked(func() { assert.Equal(d.t, len(drains.Waiting(d.clusters["west"].observedState(), d.now())), 1) })
			bringBack()
			d.mustDrain(west0, 10*time.Minute)
		})
	})
	t.Run("spare during an outage", func(t *testing.T) {
		runWithWebhooks(t, etcd.withReplicas(3, 3, 3), func(d *drainSimulator) {
			d.loseRegion(d.file, "north")
			time.Sleep(time.Minute)
			d.withoutOutage(func() { d.mustDrain(west0, 5*time.Minute) })
		})
	})
	t.Run("crashing", func(t *testing.T) {
		runWithWebhooks(t, etcd, func(d *drainSimulator) {
			d.sickenUntilRestarted(map[regions.ReplicaID]sickness{west0: crashLooping})
			assert.Check(d.t, d.drain(north0, 2*time.Minute) != "")
			d.withoutOutage(func() { d.mustDrain(west0, 5*time.Minute) })
		})
	})
	t.Run("unready but needed", func(t *testing.T) {
		runWithWebhooks(t, etcd, func(d *drainSimulator) {
			d.sickenUntilRestarted(map[regions.ReplicaID]sickness{west0: unreadyButServing, north0: crashLooping})
			assert.Check(d.t, d.drain(west0, 5*time.Minute) != "")
		})
	})
}

// A run lends the lock while it waits for a soak or an approval. Another run still finds it locked.
func TestRunLendsLockToDrain(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]func(*regions.Rollout){
		"soak":     func(r *regions.Rollout) { r.Canary.Soak = "3h" },
		"approval": func(r *regions.Rollout) { r.Approve = []string{"r-east"} },
	} {
		t.Run(name, func(t *testing.T) {
			runWithWebhooks(t, postgresTopology(), func(d *drainSimulator) {
				next := withCure(postgresTopology()).withEdit(func(t *regions.Topology) { edit(&t.Spec.Rollout) }).withWebhook()
				run, second := d.prepareApply(next, "update"), d.prepareApply(next, "second")
				d.oneAtATime(func() {
					var all sync.WaitGroup
					all.Go(func() { assert.Check(d.t, run.executePlan()) })
					time.Sleep(time.Hour)
					d.onAdmit = func(string) {
						all.Go(func() { assert.Check(d.t, errors.As(second.executePlan(), new(leaseHeldError))) })
					}
					d.mustDrain(north0, 5*time.Minute)
					d.approveRun([]string{"r-east"}, run.id)
					all.Wait()
				})
				d.assertConverged(next)
			})
		})
	}
}

// The evictions are admitted again and again, because a PodDisruptionBudget rejects them.
func TestEndlessDrainsDoNotStarveRun(t *testing.T) {
	runWithWebhooks(t, postgresTopology(), func(d *drainSimulator) {
		d.landing = func() (time.Duration, bool) { return 0, false }
		var all sync.WaitGroup
		for _, id := range d.replicas() {
			all.Go(func() { d.drain(id, 90*time.Minute) })
		}
		time.Sleep(time.Minute)
		began, next := time.Now(), withCure(d.file)
		assert.Check(d.t, d.prepareApply(next, "update").executePlan())
		assert.Check(d.t, time.Since(began) < time.Hour)
		all.Wait()
	})
}

// However many drains there are, each gets its turn during a soak, and none starts the soak again.
func TestDrainsOnlySuspendSoak(t *testing.T) {
	runWithWebhooks(t, postgresTopology(), func(d *drainSimulator) {
		next := withCure(postgresTopology()).withEdit(func(t *regions.Topology) { t.Spec.Rollout.Canary.Soak = "3h" }).withWebhook()
		var all sync.WaitGroup
		began := time.Now()
		all.Go(func() { assert.Check(d.t, d.prepareApply(next, "update").executePlan()) })
		for range 5 {
			time.Sleep(25 * time.Minute)
			d.mustDrain(north0, 5*time.Minute)
		}
		all.Wait()
		assert.Check(d.t, time.Since(began) > 3*time.Hour && time.Since(began) < 4*time.Hour, time.Since(began))
	})
}

func TestRunKeepsItsTurnAfterDrain(t *testing.T) {
	runWithWebhooks(t, cockroachTopology(imageV1), func(d *drainSimulator) {
		run := d.prepareEvacuate(d.file, "r-east", "evacuate")
		var all sync.WaitGroup
		d.onAdmit = func(string) { all.Go(func() { assert.Check(d.t, run.executePlan()) }) }
		d.mustDrain(west0, 5*time.Minute)
		all.Wait()
	})
}

func TestEvictedReplicaThatStaysDownIsNotBlamedOnRun(t *testing.T) {
	runWithWebhooks(t, postgresTopology(), func(d *drainSimulator) {
		next := withCure(postgresTopology()).withEdit(func(t *regions.Topology) { t.Spec.Rollout.Canary.Soak = "1h" }).withWebhook()
		var all sync.WaitGroup
		all.Go(func() {
			assert.Check(d.t, errors.Is(d.prepareApply(next, "update").executePlan(), rollout.ErrEvictedReplicaDown))
		})
		time.Sleep(30 * time.Minute)
		uid := d.podUIDs()[north0]
		d.sickenWhile(func(p *fakePod) bool { return p.uid != uid }, map[regions.ReplicaID]sickness{north0: unreadyAndDown})
		d.mustDrain(north0, 5*time.Minute)
		all.Wait()
	})
}

// The webhooks judge by the recorded topology, so a change that touches no object needs a run too.
func TestApplyRecordsTopologyForWebhooks(t *testing.T) {
	runWithWebhooks(t, postgresTopology(), func(d *drainSimulator) {
		in := d.observeInput(d.file, "plan")
		in.TopologyID = regions.TopologyID(marshalTopology(d.t, in.Topology))
		assert.Check(d.t, planner.Build(in).Empty())
		in.TopologyID = regions.TopologyID("another")
		assert.Check(d.t, !planner.Build(in).Empty())
	})
}

// Drains, runs, unreachable API servers and crashes of runs and webhooks overlap. No failure stops a replica, so two must never be down.
func TestRandomDrainHistories(t *testing.T) {
	t.Parallel()
	histories := max(3, seedCount(t)/3)
	t.Cleanup(func() { logCoverageStat(t, "%s: %d histories", t.Name(), histories) })
	for seed := range uint64(histories) {
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			w := drainTopologies()[[]string{"postgres", "etcd", "cockroachdb"}[seed%3]]
			runWithWebhooks(t, w, func(d *drainSimulator) { d.oneAtATime(func() { d.runDrainHistory(seed) }) })
		})
	}
}

func (d *drainSimulator) runDrainHistory(seed uint64) {
	rng, faults := rand.New(rand.NewPCG(seed, 50)), rand.New(rand.NewPCG(seed, 51))
	d.landing = func() (time.Duration, bool) {
		return time.Duration(faults.IntN(2)*faults.IntN(35)) * time.Second, faults.IntN(6) > 0
	}
	d.onAdmit = func(cluster string) {
		if faults.IntN(3) == 0 {
			d.crashWebhook(cluster)
		}
	}
	var all sync.WaitGroup
	var draining []regions.ReplicaID
	file, replicas := d.file, d.replicas()
	for event := range 14 {
		id := replicas[rng.IntN(len(replicas))]
		switch n := rng.IntN(10); {
		case n < 4 && !slices.Contains(draining, id):
			draining = append(draining, id)
			all.Go(func() { d.drain(id, 40*time.Minute) })
		case n < 6:
			file = withCure(d.file)
			all.Go(d.startRandomRun(rng, d.prepareApply(file, fmt.Sprint("apply-", event))))
		case n < 7:
			all.Go(d.startRandomRun(rng, d.prepareRestart(file, id.String(), fmt.Sprint("restart-", event))))
		case n < 8:
			d.mutateLocked(func() { d.crashWebhook(id.Cluster) })
		default:
			duration := time.Duration(rng.IntN(200)) * time.Second
			all.Go(func() {
				d.setAPIUnreachable(id.Cluster, true)
				time.Sleep(duration)
				d.setAPIUnreachable(id.Cluster, false)
			})
		}
		time.Sleep(time.Duration(rng.IntN(2)*rng.IntN(150)) * time.Second)
	}
	all.Wait()
	time.Sleep(drains.MaxTurn) // the last drain may still hold a lock that it has borrowed from a crashed run
	d.mustApply(file, "last")
	d.mustDrain(replicas[rng.IntN(len(replicas))], 30*time.Minute)
}

// startRandomRun may crash the run at one of its events.
func (d *drainSimulator) startRandomRun(rng *rand.Rand, run *preparedRun) func() {
	remaining := rng.IntN(150)
	run.onEvent = func(rollout.Event) {
		if remaining--; remaining == 0 {
			_ = run.crashProcess() // event hooks hold the mutex
		}
	}
	return func() { _ = d.runWithPatience(run) } // it may find the lock taken
}

func (d *drainSimulator) setAPIUnreachable(cluster string, is bool) {
	d.mutateLocked(func() {
		d.logf("the API server of %s is unreachable: %t", cluster, is)
		d.clusters[cluster].apiUnreachable = is
		d.clusters[cluster].recordChange()
	})
}

func TestDrainsWithOtherFeatures(t *testing.T) {
	t.Parallel()
	for name, w := range map[string]testTopology{
		"etcd behind load balancers":        withLoadBalancers(withoutUpdateSurvivalGoal(threeMemberEtcd())),
		"cockroachdb behind load balancers": withLoadBalancers(cockroachTopology(imageV1)),
		"read replicas":                     postgresTopology().withReaders(1, 1),
		"proxies and an archive":            postgresTopology().withProxies("1").withArchive(),
		"logical replication":               logicalTopology(),
	} {
		t.Run(name, func(t *testing.T) {
			runWithWebhooks(t, w, func(d *drainSimulator) {
				d.mustDrain(west0, 10*time.Minute)
				d.mustDrain(east0, 10*time.Minute)
			})
		})
	}
}

// The previous pods of a Deployment stay ready while a synced image fails to start.
func TestApplyChecksAWebhookThatIsStillUpdating(t *testing.T) {
	runWithWebhooks(t, cockroachTopology(imageV1), func(d *drainSimulator) {
		d.mutateLocked(func() { d.queries.editState = func(s *regions.ClusterState) { s.Webhook.Server.Total++ } })
		d.assertFailsAtStep(d.prepareApply(d.file, "synced"), "west/webhook/ready")
	})
}
