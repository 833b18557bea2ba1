//go:build soak

package containers

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// The etcd from the manifests of etcd.io expands from one cluster to one member in each of three regions. The test stops a region and
// changes the clusters' DNS, so it does not run in parallel.
func TestRegionExpansion(t *testing.T) { runExpansionScenario(t, "etcd", upstreamEtcdVariant, 1, 1, 1) }

// runExpansionScenario installs, adopts and expands an etcd to the given replica count in each cluster.
func runExpansionScenario(t *testing.T, namespace string, f installVariant, replicas ...int) {
	t.Helper()
	s := installInOneCluster(t, namespace, f, replicas)
	id, members := s.clusterIDAndPeerURLs("eu1")
	c := s.startWorkloadPod("eu1")
	c.beginPhase("nothing happens")
	c.waitForWrites(100)
	podEvents, before := podaudit.StartRecording(t, s.sandbox.runningClients(), namespace), s.containerStates()

	c.beginPhase("taken over")
	s.adoptAndStartDNSServer()
	s.checkRehearsalAndPlan()
	s.checkApplyFailsWithoutStubDomains()
	assert.DeepEqual(t, s.containerStates(), before)
	_, unchanged := s.clusterIDAndPeerURLs("eu1")
	assert.DeepEqual(t, unchanged, members)

	s.addStubDomains()
	c.beginPhase("spread")
	s.killApplyBeforeSecondRestart(members)
	s.resumeOnAnotherMachine()
	c.waitForWrites(20)
	assertNoWriteLossOrStall(t, s.stopWorkloadPod(c), "taken over", "spread")
	podEvents.Close()
	s.expectOriginalMembersRestartedOnce(podEvents)
	s.expectSameDatabase("eu1", id, members)
	s.expectEmptyPlan()

	s.checkSurvivesLossOfFirstRegion()
	s.expectSameDatabase("us1", id, members)
}

// checkApplyFailsWithoutStubDomains applies while the DNS zone is served, but the clusters do not forward it yet.
func (s *expansionScenario) checkApplyFailsWithoutStubDomains() {
	s.t.Helper()
	s.setFastRollout(s.topologyPath(), "15s")
	r := s.runAndLog("apply", "--auto-approve", allowRemovalFlag)
	entries := s.journalEntries()
	last := ""
	for _, e := range entries {
		if e.Step != "" {
			last = e.Step
		}
	}
	if r.Code == 0 || last != "reach" {
		s.t.Fatalf("the run exited with %d at step %q, want a failure at step reach", r.Code, last)
	}
	s.setFastRollout(s.topologyPath(), "5m")
	s.expectToleratesRegionLoss(false)
}

// checkRehearsalAndPlan checks that the rehearsal succeeds, and that the plan restarts each original member once.
func (s *expansionScenario) checkRehearsalAndPlan() {
	s.t.Helper()
	s.mustRunAndLog("rehearse", "--from", filepath.Join(s.dir, "topology.yaml"), allowRemovalFlag)
	var restarted []string
	plan, err := planner.Decode([]byte(s.expectExit(0, "plan", "--output", "json", allowRemovalFlag).Stdout))
	assert.NilError(s.t, err)
	for _, step := range plan.Steps {
		for _, id := range step.Disrupts {
			restarted = append(restarted, id.String())
		}
	}
	slices.Sort(restarted)
	assert.DeepEqual(s.t, restarted, s.originalReplicas())
	s.expectToleratesRegionLoss(false)
}

// killApplyBeforeSecondRestart leaves the worst intermediate state: one member runs with its new name, and a second has a new peer URL
// that it does not use yet.
func (s *expansionScenario) killApplyBeforeSecondRestart(previous map[string]string) {
	s.t.Helper()
	before := s.containerStates()
	s.applyAndKillAfterPeerURLUpdates(2)
	readdressed, restarted := 0, 0
	_, members := s.clusterIDAndPeerURLs("eu1")
	for member, address := range members {
		if address != previous[member] {
			readdressed++
		}
	}
	for replica, container := range s.containerStates() {
		if container != before[replica] {
			restarted++
		}
	}
	if readdressed != 2 || restarted != 1 {
		s.t.Fatalf("%d members have new addresses and %d were restarted, want 2 and 1: %v", readdressed, restarted, members)
	}
	s.expectToleratesRegionLoss(false)
}

// resumeOnAnotherMachine finishes the expansion without the journal of the killed run.
func (s *expansionScenario) resumeOnAnotherMachine() {
	s.t.Helper()
	journals, err := filepath.Glob(filepath.Join(s.stateDir, "quorate", s.settings.Name, "*.jsonl"))
	assert.NilError(s.t, err)
	s.stateDir = s.t.TempDir()
	s.mustRunAndLog("unlock", strings.TrimSuffix(filepath.Base(slices.Max(journals)), ".jsonl"))
	s.mustRunAndLog("apply", "--auto-approve", allowRemovalFlag)
	s.expectToleratesRegionLoss(true)
}

// expectToleratesRegionLoss checks the fault tolerance that `quorate status` reports.
func (s *expansionScenario) expectToleratesRegionLoss(want bool) {
	s.t.Helper()
	var status struct {
		Sentence string
		Exposure regions.FaultTolerance
	}
	assert.NilError(s.t, json.Unmarshal([]byte(s.expectExit(0, "status", "--output", "json").Stdout), &status))
	s.t.Log("status:", status.Sentence)
	if got := status.Exposure.Survives[regions.FailureRegion]; got != want {
		s.t.Errorf("status reports region fault tolerance: %t, want %t", got, want)
	}
}

// expectOriginalMembersRestartedOnce checks that each original member had two pods and each new member one, and that no current container
// has restarted.
func (s *expansionScenario) expectOriginalMembersRestartedOnce(podEvents *podaudit.Recorder) {
	s.t.Helper()
	want := map[string]int{"eu1/" + workloadPodName: 1}
	for _, replica := range s.desiredReplicas() {
		want[replica] = 1
	}
	for _, replica := range s.originalReplicas() {
		want[replica] = 2
	}
	podCounts := podEvents.PodCountsByReplica()
	maps.DeleteFunc(podCounts, func(pod string, _ int) bool { return strings.Contains(pod, "/quorate-") })
	assert.Check(s.t, maps.Equal(podCounts, want), "pods of each replica: %v, want %v", podCounts, want)
	for replica, container := range s.containerStates() {
		assert.Check(s.t, strings.HasSuffix(container, " 0"), "%s: container and restarts: %s", replica, container)
	}
}

// expectSameDatabase checks that the cluster ID and the data are unchanged, that the members are the desired replicas with names in the
// DNS zone, and that the members in eu1 kept their IDs.
func (s *expansionScenario) expectSameDatabase(queryCluster, id string, previous map[string]string) {
	s.t.Helper()
	now, members := s.clusterIDAndPeerURLs(queryCluster)
	assert.Equal(s.t, now, id)
	var got []string
	for member, address := range members {
		pod, rest, _ := strings.Cut(strings.TrimPrefix(address, s.urlScheme()+"://"), ".")
		cluster, zone, _ := strings.Cut(rest, ".")
		got = append(got, cluster+"/"+pod)
		assert.Check(s.t, zone == s.dnsZone()+":2380", "member %s is at %s", member, address)
		assert.Check(s.t, strings.Contains(previous[member], "://"+pod+".") == (cluster == "eu1"), "%s was %q", address, previous[member])
	}
	slices.Sort(got)
	assert.DeepEqual(s.t, got, s.desiredReplicas())
	assert.Equal(s.t, s.mustRunEtcdctl(queryCluster, "get", "before", "--print-value-only"), fillerValue(0)+"\n")
}

// checkSurvivesLossOfFirstRegion stops eu1 while a client in us1 writes.
func (s *expansionScenario) checkSurvivesLossOfFirstRegion() {
	s.t.Helper()
	s.mustRunEtcdctl("us1", "del", "--prefix", "/quorate/witness/") // the next client starts counting at 1 again
	c := s.startWorkloadPod("us1")
	c.beginPhase("nothing happens")
	c.waitForWrites(50)
	c.beginPhase("the first region is stopped")
	s.sandbox.mustRunSandboxCLI(s.t, "stop", "eu1")
	s.t.Cleanup(func() { s.sandbox.mustRunSandboxCLI(s.t, "start", "eu1") })
	stopped := time.Now()
	c.waitForWrites(100)
	s.t.Logf("100 more writes took %s", time.Since(stopped).Round(time.Second))
	assertNoWriteLossOrStall(s.t, s.stopWorkloadPod(c))
}

func (s *expansionScenario) originalReplicas() []string {
	return []string{"eu1/" + s.statefulSet + "-0", "eu1/" + s.statefulSet + "-1", "eu1/" + s.statefulSet + "-2"}
}

// desiredReplicas returns the replicas after the expansion, sorted.
func (s *expansionScenario) desiredReplicas() []string {
	var out []string
	for _, c := range s.settings.Clusters {
		for ordinal := range c.Replicas {
			out = append(out, fmt.Sprintf("%s/%s-%d", c.Name, s.statefulSet, ordinal))
		}
	}
	slices.Sort(out)
	return out
}
