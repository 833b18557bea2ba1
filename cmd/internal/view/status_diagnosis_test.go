package view

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/cmd/internal/diskusage"
	"quorate.dev/quorate/planner/database/diagnosis"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/planner/safety"
	"quorate.dev/quorate/regions"
)

func findingIn(cluster, code, message, next string) diagnosis.Finding {
	id := regions.ReplicaID{Cluster: cluster, Pool: "bank", Ordinal: 2}
	return diagnosis.Finding{Replica: id, Code: code, Message: message, Next: next}
}

func (s *statusFixture) reportFindings(findings ...diagnosis.Finding) {
	s.diagnosis = append(s.diagnosis, diagnosis.Report{Findings: findings})
}

func (s *statusFixture) reportFullPrimary() {
	full := findingIn("use1", "volume-full", "its volume is full (0 MiB free)", "increase storage.size, then run `quorate apply`")
	s.diagnosis = append(s.diagnosis, diagnosis.Report{Writable: new(false), Cause: &full, Findings: []diagnosis.Finding{full}})
}

func TestOnlyAnUnwritableDatabaseFailsTheCheck(t *testing.T) {
	t.Parallel()
	s := newStatusFixture(t)
	s.reportFindings(findingIn("use1", "connections-exhausted", "all connections are in use", ""))
	assert.Equal(t, s.buildStatus().CheckSurvival().Result, safety.GoalMet)
	s.reportFullPrimary()
	check := s.buildStatus().CheckSurvival()
	assert.Assert(t, check.Result == safety.GoalNotMet && check.Reason == "not-writable", check)
}

func TestFailedDiagnosisIsNeverHealthy(t *testing.T) {
	t.Parallel()
	for reason, other := range map[string]diagnosis.Report{"writable-unknown": {}, "": {Writable: new(true)}} {
		s := newStatusFixture(t)
		s.diagnosis = diagnosis.Reports{other, diagnosis.FailedReport(regions.ReplicaID{Cluster: "use1", Pool: "bank"}, "timed out")}
		state, _ := s.buildStatus().Classify()
		assert.Equal(t, state, condition.NeedsAttention)
		assert.Equal(t, s.buildStatus().CheckSurvival().Reason, reason)
	}
}

func TestUsageMeasuredInThePod(t *testing.T) {
	t.Parallel()
	s := newStatusFixture(t)
	measured, other := regions.ReplicaID{Cluster: "use1", Pool: "bank"}, regions.ReplicaID{Cluster: "usw1", Pool: "bank"}
	missing := diskusage.MissingUsage{Kind: diskusage.KindDisk, Replicas: []regions.ReplicaID{measured, other}}
	report := &diskusage.Report{Unknown: []diskusage.MissingUsage{missing}}
	s.diskUsage = report.WithMeasurements(diagnosis.Reports{
		{Replica: measured, Volume: &diagnosis.Usage{UsedBytes: 99, CapacityBytes: 100}}, {Replica: other, Volume: &diagnosis.Usage{}},
	})
	assert.DeepEqual(t, s.diskUsage.Unknown[0].Replicas, []regions.ReplicaID{other})
	s.reportFindings(findingIn("use1", diagnosis.CodeRestartPending, "it lacks a fix", ""))
	state, _ := s.buildStatus().Classify()
	assert.Equal(t, state, condition.HighDiskUsage)
	assert.Equal(t, s.buildStatus().CheckSurvival().Result, safety.GoalMet)
}

func TestOnlyTheWritableLeaderReportsFollowers(t *testing.T) {
	t.Parallel()
	s := newStatusFixture(t)
	for _, output := range []string{
		`{"format_version": "1.1", "followers": [{"replica": "use1/bank-0", "acknowledges": true}]}`,
		`{"format_version": "1.1", "writable": true, "followers": [{"replica": "other/bank-0", "acknowledges": true},
			{"replica": "usw1/bank-0", "acknowledges": true, "delay_seconds": 0.021},
			{"replica": "usw1/bank-1", "acknowledges": false, "delay_seconds": null}]}`,
	} {
		report, err := diagnosis.ParseReport(regions.ReplicaID{}, output)
		assert.NilError(t, err)
		s.diagnosis = append(s.diagnosis, report)
	}
	assert.DeepEqual(t, s.buildStatus().Followers, []diagnosis.Follower{
		{Replica: regions.ReplicaID{Cluster: "usw1", Pool: "bank"}, Acknowledges: true, DelaySeconds: new(0.021)},
		{Replica: regions.ReplicaID{Cluster: "usw1", Pool: "bank", Ordinal: 1}},
	})
}

func TestBrokenEndpointIsAWarning(t *testing.T) {
	t.Parallel()
	status := newStatusFixture(t).buildStatus()
	status.AddEndpoints(map[string]endpoints.Health{"use1": {State: endpoints.Up}})
	_, severity := status.Classify()
	assert.Equal(t, severity, condition.SeverityOK)
	status.AddEndpoints(map[string]endpoints.Health{"usw1": endpoints.Check(regions.ProxiesState{Exists: true, Desired: 2}, nil)})
	_, severity = status.Classify()
	assert.Equal(t, severity, condition.SeverityWarning)
	assert.Equal(t, status.CheckSurvival().Result, safety.GoalMet)
}
