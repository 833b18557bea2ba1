package simulator

import (
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

func (d *drainSimulator) assertBlocked(cluster string, want bool) {
	d.t.Helper()
	d.readLocked(func() { assert.Check(d.t, d.isBlocked(cluster) == want, "%s\n%s", cluster, d.logTail()) })
}

// The block is set before any request, and so covers a webhook that no request reaches.
func TestBlockFollowsObservedState(t *testing.T) {
	runWithWebhooks(t, postgresTopology(), func(d *drainSimulator) {
		time.Sleep(time.Minute)
		d.assertBlocked("west", false)
		bringBack := d.loseRegion(d.file, "north")
		time.Sleep(time.Minute)
		before, began := d.lockChanges, time.Now()
		assert.Check(d.t, d.requestEviction(east0, false) != "" && time.Since(began) == 0, "a known denial needs no wait")
		d.losesConnection = func() (time.Duration, bool) { return 0, true }
		assert.Check(d.t, d.drain(west0, 10*time.Minute) != "")
		assert.Equal(d.t, d.lockChanges, before)
		bringBack()
		time.Sleep(10 * time.Minute)
		d.assertBlocked("west", false)
		d.assertBlocked("east", false)
	})
}

func TestBlockTrapsNoOperator(t *testing.T) {
	runWithWebhooks(t, postgresTopology(), func(d *drainSimulator) {
		d.loseRegion(d.file, "north")
		time.Sleep(time.Minute)
		d.assertBlocked("west", true)
		d.assertBlocked("east", true)
		d.mutateLocked(func() { d.local["west"].IsRegistered = false; d.processes["east"].cancel() })
		time.Sleep(15 * time.Second)
		d.assertBlocked("west", false)
		d.assertBlocked("east", true) // the drain may have evicted the webhook's pod
		time.Sleep(drains.BlockDuration)
		d.assertBlocked("east", false)
	})
}

// Each drain's first request reaches its webhook. Any request may lose its connection, before or while it is answered.
func TestSimultaneousDrainsSurviveLostConnections(t *testing.T) {
	t.Parallel()
	for name, w := range sortedEntries(drainTopologies()) {
		t.Run(name, func(t *testing.T) {
			runWithWebhooks(t, w, func(d *drainSimulator) {
				rng, requests, replicas := rand.New(rand.NewPCG(1, 52)), 0, []regions.ReplicaID{west0, east0, north0}
				d.losesConnection = func() (time.Duration, bool) {
					if requests++; requests <= len(replicas) {
						return time.Millisecond, true
					}
					return time.Duration(rng.IntN(2)*rng.IntN(10)) * time.Second, rng.IntN(3) == 0
				}
				d.oneAtATime(func() {
					var all sync.WaitGroup
					for _, id := range replicas {
						all.Go(func() { d.mustDrain(id, time.Hour) })
					}
					all.Wait()
				})
			})
		})
	}
}

// CockroachDB's health check takes longer than a request can stay open.
func TestSlowClientSucceedsWithoutOccupyingLock(t *testing.T) {
	t.Parallel()
	for name, w := range sortedEntries(drainTopologies()) {
		for _, period := range []time.Duration{45 * time.Second, 5 * time.Minute} {
			t.Run(name+"/"+period.String(), func(t *testing.T) {
				runWithWebhooks(t, w, func(d *drainSimulator) {
					for _, id := range []regions.ReplicaID{west0, east0} {
						for requests := 1; d.requestEviction(id, false) != ""; requests++ {
							assert.Assert(d.t, requests < 5, "%s is not evicted", id)
							time.Sleep(period / 2)
							d.readLocked(func() { assert.Check(d.t, period < time.Minute || strings.TrimSpace(d.leaseHolders()) == "") })
							time.Sleep(period / 2)
						}
						time.Sleep(10 * time.Minute)
					}
				})
			})
		}
	}
}

// The replica that fails between two requests must be noticed, although the first request's checks were passing.
func TestSlowClientGetsFreshChecks(t *testing.T) {
	runWithWebhooks(t, cockroachTopology(imageV1), func(d *drainSimulator) {
		for range 2 {
			assert.Assert(d.t, d.requestEviction(west0, false) != "")
			time.Sleep(5 * time.Minute)
			d.sickenUntilRestarted(map[regions.ReplicaID]sickness{north0: readyButDown})
		}
		for range 4 {
			assert.Assert(d.t, d.requestEviction(west0, false) != "")
			time.Sleep(5 * time.Minute)
		}
	})
}

func TestRunLendsLockToSlowClient(t *testing.T) {
	runWithWebhooks(t, postgresTopology(), func(d *drainSimulator) {
		next := withCure(postgresTopology()).withEdit(func(t *regions.Topology) { t.Spec.Rollout.Canary.Soak = "2h" }).withWebhook()
		d.oneAtATime(func() {
			var all sync.WaitGroup
			all.Go(func() { assert.Check(d.t, d.prepareApply(next, "update").executePlan()) })
			time.Sleep(30 * time.Minute)
			for requests := 1; d.requestEviction(north0, false) != "" && assert.Check(d.t, requests < 8); requests++ {
				time.Sleep(5 * time.Minute)
			}
			all.Wait()
		})
	})
}

// Only the database's answers deny this eviction, and the process that has received the request is gone.
func TestHoldOutlivesItsWebhookPod(t *testing.T) {
	runWithWebhooks(t, postgresTopology(), func(d *drainSimulator) {
		d.sickenUntilRestarted(map[regions.ReplicaID]sickness{north0: readyButDown})
		time.Sleep(time.Minute)
		assert.Check(d.t, d.requestEviction(west0, false) != "")
		time.Sleep(20 * time.Second)
		d.mutateLocked(func() { d.crashWebhook("west") })
		time.Sleep(4 * time.Minute)
		d.assertBlocked("west", true)
		time.Sleep(3 * time.Minute)
		d.assertBlocked("west", false)
	})
}

func TestFailureAfterAdmissionRestoresBlock(t *testing.T) {
	runWithWebhooks(t, postgresTopology(), func(d *drainSimulator) {
		d.landing = func() (time.Duration, bool) { return 0, false }
		for requests := 0; len(d.local["east"].Admitted) == 0; requests++ {
			assert.Assert(d.t, d.requestEviction(east0, false) != "" && requests < 10)
			time.Sleep(5 * time.Second)
		}
		d.assertBlocked("east", false)
		d.mutateLocked(func() { pod := d.clusters["north"].pods[north0.Pod()]; pod.terminatePod(pod, "hand") })
		time.Sleep(3 * time.Second)
		d.assertBlocked("east", true)
	})
}
