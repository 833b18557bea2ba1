package simulator

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/rollout/journal"
	"quorate.dev/quorate/regions"
)

// These images are one minor version apart.
const (
	etcdImageV1 = "example.com/etcd:v3.6.16"
	etcdImageV2 = "example.com/etcd:v3.7.3"
)

// installEtcd installs etcd and, if leader is not empty, makes that replica the leader.
func installEtcd(f *testSimulator, replicas map[string]int, leader string) testTopology {
	w := etcdTopology(etcdImageV1)
	if replicas != nil {
		w.replicas = replicas
	}
	f.mustApply(w, "install")
	f.assertConverged(w)
	if leader != "" {
		id, err := regions.ParseReplicaID(leader)
		if err != nil {
			f.t.Fatal(err)
		}
		f.mutateLocked(func() { f.asEtcd().setLeader(id) })
	}
	return w
}

func (w testTopology) withImage(image string) testTopology { w.image = image; return w }

func (f *testSimulator) leaderTransferCount() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.asEtcd().leaderTransfers
}

func fiveReplicaCounts() map[string]int { return map[string]int{"east": 2, "west": 2, "north": 1} }

// No replica is restarted while it is the leader. The transfer changes neither the update order nor the canary.
func TestLeadershipTransferredBeforeRestart(t *testing.T) {
	t.Parallel()
	for _, replicas := range []map[string]int{etcdTopology("").replicas, fiveReplicaCounts()} {
		for _, id := range expectedUpdateOrder(testTopology{replicas: replicas}) {
			t.Run(id.String(), func(t *testing.T) {
				forEachControllerVariant(t, func(f *testSimulator) {
					two := installEtcd(f, replicas, id.String()).withImage(etcdImageV2)
					f.mustApply(two, "update")
					f.assertConverged(two)
					if got, expected := f.disruptedReplicas(), expectedUpdateOrder(two); !slices.Equal(got, expected) {
						t.Errorf("taken down %v, want %v", got, expected)
					}
					transfers := 1
					if id == expectedUpdateOrder(two)[0] {
						transfers = 2 // no replica is updated yet, so leadership moves to the last one and later back
					}
					if got := f.leaderTransferCount(); got != transfers {
						t.Errorf("leadership was transferred %d times, want %d", got, transfers)
					}
				})
			})
		}
	}
}

// Leadership goes to an updated replica, or otherwise to the one that is updated last.
func TestLeadershipTransferTarget(t *testing.T) {
	t.Parallel()
	for leader, next := range map[string]string{
		"west/bank-1":  "north/bank-0", // the canary: no replica is updated yet, and north is last
		"west/bank-0":  "west/bank-1",  // the canary is already updated
		"north/bank-0": "west/bank-1",
	} {
		t.Run(leader, func(t *testing.T) {
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				two := installEtcd(f, fiveReplicaCounts(), leader).withImage(etcdImageV2)
				var to []string
				f.mutateLocked(func() {
					f.asEtcd().onTransfer = func(id regions.ReplicaID) bool { to = append(to, id.String()); return false }
				})
				f.mustApply(two, "update")
				if len(to) == 0 || to[0] != next {
					t.Errorf("leadership moved to %v, want %s", to, next)
				}
			})
		})
	}
}

// The journal records both the intent and the result.
func TestLeadershipTransferIsJournaled(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		two := installEtcd(f, nil, "west/bank-0").withImage(etcdImageV2)
		c := f.prepareApply(two, "update")
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		var steps []string
		for _, e := range c.journalEntries {
			if e.Step == "west/partition/bank-0" && strings.Contains(e.Detail+e.Object, "leadership") {
				steps = append(steps, string(e.Event)+" "+e.Step+" "+e.Detail+e.Object)
			}
		}
		want := []string{
			string(journal.StepIntended) + " west/partition/bank-0 transfer leadership from west/bank-0 to north/bank-0",
			string(journal.StepWrote) + " west/partition/bank-0 leadership of north/bank-0",
		}
		if !slices.Equal(steps, want) {
			t.Errorf("the journal contains %q", steps)
		}
	})
}

// If a member rejects leadership or fails during the transfer, the next one is tried.
func TestLeadershipTransferTriesNextMember(t *testing.T) {
	t.Parallel()
	for name, fails := range map[string]func(f *testSimulator, id regions.ReplicaID) bool{
		"refuses": func(_ *testSimulator, id regions.ReplicaID) bool { return id.Cluster == "north" },
		"dies": func(f *testSimulator, id regions.ReplicaID) bool {
			if id.Cluster == "north" {
				f.deletePodManually("north", 0)
			}
			return id.Cluster == "north"
		},
	} {
		t.Run(name, func(t *testing.T) {
			forEachControllerVariant(t, func(f *testSimulator) {
				two := installEtcd(f, fiveReplicaCounts(), "west/bank-1").withImage(etcdImageV2)
				f.mutateLocked(func() { f.asEtcd().onTransfer = func(id regions.ReplicaID) bool { return fails(f, id) } })
				f.mustApply(two, "update")
				f.assertConverged(two)
			})
		})
	}
}

// The error gives the reason for each candidate.
func TestFailedLeadershipTransferRestartsNothing(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		two := installEtcd(f, nil, "west/bank-0").withImage(etcdImageV2)
		f.mutateLocked(func() { f.asEtcd().onTransfer = func(regions.ReplicaID) bool { return true } })
		err := f.runApply(two, "update")
		assertRunFailedWith(t, err, "west/bank-0", "north/bank-0", "east/bank-0", "leader transfer took too long")
		if got := f.disruptedReplicas(); len(got) != 0 {
			t.Errorf("taken down: %v", got)
		}
		f.mutateLocked(func() { f.asEtcd().onTransfer = nil })
		f.mustApply(two, "again")
		f.assertConverged(two)
	})
}

// If leadership returns to the replica, it is transferred again. The third time, the step fails.
func TestLeadershipTransferRetryLimit(t *testing.T) {
	t.Parallel()
	for times, succeeds := range map[int]bool{1: true, 2: true, 3: false} {
		t.Run(fmt.Sprint(times), func(t *testing.T) {
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				two := installEtcd(f, nil, "west/bank-0").withImage(etcdImageV2)
				target := regions.ReplicaID{Cluster: "west", Pool: "bank", Ordinal: 0}
				remaining := times
				f.mutateLocked(func() {
					f.asEtcd().onLeaderReport = func(id regions.ReplicaID, leads bool) {
						if id == target && !leads && remaining > 0 {
							remaining--
							f.asEtcd().setLeader(target)
						}
					}
				})
				err := f.runApply(two, "update")
				if succeeds {
					f.assertConverged(two)
					return
				}
				assertRunFailedWith(t, err, "west/bank-0", "3 times")
				if got := f.disruptedReplicas(); len(got) != 0 {
					t.Errorf("taken down: %v", got)
				}
			})
		})
	}
}

func TestNoTransferIfLeaderAlreadyChanged(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		two := installEtcd(f, nil, "west/bank-0").withImage(etcdImageV2)
		c := f.prepareApply(two, "update")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "west/partition/bank-0" {
				f.asEtcd().setLeader(regions.ReplicaID{Cluster: "east", Pool: "bank"})
			}
		}
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		f.assertConverged(two)
		if got := f.leaderTransferCount(); got != 1 { // only away from east, when east is updated
			t.Errorf("leadership was transferred %d times", got)
		}
	})
}

// While there is no leader, the replica that is about to restart could be elected, so the run waits.
func TestUpdateWaitsForLeaderElection(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		two := installEtcd(f, nil, "east/bank-0").withImage(etcdImageV2)
		two.editProfile = func(p *profiles.Profile) { p.Hooks.HealthCheck = nil } // the health check would wait first
		c := f.prepareApply(two, "update")
		reported := false
		c.onEvent = func(e rollout.Event) {
			if e.Step != "west/partition/bank-0" {
				return
			}
			reported = reported || e.Type == rollout.EventStepWait && strings.Contains(e.Message, "west/bank-0")
			if e.Type == rollout.EventStepStart {
				f.asEtcd().leader = regions.ReplicaID{}
				f.runAfter(20*time.Second, func() { f.asEtcd().setLeader(regions.ReplicaID{Cluster: "west", Pool: "bank"}) })
			}
		}
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		f.assertConverged(two)
		if got := f.leaderTransferCount(); got == 0 || !reported {
			t.Errorf("leadership was transferred %d times, wait reported: %t", got, reported)
		}
	})
}

// A ready replica that does not report whether it is the leader does not fail the run.
func TestUpdateToleratesFailedLeaderQuery(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installEtcd(f, nil, "east/bank-0")
		two := w.withImage(etcdImageV2)
		two.editProfile = func(p *profiles.Profile) { p.Hooks.HealthCheck = nil }
		f.mutateLocked(func() {
			f.asEtcd().unresponsive = map[regions.ReplicaID]bool{{Cluster: "west", Pool: "bank"}: true}
		})
		_, c := f.prepareApplyWithFlags(two, "update", func(in *planner.Input) { in.AssumeSafe = []string{"split-brain"} })
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		reported := slices.ContainsFunc(c.events, func(e rollout.Event) bool {
			return e.Type == rollout.EventNote && strings.Contains(e.Message, "west/bank-0")
		})
		if !reported {
			t.Error("the unresponsive replica was not reported")
		}
	})
}
