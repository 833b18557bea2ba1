package monitor

import (
	"crypto/rand"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/cmd/internal/diskusage"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/database/diagnosis"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/planner/database/leadership"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
	"quorate.dev/quorate/regions/load"
)

func sampleTime() time.Time { return time.Unix(1_800_000_000, 0).UTC() }

// newSampleState returns a cluster with one ready replica, in which everything is recorded that the metrics report.
func newSampleState(t *testing.T, name string, others []string) regions.ClusterState {
	t.Helper()
	now := sampleTime()
	ca, err := certificates.NewCA("db", now, rand.Reader)
	assert.NilError(t, err)
	pair, err := ca.Issue(certificates.Requirement{File: "peer", User: "peer"}, now, rand.Reader)
	assert.NilError(t, err)
	runs, err := regions.RunHistory("").WithRun(regions.RunRecord{
		ID: "run", Command: "quorate apply", Started: now.Add(-time.Hour), Updated: now.Add(-time.Minute),
	})
	assert.NilError(t, err)
	return regions.ClusterState{
		Cluster: name, NamespaceExists: true,
		StatefulSets: []regions.StatefulSetState{{Name: "db", Replicas: 1, Partition: 1, Generation: 1, ObservedGeneration: 1}},
		Pods: []regions.PodState{{
			ID: regions.ReplicaID{Cluster: name, Pool: "db"}, Phase: "Running", Ready: true, IPs: []string{"10.0.0.1"},
		}},
		Webhook: &regions.EvictionWebhookState{
			Server: regions.DNSServerState{Exists: true, Desired: 2, Ready: 2}, Report: regions.EvictionWebhookReport{
				Probed: now, Reached: true, CertificateExpires: now.AddDate(1, 0, 0),
				Waiting: []regions.WaitingEviction{
					{Pod: "db-0", Since: now.Add(-time.Minute), Requested: now}, {Pod: "forged", Requested: now},
				},
				Unadmitted: []regions.EvictionRecord{{Cluster: name, Pod: "db-0", Time: now.Add(-2 * time.Hour)}},
			},
		},
		Lease:        &regions.LeaseState{Holder: "run", RenewTime: now, DurationSeconds: 30},
		Certificates: &regions.CertificatesState{Chains: map[string]string{"peer": string(pair.Certificate)}},
		DNSServer: &regions.DNSServerState{Credentials: lists.Map(append(others, "not-in-the-topology"), func(c string) regions.Credential {
			return regions.Credential{Cluster: c, Expires: now.Add(24 * time.Hour)}
		})},
		Stored: regions.StateConfigMap{
			Exists: true, Database: regions.DatabaseRecord{ClusterID: "7", Installed: "first"}, Runs: runs,
			Backups: regions.BackupRecords{
				{At: now.Add(-time.Hour), DatabaseID: "7", Quorum: true},
				{At: now.Add(-2 * time.Hour), DatabaseID: "7", Quorum: true, ToFile: true},
			},
			RestoreDrills: regions.RestoreDrills{Drills: []regions.RestoreDrillRecord{
				{Run: "passed", Began: time.Unix(500, 0), Verdict: "passed"},
				{Run: "failed", Began: time.Unix(600, 0), Verdict: "failed", RecoveryTime: time.Minute, RecoveryPoint: new(time.Hour)},
				{Run: "aborted", Began: time.Unix(700, 0), Verdict: "aborted"},
				{Run: "from the future", Began: sampleTime().Add(time.Hour), Verdict: "passed"},
			}},
			Drills: []regions.DrillRecord{
				{Run: "1", Began: now.Add(-48 * time.Hour), Verdict: "passed"},
				{Run: "2", Began: now.Add(-24 * time.Hour), Verdict: "aborted"},
				{Run: "3", Began: now.Add(time.Hour), Verdict: "failed"},
			},
		},
	}
}

// newSnapshot returns three members in the clusters a, b and c, after edit has changed the observation of each.
func newSnapshot(t *testing.T, edit func(*planner.Observation)) Snapshot {
	t.Helper()
	topology, problems := load.Parse([]byte(`apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: etcd
  image: gcr.io/etcd-development/etcd:v3.7.3
  storage: {size: 10Gi, className: fast}
  dns: {zone: db.example.com}
  preferredLeaderRegions: [region-c]
  regions:
    - {name: region-a, clusters: [{name: a, replicas: 1}]}
    - {name: region-b, clusters: [{name: b, replicas: 1}]}
    - {name: region-c, clusters: [{name: c, replicas: 1}]}
`), "topology.yaml")
	assert.Equal(t, len(problems.Errors()), 0, "%v", problems)
	names := regions.ClusterNames(topology)
	topology.Spec.Archive = &regions.Archive{}
	observed := lists.Map(names, func(name string) planner.Observation {
		o := planner.Observation{Cluster: name, State: newSampleState(t, name, lists.Difference(names, []string{name}))}
		edit(&o)
		return o
	})
	status, first := view.NewStatus(topology, observed, sampleTime()), regions.ReplicaID{Cluster: "a", Pool: "db"}
	status.CanRebuild, status.HasHealthCheck = true, true
	status.AddLeadership(leadership.Status{Leader: first, LagUnit: "entries", Replicas: []leadership.Replica{
		{Report: leadership.Report{ID: first}, Role: leadership.Leader, Lag: new(int64(0))},
	}}, nil)
	status.DiskUsage = &diskusage.Report{
		Disks: []diskusage.ReplicaUsage{
			{ID: first, Used: 70, Capacity: 100}, {ID: first, Used: 60, Capacity: 100}, {ID: first, PVC: "data-db-0", Used: 5, Capacity: 9},
		},
		Quotas:  []diskusage.ReplicaUsage{{ID: first, Used: 10, Capacity: 20}},
		Unknown: []diskusage.MissingUsage{{Kind: diskusage.KindDisk, Replicas: []regions.ReplicaID{{Cluster: "b", Pool: "db"}}}},
	}
	status.AddEndpoints(map[string]endpoints.Health{"a": {State: endpoints.Down}})
	status.AddDiagnosis(diagnosis.Reports{{
		Writable: new(true), Findings: []diagnosis.Finding{{Replica: first, Code: "recent-crash"}},
		Followers: []diagnosis.Follower{
			{Replica: regions.ReplicaID{Cluster: "b", Pool: "db"}, Acknowledges: true, DelaySeconds: new(0.02)},
		},
	}})
	status.SingleCopy, status.Archive = archive.CommitsBlocked, &view.ArchiveStatus{
		Known: true, Failing: true, WaitingBytes: 32, FreeBytes: 30, Gap: true,
		Ranges: []archive.Range{{From: time.Unix(100, 0), To: time.Unix(200, 0)}},
	}
	return Snapshot{
		Status: status, Topology: topology, States: planner.ReachableStates(observed),
		Expected: []DataKind{DataHealth, DataDisk, DataQuota, DataCertificates, DataDNSCredentials, DataArchive},
	}
}

func newStalledSnapshot(t *testing.T) Snapshot {
	t.Helper()
	loseNode := func(o *planner.Observation) {
		o.State.Schedules = &regions.SchedulesState{Tasks: []regions.TaskState{{Name: "backup", Cron: "@daily"}}}
		if o.Cluster == "c" {
			o.State.Pods[0].Node, o.State.Pods[0].Ready = "n1", false
			o.State.Nodes = []regions.NodeState{{Name: "n1", Unreachable: true, NotReadySince: time.Unix(600, 0)}}
		}
	}
	s, cause := newSnapshot(t, loseNode), diagnosis.Finding{Replica: regions.ReplicaID{Cluster: "a", Pool: "db"}, Code: "stalled"}
	s.Status.AddDiagnosis(diagnosis.Reports{{Writable: new(false), Cause: &cause}})
	return s
}

func unchanged(*planner.Observation) {}

// makeUnreachable also ends the run, during which a weaker goal applies.
func makeUnreachable(clusters ...string) func(*planner.Observation) {
	return func(o *planner.Observation) {
		o.State.Lease, o.State.Stored.Runs = nil, ""
		if slices.Contains(clusters, o.Cluster) {
			*o = planner.Observation{Cluster: o.Cluster, Unreachable: "connection refused"}
		}
	}
}

func allFamilies(s Snapshot) []*dto.MetricFamily {
	result := refreshResult{deployment: "db", successes: 3, failures: 1, duration: time.Second / 4, lastSuccess: sampleTime()}
	return append(exporterMetrics(result, true), deploymentMetrics(s, s.Status.CheckSurvival())...)
}

func formatMetrics(t *testing.T, s Snapshot) string {
	t.Helper()
	var out strings.Builder
	for _, family := range allFamilies(s) {
		_, err := expfmt.MetricFamilyToText(&out, family)
		assert.NilError(t, err)
	}
	return out.String()
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	assert.NilError(t, err)
	return string(data)
}

func metricNamesIn(text string) []string {
	return lists.SortedUnique(regexp.MustCompile(`\bquorate_[a-z]+_[a-z_]+`).FindAllString(text, -1))
}

func TestAllMetrics(t *testing.T) {
	t.Parallel()
	text := formatMetrics(t, newSnapshot(t, unchanged))
	golden.Assert(t, text, "metrics.golden")
	text += formatMetrics(t, newStalledSnapshot(t))
	assert.Assert(t, strings.Contains(text, `quorate_not_writable_info{deployment="db",cluster="a",replica="db-0",code="stalled"`))
	assert.Assert(t, cmp.Regexp(`node_lost_timestamp_seconds\{.*cluster="c".*replica="db-0",node_name="n1".*\} 600`, text))
	assert.Assert(t, cmp.Regexp(`quorate_schedule_state\{.*schedule="backup",state="stopped".*\} 1`, text))
	// The samples omit no metric.
	assert.DeepEqual(t, metricNamesIn(text), metricNamesIn(readFile(t, "metrics.go")+readFile(t, "metrics_drains.go")+
		readFile(t, "metrics_restore_drills.go")+readFile(t, "metrics_schedules.go")))
}

func TestDocsAndRulesNameExportedMetrics(t *testing.T) {
	t.Parallel()
	labels := map[string][]string{}
	for _, family := range append(allFamilies(newSnapshot(t, unchanged)), allFamilies(newStalledSnapshot(t))...) {
		for _, sample := range family.Metric {
			labels[family.GetName()] = append(labels[family.GetName()], lists.Map(sample.Label, (*dto.LabelPair).GetName)...)
		}
	}
	const docs = "../../../docs/"
	reference, _, found := strings.Cut(readFile(t, docs+"reference/metrics.md"), "\n## Built-in DNS server")
	assert.Assert(t, found)
	assert.Equal(t, len(metricNamesIn(reference)), len(labels), "the reference lists every metric")
	text := reference + readFile(t, docs+"guides/monitoring.md") + readFile(t, docs+"examples/monitoring/alerts.yaml")
	for _, selector := range regexp.MustCompile(`\b(quorate_[a-z]+_[a-z_]+)(\{[^}]*\})?`).FindAllStringSubmatch(text, -1) {
		assert.Check(t, labels[selector[1]] != nil, "%s is not exported", selector[1])
		for _, label := range regexp.MustCompile(`[{,] *(\w+)`).FindAllStringSubmatch(selector[2], -1) {
			assert.Check(t, cmp.Contains(labels[selector[1]], label[1]), selector[0])
		}
	}
}

func TestUnknownValuesAreOmitted(t *testing.T) {
	t.Parallel()
	wrongCluster := newSnapshot(t, unchanged)
	wrongCluster.Status.WrongClusterError = "the context of a points to another cluster"
	forget := func(o *planner.Observation) {
		o.State.Stored.Backups, o.State.Stored.Drills, o.State.DNSServer, o.State.Certificates = nil, nil, nil, nil
		o.State.Stored.RestoreDrills.Drills = nil
	}
	queryFailed := newSnapshot(t, forget)
	queryFailed.Status.CanRebuild, queryFailed.Expected = false, []DataKind{DataBackup}
	observedValues := []string{"quorate_quorum", "quorate_failure", "quorate_cluster_replicas_ready", "quorate_last", "quorate_run"}
	for name, test := range map[string]struct {
		snapshot        Snapshot
		present, absent []string
	}{
		"one cluster is unreachable": {
			newSnapshot(t, makeUnreachable("c")),
			[]string{`reachable{cluster="c",region="region-c"} 0`, `check{result="unknown"} 1`, "quorate_quorum_margin{} 0"},
			[]string{`ready{cluster="c"`, `seconds{cluster="c"`, `",cluster="c"}`},
		},
		"all clusters are unreachable": {
			newSnapshot(t, makeUnreachable("a", "b", "c")), []string{`check{result="unknown"} 1`, `state="unknown"`}, observedValues,
		},
		"a context points to another cluster": {wrongCluster, []string{`reason="wrong-cluster"`}, observedValues},
		"the database is not installed": {
			newSnapshot(t, func(o *planner.Observation) { o.State = regions.ClusterState{Cluster: o.Cluster} }),
			[]string{`reason="not-installed"`, `ready{cluster="a",region="region-a"} 0`},
			[]string{"quorate_quorum", "quorate_failure", "quorate_last", "quorate_data_available"},
		},
		"nothing was recorded": {
			newSnapshot(t, forget),
			[]string{
				"last_backup_timestamp_seconds{} 0", "last_drill_timestamp_seconds{} 0", `{kind="certificates",cluster="a"} 0`,
				`{kind="dns-credentials",cluster="a"} 0`,
			},
			[]string{"_expiry_", "quorate_last_drill_passed"},
		},
		"only an unreachable cluster may have a record": {
			newSnapshot(t, func(o *planner.Observation) { forget(o); makeUnreachable("c")(o) }), nil, []string{"quorate_last"},
		},
		"the backup query failed": {queryFailed, []string{`{kind="backup"} 0`}, []string{"quorate_last_backup"}},
	} {
		text := regexp.MustCompile(`,quorate_\w+="[^"]*"`).ReplaceAllString(formatMetrics(t, test.snapshot), "")
		text = strings.NewReplacer(`deployment="db",`, "", `deployment="db"`, "").Replace(text)
		for _, want := range test.present {
			assert.Check(t, cmp.Contains(text, want), name)
		}
		for _, unwanted := range test.absent {
			assert.Check(t, !strings.Contains(text, unwanted), "%s: %s is exported", name, unwanted)
		}
	}
}
