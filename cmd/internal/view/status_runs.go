package view

import (
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// runs returns the active run, or else an unfinished one. A record alone does not make a run unfinished: the clusters must show partial
// changes.
func (s *Status) runs(f condition.Facts) (at, left *condition.Run) {
	known, _ := regions.VotesOf(s.topology, nil).Runs(s.states, s.Time) // `quorate history` reports corrupt entries
	known = slices.DeleteFunc(known, func(r regions.KnownRun) bool { return r.Denied })
	for _, r := range known {
		if r.Alive && (s.Died == nil || !s.Died(r.ID)) {
			return s.run(f, r), nil
		}
	}
	if holder := s.lockedBy(known); holder != "" {
		return &condition.Run{Work: condition.Changing, Who: holder}, nil
	}
	var last regions.KnownRun
	if len(known) > 0 {
		last = known[0]
	}
	return nil, s.left(f, last)
}

// lockedBy returns the holder of a lock whose run is just starting and is not recorded yet.
func (s *Status) lockedBy(known []regions.KnownRun) string {
	for _, state := range s.states {
		l := state.Lease
		if l == nil || l.Holder == "" || !s.Time.Before(l.Expires()) || s.Died != nil && s.Died(l.Holder) ||
			slices.ContainsFunc(known, func(r regions.KnownRun) bool { return r.ID == l.Holder }) {
			continue
		}
		return l.Holder
	}
	return ""
}

// left returns nil if the clusters show no unfinished work.
func (s *Status) left(f condition.Facts, last regions.KnownRun) *condition.Run {
	ended, how := endedEarly(last)
	if len(s.Moves) > 0 {
		out := s.run(f, last)
		if out.Ended, out.How = ended, how; how == "" {
			out.How = "is not finished"
		}
		return out
	}
	if r := s.restarting(); r != nil {
		r.Who, r.Ended, r.How = last.Who, ended, how
		if !strings.HasSuffix(last.Command, " restart") || how == "" {
			r.Who, r.Ended, r.How = "", time.Time{}, "is not finished"
		}
		return r
	}
	for _, e := range f.Evacuated {
		if e.Left > 0 {
			out := &condition.Run{
				Work: condition.Evacuating, Where: e.Region, How: "is not finished",
				Next: "quorate region evacuate " + e.Region,
			}
			return out
		}
	}
	return s.leftUndone(f, last)
}

// leftUndone handles the cases without a membership change, restart or evacuation in progress.
func (s *Status) leftUndone(f condition.Facts, last regions.KnownRun) *condition.Run {
	ended, how := endedEarly(last)
	unfinished := !f.HasData && !f.Nothing && len(f.Silent) == 0
	if !unfinished && (how == "" || !s.halfDone(f, last.ID) && !(shelf{s}).leftBy(last.ID)) {
		return nil
	}
	out := s.run(f, last)
	out.Ended, out.How = ended, how
	if how == "" {
		out.How = "is not finished"
	}
	if !unfinished && !s.halfDone(f, "") && !(shelf{s}).leftBy(last.ID) {
		out.OnlyLock = regions.InLine(last.ID)
	}
	return out
}

// endedEarly returns when and how a run ended early. how is empty if it completed or does not exist.
func endedEarly(r regions.KnownRun) (at time.Time, how string) {
	switch r.Outcome {
	case regions.OutcomeDone:
		return at, ""
	case regions.OutcomeFailed:
		return r.Ended, "failed"
	case regions.OutcomeStopped, regions.OutcomeInterrupted:
		return r.Ended, "was stopped"
	}
	if r.ID == "" {
		return at, ""
	}
	return r.Told, "has probably crashed; it last reported progress"
}

// halfDone reports whether the clusters show that a run ended early. If run is empty, locks are ignored.
func (s *Status) halfDone(f condition.Facts, run string) bool {
	return f.WayBack || f.Outdated+len(f.Missing) > 0 || slices.ContainsFunc(s.states, func(state regions.ClusterState) bool {
		record, lease := state.Record, state.Lease
		return record.Database.Unverified != "" || record.Trust.Unproven != "" || lease != nil && lease.Holder == run && run != "" ||
			slices.ContainsFunc(state.StatefulSets, func(set regions.StatefulSetState) bool {
				return set.Partition < set.Replicas && !planner.Released(state, set)
			})
	})
}

// run derives a run's activity and progress from the clusters.
func (s *Status) run(f condition.Facts, r regions.KnownRun) *condition.Run {
	changes := regions.ChangesOf(s.states, r.ID)
	out := &condition.Run{Who: r.Who, Began: r.Started, Next: s.continues(r)}
	out.Work, out.Where = work(f, r.Command, changes)
	roster{s}.byMoves(out)
	if out.Next = s.asBegun(out.Next, r, changes); out.Moves {
		return out
	}
	switch out.Work {
	case condition.Installing, condition.Adding:
		out.Done, out.Total = f.Ready, f.Wanted
		s.since(out, func(ReplicaStatus) bool { return true })
	case condition.Updating:
		out.Total = f.Wanted
		out.Done = s.since(out, updatedTo(changes))
	case condition.Resizing:
		out.Done, out.Total = shelf{s}.fitting(), f.Wanted
	case condition.Restarting:
		if seen := s.restarting(); seen != nil {
			out.Where, out.Done, out.Total, out.Next = seen.Where, seen.Done, seen.Total, seen.Next
			s.since(out, func(m ReplicaStatus) bool {
				return seen.Where == "" || strings.HasPrefix(m.ID.String()+"/", seen.Where+"/")
			})
		}
	case condition.Evacuating:
		there, _, wanted := s.region(out.Where)
		out.Done, out.Total, out.Next = wanted-min(there, wanted), wanted, "quorate region evacuate "+regions.InLine(out.Where)
	case condition.Restoring:
		_, out.Done, out.Total = s.region(out.Where)
		out.Next = "quorate region restore " + regions.InLine(out.Where)
	default: // the replicas do not show this run's progress
	}
	return out
}

func (s *Status) region(name string) (there, ready, wanted int) {
	for _, c := range s.Clusters {
		if c.Region != name {
			continue
		}
		there, wanted = there+s.podsIn(c.Name), wanted+s.wantedIn(c.Name)
		for _, p := range c.Pools {
			for _, m := range p.Members {
				if m.Ready {
					ready++
				}
			}
		}
	}
	return there, ready, wanted
}

// since counts the ready replicas that satisfy done, and adds to r the times at which they became ready during the run.
func (s *Status) since(r *condition.Run, done func(ReplicaStatus) bool) int {
	n := 0
	s.members(func(_ ClusterStatus, _ PoolStatus, m ReplicaStatus) {
		if !m.Ready || !done(m) {
			return
		}
		n++
		if pod := s.pod(m.ID); pod != nil && pod.ReadySince.After(r.Began) {
			r.Ready = append(r.Ready, pod.ReadySince)
		}
	})
	return n
}

// updatedTo reports which replicas an update has reached. It also compares the image version, because replicas appear up to date until
// their cluster has the new template.
func updatedTo(changes []regions.Change) func(ReplicaStatus) bool {
	to := ""
	for _, c := range changes {
		if c.Kind == regions.ChangeVersion {
			to = c.To
		}
	}
	return func(m ReplicaStatus) bool { return m.Updated && (to == "" || strings.HasSuffix(m.Image, to)) }
}

// restarting returns nil if no restart is in progress.
func (s *Status) restarting() *condition.Run {
	var out *condition.Run
	for _, state := range s.states {
		record := state.Record.Restart
		if record == nil {
			continue
		}
		if out == nil {
			out = &condition.Run{Work: condition.Restarting, Where: record.Scope, Next: "quorate restart"}
			if record.Scope != "" {
				out.Next += " " + regions.InLine(record.Scope)
			}
		}
		out.Total += len(record.Pods)
		for name := range record.Pods {
			at := slices.IndexFunc(state.Pods, func(p regions.PodState) bool { return p.ID.Pod() == name })
			if at >= 0 && !record.Owes(state.Pods[at]) && state.Pods[at].Up() {
				out.Done++
			}
		}
	}
	return out
}
