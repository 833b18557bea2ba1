package schedules

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// State is how a task is doing. Its values are stable, and appear in JSON output and metrics.
type State string

// The states, from best to worst.
const (
	OK        State = "ok"
	Unknown   State = "unknown" // RBAC hides it
	Suspended State = "suspended"
	Stopped   State = "stopped" // it is not installed, or no Job has started when one was due
	Failing   State = "failing"
)

// States returns all states, from best to worst.
func States() []State { return []State{OK, Unknown, Suspended, Stopped, Failing} }

// startAllowance covers the image pull, a new node, and the wait for a cluster that can do the work.
const startAllowance = 15 * time.Minute

// Health describes a task in all reachable clusters.
type Health struct {
	Name        string    `json:"name"`
	State       State     `json:"state"`
	Cron        string    `json:"cron,omitempty"`
	LastSuccess time.Time `json:"last_success,omitzero"`
	NextRun     time.Time `json:"next_run,omitzero"`
	// Problem is set unless the state is OK. Skipped is why the latest Job has left its work to a later one, if it has.
	Problem string `json:"problem,omitempty"`
	Skipped string `json:"skipped,omitempty"`
}

// Names returns the tasks that the topology declares or a cluster has, sorted.
func Names(t *regions.Topology, states []regions.ClusterState) []string {
	names := lists.Map(Tasks(t), func(k Task) string { return k.Name })
	for _, s := range states {
		if s.Schedules != nil {
			names = append(names, lists.Map(s.Schedules.Tasks, func(k regions.TaskState) string { return k.Name })...)
		}
	}
	return lists.SortedUnique(names)
}

// Title names a task in a message.
func Title(task string) string {
	if task == Monitor {
		return "the monitor"
	}
	return "schedule " + task
}

// HealthOf judges every task by its live objects. states are those of the reachable clusters.
func HealthOf(t *regions.Topology, states []regions.ClusterState, now time.Time) (out []Health) {
	states = lists.Filter(states, func(s regions.ClusterState) bool {
		return s.Schedules != nil && !regions.IsClusterBeingRemoved(t, s.Cluster)
	})
	if len(states) == 0 {
		return nil
	}
	for _, name := range Names(t, states) {
		all := lists.Map(states, func(s regions.ClusterState) Health { return healthIn(s, name, states, now) })
		out = append(out, slices.MaxFunc(all, func(a, b Health) int {
			return cmp.Or(slices.Index(States(), a.State)-slices.Index(States(), b.State), b.LastSuccess.Compare(a.LastSuccess))
		}))
	}
	return out
}

func healthIn(s regions.ClusterState, name string, all []regions.ClusterState, now time.Time) Health {
	h, task := Health{Name: name, State: OK}, s.Schedules.Task(name)
	switch {
	case s.Schedules.Forbidden:
		return h.with(Unknown, "your RBAC role does not allow reading it in "+s.Cluster)
	case task == nil, task.Cron == "" && name != Monitor:
		return h.with(Stopped, "it is not installed in "+s.Cluster+"; run `quorate apply`")
	case task.NotReady != "":
		return h.with(Stopped, "in "+s.Cluster+", "+task.NotReady)
	case name == Monitor:
		return h
	}
	jobs := task.Jobs
	if name != Renewal { // which works in every cluster
		jobs = jobsEverywhere(name, all)
	}
	h.Cron, h.LastSuccess = task.Cron, latest(jobs, func(j regions.JobRecord) bool { return j.Result == regions.JobSucceeded }).Finished
	switch {
	case task.Suspended:
		return h.with(Suspended, "its CronJob in "+s.Cluster+" is suspended")
	case task.IsSuspendedByRestore && regions.IsRestoredCopy(all):
		return h.with(Suspended, "this database is a restored copy. Check the schedule's target, then run `quorate resume --schedules`")
	}
	h.NextRun = regions.NextCronTime(task.Cron, task.TimeZone, now)
	return h.judgeJobs(task, jobs, now)
}

func (h Health) judgeJobs(task *regions.TaskState, jobs regions.JobRecords, now time.Time) Health {
	last, verdict := latest(jobs, func(regions.JobRecord) bool { return true }), latest(jobs, regions.JobRecord.IsConclusive)
	if last.Result == regions.JobSkipped {
		h.Skipped = texts.SafeLine(last.Message)
	}
	isRunning := last.Job != "" && last.Result == ""
	due := regions.NextCronTime(task.Cron, task.TimeZone, slices.MaxFunc([]time.Time{task.Changed, last.Finished}, time.Time.Compare))
	switch {
	case isRunning && now.After(last.Started.Add(task.Deadline)):
		return h.with(Failing, describeJob(last)+" did not finish")
	case !isRunning && now.After(due.Add(startAllowance)):
		return h.with(Stopped, "no Job has reported since one was due at "+due.Format(time.RFC3339))
	case verdict.Result == regions.JobFailed:
		return h.with(Failing, describeJob(verdict)+" failed: "+texts.SafeLine(verdict.Message))
	case last.Result == regions.JobSkipped && h.isOverdue(task, last):
		return h.with(Stopped, "its Jobs keep being skipped: "+h.Skipped)
	}
	return h
}

// isOverdue reports whether two periods and a day have gone by without the work. The leader may stay away for as long as a user wants.
func (h Health) isOverdue(task *regions.TaskState, last regions.JobRecord) bool {
	since := slices.MaxFunc([]time.Time{task.Changed, h.LastSuccess}, time.Time.Compare)
	second := regions.NextCronTime(task.Cron, task.TimeZone, regions.NextCronTime(task.Cron, task.TimeZone, since))
	return h.Name != Leader && !last.Started.Before(second) && last.Started.Sub(since) >= 24*time.Hour
}

func describeJob(j regions.JobRecord) string {
	return fmt.Sprintf("Job %s in %s", texts.SafeValue(j.Job), texts.SafeValue(j.Cluster))
}

func (h Health) with(state State, problem string) Health {
	h.State, h.Problem = state, problem
	return h
}

func jobsEverywhere(name string, states []regions.ClusterState) (out regions.JobRecords) {
	for _, s := range states {
		if task := s.Schedules.Task(name); task != nil {
			out = append(out, task.Jobs...)
		}
	}
	// A cluster may have missed the result of a Job, or may hold the claim of one that has lost the election.
	return lists.Filter(out, func(j regions.JobRecord) bool {
		return !slices.ContainsFunc(out, func(o regions.JobRecord) bool {
			return o.Job == j.Job && o.IsClaim() && (j.IsUnclaimed || j.Result == "" && o.Result != "")
		})
	})
}

// latest returns the zero value if no record matches.
func latest(jobs regions.JobRecords, matches func(regions.JobRecord) bool) regions.JobRecord {
	return slices.MaxFunc(append(lists.Filter(jobs, matches), regions.JobRecord{}), func(a, b regions.JobRecord) int {
		return a.Started.Compare(b.Started)
	})
}

// IsDrillRunning reports whether a scheduled drill has started and may not have finished.
func IsDrillRunning(t *regions.Topology, states []regions.ClusterState, now time.Time) bool {
	return slices.ContainsFunc(Names(t, states), func(name string) bool {
		return strings.HasPrefix(name, DrillPrefix) && IsRunning(name, states, now)
	})
}

// IsRunning reports whether the task's latest Job has started and may not have finished.
func IsRunning(name string, states []regions.ClusterState, now time.Time) bool {
	last := latest(jobsEverywhere(name, states), regions.JobRecord.IsClaim)
	return last.Job != "" && last.Result == "" && slices.ContainsFunc(states, func(s regions.ClusterState) bool {
		task := s.Schedules.Task(name)
		return task != nil && now.Before(last.Started.Add(task.Deadline))
	})
}

// TokenFor returns the token with which a task in holder reaches issuer. Its Due also covers a ServiceAccount that was created again.
func TokenFor(task string, holder, issuer regions.ClusterState) regions.Credential {
	var server regions.DNSServerState
	if state := holder.Schedules.Task(task); state != nil {
		server.Credentials = state.Credentials
	}
	token := server.CredentialFor(issuer.Cluster)
	if token.Due == "" && issuer.Schedules != nil && !issuer.Schedules.Forbidden &&
		token.Account != issuer.Schedules.Accounts[PeerAccount(task, holder.Cluster)] {
		token.Due = "the token belongs to a different ServiceAccount"
	}
	return token
}
