package view

import (
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/diagnosis"
	"quorate.dev/quorate/planner/preflight"
	"quorate.dev/quorate/regions"
)

// AddDiagnosis adds what the replicas report through hooks.diagnosis.
func (s *Status) AddDiagnosis(reports diagnosis.Reports) {
	s.Writable, s.NotWritableCause = reports.Writable()
	s.Warnings, s.Followers = reports.Findings(), reports.Followers(s.topology)
}

// describeFollowers lists the replicas that acknowledge commits, or the others.
func (s *Status) describeFollowers(acknowledges bool) string {
	followers := lists.Filter(s.Followers, func(f diagnosis.Follower) bool { return f.Acknowledges == acknowledges })
	return strings.Join(lists.Map(followers, func(f diagnosis.Follower) string {
		if f.DelaySeconds == nil {
			return f.Replica.String()
		}
		return f.Replica.String() + " (" + preflight.FormatRTT(time.Duration(*f.DelaySeconds*float64(time.Second))) + ")"
	}), ", ")
}

func withoutDelays(followers []diagnosis.Follower) []diagnosis.Follower {
	return lists.Map(followers, func(f diagnosis.Follower) diagnosis.Follower {
		return diagnosis.Follower{Replica: f.Replica, Acknowledges: f.Acknowledges}
	})
}

func (s *Status) describeNotWritable() *condition.ProblemWithHint {
	if c := s.NotWritableCause; c != nil {
		return &condition.ProblemWithHint{Summary: c.Summary(), Next: c.Next}
	}
	return nil
}

func isRestartPending(f diagnosis.Finding) bool { return f.Code == diagnosis.CodeRestartPending }

// firstWarningOf returns the finding that may explain why a replica is down, or nil.
func (s *Status) firstWarningOf(id regions.ReplicaID) *diagnosis.Finding {
	at := slices.IndexFunc(s.Warnings, func(f diagnosis.Finding) bool { return f.Replica == id && !isRestartPending(f) })
	if at < 0 {
		return nil
	}
	return &s.Warnings[at]
}

// describeWarnings has one line for the replicas that share a warning. A pending restart is the least urgent.
func (s *Status) describeWarnings() (lines []string) {
	isSame := func(a diagnosis.Finding) func(diagnosis.Finding) bool {
		return func(b diagnosis.Finding) bool { return a.Message == b.Message && a.Next == b.Next }
	}
	all := append(slices.DeleteFunc(slices.Clone(s.Warnings), isRestartPending), lists.Filter(s.Warnings, isRestartPending)...)
	for i, f := range all {
		if slices.IndexFunc(all, isSame(f)) == i {
			names := lists.Map(lists.Filter(all, isSame(f)), func(f diagnosis.Finding) string { return f.Replica.String() })
			lines = append(lines, strings.Join(names, ", ")+strings.TrimPrefix(f.String(), f.Replica.String()))
		}
	}
	return lines
}

// withoutMessages lets watch mode ignore the figures in a warning, which change all the time.
func withoutMessages(warnings []diagnosis.Finding) []diagnosis.Finding {
	return lists.Map(warnings, func(f diagnosis.Finding) diagnosis.Finding {
		return diagnosis.Finding{Replica: f.Replica, Code: f.Code, Message: f.Code}
	})
}
