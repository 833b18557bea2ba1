package view

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/planner/safety"
	"quorate.dev/quorate/regions"
)

// TombstoneStatus is a cluster that was removed without being cleaned up.
type TombstoneStatus struct {
	Name      string    `json:"name"`
	Region    string    `json:"region"`
	Context   string    `json:"context"`
	Namespace string    `json:"namespace"`
	UID       string    `json:"uid"`
	Run       string    `json:"run"`
	RemovedAt time.Time `json:"removed_at"`
	// ListedAs is the name under which the topology file still lists the cluster, if it does.
	ListedAs string         `json:"listed_as,omitempty"`
	State    TombstoneState `json:"state"`
	Error    string         `json:"error,omitempty"`
	// The remaining fields are set only if the cluster is reachable. CAKey is omitted if it is unknown, or if quorate issues no
	// certificates.
	RunningReplicas int   `json:"running_replicas,omitempty"`
	HasQuorum       bool  `json:"has_quorum,omitempty"`
	CAKey           *bool `json:"ca_key,omitempty"`
	// UnqueriedReplicas may be running, but could not be queried. HasQuorum does not cover them.
	UnqueriedReplicas int `json:"unqueried_replicas,omitempty"`
	isRebuilt         bool
}

// TombstoneState is what a tombstoned cluster's context leads to.
type TombstoneState string

// The values of TombstoneState.
const (
	tombstoneUnreachable  TombstoneState = "unreachable"
	tombstoneReachable    TombstoneState = "reachable"
	tombstoneOtherCluster TombstoneState = "other-cluster"
)

// tombstoneSection is the part of a status about tombstoned clusters.
type tombstoneSection struct{ *Status }

// AddTombstones adds the probed clusters of in.Tombstoned. Call it after AddEvidence, with the same reports in in.Reports.
func (s *Status) AddTombstones(in planner.Input) {
	s.keepCommand, s.tombstonesConflict = in.RecoverKeepCommand(), in.HasConflictingTombstones()
	for _, c := range in.Tombstoned {
		s.Tombstones = append(s.Tombstones, newTombstoneStatus(c))
	}
	if !s.tombstonesConflict { // otherwise both sides are still in the topology, and have been assessed
		tombstoneSection{s}.detectSplitBrain(in)
	}
}

func newTombstoneStatus(c planner.TombstonedCluster) TombstoneStatus {
	t := TombstoneStatus{
		Name: c.Name, Region: c.Region, Context: c.Context, Namespace: c.Namespace, UID: c.UID, Run: c.Run, RemovedAt: c.At,
		ListedAs: c.ListedAs, State: tombstoneOtherCluster, Error: c.Observed.Unreachable, isRebuilt: c.IsReplaced(),
	}
	switch {
	case t.Error != "":
		t.State = tombstoneUnreachable
	case c.IsReachable():
		t.State, t.CAKey = tombstoneReachable, c.HasCAKey
		t.RunningReplicas = len(lists.Filter(c.Observed.State.Pods, regions.PodState.Running))
		t.HasQuorum = slices.ContainsFunc(c.Reports, regions.ReplicaReport.HasQuorum)
		t.UnqueriedReplicas = len(safety.UnqueriedReplicas(c))
	}
	return t
}

func (s tombstoneSection) detectSplitBrain(in planner.Input) {
	var both quorum.Assessment
	s.separateClusters, both = safety.FindSeparateDatabases(quorumSection(s).quorumInput(in.Reports), in.Tombstoned)
	if len(s.separateClusters) > 0 && both.Verdict == quorum.SplitBrain {
		quorumSection(s).setQuorum(both)
	}
}

func (s tombstoneSection) collectFacts() condition.TombstoneFacts {
	f := condition.TombstoneFacts{WithQuorum: s.separateClusters, KeepCommand: s.keepCommand, Conflict: s.tombstonesConflict}
	for _, t := range s.Tombstones {
		if t.ListedAs != "" {
			f.Listed = append(f.Listed, t.ListedAs)
		}
		if t.ListedAs != "" && t.isRebuilt {
			f.Rebuilt = append(f.Rebuilt, t.Name)
		}
		if t.State == tombstoneReachable && !s.tombstonesConflict {
			f.Reachable, f.RunningReplicas = append(f.Reachable, t.Name), f.RunningReplicas+t.RunningReplicas
			if t.UnqueriedReplicas > 0 {
				f.UnqueriedClusters, f.UnqueriedReplicas = append(f.UnqueriedClusters, t.Name), f.UnqueriedReplicas+t.UnqueriedReplicas
			}
			f.HasCAKey = f.HasCAKey || t.CAKey != nil && *t.CAKey
		}
	}
	return f
}

func (s tombstoneSection) tableRows(style Style) [][]string {
	rows := [][]string{{"TOMBSTONE", "REGION", "STATUS", "REMOVED (UTC)", "RUNNING", "CA KEY"}}
	for _, t := range s.Tombstones {
		state, running, key := "Unreachable", "-", "-"
		switch t.State {
		case tombstoneReachable:
			state, running = style.colourise(ansiYellow, "Reachable"), fmt.Sprint(t.RunningReplicas)
		case tombstoneOtherCluster:
			state = "OtherCluster"
		case tombstoneUnreachable:
		}
		if t.CAKey != nil {
			key = map[bool]string{true: "present", false: "absent"}[*t.CAKey]
		}
		rows = append(rows, []string{t.Name, t.Region, state, formatTableTime(t.RemovedAt), running, key})
	}
	return rows
}

// detailLines has the problems that the summary does not mention, because a more important one applies.
func (s tombstoneSection) detailLines(style Style) []string {
	f := s.collectFacts()
	var out []string
	for _, problem := range []*condition.ProblemWithHint{f.DescribeListed(), f.DescribeReachable()} {
		if problem != nil && !strings.Contains(s.Sentence, problem.Summary) {
			out = append(out, style.colourise(ansiYellow, s.Suggestions.Complete(problem.Summary+"; "+problem.Next)))
		}
	}
	return out
}
