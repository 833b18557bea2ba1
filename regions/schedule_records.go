package regions

import (
	"slices"
	"time"
)

// SchedulesState is the observed state of one cluster's schedules and monitor.
type SchedulesState struct {
	Tasks []TaskState // by name
	// Accounts are the UIDs of the ServiceAccounts in their namespace, by name.
	Accounts map[string]string
	// Forbidden is set if RBAC hides them.
	Forbidden bool
}

// Task returns nil if the cluster does not have the task. s may be nil.
func (s *SchedulesState) Task(name string) *TaskState {
	if s == nil {
		return nil
	}
	if at := slices.IndexFunc(s.Tasks, func(t TaskState) bool { return t.Name == name }); at >= 0 {
		return &s.Tasks[at]
	}
	return nil
}

// TaskState is one schedule, or the monitor, in one cluster.
type TaskState struct {
	Name string
	// Cron is empty if there is no CronJob.
	Cron, TimeZone string
	Deadline       time.Duration
	Suspended      bool
	// Changed is when the CronJob's spec was last written.
	Changed time.Time
	// IsSuspendedByRestore is set if the task must not run in a restored copy.
	IsSuspendedByRestore bool
	Jobs                 JobRecords
	// Credentials are its tokens for the other clusters.
	Credentials []Credential
	// NotReady is why the monitor does not run.
	NotReady string
}

// JobResult is how a Job has finished. Its values are stored.
type JobResult string

// The results. A Job that has not finished has none.
const (
	JobSucceeded JobResult = "succeeded"
	JobFailed    JobResult = "failed"
	JobSkipped   JobResult = "skipped" // it had to leave its work to a later Job, for example because of a pause
)

// JobRecord is one period of a schedule. Writing it claims that period for a cluster.
type JobRecord struct {
	// Job is the Job's name, which the CronJobs of all clusters derive from the scheduled time.
	Job      string    `json:"job"`
	Cluster  string    `json:"cluster"`
	Started  time.Time `json:"started"`
	Finished time.Time `json:"finished,omitzero"`
	Result   JobResult `json:"result,omitempty"`
	Message  string    `json:"message,omitempty"`
	// IsUnclaimed means that the Job timed out waiting for a cluster that can do the work. A later Job of the period may still claim it.
	IsUnclaimed bool `json:"unclaimed,omitempty"`
}

// JobRecords are a schedule's latest Jobs, newest first.
type JobRecords []JobRecord

// maxJobRecords does not count the latest success and the latest failure, which are always kept.
const maxJobRecords = 5

// With adds a record, or replaces that of the same Job, unless only that one is a claim.
func (r JobRecords) With(record JobRecord) (out JobRecords) {
	if record.IsUnclaimed && r.Of(record.Job).IsClaim() {
		return r
	}
	seen := map[JobResult]bool{}
	for i, job := range append(JobRecords{record}, r...) {
		if (i == 0 || job.Job != record.Job) && (len(out) < maxJobRecords || job.IsConclusive() && !seen[job.Result]) {
			out, seen[job.Result] = append(out, job), true
		}
	}
	return out
}

// Of returns the zero value if no cluster has claimed the Job.
func (r JobRecords) Of(job string) JobRecord {
	if at := slices.IndexFunc(r, func(record JobRecord) bool { return record.Job == job }); at >= 0 {
		return r[at]
	}
	return JobRecord{}
}

// IsClaim reports whether a cluster has begun the work.
func (r JobRecord) IsClaim() bool { return r.Job != "" && !r.IsUnclaimed }

// IsConclusive reports whether the Job has succeeded or failed.
func (r JobRecord) IsConclusive() bool { return r.Result == JobSucceeded || r.Result == JobFailed }

// MarshalJSON writes the versioned document.
func (r JobRecords) MarshalJSON() ([]byte, error) { return encodeVersionedList("jobs", r) }

// UnmarshalJSON reads the versioned document, and rejects an unknown major version.
func (r *JobRecords) UnmarshalJSON(data []byte) error { return decodeVersionedList("jobs", data, r) }

// ScheduleControl is the part of the state ConfigMap that restrains the schedules.
type ScheduleControl struct {
	// IsRestoredCopy suspends the failure drills and the uploads.
	IsRestoredCopy bool `json:"restoredCopy,omitempty"`
	// ChosenLeaderRegion is where `quorate switchover` has moved the leader, if that is not the preferred region.
	ChosenLeaderRegion string `json:"chosenLeaderRegion,omitempty"`
	// LeaderReturns are the times at which a Job has recently begun to move the leader, oldest first.
	LeaderReturns []time.Time `json:"leaderReturns,omitempty"`
}

// IsZero reports whether nothing is recorded.
func (c ScheduleControl) IsZero() bool {
	return !c.IsRestoredCopy && c.ChosenLeaderRegion == "" && len(c.LeaderReturns) == 0
}

// scheduleControlDocument is ScheduleControl without its JSON methods.
type scheduleControlDocument ScheduleControl

// MarshalJSON writes the versioned document.
func (c ScheduleControl) MarshalJSON() ([]byte, error) {
	return encodeVersionedList("controls", []scheduleControlDocument{scheduleControlDocument(c)})
}

// UnmarshalJSON reads the versioned document, and rejects an unknown major version.
func (c *ScheduleControl) UnmarshalJSON(data []byte) error {
	var list []scheduleControlDocument
	if err := decodeVersionedList("controls", data, &list); err != nil || len(list) == 0 {
		return err
	}
	*c = ScheduleControl(list[0])
	return nil
}

// HalfRecord reports whether the condition holds in at least half of the state ConfigMaps. It suits restraints, for which a tie must mean
// yes, and which one cluster that missed their removal must not bring back.
func HalfRecord(states []ClusterState, holds func(ScheduleControl) bool) bool {
	yes, all := 0, 0
	for _, s := range states {
		if s.Stored.Database.Installed != "" { // a cluster that is being added has yet to inherit the record
			all++
		}
		if holds(s.Stored.Schedules) {
			yes++
		}
	}
	return yes > 0 && 2*yes >= all
}

// ScheduleControlToInherit returns the record for a cluster that is added to the deployment.
func ScheduleControlToInherit(states []ClusterState) ScheduleControl {
	out := ScheduleControl{IsRestoredCopy: IsRestoredCopy(states)}
	for _, s := range states {
		region := s.Stored.Schedules.ChosenLeaderRegion
		if region != "" && HalfRecord(states, func(c ScheduleControl) bool { return c.ChosenLeaderRegion == region }) {
			out.ChosenLeaderRegion = region
		}
	}
	return out
}

// IsRestoredCopy reports whether the failure drills and the uploads are suspended.
func IsRestoredCopy(states []ClusterState) bool {
	return HalfRecord(states, func(c ScheduleControl) bool { return c.IsRestoredCopy })
}
