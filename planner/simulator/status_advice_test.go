package simulator

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/collector"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// StatusReader returns the code and the summary of `quorate status`.
type StatusReader func(context.Context, collector.Collector, collector.Status, *regions.RollbackSuggestion) (
	state, sentence string, err error)

// statusTrial is a state for which `quorate status` has a next step. The first status has that state, and names first.
type statusTrial struct {
	obstacle
	file         testTopology
	state, first string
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
		obstacle{"lost node with a movable volume of unknown mobility", func(f *testSimulator, _ testTopology) {
			f.mutateLocked(func() { f.dataVolumeOf(id).isMobilityUnknown = true })
			f.loseNode(id, false)
		}},
		obstacle{"lost node with a local volume of unknown mobility", func(f *testSimulator, _ testTopology) {
			f.mutateLocked(func() { f.dataVolumeOf(id).isMobilityUnknown = true })
			f.loseNode(id, true)
		}},
		obstacle{"small volume", func(*testSimulator, testTopology) {}}, // see editedFile
		obstacle{"wrong StorageClass", func(*testSimulator, testTopology) {}},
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

// editedFile returns the topology file with which the operator runs `quorate status`.
func (k statusTrial) editedFile() testTopology {
	switch k.name {
	case "failed update":
		return withBrokenImage(k.file)
	case "killed update":
		return withCure(k.file)
	case "small volume":
		return k.file.withVolumeSize("500Gi")
	case "wrong StorageClass":
		return k.file.withStorageClass("slow")
	case "missing read replica":
		return k.file.withReaders(2, 0)
	}
	return k.file
}

func statusTrials() (trials []statusTrial) {
	problems, id, reader := replicaProblems(), replicaIn("north", 0), readerIn("west", 0)
	etcd, withReader := withoutUpdateSurvivalGoal(fiveMemberEtcd()), postgresTopology().withReaders(1, 0)
	for _, file := range []testTopology{etcd, fiveNodeCockroach(), postgresTopology()} {
		for _, k := range [][3]string{
			{"evacuation", "evacuated", "quorate region restore"},
			{"pause", "paused", "quorate resume"},
			{"scaled to zero", "exposed", "quorate plan"},
			{"deleted StatefulSet", "exposed", "quorate plan"},
			{"lost volume", "exposed", "quorate replace"},
			{"terminating PVC", "data-goes", "quorate plan"},
			{"unfinished replacement", "unfinished", "quorate replace"},
			{"hung", "exposed", "quorate restart"},
			{"damaged volume", "exposed", "kubectl"},
			{"deleted node", "exposed", "quorate replace"},
			{"unschedulable", "exposed", "describe pod"},
			{"failed update", "exposed", "quorate rollback"},
			{"killed update", "unfinished", "quorate apply"},
			{"lost node", "exposed", "taint node"},
			{"lost node with a local volume", "exposed", "taint node"},
			{"lost node with a movable volume of unknown mobility", "exposed", "taint node"},
			{"lost node with a local volume of unknown mobility", "exposed", "taint node"},
			{"small volume", "volumes", "quorate apply"},
			{"wrong StorageClass", "volumes", "quorate apply --new-volumes-only"},
		} {
			trials = append(trials, statusTrial{problems[k[0]], file, k[1], k[2]})
		}
	}
	add := func(name string, file testTopology, state, first string, create func(*testSimulator)) {
		trials = append(trials, statusTrial{obstacle{name, func(f *testSimulator, _ testTopology) { create(f) }}, file, state, first})
	}
	add("static", etcdTopology(etcdImageV1), "exposed", "membership: dynamic", func(f *testSimulator) { f.wipeVolumes(id) })
	add("stopped majority", threeMemberEtcd(), "no-quorum", "quorate", func(f *testSimulator) {
		f.scaleByHand("east", 0)
		f.scaleByHand("north", 0)
	})
	add("corrupt", etcd, "corrupt", "quorate replace", func(f *testSimulator) { f.markCorrupt(id) })
	add("missing member list", etcd, "member-list", "quorate apply", func(f *testSimulator) {
		f.mutateLocked(func() { f.clusters["north"].memberList = regions.MemberList{} })
	})
	add("no space", etcdWithDataQuota("64Mi"), "no-space", "dataQuota", func(f *testSimulator) { f.setDataSizeAndTryWrite("64Mi") })
	add("little space", etcdWithDataQuota("64Mi"), "filling", "dataQuota", func(f *testSimulator) { f.setDataSizeAndTryWrite("60Mi") })
	add("missing read replica", withReader, "outdated", "quorate apply", func(*testSimulator) {})
	add("hung read replica", withReader, "replicas-down", "quorate restart", func(f *testSimulator) { f.hangReplicas(reader.String()) })
	add("read replica's lost volume", withReader, "to-replace", "quorate replace", func(f *testSimulator) { f.loseVolume(reader) })
	add("read replica's lost node", withReader, "replicas-down", "taint node", func(f *testSimulator) { f.loseNode(reader, false) })
	add("read replica's lost local node", withReader, "replicas-down", "taint node", func(f *testSimulator) { f.loseNode(reader, true) })
	return trials
}

// statesWithoutTrial lists, by reason, the states whose next step is not about a replica, or that the simulator cannot create.
func statesWithoutTrial() map[string][]string {
	return map[string][]string{
		"it has no next step": {"well", "unseen"},
		"a run is in progress, and needs no operator": {
			"installing", "updating", "adding-replicas", "removing-replicas", "replacing", "changing-volumes", "restarting",
			"renewing-certificates", "evacuating", "restoring", "restoring-data", "drilling", "removing", "changing",
		},
		"it is about a cluster": {"wrong-cluster", "unknown", "silent", "fenced", "tombstone-reachable", "tombstone-listed"},
		"it is about the whole database": {
			"not-installed", "restore-unfinished", "split-brain", "quorum-unknown", "quorum-repaired", "database-id-changed",
			"certificates", "upgrade-open",
		},
		"the next step is the text of the profile's diagnosis script, which the simulator does not run": {"not-writable"},
		"it has no Next: of its own, only the text of another check":                                    {"attention"},
	}
}

// CheckStatusTrialsCover fails unless each state has either a trial or a reason.
func CheckStatusTrialsCover(t *testing.T, states []string) {
	covered := lists.SortedUnique(lists.Map(statusTrials(), func(k statusTrial) string { return k.state }))
	for _, excused := range statesWithoutTrial() {
		covered = append(covered, excused...)
	}
	assert.DeepEqual(t, slices.Sorted(slices.Values(covered)), lists.SortedUnique(states))
}

// FollowStatusAdvice creates each state, and does only what the status says, until the database is healthy.
func FollowStatusAdvice(t *testing.T, read StatusReader) {
	for _, k := range sampling.Subset(t, 12, statusTrials()) {
		t.Run(cmp.Or(k.file.database, "cockroachdb")+" "+k.name, func(t *testing.T) {
			t.Parallel()
			opts := defaultOptions()
			if k.state == "volumes" {
				opts = optionsWithExpansionMode(expandOnline)
			}
			runSimulation(t, opts, func(f *testSimulator) {
				f.mustApply(k.file, "install")
				k.create(f, k.file)
				file, history := k.editedFile(), []string{}
				for range 6 {
					time.Sleep(5 * time.Minute)
					state, sentence := f.readStatus(file, read)
					assert.Check(t, len(history) > 0 || state == k.state && strings.Contains(sentence, k.first), "%s: %s", state, sentence)
					if history = append(history, sentence); state == "unseen" { // healthy, without a check of DNS
						f.assertQuorum(true)
						return
					}
					file = f.takeNextStep(k.file, file, sentence)
				}
				f.t.Fatalf("the advice leads nowhere:\n%s", strings.Join(history, "\n"))
			})
		})
	}
}

func (f *testSimulator) readStatus(w testTopology, read StatusReader) (state, sentence string) {
	in := f.observeInput(w, "status")
	rollback, _ := regions.NewStateQuorum(in.Topology, nil).SuggestRollback(planner.ReachableStates(in.Observed),
		planner.RollbackDigest(in.Topology, in.Desired), in.Now, load.ParseRecorded)
	var err error
	f.mutateLocked(func() {
		c := f.newCollector(in)
		limits := collector.StatusLimits{Reports: time.Minute, Placement: time.Minute, Patient: c.Database}
		state, sentence, err = read(f.t.Context(), c, c.ForStatus(f.t.Context(), in, limits), rollback)
	})
	assert.NilError(f.t, err)
	return state, sentence
}

// takeNextStep runs the first command of the status, and returns the topology file afterwards. kubectl shows the operator the cause.
func (f *testSimulator) takeNextStep(installed, file testTopology, sentence string) testTopology {
	f.t.Helper()
	_, next, _ := strings.Cut(sentence, "Next: ")
	next = strings.ReplaceAll(cmp.Or(next, sentence), "`quorate explain ", "`") // a runbook is not a step
	if strings.Contains(next, "set `membership: dynamic`") {
		file = withDynamicMembership(file)
	}
	if regexp.MustCompile(`increase \S*dataQuota`).MatchString(next) {
		file = withDataQuota(file, "128Mi")
	}
	command := regexp.MustCompile("`quorate ([^`]+)`").FindStringSubmatch(next)
	victim := replicaIn("north", 0)
	switch {
	case f.followLostNodeAdvice(next):
	case command == nil && strings.Contains(next, " describe pod "+victim.Pod()):
		if f.setZoneCordoned(victim, false); !f.dataVolumeOf(victim).isIntact() || f.dataVolumeOf(victim).onlyNode != "" {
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
