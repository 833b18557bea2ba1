package simulator

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/collector"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// StatusReader returns the code and the summary of `quorate status`.
type StatusReader func(collector.Status, *regions.RollbackSuggestion) (state, sentence string, err error)

// statusTrial is a state for which `quorate status` has a next step. first is a command that its first advice must name.
type statusTrial struct {
	obstacle
	file  testTopology
	first string
}

// replicaProblems adds to the obstacles the states that stop no command. Their victim is north/bank-0.
func replicaProblems() map[string]obstacle {
	id, all := replicaIn("north", 0), map[string]obstacle{}
	for _, o := range append(obstacles(),
		obstacle{"hung", func(f *testSimulator, _ testTopology) { f.hangReplicas(id.String()) }},
		obstacle{"damaged volume", func(f *testSimulator, _ testTopology) { f.damageVolume(id, func(v *fakePV) { v.damaged = true }) }},
		obstacle{"deleted node", func(f *testSimulator, _ testTopology) { f.damageVolume(id, func(v *fakePV) { v.lostNode = "gone" }) }},
		obstacle{"unschedulable", func(f *testSimulator, _ testTopology) {
			f.setZoneCordoned(id, true)
			f.mutateLocked(func() { f.deletePodManually(id.Cluster, id.Ordinal) })
		}},
		obstacle{"failed update", func(f *testSimulator, w testTopology) {
			assert.Assert(f.t, f.runApply(withBrokenImage(w), "failed") != nil)
		}},
		obstacle{"killed update", func(f *testSimulator, w testTopology) {
			f.crashBeforeStep(f.prepareApply(withCure(w), "killed"), "north/partition/bank-0")
		}},
	) {
		all[o.name] = o
	}
	return all
}

func withBrokenImage(w testTopology) testTopology {
	return w.withEdit(func(t *regions.Topology) { t.Spec.Image = "db:broken" })
}

func statusTrials() (trials []statusTrial) {
	problems, id := replicaProblems(), replicaIn("north", 0)
	etcd := withoutUpdateSurvivalGoal(fiveMemberEtcd())
	for _, file := range []testTopology{etcd, fiveNodeCockroach(), postgresTopology()} {
		for _, k := range [][2]string{
			{"evacuation", "quorate region restore"},
			{"pause", "quorate resume"},
			{"scaled to zero", "quorate plan"},
			{"deleted StatefulSet", "quorate plan"},
			{"lost volume", "quorate replace"},
			{"terminating PVC", "quorate plan"},
			{"unfinished replacement", "quorate replace"},
			{"hung", "quorate restart"},
			{"damaged volume", "kubectl"},
			{"deleted node", "quorate replace"},
			{"unschedulable", "describe pod"},
			{"failed update", "quorate rollback"},
			{"killed update", "quorate apply"},
			{"lost node", "taint node"},
			{"lost node with a local volume", "taint node"},
		} {
			trials = append(trials, statusTrial{problems[k[0]], file, k[1]})
		}
	}
	return append(trials,
		statusTrial{
			obstacle{"static", func(f *testSimulator, _ testTopology) { f.wipeVolumes(id) }},
			etcdTopology(etcdImageV1), "membership: dynamic",
		},
		statusTrial{obstacle{"corrupt", func(f *testSimulator, _ testTopology) { f.markCorrupt(id) }}, etcd, "quorate replace"},
		statusTrial{obstacle{"missing member list", func(f *testSimulator, _ testTopology) {
			f.mutateLocked(func() { f.clusters["north"].memberList = regions.MemberList{} })
		}}, etcd, "quorate apply"},
	)
}

// FollowStatusAdvice creates each state, and does only what the status says, until the database is healthy.
func FollowStatusAdvice(t *testing.T, read StatusReader) {
	for _, k := range sampling.Subset(t, 12, statusTrials()) {
		t.Run(cmp.Or(k.file.database, "cockroachdb")+" "+k.name, func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				f.mustApply(k.file, "install")
				k.create(f, k.file)
				file, history := k.file, []string{}
				switch k.name {
				case "failed update":
					file = withBrokenImage(file)
				case "killed update":
					file = withCure(file)
				}
				for range 6 {
					time.Sleep(5 * time.Minute)
					state, sentence := f.readStatus(file, read)
					assert.Assert(t, len(history) > 0 || strings.Contains(sentence, k.first), sentence)
					if history = append(history, sentence); state == "unseen" { // healthy, without a check of DNS
						f.assertQuorum(true)
						return
					}
					file = f.takeNextStep(k.file, file, sentence)
				}
				t.Fatalf("the advice leads nowhere:\n%s", strings.Join(history, "\n"))
			})
		})
	}
}

func (f *testSimulator) readStatus(w testTopology, read StatusReader) (state, sentence string) {
	in := f.observeInput(w, "status")
	var collected collector.Status
	f.mutateLocked(func() {
		c := f.newCollector(in)
		limits := collector.StatusLimits{Reports: time.Minute, Placement: time.Minute, Patient: c.Database}
		collected = c.ForStatus(f.t.Context(), in, limits)
	})
	rollback, _ := regions.NewStateQuorum(in.Topology, nil).SuggestRollback(planner.ReachableStates(in.Observed),
		planner.RollbackDigest(in.Topology, in.Desired), in.Now, load.ParseRecorded)
	state, sentence, err := read(collected, rollback)
	assert.NilError(f.t, err)
	return state, sentence
}

// takeNextStep runs the first command of the status, and returns the topology file afterwards. kubectl shows the operator the cause.
func (f *testSimulator) takeNextStep(installed, file testTopology, sentence string) testTopology {
	f.t.Helper()
	_, next, _ := strings.Cut(sentence, "Next: ")
	next = cmp.Or(next, sentence)
	if strings.Contains(next, "set `membership: dynamic`") {
		file = withDynamicMembership(file)
	}
	command := regexp.MustCompile("`quorate ([^`]+)`").FindStringSubmatch(next)
	victim := replicaIn("north", 0)
	switch {
	case f.followLostNodeAdvice(next):
	case command == nil && strings.Contains(next, " describe pod "+victim.Pod()):
		if f.setZoneCordoned(victim, false); !f.dataVolumeOf(victim).isIntact() {
			f.runAdvisedCommand(file, "replace "+victim.String(), 0)
		}
	case command == nil:
		f.t.Fatalf("no command in %q", sentence)
	case command[1] == "rollback":
		f.mustRun(f.prepareRollback(file, "", "rollback"))
		return installed
	case command[1] == "plan":
		f.runAdvisedCommand(file, "apply", 0)
	default:
		f.runAdvisedCommand(file, command[1], 0)
	}
	return file
}

// followLostNodeAdvice reports whether the advice was to taint a node, which it does only after the words that make that safe.
func (f *testSimulator) followLostNodeAdvice(advice string) bool {
	found := regexp.MustCompile(`power the node off, and confirm that at the provider.* taint node (\w+)-node-(\d+) \S+out-of-service=`).
		FindStringSubmatch(advice)
	if found != nil {
		var node int
		_, _ = fmt.Sscan(found[2], &node) // the pattern guarantees digits
		f.taintOutOfService(found[1], node)
	}
	return found != nil
}
