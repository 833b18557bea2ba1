package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
)

func (s *Status) describeDataAtRisk() string {
	text := ""
	s.forEachReplica(func(_ ClusterStatus, _ PoolStatus, m ReplicaStatus) {
		if (membersSection{s}).isVolumeAtRisk(m) && text == "" {
			text = "the volume of " + m.ID.String() + " will be lost when its pod terminates"
		}
	})
	for _, c := range s.Clusters {
		if c.NamespaceTerminating {
			return describeTerminatingNamespace(c)
		}
	}
	return text
}

func describeTerminatingNamespace(c ClusterStatus) string {
	return "the namespace in " + c.Name + " is being deleted, along with its pods and PVCs"
}

// describeUnapprovedProfile returns "" if the profile's commands may run in every cluster.
func (s *Status) describeUnapprovedProfile() string {
	if len(s.ProfileNotApprovedIn) == 0 {
		return ""
	}
	return "not approved in " + strings.Join(s.ProfileNotApprovedIn, ", ") + ", so database health was not checked. To review its " +
		"commands, run `quorate profile approve`"
}

func (s *Status) describeSkippedChecks() string {
	text, withDNS := "", "DNS records were not checked"
	if s.HealthUnchecked {
		text, withDNS = "database health was not checked", "database health and "+withDNS
	}
	s.forEachReplica(func(_ ClusterStatus, _ PoolStatus, m ReplicaStatus) {
		if m.DNSState == dnsStateUnknown && m.DNSError == "" && len(s.ProfileNotApprovedIn) == 0 {
			text = withDNS
		}
	})
	return text
}

// firstOtherProblem returns the first problem that has no condition code of its own, or "".
func (s *Status) firstOtherProblem(f condition.Facts) string {
	if s.databaseIDConflict != nil {
		return "the state ConfigMaps disagree: " + texts.SafeLine(s.databaseIDConflict.Error())
	}
	for _, c := range s.Clusters {
		switch {
		case c.PendingRemoval:
			return describeClusterRemoval(c)
		case c.Evacuation != nil && c.Evacuation.Unconfirmed != "":
			return "the clusters disagree on whether region " + c.Region + " is evacuated; run `quorate plan` to see how to resolve it"
		case c.Lease != nil && c.Lease.Expired:
			return "the lock in " + c.Name + " has expired, so its holder has probably crashed. The next run takes over the lock " +
				"automatically. To release the lock now, run `quorate unlock " + texts.SafeValue(c.Lease.run) + "`"
		}
		for _, p := range c.Pools {
			if text := cmp.Or(describePoolProblem(c, p), (membersSection{s}).describeSurplusReplicas(c, p)); text != "" {
				return text
			}
		}
	}
	if warning := cmp.Or(s.describeLoadBalancerProblems(), planner.NameCollisionWarning(s.SharedNames)); warning != "" {
		return texts.SafeLine(warning)
	}
	if len(s.HealthProblems) > 0 {
		return texts.SafeLine(s.HealthProblems[0])
	}
	if missing := s.describeMissingEvidence(); missing != "" {
		return "the survival goal cannot be verified, because " + missing + "; re-run `quorate status` with a longer --timeout"
	}
	if text := cmp.Or(slices.Concat(s.describeExpiredTokens(), []string{s.describeDNSMismatches()}, s.describeEndpointProblems(),
		s.describeWebhookProblems(), s.describeScheduleProblems())...); text != "" {
		return text
	}
	if f.CanRollBack {
		return "a run failed; run `quorate rollback` to revert it"
	}
	return cmp.Or(s.votingChangeWarning(), membersSection{s}.firstUnrenamedPVCWarning(), s.firstUnreadConfigWarning())
}

// votingChangeWarning returns "" unless the fault tolerance is computed from a declaration that has not been applied.
func (s *Status) votingChangeWarning() string {
	if change := planner.DescribeVotingChange(s.topology, s.states); change != "" {
		return change + "; run `quorate plan` for details"
	}
	return ""
}

// firstUnreadConfigWarning ignores mounted files, which the database may have reloaded.
func (s *Status) firstUnreadConfigWarning() string {
	if at := slices.IndexFunc(s.StaleConfig, func(c planner.StaleConfig) bool { return !c.MayReload }); at >= 0 {
		return s.StaleConfig[at].String()
	}
	return ""
}

func describePoolProblem(c ClusterStatus, p PoolStatus) string {
	name := c.Name + "/" + p.Name
	switch {
	case p.BeingDeleted:
		return "StatefulSet " + name + " is being deleted; when it is gone, run `quorate apply` to recreate it"
	case p.PartitionState == "gone":
		return "StatefulSet " + name + " is missing; run `quorate apply` to recreate it"
	case p.PartitionState == "released":
		return "a pod template change would restart the pods of StatefulSet " + name + " without quorum checks, because its " +
			"rolling-update partition is released. To prevent that, run `quorate release --undo " + c.Name + "`"
	case p.PartitionState == "updating", p.PartitionState == "not held":
		return "the rolling-update partition of StatefulSet " + name + " is not pinned, so a pod template change restarts pods without " +
			"quorum checks. Run `quorate apply` to pin the partition"
	}
	return ""
}

func (s *Status) describeDNSMismatches() string {
	var wrong []string
	s.forEachReplica(func(_ ClusterStatus, _ PoolStatus, m ReplicaStatus) {
		if (m.DNSState == dnsStateMismatch || m.DNSError != "") && !m.isJoiningOrLeaving() {
			wrong = append(wrong, m.ID.String())
		}
	})
	if len(wrong) == 0 {
		return ""
	}
	slices.Sort(wrong)
	expected := "pod IP"
	if s.topology.MayHaveLoadBalancers() {
		expected = "pod IP or load balancer"
	}
	return fmt.Sprintf("DNS does not resolve to the %s of %s; run `quorate dns verify` for details", expected,
		strings.Join(wrong[:1], "")+andMoreSuffix(len(wrong)-1))
}

func andMoreSuffix(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(" and %d more", n)
}
