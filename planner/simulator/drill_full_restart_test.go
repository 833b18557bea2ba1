package simulator

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/drill/writeaudit"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// installWithPVCs installs a deployment whose StatefulSets have volumeClaimTemplates.
func (f *testSimulator) installWithPVCs(w testTopology) {
	f.t.Helper()
	f.opts.withPVCTemplates = true
	f.mustApply(w, "install")
}

// prepareFullRestart plans `quorate drill run full-restart`. The simulated pod templates mount nothing, so the planner is shown one that
// keeps its data on the PVC.
func (f *testSimulator) prepareFullRestart(w testTopology, id string) *preparedRun {
	f.t.Helper()
	in := f.observeInput(w, id)
	command := []any{"/cockroach/cockroach", "start", "--store=/data"}
	if w.database == "etcd" {
		command = []any{"/usr/local/bin/etcd", "--data-dir=/data"}
	}
	template := map[string]any{"spec": map[string]any{"containers": []any{
		map[string]any{"name": "db", "command": command, "volumeMounts": []any{map[string]any{"name": "data", "mountPath": "/data"}}},
	}}}
	withDataVolume := func(in planner.Input) planner.Input {
		shown := in
		shown.Observed = slices.Clone(in.Observed)
		for i := range shown.Observed {
			sts := shown.Observed[i].State.StatefulSets[0]
			sts.Revisions = []regions.Revision{{Name: sts.UpdateRevision, Template: template}}
			shown.Observed[i].State.StatefulSets = []regions.StatefulSetState{sts}
		}
		return shown
	}
	d := planner.Drill{
		Fault: planner.FaultFullRestart, Before: 10 * time.Second, After: 10 * time.Second, Unavailable: true, SkipBackupCheck: true,
	}
	for _, r := range in.Topology.Replicas() {
		d.Replicas = append(d.Replicas, r.ID)
	}
	c := f.prepareWithEvidence(in, id, func(in planner.Input) *planner.Plan { return planner.BuildDrill(withDataVolume(in), d) })
	c.editReplannedInput = withDataVolume
	return c
}

// onStepStart calls do, with the simulator's mutex held, when a step of the run starts.
func (c *preparedRun) onStepStart(step string, do func()) {
	c.onEvent = func(e rollout.Event) {
		if e.Type == rollout.EventStepStart && e.Step == step {
			do()
		}
	}
}

// countCreatedPods returns how many pods the StatefulSet controllers have ever created.
func (f *testSimulator) countCreatedPods() (n int) {
	f.readLocked(func() {
		for _, c := range f.clusters {
			n += c.podsCreated
		}
	})
	return n
}

// Every pod is recreated exactly once, and only after all old pods are gone.
func TestFullRestartStopsAllPodsTogether(t *testing.T) {
	t.Parallel()
	for _, w := range []testTopology{fiveMemberEtcd(), fiveNodeCockroach()} {
		runSimulation(t, defaultOptions(), func(f *testSimulator) {
			f.installWithPVCs(w)
			c, podsAtRestart := f.prepareFullRestart(w, "drill"), -1
			c.onStepStart("heal", func() {
				podsAtRestart = len(f.clusters["east"].pods) + len(f.clusters["west"].pods) + len(f.clusters["north"].pods)
			})
			f.mustRun(c)
			assert.Equal(f.t, podsAtRestart, 0)
			assert.Equal(f.t, f.countCreatedPods(), 2*5)
			f.assertConverged(w)
		})
	}
}

// With OrderedReady, the first pod of each cluster waits for a quorum that needs the second ones. A rolling restart does not notice that.
func TestFullRestartExposesStartupDeadlock(t *testing.T) {
	t.Parallel()
	w := fiveNodeCockroach().withReplicas(3, 3, 3)
	opts := defaultOptions()
	opts.ordered, opts.readyBeforeInit = true, true
	runSimulation(t, opts, func(f *testSimulator) {
		f.installWithPVCs(w)
		c := f.prepareFullRestart(w, "drill")
		var unblocked time.Time
		c.onStepStart("heal", func() { unblocked = f.now() })
		err := c.executePlan()
		assert.ErrorIs(f.t, err, rollout.ErrNotRecovered)
		assert.Equal(f.t, time.Since(unblocked).Round(time.Minute), w.buildTopology(f.t).Spec.Rollout.TimeoutDuration())
		stopped, _ := errors.AsType[*rollout.StoppedError](err)
		assert.Assert(f.t, strings.Contains(stopped.Report(), "bank-2"), stopped.Report())
		assert.Assert(f.t, strings.Contains(stopped.Next, "--cascade=orphan"), stopped.Next)
		assert.Equal(f.t, len(f.clustersWithDrillFault()), 0)

		// The suggested next step ends the outage.
		f.mutateLocked(func() {
			f.opts.ordered = false
			for _, cluster := range f.clusters {
				cluster.deleteStatefulSetKeepingPods("bank")
			}
		})
		f.mustApply(w, "fix")
		f.assertConverged(w)
	})
}

// The drill fails if a replica returns with another volume or as another database.
func TestFullRestartDetectsChangedReplicas(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*testSimulator){
		"volume":      func(f *testSimulator) { f.clusters["west"].pvcs["data-bank-1"].uid = "recreated" },
		"database ID": func(f *testSimulator) { f.fakeDB.(*fakeEtcd).foreignClusterID = "42" },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				f.installWithPVCs(fiveMemberEtcd())
				c := f.prepareFullRestart(fiveMemberEtcd(), "drill")
				c.onStepStart("heal", func() { change(f) })
				assert.ErrorIs(f.t, c.executePlan(), rollout.ErrNotRecovered)
			})
		})
	}
}

// No pod is deleted if something changes while the drill blocks pod creation, which is the last moment before the deletion.
func TestFullRestartRechecksBeforeDeleting(t *testing.T) {
	t.Parallel()
	west := replicaIn("west", 1)
	for name, change := range map[string]func(*testSimulator){
		"PVC deleted":        func(f *testSimulator) { f.clusters["west"].deletePVCManually(west, regions.ReclaimRetain) },
		"member partitioned": func(f *testSimulator) { f.fakeDB.isolateReplica(west) },
		"pod not ready":      func(f *testSimulator) { f.clusters["west"].pods[west.Pod()].markUnready() },
		"restart recorded":   func(f *testSimulator) { f.clusters["west"].stateConfigMap.Restart = &regions.RestartRecord{} },
		"cluster lost":       func(f *testSimulator) { f.setUnreachable("west", true) },
		"block fails":        nil,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				f.installWithPVCs(fiveMemberEtcd())
				before, blocked := f.podUIDs(), 0
				c := f.prepareFullRestart(fiveMemberEtcd(), "drill")
				c.fault = func(op string, _ int) writeFault {
					if op != "fault" {
						return noFault
					}
					if blocked++; blocked == 3 && change == nil {
						return faultRequestLost
					} else if blocked == 3 {
						change(f)
						f.globalChanges++
					}
					return noFault
				}
				err := c.executePlan()
				assert.Assert(f.t, err != nil && !errors.Is(err, rollout.ErrNotRecovered), "%v", err)
				time.Sleep(2 * faultTTL)
				assert.Equal(f.t, blocked, 3)
				assert.DeepEqual(f.t, f.podUIDs(), before)
				assert.Equal(f.t, len(f.clustersWithDrillFault()), 0)
			})
		})
	}
}

// If the clusters do not enforce the block, a new pod can overlap with an old one. That is not a full restart, so the drill has no result.
func TestFullRestartAbortsIfPodsOverlap(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.installWithPVCs(fiveMemberEtcd())
		c := f.prepareFullRestart(fiveMemberEtcd(), "drill")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventFault {
				f.clusters["east"].drillFault.blocksPods = false
				f.clusters["west"].failNode(replicaIn("west", 0)) // its pod cannot terminate
			}
		}
		err := c.executePlan()
		assert.Assert(f.t, !errors.Is(err, rollout.ErrNotRecovered))
		assert.ErrorContains(f.t, err, "pod east/bank-")
		assert.Equal(f.t, len(f.clustersWithDrillFault()), 0)
	})
}

// A plan has checked the volumes of one pod template. It does not run after an update has finished, for example while the prompt was open.
func TestFullRestartRefusesNewerTemplate(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.installWithPVCs(fiveNodeCockroach())
		c := f.prepareFullRestart(fiveNodeCockroach(), "drill")
		c.work.Templates = nil // a drill does not compare the overlay
		f.mustApply(fiveNodeCockroachAt(imageV2), "update")
		c.work.Term = f.observeInput(fiveNodeCockroachAt(imageV2), "later").LockTerm()
		before := f.podUIDs()
		assert.ErrorIs(f.t, c.executePlan(), rollout.ErrOutdated)
		assert.DeepEqual(f.t, f.podUIDs(), before)
	})
}

// testWriteStore keeps a drill's test writes, and serves them while the simulated database has a quorum. The simulator's mutex guards it.
type testWriteStore struct {
	*testSimulator
	hooks    *profiles.WriteLossAudit
	keys     map[string]bool
	readOnly bool
	commands int // the first one times out
}

func (s *testWriteStore) execHook(_ context.Context, hook profiles.Hook, argument string) (stdout string, err error) {
	s.readLocked(func() {
		switch s.commands++; {
		case s.commands == 1:
			err = context.DeadlineExceeded
		case s.fakeDB.(*fakeEtcd).leader == regions.ReplicaID{}:
			err = errors.New("no leader")
		case slices.Equal(hook.Argv, s.hooks.Read.Argv):
			stdout = strings.Join(slices.Collect(maps.Keys(s.keys)), "\n")
		case slices.Equal(hook.Argv, s.hooks.Remove.Argv):
			clear(s.keys)
		case s.readOnly:
			err = errors.New("permission denied")
		default:
			s.keys["quorate/drill/"+argument] = true
		}
	})
	return stdout, err
}

// The drill passes only if every acknowledged write survives, and deletes no pod unless there is such a write.
func TestFullRestartChecksForLostWrites(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		readOnly, losesWrite bool
		want                 drill.Verdict
	}{
		"durable":        {want: drill.Passed},
		"loses a write":  {losesWrite: true, want: drill.Failed},
		"rejects writes": {readOnly: true, want: drill.Aborted},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				f.installWithPVCs(threeMemberEtcd())
				c := f.prepareFullRestart(threeMemberEtcd(), "drill")
				store := &testWriteStore{f, c.work.Profile.Hooks.WriteAudit, map[string]bool{}, test.readOnly, 0}
				auditor := &writeaudit.Auditor{Hooks: store.hooks, Exec: store.execHook, Progress: io.Discard}
				c.work.CheckTestWrite = auditor.CheckAcknowledged
				var result drill.Measurements
				c.onEvent = func(e rollout.Event) {
					if e.Type == rollout.EventFault {
						result.Times.Struck = e.Time
						maps.DeleteFunc(store.keys, func(key string, _ bool) bool { return test.losesWrite && key == "quorate/drill/3" })
					}
				}
				ctx, stop := context.WithCancel(f.t.Context())
				locked, audit := make(chan struct{}), make(chan *drill.WriteAudit)
				close(locked)
				go func() { audit <- auditor.Run(ctx, locked) }()
				err := c.executePlan()
				stop()
				result.Writes = <-audit
				verdict, reasons := drill.Evaluate(drill.Objectives{Recover: time.Minute}, result)
				assert.Equal(f.t, verdict, test.want, "%v", reasons)
				assert.Equal(f.t, err != nil, test.readOnly, "%v", err)
				assert.Equal(f.t, f.countCreatedPods(), map[bool]int{true: 3, false: 6}[test.readOnly])
				assert.Equal(f.t, len(store.keys), 0)
			})
		})
	}
}

// fullRestartCrashCase checks that the clusters recover from a killed drill by themselves, and that no pod restarts twice until the user
// has run an apply and started a new drill.
func fullRestartCrashCase() commandCase {
	w := threeMemberEtcd()
	return commandCase{
		name: "full-restart", target: w, setup: func(f *testSimulator) { f.installWithPVCs(w) },
		newRun: func(f *testSimulator, id string) *preparedRun {
			if id != "again" {
				return f.prepareFullRestart(w, id)
			}
			time.Sleep(2 * faultTTL)
			created, pending := f.countCreatedPods(), false
			f.readLocked(func() {
				assert.Check(f.t, len(f.clustersWithDrillFault()) == 0 && !f.allUpSince.IsZero() && created <= 2*3, f.logTail())
				for _, c := range f.clusters {
					pending = pending || c.stateConfigMap.Database.Unverified != ""
				}
			})
			if pending {
				f.assertRefused(f.prepareFullRestart(w, "too-early"), "health-check-pending")
			}
			f.applyAndAssertHealthChecked(w)
			assert.Check(f.t, f.countCreatedPods() == created)
			return f.prepareFullRestart(w, id)
		},
	}
}
