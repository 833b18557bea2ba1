package view

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/cmd/internal/diskusage"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/diagnosis"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// statusFixture is the observed state of nine replicas in three regions.
type statusFixture struct {
	t                 *testing.T
	now               time.Time
	topology          *regions.Topology
	observed          []planner.Observation
	rollback          *regions.RollbackSuggestion
	wrongClusterError string
	skipDNSCheck      bool
	healthProblems    []string
	desiredDigest     string
	desired           map[string][]map[string]any
	diskUsage         *diskusage.Report
	corrupt           *planner.Corruption
	reports           []regions.ReplicaReport
	diagnosis         diagnosis.Reports
	omitsTombstoned   bool // the topology file does not list the tombstoned clusters
}

func newStatusFixture(t *testing.T) *statusFixture {
	t.Helper()
	topology, problems := load.Parse([]byte(`apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:v25.4.1
  storage: {size: 1Gi, className: standard}
  tls: {mode: disabled}
  dns: {zone: bank.example.com, authorities: ["127.0.0.1:53"]}
  regions:
    - {name: us-east1, clusters: [{name: use1, replicas: 3, zones: [a, b, c]}]}
    - {name: us-west1, clusters: [{name: usw1, replicas: 3, zones: [a, b, c]}]}
    - {name: europe-west1, clusters: [{name: euw1, replicas: 3, zones: [a, b, c]}]}
`), "topology.yaml")
	assert.Equal(t, len(problems.Errors()), 0, "%v", problems)
	s := &statusFixture{t: t, topology: topology, now: time.Date(2026, 3, 2, 14, 30, 0, 0, time.UTC)}
	for _, c := range topology.OrderedClusters() {
		state := regions.ClusterState{
			Cluster: c.Name, Region: topology.RegionOf(c.Name), ServerVersion: "v1.37.2", NamespaceExists: true,
			Stored: regions.StateConfigMap{Exists: true, Database: regions.DatabaseRecord{ClusterID: "1d5d25b8", Installed: "run"}},
			StatefulSets: []regions.StatefulSetState{{
				Name: "bank", Replicas: 3, Partition: 3, Generation: 1, ObservedGeneration: 1, CurrentRevision: "r1", UpdateRevision: "r1",
			}},
		}
		for n := range 3 {
			state.Pods = append(state.Pods, regions.PodState{
				ID: regions.ReplicaID{Cluster: c.Name, Pool: "bank", Ordinal: n}, Revision: "r1", Phase: "Running", Ready: true,
				Zone: c.Zones[n],
				Node: fmt.Sprint("n", n), IPs: []string{"10.0.0.1"}, Image: "cockroachdb/cockroach:v25.4.0", UID: fmt.Sprint(c.Name, n),
				ReadySince: s.now.AddDate(0, 0, -9),
			})
		}
		s.observed = append(s.observed, planner.Observation{Cluster: c.Name, State: state})
	}
	return s
}

func (s *statusFixture) observationOf(cluster string) *planner.Observation {
	return &s.observed[slices.IndexFunc(s.observed, func(o planner.Observation) bool { return o.Cluster == cluster })]
}

func (s *statusFixture) minutesAgo(minutes int) time.Time {
	return s.now.Add(-time.Duration(minutes) * time.Minute)
}

// markNotReady makes replicas not ready since 28 minutes ago.
func (s *statusFixture) markNotReady(cluster string, ordinals ...int) {
	for _, n := range ordinals {
		pod := &s.observationOf(cluster).State.Pods[n]
		pod.Ready, pod.DownSince = false, s.minutesAgo(28)
	}
}

func (s *statusFixture) markUnreachable(clusters ...string) {
	for _, c := range clusters {
		*s.observationOf(c) = planner.Observation{Cluster: c, Unreachable: "connection refused"}
	}
}

func (s *statusFixture) editStateConfigMaps(change func(*regions.StateConfigMap)) {
	for i := range s.observed {
		change(&s.observed[i].State.Stored)
	}
}

// recordRun records a run that started 20 minutes ago. Without an outcome, it is active and holds the lock.
func (s *statusFixture) recordRun(command string, outcome regions.Outcome, changes ...regions.Change) {
	run := regions.RunRecord{
		ID: "20260302T141000Z-0a1b2c", User: "ana@laptop", Command: command, Started: s.minutesAgo(20), Updated: s.minutesAgo(2), Steps: 34,
		Done:    12,
		Outcome: outcome, StatefulSetsDigest: "sets",
	}
	if outcome != "" {
		run.Ended = s.minutesAgo(2)
	}
	s.editStateConfigMaps(func(r *regions.StateConfigMap) {
		var err error
		r.Runs, err = r.Runs.WithRun(run)
		assert.NilError(s.t, err)
		r.Changes = regions.PrependRunChanges(r.Changes, run.ID, changes)
	})
	if outcome == "" {
		for i := range s.observed {
			s.observed[i].State.Lease = &regions.LeaseState{
				Holder: run.ID, HolderInfo: command + " on laptop", RenewTime: s.now.Add(-5 * time.Second), DurationSeconds: 30,
			}
		}
	}
}

// setUpdateProgress sets a new template everywhere and updates the given replicas, 3 minutes apart, the last one 2 minutes ago.
func (s *statusFixture) setUpdateProgress(replicas ...string) {
	for i := range s.observed {
		sts := &s.observed[i].State.StatefulSets[0]
		sts.UpdateRevision = "r2"
		for j := range s.observed[i].State.Pods {
			pod := &s.observed[i].State.Pods[j]
			if at := slices.Index(replicas, pod.ID.String()); at >= 0 {
				pod.Revision, pod.Image, pod.ReadySince = "r2", "cockroachdb/cockroach:v25.4.1", s.minutesAgo(2+3*(len(replicas)-1-at))
				sts.Partition = min(sts.Partition, pod.ID.Ordinal)
			}
		}
	}
}

func (s *statusFixture) evacuateFirstRegion(remainingPods int) {
	e := regions.Evacuation{On: true, By: "20260301T100000Z-0a1b2c", At: s.minutesAgo(60 * 20)}
	s.editStateConfigMaps(func(r *regions.StateConfigMap) { r.Evacuations = map[string]regions.Evacuation{"use1": e} })
	state := &s.observationOf("use1").State
	state.StatefulSets[0].Replicas, state.StatefulSets[0].Partition, state.Pods = 0, 0, state.Pods[:remainingPods]
}

func (s *statusFixture) buildStatus() *Status {
	in := s.separateTombstones()
	out := NewStatus(in.Topology, in.Observed, s.now)
	out.Rollback, out.WrongClusterError, out.DNSCheckNote = s.rollback, s.wrongClusterError, "DNS records are checked against 127.0.0.1:53"
	out.HealthProblems, out.DesiredDigest, out.CanRemoveMembers = s.healthProblems, s.desiredDigest, true
	out.DiskUsage, out.Corruption = s.diskUsage, s.corrupt
	out.CanRebuild = s.topology.UsesMemberList()
	out.AddEvidence(in.Reports, nil)
	out.AddTombstones(in)
	out.AddDiagnosis(s.diagnosis)
	out.CompareVolumes(s.desired)
	if !s.skipDNSCheck {
		out.CheckDNSRecords(func(string) ([]string, error) { return []string{"10.0.0.1"}, nil })
	} else {
		out.DNSCheckNote = "DNS records were not checked: no DNS server is configured"
	}
	return out
}

func sampleVersionChange() regions.Change {
	return regions.Change{Kind: regions.ChangeVersion, From: "v25.4.0", To: "v25.4.1"}
}

func TestStatusOutputForEveryState(t *testing.T) {
	t.Parallel()
	codes := map[condition.Code]bool{}
	for name, test := range allStatusCases() {
		s := newStatusFixture(t)
		test.edit(s)
		var out bytes.Buffer
		for _, width := range testTerminalWidths() {
			status := s.buildStatus()
			status.WriteText(&out, Style{Width: width})
			fmt.Fprintln(&out)
			if status.State != test.code {
				t.Errorf("%s is %s, want %s: %s", name, status.State, test.code, status.Sentence)
			}
		}
		codes[test.code] = true
		golden.Assert(t, out.String(), "status-"+name+".golden")
	}
	for _, code := range condition.CodesByPriority() {
		assert.Assert(t, codes[code], "no scenario covers the state %s", code)
	}
}

// A page with red or yellow text never has a healthy summary.
func TestStatusWithWarningsIsNeverHealthy(t *testing.T) {
	t.Parallel()
	for name, test := range allStatusCases() {
		s := newStatusFixture(t)
		test.edit(s)
		var out bytes.Buffer
		status := s.buildStatus()
		status.WriteText(&out, Style{Colour: true})
		_, page, _ := strings.Cut(out.String(), "\n")
		if hasWarnings := strings.Contains(page, colourSequence(ansiRed)) || strings.Contains(page,
			colourSequence(ansiYellow)); hasWarnings {
			assert.Assert(t, status.State != condition.Healthy, "%s:\n%s", name, &out)
		}
	}
}

// A run that crashes after its last change leaves its lock behind, and re-running it would do nothing.
func TestStatusSuggestsUnlockAfterCrash(t *testing.T) {
	t.Parallel()
	const run = "20260302T141000Z-0a1b2c"
	for outcome, code := range map[regions.Outcome]condition.Code{
		regions.OutcomeDone: condition.NeedsAttention,
		"":                  condition.RunIncomplete,
	} {
		s := newStatusFixture(t)
		s.recordRun("quorate apply", outcome)
		for i := range s.observed {
			s.observed[i].State.Lease = &regions.LeaseState{
				Holder: run, HolderInfo: "on laptop", RenewTime: s.minutesAgo(2),
				DurationSeconds: 30,
			}
		}
		status := s.buildStatus()
		status.evaluateCondition()
		assert.Equal(t, status.State, code)
		assert.Check(t, strings.Contains(status.Sentence, "`quorate unlock "+run+"`"), status.Sentence)
	}
}
