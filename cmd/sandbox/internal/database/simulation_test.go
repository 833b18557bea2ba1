package database

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"
)

var testStartTime = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func timeAtMillis(ms int) time.Time { return testStartTime.Add(time.Duration(ms) * time.Millisecond) }

func newTestSimulation() *Simulation {
	return &Simulation{Settings: Settings{UnderReplicatedFor: time.Second, DeadAfter: 5 * time.Minute}}
}

// newTestReplica returns pod n of a cluster, with the seeds of the database called name.
func newTestReplica(name, cluster string, n int, uid, disk string) Replica {
	return Replica{
		Cluster: cluster, Namespace: "bank", Pod: fmt.Sprintf("bank-%d", n), PodUID: uid, VolumeID: disk,
		Address: fmt.Sprintf("bank-%d.%s.%s:26257", n, cluster, name), IP: "10.64.0." + fmt.Sprint(n+1),
		Seeds: []string{"join-0." + name, "join-1." + name},
	}
}

func fixedClusterID() string { return "11111111-2222-3333-4444-555555555555" }

// startThreeNodes starts three replicas in two clusters. Their start delay ends at 200 ms.
func startThreeNodes(t *testing.T) *Simulation {
	t.Helper()
	w := newTestSimulation()
	for i, cluster := range []string{"use1", "use1", "euw1"} {
		uid := fmt.Sprintf("pod%d", i)
		if !w.StartNode(newTestReplica("db", cluster, i, uid, "disk"+fmt.Sprint(i)), timeAtMillis(200), testStartTime, fixedClusterID) {
			t.Fatal("a start changed nothing")
		}
	}
	if len(w.Databases) != 1 {
		t.Fatalf("replicas with common seeds made %d databases", len(w.Databases))
	}
	return w
}

// newInitialisedSimulation starts three nodes and initialises them through pod0 at 300 ms.
func newInitialisedSimulation(t *testing.T) *Simulation {
	t.Helper()
	w := startThreeNodes(t)
	if err := w.InitCluster("pod0", timeAtMillis(300), fixedClusterID); err != nil {
		t.Fatal(err)
	}
	return w
}

func TestNoNodeIsReadyBeforeInit(t *testing.T) {
	w := startThreeNodes(t)
	w.JoinPendingNodes(timeAtMillis(10_000))
	for _, uid := range []string{"pod0", "pod1", "pod2"} {
		if w.IsPodReady(uid, timeAtMillis(10_000)) {
			t.Errorf("%s is ready though the database was never initialised", uid)
		}
	}
}

func TestInitMakesEveryNodeReadyAndIsAcceptedOnce(t *testing.T) {
	w := newInitialisedSimulation(t)
	for _, uid := range []string{"pod0", "pod1", "pod2"} {
		if !w.IsPodReady(uid, timeAtMillis(300)) {
			t.Errorf("%s is not ready after init", uid)
		}
	}
	ids := map[string]int{}
	for _, node := range w.Databases[0].CurrentNodes() {
		ids[node.PodUID] = node.NodeID
	}
	if want := map[string]int{"pod0": 1, "pod2": 2, "pod1": 3}; !reflect.DeepEqual(ids, want) {
		t.Errorf("node ids are %v, want %v: the target first, then by cluster and pod", ids, want)
	}
	if err := w.InitCluster("pod1", timeAtMillis(400), fixedClusterID); !errors.Is(err, ErrAlreadyInitialised) {
		t.Errorf("a second init returned %v", err)
	}
	if inits := w.Databases[0].InitAttempts; len(inits) != 2 || !inits[0].Accepted || inits[1].Accepted ||
		inits[1].Target != "use1/bank/bank-1" {
		t.Errorf("inits recorded: %+v", inits)
	}
}

func TestRestartKeepsNodeIDAndCausesUnderReplication(t *testing.T) {
	w := newInitialisedSimulation(t)
	w.StopNode("pod1", timeAtMillis(1000))
	d := w.Databases[0]
	if w.IsPodReady("pod1", timeAtMillis(1000)) || !w.ViewFrom(d, nil, timeAtMillis(1000)).IsUnderReplicated() {
		t.Error("a stopped node is ready, or nothing is under-replicated")
	}
	w.StartNode(newTestReplica("db", "use1", 1, "pod1-again", "disk1"), timeAtMillis(1700), timeAtMillis(1500), fixedClusterID)
	w.JoinPendingNodes(timeAtMillis(1600))
	if w.IsPodReady("pod1-again", timeAtMillis(1600)) {
		t.Error("ready before its start-up delay was over")
	}
	if !w.IsPodReady("pod1-again", timeAtMillis(1700)) || len(d.CurrentNodes()) != 3 {
		t.Errorf("not ready after its delay, or it got another node: %d nodes", len(d.CurrentNodes()))
	}
	for ms, underReplicated := range map[int]bool{1700: true, 2699: true, 2700: false} {
		if w.ViewFrom(d, nil, timeAtMillis(ms)).IsUnderReplicated() != underReplicated {
			t.Errorf("under-replicated at %d ms: %t, want %t", ms, !underReplicated, underReplicated)
		}
	}
}

func TestEmptyVolumeJoinsAsNewNode(t *testing.T) {
	w := newInitialisedSimulation(t)
	w.StopNode("pod1", timeAtMillis(1000))
	w.PruneDeletedPodsAndVolumes("use1", map[string]bool{"pod0": true}, map[string]bool{"disk0": true}, timeAtMillis(1000))
	w.StartNode(newTestReplica("db", "use1", 1, "pod1-again", "disk1-new"), timeAtMillis(1500), timeAtMillis(1500), fixedClusterID)
	w.JoinPendingNodes(timeAtMillis(1500))
	_, member := w.findMemberByPodUID("pod1-again")
	if member.NodeID != 4 || member.Rejoined {
		t.Errorf("the new disk got node %d (rejoined %t), want a new node 4", member.NodeID, member.Rejoined)
	}
	if nodes := w.Databases[0].CurrentNodes(); len(nodes) != 4 || nodes[2].VolumeID != "" {
		t.Errorf("the lost node is not listed as such: %+v", nodes)
	}
	if !w.ViewFrom(w.Databases[0], nil, timeAtMillis(5000)).IsUnderReplicated() {
		t.Error("a lost node leaves nothing under-replicated")
	}
	if w.ViewFrom(w.Databases[0], nil, timeAtMillis(1000).Add(5*time.Minute)).IsUnderReplicated() {
		t.Error("a node that is dead for five minutes still leaves ranges under-replicated")
	}
}

func TestNoNodeIsReadyOrJoinsWithoutQuorum(t *testing.T) {
	w := newInitialisedSimulation(t)
	w.StopNode("pod0", timeAtMillis(1000))
	w.StopNode("pod2", timeAtMillis(1000))
	if w.IsPodReady("pod1", timeAtMillis(1000)) {
		t.Error("one of three nodes is ready alone")
	}
	w.StartNode(newTestReplica("db", "asia1", 0, "pod3", "disk3"), timeAtMillis(1100), timeAtMillis(1100), fixedClusterID)
	w.JoinPendingNodes(timeAtMillis(1100))
	if _, m := w.findMemberByPodUID("pod3"); m.NodeID != 0 {
		t.Error("a node joined a database without a quorum")
	}
	w.StartNode(newTestReplica("db", "use1", 0, "pod0-again", "disk0"), timeAtMillis(1200), timeAtMillis(1200), fixedClusterID)
	w.JoinPendingNodes(timeAtMillis(1200))
	if !w.IsPodReady("pod1", timeAtMillis(1200)) || !w.IsPodReady("pod3", timeAtMillis(1200)) {
		t.Error("nodes are not live with two of three running")
	}
}

func TestDeletingAllVolumesDeletesDatabase(t *testing.T) {
	w := newInitialisedSimulation(t)
	w.PruneDeletedPodsAndVolumes("use1", nil, nil, timeAtMillis(1000))
	w.PruneDeletedPodsAndVolumes("euw1", nil, nil, timeAtMillis(1000))
	if !w.Databases[0].Deleted {
		t.Fatal("every disk is gone, but the database is not forgotten")
	}
	w.StartNode(newTestReplica("db", "use1", 0, "new", "new-disk"), timeAtMillis(2000), timeAtMillis(2000), fixedClusterID)
	w.JoinPendingNodes(timeAtMillis(2000))
	if len(w.Databases) != 2 || w.IsPodReady("new", timeAtMillis(2000)) {
		t.Errorf("a new installation with the same names joined the old database: %d databases", len(w.Databases))
	}
	if err := w.InitCluster("new", timeAtMillis(2100), fixedClusterID); err != nil {
		t.Errorf("the new database cannot be initialised: %v", err)
	}
}

func TestOverlappingSeedsMergeUninitialisedDatabases(t *testing.T) {
	w := newTestSimulation()
	w.StartNode(newTestReplica("a", "use1", 0, "a0", "a-disk"), testStartTime, testStartTime, fixedClusterID)
	w.StartNode(newTestReplica("b", "use1", 0, "b0", "b-disk"), testStartTime, testStartTime, fixedClusterID)
	if len(w.Databases) != 2 {
		t.Fatalf("different seeds made %d databases", len(w.Databases))
	}
	both := newTestReplica("c", "use1", 1, "c0", "c-disk")
	both.Seeds = []string{"join-0.a", "join-0.b"}
	w.StartNode(both, testStartTime, testStartTime, fixedClusterID)
	if len(w.Databases) != 1 || len(w.Databases[0].Members) != 3 {
		t.Errorf("a replica with both seeds did not connect them: %d databases", len(w.Databases))
	}
}

func TestInitialisedDatabasesAreNeverMerged(t *testing.T) {
	w := newTestSimulation()
	w.StartNode(newTestReplica("a", "use1", 0, "a0", "a-disk"), testStartTime, testStartTime, fixedClusterID)
	w.StartNode(newTestReplica("b", "use1", 0, "b0", "b-disk"), testStartTime, testStartTime, fixedClusterID)
	if err := errors.Join(w.InitCluster("a0", testStartTime, fixedClusterID), w.InitCluster("b0", testStartTime,
		fixedClusterID)); err != nil {
		t.Fatal(err)
	}
	both := newTestReplica("c", "use1", 1, "c0", "c-disk")
	both.Seeds = []string{"join-0.a", "join-0.b"}
	w.StartNode(both, testStartTime, testStartTime, fixedClusterID)
	if len(w.Databases) != 2 || len(w.Databases[0].Members) != 2 {
		t.Errorf("two initialised databases became %d", len(w.Databases))
	}
}

func TestSingleNodeNeedsNoInit(t *testing.T) {
	w := newTestSimulation()
	r := newTestReplica("db", "use1", 0, "pod0", "disk0")
	r.SingleNode, r.Seeds = true, nil
	w.StartNode(r, testStartTime, testStartTime, fixedClusterID)
	if !w.IsPodReady("pod0", testStartTime) {
		t.Error("start-single-node is not ready")
	}
}

func TestNodeIDsFollowNumericOrdinalOrder(t *testing.T) {
	w := newTestSimulation()
	for _, n := range []int{10, 9, 0} {
		w.StartNode(newTestReplica("db", "use1", n, fmt.Sprint("pod", n), fmt.Sprint("disk", n)), testStartTime, testStartTime,
			fixedClusterID)
	}
	if err := w.InitCluster("pod0", testStartTime, fixedClusterID); err != nil {
		t.Fatal(err)
	}
	var order []string
	for _, node := range w.Databases[0].CurrentNodes() {
		order = append(order, node.Pod)
	}
	if want := []string{"bank-0", "bank-9", "bank-10"}; !reflect.DeepEqual(order, want) {
		t.Errorf("nodes in the order %v, want %v", order, want)
	}
}

func TestDialFindsRunningReplicasByNameAndAddress(t *testing.T) {
	w := newInitialisedSimulation(t)
	w.StopNode("pod2", timeAtMillis(1000))
	for host, want := range map[string]DialResult{
		"bank-0.use1.db": ServesSQL, "10.64.0.2": ServesSQL, "bank-2.euw1.db": ConnectionRefused, "nobody": NoSuchHost,
	} {
		if _, _, got := w.Dial(host, "pod0", timeAtMillis(1000)); got != want {
			t.Errorf("dial %s: %v, want %v", host, got, want)
		}
	}
	if _, m, result := w.DialPod("pod1", timeAtMillis(1000)); result != ServesSQL || m.PodUID != "pod1" {
		t.Errorf("localhost of pod1: %v", result)
	}
	if _, _, result := w.DialPod("pod2", timeAtMillis(1000)); result != ConnectionRefused {
		t.Errorf("localhost of a stopped pod: %v", result)
	}
	w.StopNode("pod1", timeAtMillis(1000))
	if _, _, result := w.Dial("bank-0.use1.db", "", timeAtMillis(1000)); result != NoQuorum {
		t.Errorf("dial without a quorum: %v", result)
	}
	fresh := startThreeNodes(t)
	if _, _, result := fresh.Dial("bank-0.use1.db", "", timeAtMillis(1000)); result != NotJoined || !result.IsConnected() {
		t.Errorf("dial before init: %v", result)
	}
}

func TestInvariantsHoldUnderRandomOperations(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newTestSimulation()
		accepted, uid := 0, 0
		running := map[string]int{} // pod UID → ordinal
		nodeIDByVolume := map[string]int{}
		for step := range rapid.IntRange(1, 60).Draw(t, "steps") {
			now := timeAtMillis(step * 100)
			ordinal := rapid.IntRange(0, 5).Draw(t, "slot")
			disk := fmt.Sprintf("disk%d", ordinal)
			current := ""
			for pod, s := range running {
				if s == ordinal {
					current = pod
				}
			}
			switch action := rapid.SampledFrom([]string{"start", "stop", "init", "settle"}).Draw(t, "action"); {
			case action == "start" && current == "":
				uid++
				pod := fmt.Sprintf("pod%d", uid)
				w.StartNode(newTestReplica("db", "use1", ordinal, pod, disk), now.Add(100*time.Millisecond), now, fixedClusterID)
				running[pod] = ordinal
			case action == "stop" && current != "":
				w.StopNode(current, now)
				delete(running, current)
			case action == "init" && current != "":
				if w.InitCluster(current, now, fixedClusterID) == nil {
					accepted++
				}
			default:
				w.JoinPendingNodes(now)
			}
			assertSimulationInvariants(t, w, running, nodeIDByVolume, accepted, now)
		}
		data, err := json.Marshal(w)
		if err != nil {
			t.Fatal(err)
		}
		var again Simulation
		if err := json.Unmarshal(data, &again); err != nil {
			t.Fatal(err)
		}
		for pod := range running {
			if w.IsPodReady(pod, timeAtMillis(9000)) != again.IsPodReady(pod, timeAtMillis(9000)) {
				t.Fatalf("%s is ready before a simulator restart but not after", pod)
			}
		}
	})
}

// assertSimulationInvariants checks that at most one init succeeds, node IDs are unique and stable, and no node is ready before init.
func assertSimulationInvariants(t *rapid.T, w *Simulation, running map[string]int, nodeIDByVolume map[string]int, accepted int,
	now time.Time,
) {
	if accepted > 1 {
		t.Fatalf("%d inits were accepted", accepted)
	}
	seen := map[int]bool{}
	for _, d := range w.Databases {
		for _, m := range d.CurrentNodes() {
			if seen[m.NodeID] {
				t.Fatalf("node id %d is used twice", m.NodeID)
			}
			seen[m.NodeID] = true
			if before, ok := nodeIDByVolume[m.VolumeID]; ok && before != m.NodeID {
				t.Fatalf("%s was node %d and is node %d", m.VolumeID, before, m.NodeID)
			}
			nodeIDByVolume[m.VolumeID] = m.NodeID
			if _, ok := running[m.PodUID]; m.PodUID != "" && !ok {
				t.Fatalf("node %d runs in %s, which is not running", m.NodeID, m.PodUID)
			}
		}
	}
	for pod := range running {
		if w.IsPodReady(pod, now) && accepted == 0 {
			t.Fatalf("%s is ready before init", pod)
		}
	}
}

// The two connected nodes keep quorum and see the partitioned node as down.
func TestPartitionedNodeLosesQuorum(t *testing.T) {
	w := newInitialisedSimulation(t)
	split := true
	w.IsPartitioned = func(a, b Replica) bool { return split && (a.PodUID == "pod1") != (b.PodUID == "pod1") }
	for pod, ready := range map[string]bool{"pod0": true, "pod1": false, "pod2": true} {
		database, member := w.findMemberByPodUID(pod)
		view := w.ViewFrom(database, member, timeAtMillis(1000))
		if w.IsPodReady(pod, timeAtMillis(1000)) != ready || view.HasQuorum() != ready || !view.IsUnderReplicated() {
			t.Errorf("%s: ready %t, quorate %t, under-replicated %t", pod, !ready, view.HasQuorum(), view.IsUnderReplicated())
		}
	}
	_, lost := w.findMemberByPodUID("pod1")
	if _, _, result := w.Dial(lost.IP, "pod0", timeAtMillis(1000)); result != Unreachable {
		t.Errorf("a node responds across the partition: %d", result)
	}
	split = false
	if !w.IsPodReady("pod1", timeAtMillis(1000)) {
		t.Error("the node is not ready after the partition")
	}
}
