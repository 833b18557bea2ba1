package view

import (
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// findRuns returns the active run, or else an unfinished one. A record alone does not make a run unfinished: the clusters must show partial
// changes.
func (s *Status) findRuns(f condition.Facts) (active, unfinished *condition.RunProgress) {
	recorded := s.recordedRuns()
	if at := slices.IndexFunc(recorded, s.isRunActive); at >= 0 {
		return s.describeRun(f, recorded[at]), nil
	}
	if holder := s.unrecordedLockHolder(recorded); holder != "" {
		return &condition.RunProgress{Operation: condition.Applying, StartedBy: holder}, nil
	}
	var last regions.KnownRun
	if len(recorded) > 0 {
		last = recorded[0]
	}
	return nil, s.findUnfinishedRun(f, last)
}

// recordedRuns returns the runs that a majority of clusters does not deny, newest first.
func (s *Status) recordedRuns() []regions.KnownRun {
	recorded, _ := regions.NewStateQuorum(s.topology, nil).RecordedRuns(s.states, s.Time) // `quorate history` reports corrupt entries
	return slices.DeleteFunc(recorded, func(r regions.KnownRun) bool { return r.Denied })
}

func (s *Status) isRunActive(r regions.KnownRun) bool {
	return r.Alive && (s.HasRunExited == nil || !s.HasRunExited(r.ID))
}

// unrecordedLockHolder returns the holder of a lock whose run is just starting and is not recorded yet.
func (s *Status) unrecordedLockHolder(recorded []regions.KnownRun) string {
	for _, state := range s.states {
		l := state.Lease
		if l == nil || l.Holder == "" || l.IsExpired(s.Time) || s.HasRunExited != nil && s.HasRunExited(l.Holder) ||
			slices.ContainsFunc(recorded, func(r regions.KnownRun) bool { return r.ID == l.Holder }) {
			continue
		}
		return l.Holder
	}
	return ""
}

// findUnfinishedRun returns nil if the clusters show no unfinished work.
func (s *Status) findUnfinishedRun(f condition.Facts, last regions.KnownRun) *condition.RunProgress {
	ended, how := describeEarlyExit(last)
	if len(s.MembershipChanges) > 0 {
		out := s.describeRun(f, last)
		if out.StoppedAt, out.Outcome = ended, how; how == "" {
			out.Outcome = "is not finished"
		}
		return out
	}
	if r := s.restartProgress(); r != nil {
		r.StartedBy, r.StoppedAt, r.Outcome = last.User, ended, how
		if !strings.HasSuffix(last.Command, " restart") || how == "" {
			r.StartedBy, r.StoppedAt, r.Outcome = "", time.Time{}, "is not finished"
		}
		return r
	}
	for _, e := range f.Evacuated {
		if e.Remaining > 0 {
			out := &condition.RunProgress{
				Operation: condition.Evacuating, Target: e.Region, Outcome: "is not finished",
				ResumeCommand: "quorate region evacuate " + e.Region,
			}
			return out
		}
	}
	return s.findUnfinishedApply(f, last)
}

// findUnfinishedApply handles the cases without a membership change, restart or evacuation in progress.
func (s *Status) findUnfinishedApply(f condition.Facts, last regions.KnownRun) *condition.RunProgress {
	ended, how := describeEarlyExit(last)
	unfinished := !f.Initialised && !f.NotInstalled && len(f.Unreachable) == 0
	if !unfinished && (how == "" || !s.hasPartialChanges(f, last.ID) && !(volumeDriftSection{s}).isLeftUnfinishedBy(last.ID)) {
		return nil
	}
	out := s.describeRun(f, last)
	out.StoppedAt, out.Outcome = ended, how
	if how == "" {
		out.Outcome = "is not finished"
	}
	if !unfinished && !s.hasPartialChanges(f, "") && !(volumeDriftSection{s}).isLeftUnfinishedBy(last.ID) {
		out.StaleLockRunID = texts.SafeValue(last.ID)
	}
	return out
}

// describeEarlyExit returns when and how a run ended early. how is empty if it completed or does not exist.
func describeEarlyExit(r regions.KnownRun) (at time.Time, how string) {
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
	return r.Updated, "has probably crashed; it last reported progress"
}

// hasPartialChanges reports whether the clusters show that a run ended early. If run is empty, locks are ignored.
func (s *Status) hasPartialChanges(f condition.Facts, run string) bool {
	return f.CanRollBack || f.Outdated+len(f.Missing) > 0 || slices.ContainsFunc(s.states, func(state regions.ClusterState) bool {
		record, lease := state.Stored, state.Lease
		return record.Database.Unverified != "" || record.Trust.Unproven != "" || lease != nil && lease.Holder == run && run != "" ||
			slices.ContainsFunc(state.StatefulSets, func(sts regions.StatefulSetState) bool {
				return sts.Partition < sts.Replicas && !planner.IsPartitionReleased(state, sts)
			})
	})
}

// describeRun derives a run's activity and progress from the clusters.
func (s *Status) describeRun(f condition.Facts, r regions.KnownRun) *condition.RunProgress {
	changes := regions.RecordedChanges(s.states, r.ID)
	out := &condition.RunProgress{StartedBy: r.User, StartedAt: r.Started, ResumeCommand: s.resumeCommand(r)}
	out.Operation, out.Target = inferRunActivity(f, r.Command, changes)
	membersSection{s}.refineRunFromMembershipChanges(out)
	out.Replicas = s.findRunTargets(out, changes)
	if out.ResumeCommand = s.adjustResumeCommand(out.ResumeCommand, r, changes); out.ChangesMembership {
		return out
	}
	switch out.Operation {
	case condition.Installing, condition.ScalingUp:
		out.Done, out.Total = f.Ready, f.Desired
		s.countCompletedReplicas(out, func(ReplicaStatus) bool { return true })
	case condition.Updating:
		out.Total = f.Desired
		out.Done = s.countCompletedReplicas(out, newUpdatedPredicate(changes))
	case condition.ChangingVolumes:
		out.Done, out.Total = volumeDriftSection{s}.countMatchingReplicas(), f.Desired
	case condition.Restarting:
		if restart := s.restartProgress(); restart != nil {
			out.Target, out.Done, out.Total, out.ResumeCommand = restart.Target, restart.Done, restart.Total, restart.ResumeCommand
			s.countCompletedReplicas(out, func(m ReplicaStatus) bool {
				return restart.Target == "" || strings.HasPrefix(m.ID.String()+"/", restart.Target+"/")
			})
		}
	case condition.Evacuating:
		existing, _, desired := s.countRegionReplicas(out.Target)
		out.Done, out.Total, out.ResumeCommand = desired-min(existing, desired), desired,
			"quorate region evacuate "+texts.SafeValue(out.Target)
	case condition.RestoringRegion:
		_, out.Done, out.Total = s.countRegionReplicas(out.Target)
		out.ResumeCommand = "quorate region restore " + texts.SafeValue(out.Target)
	default: // the replicas do not show this run's progress
	}
	return out
}

// findRunTargets returns RunProgress.Replicas.
func (s *Status) findRunTargets(r *condition.RunProgress, changes []regions.Change) (ids []string) {
	var scopes []string // regions and replicas
	switch r.Operation {
	case condition.Replacing:
		scopes = []string{r.Target} // of all replicas that the run replaces, only the current one
		for _, state := range s.states {
			for _, m := range state.Stored.MembershipChanges {
				if !m.Ended { // Target omits a read replica's change
					scopes = append(scopes, m.Replica.String())
				}
			}
		}
	case condition.Evacuating, condition.RestoringRegion, condition.RunningDrill:
		scopes = lists.FlatMap(changes, func(c regions.Change) []string { return strings.Split(c.Where, ", ") })
	default:
	}
	if slices.ContainsFunc(scopes, func(scope string) bool { return strings.HasSuffix(scope, "…") }) {
		return nil // the recorded list is truncated
	}
	for _, replica := range s.topology.Replicas() {
		if slices.Contains(scopes, replica.ID.String()) || slices.Contains(scopes, s.topology.RegionOf(replica.ID.Cluster)) {
			ids = append(ids, replica.ID.String())
		}
	}
	return ids
}

func (s *Status) countRegionReplicas(name string) (existing, ready, desired int) {
	for _, c := range s.Clusters {
		if c.Region != name {
			continue
		}
		existing, desired = existing+s.countPodsIn(c.Name), desired+s.desiredReplicasIn(c.Name)
		for _, p := range c.Pools {
			for _, m := range p.Members {
				if m.Ready {
					ready++
				}
			}
		}
	}
	return existing, ready, desired
}

// countCompletedReplicas counts the ready replicas that satisfy done, and adds to r the times at which they became ready during the run.
func (s *Status) countCompletedReplicas(r *condition.RunProgress, done func(ReplicaStatus) bool) int {
	n := 0
	s.forEachReplica(func(_ ClusterStatus, _ PoolStatus, m ReplicaStatus) {
		if !m.Ready || !done(m) {
			return
		}
		n++
		if pod := s.findPod(m.ID); pod != nil && pod.ReadySince.After(r.StartedAt) {
			r.ReadyTimes = append(r.ReadyTimes, pod.ReadySince)
		}
	})
	return n
}

// newUpdatedPredicate reports which replicas an update has reached. It also compares the image version, because replicas appear up to
// date until their cluster has the new template.
func newUpdatedPredicate(changes []regions.Change) func(ReplicaStatus) bool {
	to := ""
	for _, c := range changes {
		if c.Kind == regions.ChangeVersion {
			to = c.To
		}
	}
	return func(m ReplicaStatus) bool { return m.Updated && (to == "" || strings.HasSuffix(m.Image, to)) }
}

// restartProgress returns nil if no restart is in progress.
func (s *Status) restartProgress() *condition.RunProgress {
	var out *condition.RunProgress
	for _, state := range s.states {
		record := state.Stored.Restart
		if record == nil {
			continue
		}
		if out == nil {
			out = &condition.RunProgress{Operation: condition.Restarting, Target: record.Scope, ResumeCommand: "quorate restart"}
			if record.Scope != "" {
				out.ResumeCommand += " " + texts.SafeValue(record.Scope)
			}
		}
		out.Total += len(record.Pods)
		for name := range record.Pods {
			at := slices.IndexFunc(state.Pods, func(p regions.PodState) bool { return p.ID.Pod() == name })
			if at >= 0 && !record.NeedsRestart(state.Pods[at]) && state.Pods[at].IsUp() {
				out.Done++
			}
		}
	}
	return out
}
