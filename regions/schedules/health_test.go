package schedules

import (
	"fmt"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

func TestHealthOfASchedule(t *testing.T) {
	t.Parallel()
	noon := time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)
	topology := &regions.Topology{Spec: regions.Spec{Schedules: &regions.Schedules{Backup: &regions.BackupSchedule{Cron: "@hourly"}}}}
	job := func(hoursAgo int, result regions.JobResult) regions.JobRecord {
		r := regions.JobRecord{
			Job: fmt.Sprint(hoursAgo), Cluster: "a", Started: noon.Add(-time.Duration(hoursAgo) * time.Hour),
			Result: result,
		}
		if result != "" {
			r.Finished = r.Started.Add(time.Minute)
		}
		return r
	}
	record := func(jobs ...regions.JobRecord) func(*regions.ClusterState) {
		return func(s *regions.ClusterState) { s.Schedules.Tasks[0].Jobs = jobs }
	}
	const succeeded, failed, skipped = regions.JobSucceeded, regions.JobFailed, regions.JobSkipped
	for name, test := range map[string]struct {
		change func(*regions.ClusterState) // only in the second cluster
		want   State
	}{
		"succeeded":               {record(job(0, succeeded), job(1, failed)), OK},
		"failed":                  {record(job(0, failed), job(1, succeeded)), Failing},
		"skipped after a failure": {record(job(0, skipped), job(1, failed)), Failing},
		"skipped for hours":       {record(job(0, skipped), job(23, succeeded)), OK},
		"skipped for a day":       {record(job(0, skipped), job(25, succeeded)), Stopped},
		"running":                 {record(job(1, "")), OK},
		"past its deadline":       {record(job(3, "")), Failing},
		"missed a period":         {record(job(1, succeeded)), Stopped},
		"never started":           {record(), Stopped},
		"not installed":           {func(s *regions.ClusterState) { s.Schedules.Tasks = nil }, Stopped},
		"hidden": {func(s *regions.ClusterState) {
			record(job(0, succeeded))(s)
			s.Schedules.Forbidden = true
		}, Unknown},
		"suspended": {func(s *regions.ClusterState) {
			record(job(0, succeeded))(s)
			s.Schedules.Tasks[0].Suspended = true
		}, Suspended},
	} {
		states := lists.Map([]string{"a", "b"}, func(cluster string) regions.ClusterState {
			return regions.ClusterState{Cluster: cluster, Schedules: &regions.SchedulesState{Tasks: []regions.TaskState{
				{Name: Backup, Cron: "@hourly", Deadline: 2 * time.Hour, Changed: noon.Add(-48 * time.Hour)},
			}}}
		})
		test.change(&states[1])
		got := HealthOf(topology, states, noon.Add(30*time.Minute))[0]
		assert.Check(t, got.Name == Backup && got.State == test.want && (got.Problem == "") == (test.want == OK), "%s: %+v", name, got)
		if name == "succeeded" {
			assert.Check(t, got.LastSuccess.Equal(noon.Add(time.Minute)) && got.NextRun.Equal(noon.Add(time.Hour)), got)
		}
	}
}
