package view

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// evaluateCondition sets State and Sentence. Call it last, because it depends on all other fields.
func (s *Status) evaluateCondition() {
	facts := s.collectFacts()
	s.State, s.tone = condition.Classify(facts)
	if facts.ActiveRun != nil {
		s.activity = facts.ActiveRun.Operation
	}
	if s.omitTimeDependent && facts.ActiveRun != nil {
		facts.ActiveRun.ReadyTimes = nil // the estimated time remaining changes on its own
	}
	summary, next := condition.Describe(facts)
	s.summary, s.nextStep = s.Suggestions.Complete(summary), s.Suggestions.Complete(next)
	s.Sentence = strings.TrimSpace(s.summary + " " + s.nextStep)
}

// collectFacts must cover every problem that the page shows, so that the summary never reports a healthy deployment above one.
func (s *Status) collectFacts() condition.Facts {
	f := condition.Facts{
		Now: s.Time, ClusterMismatch: s.WrongClusterError, ReachableClusters: len(s.states), NotInstalled: s.isNotInstalled(),
		Initialised: regions.DatabaseHasData(s.topology, s.states),
		NoWorkloads: !s.hasUnreachableCluster() && !slices.ContainsFunc(s.states, func(state regions.ClusterState) bool {
			return len(state.StatefulSets)+len(state.Pods) > 0
		}),
		SurvivalGoal: s.SurvivalGoal, WhileUpdating: s.WhileUpdating, FaultTolerance: s.FaultTolerance,
		BestCaseTolerance: s.tolerance.Optimistic, ReplicationRule: describeWeakestReplicationRule(s.Replication),
		CanRollBack: s.Rollback != nil, PendingDataLoss: s.describeDataAtRisk(), SkippedChecks: s.describeSkippedChecks(),
		NeedReplacement: membersSection{s}.replacementFacts(), MemberList: membersSection{s}.worstMemberListProblem(),
	}
	f.MaxUnavailable = max(1, s.topology.Spec.Rollout.MaxUnavailable)
	f.ToleranceUnknown = s.MissingEvidence == evidence.Replication
	for _, rule := range s.Replication {
		if rule.Placement != nil && !rule.Placement.Unknown {
			f.UnplacedRanges = rule.Placement.String()
		}
	}
	for _, c := range s.Clusters {
		s.addClusterFacts(&f, c)
	}
	if s.Pause != nil {
		f.Paused = texts.SafeValue(s.Pause.By) + " paused all runs at " + condition.FormatTime(s.Pause.At, s.Time)
	}
	if s.Upgrade != nil {
		f.UnfinalizedUpgrade = strings.TrimSuffix(s.Upgrade.describeRollbackWindow(), ".")
	}
	if line := s.Certificates.warningText(s.Time); s.Certificates.isUrgent(s.Time) {
		f.CertificateError = line
	} else {
		f.CertificateWarning = line
	}
	if restorable := s.RestorableRegions(); len(restorable) > 0 {
		f.RestoreCommands = planner.RestoreRegionsHint(restorable)
	}
	if c := s.Corruption; c != nil {
		f.Corrupt = &condition.ProblemWithHint{Summary: c.Summary(), Next: c.Advice()}
	}
	f.Tombstones = tombstoneSection{s}.collectFacts()
	f.Volumes = volumeDriftSection{s}.collectFacts()
	f.NoSpace, f.HighUsage = diskUsageSection{s}.collectFacts()
	f.ActiveRun, f.IncompleteRun = s.findRuns(f)
	if f.ActiveRun != nil && s.Restore.isUnfinished() && f.ActiveRun.Operation != condition.Uninstalling {
		f.ActiveRun = &condition.RunProgress{Operation: condition.RestoringData, StartedBy: f.ActiveRun.StartedBy} // no other run can start
	}
	f.Quorum, f.UnfinishedRestore, f.Fenced = quorumSection{s}.collectFacts(), s.Restore.describeUnfinished(), s.describeFencedClusters()
	f.OtherProblem, f.NotWritable, f.Warning = s.firstOtherProblem(f), s.describeNotWritable(), cmp.Or(s.describeWarnings()...)
	f.OnlyRestartPending = len(lists.Filter(s.Warnings, isRestartPending)) == len(s.Warnings)
	return f
}

func (s *Status) addClusterFacts(f *condition.Facts, c ClusterStatus) {
	current, desired := 0, s.desiredReplicasIn(c.Name)
	for _, p := range c.Pools {
		current += p.Replicas
		for _, m := range p.Members {
			if m.Surplus && m.isJoiningOrLeaving() {
				current--
			}
		}
	}
	switch e := c.Evacuation; {
	case e != nil && e.Unconfirmed == "":
		if last := len(f.Evacuated) - 1; last < 0 || f.Evacuated[last].Region != c.Region {
			f.Evacuated = append(f.Evacuated, condition.EvacuatedRegion{Region: c.Region, Since: e.At})
		}
		f.Evacuated[len(f.Evacuated)-1].Remaining += s.countPodsIn(c.Name)
		return
	case !c.Reachable:
		f.Unreachable = append(f.Unreachable, condition.UnreachableCluster{
			Cluster: c.Name, Context: s.kubeContextOf(c.Name),
			Replicas: desired,
		})
	case current < desired:
		f.Missing = append(f.Missing, condition.ReplicaShortfall{Cluster: c.Name, Current: current, Desired: desired})
	}
	f.Desired += max(current, desired)
	for _, p := range c.Pools {
		for _, m := range p.Members {
			s.addReplicaFacts(f, m)
		}
	}
}

func (s *Status) addReplicaFacts(f *condition.Facts, m ReplicaStatus) {
	if m.isJoiningOrLeaving() && (m.Surplus || !m.Ready) && !m.LostNode.MayRunPods() {
		return
	}
	if !m.Updated && m.Revision != "" {
		f.Outdated++
	}
	if m.Ready {
		f.Ready++
		return
	}
	down := condition.DownReplica{Replica: m.ID.String(), Reason: shortReason(m.Problem), PodReady: m.MemberState != ""}
	if pod := s.findPod(m.ID); pod != nil {
		down.Since, down.RunningNotReady = pod.DownSince, pod.Running() && !pod.Ready
	}
	down.DiagnosticCommand = s.kubectlDebugCommand(m.ID, down.RunningNotReady || down.PodReady)
	if warning := s.firstWarningOf(m.ID); warning != nil {
		down.Reason, down.Next = warning.Message, warning.Next
	}
	if m.LostNode != nil {
		down.Since, down.Reason, down.LostNodeHint = time.Time{}, m.LostNode.String(), planner.LostNodeHint(s.topology, m.ID, m.LostNode)
	}
	f.Down = append(f.Down, down)
}

// kubectlDebugCommand returns the command that shows why a replica is down: its logs, or a description of its pod or StatefulSet.
func (s *Status) kubectlDebugCommand(id regions.ReplicaID, runningButNotReady bool) string {
	c, _ := s.topology.ClusterByName(id.Cluster)
	what := "describe pod " + id.Pod()
	switch {
	case runningButNotReady && s.UnreadySidecars[id] != "":
		what = "logs " + id.Pod() + " -c " + texts.SafeValue(s.UnreadySidecars[id])
	case runningButNotReady:
		what = "logs " + id.Pod()
	case s.findPod(id) == nil:
		what = "describe statefulset " + id.Pool
	}
	return "kubectl --context " + texts.SafeValue(c.Context) + " -n " + c.Namespace + " " + what
}

func (s *Status) desiredReplicasIn(cluster string) int {
	c, _ := s.topology.ClusterByName(cluster)
	n := 0
	for _, p := range s.topology.Pools(c) {
		n += p.Replicas
	}
	return n
}

func (s *Status) kubeContextOf(cluster string) string {
	c, _ := s.topology.ClusterByName(cluster)
	return texts.SafeValue(c.Context)
}

func (s *Status) countPodsIn(cluster string) int {
	for _, state := range s.states {
		if state.Cluster == cluster {
			return len(state.Pods)
		}
	}
	return 0
}

func (s *Status) findPod(id regions.ReplicaID) *regions.PodState {
	for _, state := range s.states {
		if state.Cluster == id.Cluster {
			return planner.FindPod(state, id)
		}
	}
	return nil
}

func (s *Status) forEachReplica(visit func(ClusterStatus, PoolStatus, ReplicaStatus)) {
	for _, c := range s.Clusters {
		for _, p := range c.Pools {
			for _, m := range p.Members {
				visit(c, p, m)
			}
		}
	}
}

// RestorableRegions returns the evacuated regions whose clusters are all reachable.
func (s *Status) RestorableRegions() []string {
	var out, blocked []string
	for _, c := range s.Clusters {
		switch {
		case c.Evacuation != nil && c.Reachable && !c.NamespaceTerminating:
			out = append(out, c.Region)
		default:
			blocked = append(blocked, c.Region)
		}
	}
	return slices.DeleteFunc(slices.Compact(out), func(region string) bool { return slices.Contains(blocked, region) })
}
