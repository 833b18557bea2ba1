// Package schedules derives the tasks that spec.schedules and spec.monitor declare, names their objects, and judges their health
// (docs/decisions/drains-and-schedules.md). Start with [Tasks].
package schedules

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/regions"
)

// The names of the tasks. A drill's name follows DrillPrefix.
const (
	Backup      = "backup"
	Renewal     = "renewal"
	Leader      = "leader"
	Monitor     = "monitor"
	DrillPrefix = "drill-"
)

// RestoreDrill is the type of drill that injects no failure.
const RestoreDrill = "restore"

const (
	longDeadline  = 6 * time.Hour
	shortDeadline = 30 * time.Minute
	// DefaultHealthyFor is the default of spec.schedules.leader.healthyFor.
	DefaultHealthyFor = 10 * time.Minute
)

// Task is a schedule or the monitor. Every cluster has it, with its own ServiceAccount and its own tokens for the other clusters.
type Task struct {
	Name string
	// Cron is empty for the monitor.
	Cron     string
	Deadline time.Duration
	// Args are the task's own arguments of `quorate job`.
	Args     []string
	Uploader *regions.Uploader
	Drill    *regions.DrillSchedule
	// RenewsCertificates is false for a renewal that the topology only implies.
	RenewsCertificates bool
}

// IsRestoreDrill reports whether the task restores a copy of the database.
func (k Task) IsRestoreDrill() bool { return k.Drill != nil && k.Drill.Drill == RestoreDrill }

// IsFailureDrill reports whether the task injects failures.
func (k Task) IsFailureDrill() bool { return k.Drill != nil && !k.IsRestoreDrill() }

// IsSuspendedByRestore reports whether the task could harm a restored copy, or mix its files with the original's.
func (k Task) IsSuspendedByRestore() bool { return k.IsFailureDrill() || k.Uploader != nil }

// Tasks returns the tasks of a valid topology.
func Tasks(t *regions.Topology) (out []Task) {
	if !t.HasSchedules() {
		return nil
	}
	s := cmp.Or(t.Spec.Schedules, &regions.Schedules{})
	if b := s.Backup; b != nil {
		out = append(out, Task{Name: Backup, Cron: b.Cron, Deadline: durationOr(b.Deadline, longDeadline), Uploader: b.Uploader})
	}
	for _, d := range s.Drills {
		if d.Drill == RestoreDrill && t.Spec.Archive == nil { // after a rollback
			continue
		}
		deadline := durationOr(d.Deadline, longDeadline+durationOr(d.Duration, 0)+2*durationOr(d.Observe, 0))
		out = append(out, Task{Name: DrillName(d), Cron: d.Cron, Deadline: deadline, Args: DrillArgs(d), Uploader: d.Uploader, Drill: &d})
	}
	if l := cmp.Or(s.Leader, &regions.LeaderSchedule{}); t.Spec.Schedules != nil && len(t.Spec.PreferredLeaderRegions) > 0 {
		out = append(out, Task{
			Name: Leader, Cron: cmp.Or(l.Cron, "*/5 * * * *"), Deadline: shortDeadline,
			Args: []string{"--healthy-for=" + durationOr(l.HealthyFor, DefaultHealthyFor).String()},
		})
	}
	if t.Spec.Monitor != nil {
		out = append(out, Task{Name: Monitor})
	}
	if r := s.Renewal; r != nil {
		out = append(out, Task{
			Name: Renewal, Cron: r.Cron, Deadline: shortDeadline, Args: []string{"--certificates"},
			RenewsCertificates: true,
		})
	} else if len(out) > 0 {
		out = append(out, Task{Name: Renewal, Cron: DefaultRenewalCron, Deadline: shortDeadline})
	}
	return out
}

// DefaultRenewalCron avoids the minutes at which the leader's Job starts, because both may need the deployment lock.
const DefaultRenewalCron = "17 * * * *"

func durationOr(text string, fallback time.Duration) time.Duration {
	if d, err := time.ParseDuration(text); err == nil {
		return d
	}
	return fallback
}

// DrillName returns the name of a drill's task.
func DrillName(d regions.DrillSchedule) string { return DrillPrefix + cmp.Or(d.Name, d.Drill) }

// DrillArgs returns the drill's type and flags, as `quorate drill run` takes them.
func DrillArgs(d regions.DrillSchedule) []string {
	args := []string{d.Drill}
	d.Name, d.Deadline, d.Uploader = "", "", nil
	var fields map[string]any
	text, _ := json.Marshal(d) // it has only strings, numbers and Booleans
	decoder := json.NewDecoder(strings.NewReader(string(text)))
	decoder.UseNumber()
	_ = decoder.Decode(&fields)
	delete(fields, "drill")
	delete(fields, "cron")
	for _, flag := range slices.Sorted(maps.Keys(fields)) {
		values, isList := fields[flag].([]any)
		if !isList {
			values = []any{fields[flag]}
		}
		for _, value := range values {
			args = append(args, fmt.Sprintf("--%s=%v", flag, value))
		}
	}
	return args
}
