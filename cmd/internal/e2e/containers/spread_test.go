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

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// The etcd from the manifests of etcd.io expands from one cluster to one member in each of three regions. The test stops a region and
// changes the clusters' DNS, so it does not run in parallel.
func TestSpread(t *testing.T) { spreads(t, "etcd", published, 1, 1, 1) }

// spreads installs, adopts and expands an etcd to the given replica count in each cluster.
func spreads(t *testing.T, namespace string, f form, replicas ...int) {
	t.Helper()
	s := install(t, namespace, f, replicas)
	id, members := s.identity("eu1")
	c := s.clientIn("eu1")
	c.begins("nothing happens")
	c.writes(100)
	recorded, before := podwatch.Record(t, s.fleet.clients, namespace), s.containers()

	c.begins("taken over")
	s.isAdopted()
	s.isRehearsed()
	s.stopsWithoutNames()
	assert.DeepEqual(t, s.containers(), before)
	_, unchanged := s.identity("eu1")
	assert.DeepEqual(t, unchanged, members)

	s.getsNames()
	c.begins("spread")
	s.isKilledBeforeARestart(members)
	s.goesOnElsewhere()
	c.writes(20)
	holds(t, s.dismiss(c), "taken over", "spread")
	recorded.Close()
	s.restartedOnce(recorded)
	s.isTheSame("eu1", id, members)
	s.expectEmpty()

	s.outlivesTheFirstRegion()
	s.isTheSame("us1", id, members)
}

// stopsWithoutNames applies while the DNS zone is served, but the clusters do not forward it yet.
func (s *spreading) stopsWithoutNames() {
	s.t.Helper()
	s.hurry(s.file(), "15s")
	r := s.quorate("apply", "--auto-approve", allowRemoval)
	entries := s.journals()
	last := ""
	for _, e := range entries {
		if e.Step != "" {
			last = e.Step
		}
	}
	if r.Code == 0 || last != "reach" {
		s.t.Fatalf("the run exited with %d at step %q, want a failure at step reach", r.Code, last)
	}
	s.hurry(s.file(), "5m")
	s.mayLoseARegion(false)
}

// isRehearsed checks that the rehearsal succeeds, and that the plan restarts each original member once.
func (s *spreading) isRehearsed() {
	s.t.Helper()
	s.narrated("rehearse", "--from", filepath.Join(s.dir, "topology.yaml"))
	var restarted []string
	plan, err := planner.Decode([]byte(s.expect(0, "plan", "--output", "json", allowRemoval).Stdout))
	assert.NilError(s.t, err)
	for _, step := range plan.Steps {
		for _, id := range step.Disrupts {
			restarted = append(restarted, id.String())
		}
	}
	slices.Sort(restarted)
	assert.DeepEqual(s.t, restarted, s.founders())
	s.mayLoseARegion(false)
}

// isKilledBeforeARestart leaves the worst intermediate state: one member runs with its new name, and a second has a new peer URL that it
// does not use yet.
func (s *spreading) isKilledBeforeARestart(former map[string]string) {
	s.t.Helper()
	before := s.containers()
	s.killedAfterUpdates(2)
	readdressed, restarted := 0, 0
	_, members := s.identity("eu1")
	for member, address := range members {
		if address != former[member] {
			readdressed++
		}
	}
	for replica, container := range s.containers() {
		if container != before[replica] {
			restarted++
		}
	}
	if readdressed != 2 || restarted != 1 {
		s.t.Fatalf("%d members have new addresses and %d were restarted, want 2 and 1: %v", readdressed, restarted, members)
	}
	s.mayLoseARegion(false)
}

// goesOnElsewhere finishes the expansion without the journal of the killed run.
func (s *spreading) goesOnElsewhere() {
	s.t.Helper()
	journals, err := filepath.Glob(filepath.Join(s.state, "quorate", s.settings.Name, "*.jsonl"))
	assert.NilError(s.t, err)
	s.state = s.t.TempDir()
	s.narrated("unlock", strings.TrimSuffix(filepath.Base(slices.Max(journals)), ".jsonl"))
	s.narrated("apply", "--auto-approve", allowRemoval)
	s.mayLoseARegion(true)
}

// mayLoseARegion checks the fault tolerance that `quorate status` reports.
func (s *spreading) mayLoseARegion(want bool) {
	s.t.Helper()
	var status struct {
		Sentence string
		Exposure regions.Exposure
	}
	assert.NilError(s.t, json.Unmarshal([]byte(s.expect(0, "status", "--output", "json").Stdout), &status))
	s.t.Log("status:", status.Sentence)
	if got := status.Exposure.Survives[regions.FailureRegion]; got != want {
		s.t.Errorf("status reports region fault tolerance: %t, want %t", got, want)
	}
}

// restartedOnce checks that each original member had two pods and each new member one, and that no current container has restarted.
func (s *spreading) restartedOnce(recorded *podwatch.Recorder) {
	s.t.Helper()
	want := map[string]int{"eu1/" + witnessPod: 1}
	for _, replica := range s.declared() {
		want[replica] = 1
	}
	for _, replica := range s.founders() {
		want[replica] = 2
	}
	born := recorded.Born()
	maps.DeleteFunc(born, func(pod string, _ int) bool { return strings.Contains(pod, "/quorate-") })
	assert.Check(s.t, maps.Equal(born, want), "pods of each replica: %v, want %v", born, want)
	for replica, container := range s.containers() {
		assert.Check(s.t, strings.HasSuffix(container, " 0"), "%s: container and restarts: %s", replica, container)
	}
}

// isTheSame checks that the cluster ID and the data are unchanged, that the members are the desired replicas with names in the DNS zone,
// and that the members in eu1 kept their IDs.
func (s *spreading) isTheSame(askedIn, id string, former map[string]string) {
	s.t.Helper()
	now, members := s.identity(askedIn)
	assert.Equal(s.t, now, id)
	var got []string
	for member, address := range members {
		pod, rest, _ := strings.Cut(strings.TrimPrefix(address, s.scheme()+"://"), ".")
		cluster, zone, _ := strings.Cut(rest, ".")
		got = append(got, cluster+"/"+pod)
		assert.Check(s.t, zone == s.zone()+":2380", "member %s is at %s", member, address)
		assert.Check(s.t, strings.Contains(former[member], "://"+pod+".") == (cluster == "eu1"), "%s was %q", address, former[member])
	}
	slices.Sort(got)
	assert.DeepEqual(s.t, got, s.declared())
	assert.Equal(s.t, s.ask(askedIn, "get", "before", "--print-value-only"), liveValue(0)+"\n")
}

// outlivesTheFirstRegion stops eu1 while a client in us1 writes.
func (s *spreading) outlivesTheFirstRegion() {
	s.t.Helper()
	s.ask("us1", "del", "--prefix", "/quorate/witness/") // the next client starts counting at 1 again
	c := s.clientIn("us1")
	c.begins("nothing happens")
	c.writes(50)
	c.begins("the first region is stopped")
	s.fleet.must(s.t, "stop", "eu1")
	s.t.Cleanup(func() { s.fleet.must(s.t, "start", "eu1") })
	stopped := time.Now()
	c.writes(100)
	s.t.Logf("100 more writes took %s", time.Since(stopped).Round(time.Second))
	holds(s.t, s.dismiss(c))
}

func (s *spreading) founders() []string {
	return []string{"eu1/" + s.set + "-0", "eu1/" + s.set + "-1", "eu1/" + s.set + "-2"}
}

// declared returns the replicas after the expansion, sorted.
func (s *spreading) declared() []string {
	var out []string
	for _, c := range s.settings.Clusters {
		for ordinal := range c.Replicas {
			out = append(out, fmt.Sprintf("%s/%s-%d", c.Name, s.set, ordinal))
		}
	}
	slices.Sort(out)
	return out
}
