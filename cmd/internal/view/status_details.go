package view

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
)

// detailLines returns the findings that fit neither the summary nor a table. Each names its object.
func (p statusPage) detailLines() []string {
	all := append(quorumSection{p.Status}.detailLines(p.style), lists.FlatMap(p.Clusters, p.clusterDetails)...)
	all = append(all, tombstoneSection{p.Status}.detailLines(p.style)...)
	all = slices.Concat(all, p.lockDetails(), p.deploymentDetails(), []string{volumeDriftSection{p.Status}.nextStepHint(p.style)},
		diskUsageSection{p.Status}.detailLines(p.style), lists.Map(p.Leadership.detailLines(), p.Suggestions.Complete))
	return slices.DeleteFunc(all, func(line string) bool { return line == "" })
}

func (p statusPage) paintUnlessInSummary(code, line string) string {
	if strings.Contains(p.Sentence, line) {
		return ""
	}
	return p.style.colourise(code, line)
}

func (p statusPage) clusterDetails(c ClusterStatus) []string {
	var out []string
	if e := c.Evacuation; e != nil && e.Unconfirmed != "" {
		out = append(out, p.style.colourise(ansiYellow, fmt.Sprintf("the evacuation state of cluster %s is unclear: %s; run `quorate "+
			"plan` to see "+
			"how to resolve it", c.Name, e.Unconfirmed)))
	} else if e != nil {
		out = append(out, p.style.colourise(ansiYellow, fmt.Sprintf("cluster %s was evacuated at %s UTC by run %s; its replicas stay "+
			"stopped "+
			"until "+
			"you run `quorate region restore %s`", c.Name, formatTableTime(e.At), texts.SafeValue(e.By), c.Region)))
	}
	if c.PendingRemoval && !p.isApplyBlocked() {
		out = append(out, p.paintUnlessInSummary(ansiYellow, describeClusterRemoval(c)))
	}
	if !c.Reachable {
		return append(out, p.style.colourise(ansiRed, "cluster "+c.Name+" is unreachable: "+c.Error))
	}
	if c.NamespaceTerminating {
		out = append(out, p.paintUnlessInSummary(ansiRed, describeTerminatingNamespace(c)))
	}
	for _, pool := range c.Pools {
		if pool.PartitionState == "released" {
			out = append(out, p.paintUnlessInSummary(ansiYellow, describePoolProblem(c, pool)))
		}
		for _, m := range pool.Members {
			out = append(out, p.replicaDetails(m)...)
		}
		out = append(out, volumeDriftSection{p.Status}.poolDetails(p.style, c.Name, pool)...)
	}
	if p.isRestoreBlockingRuns() || p.State == condition.SplitBrain {
		return out
	}
	return append(out, membersSection{p.Status}.memberDetails(p.style, c)...)
}

// isApplyBlocked reports whether the summary names a problem that `quorate apply` cannot fix, so that the details must not suggest it.
func (s *Status) isApplyBlocked() bool {
	return slices.Contains([]condition.Code{
		condition.SplitBrain, condition.RestoreUnfinished, condition.Code(condition.RestoringData), condition.ClusterFenced,
		condition.QuorumRepaired,
	}, s.State) || s.hasUnreachableCluster() && (s.State == condition.NoQuorum || s.State == condition.QuorumUnknown)
}

func (p statusPage) replicaDetails(m ReplicaStatus) []string {
	var out []string
	id, pod := texts.SafeValue(m.ID.String()), p.findPod(m.ID)
	obvious := p.isStarting(m) || m.isJoiningOrLeaving() || pod == nil || pod.Running() && !pod.Ready || m.Problem == pod.Waiting
	switch {
	case m.LostNode != nil:
		if hint := planner.LostNodeHint(p.topology, m.ID, m.LostNode); !strings.Contains(p.Sentence, p.Suggestions.Complete(hint)) {
			out = append(out, p.style.colourise(ansiRed, id+": "+m.LostNode.String()+"; "+hint))
		}
	case shortReason(m.Problem) != m.Problem || !m.Ready && !obvious:
		out = append(out, id+": "+texts.SafeValue(m.Problem))
	}
	if (membersSection{p.Status}).isVolumeAtRisk(m) {
		out = append(out, p.style.colourise(ansiRed, id+": "+m.VolumeAtRisk+"; run `quorate plan` for recovery steps"))
	}
	if problem := p.dnsProblem(m); problem != "" {
		out = append(out, p.style.colourise(ansiRed, problem))
	}
	return out
}

func (p statusPage) dnsProblem(m ReplicaStatus) string {
	switch {
	case p.awaitsDNS(m):
	case m.DNSError != "":
		return "DNS lookup of " + m.DNSName + " failed: " + m.DNSError
	case m.dnsMismatch != "":
		return texts.SafeLine(m.dnsMismatch)
	case m.DNSState == dnsStateMismatch:
		return fmt.Sprintf("DNS name %s resolves to %s; expected %s", m.DNSName, formatDNSAnswer("address", m.DNSAnswer),
			formatDNSAnswer("address", p.podIPs[m.DNSName]))
	}
	return ""
}

// lockDetails names each holder of the lock once.
func (p statusPage) lockDetails() []string {
	var out []string
	for _, c := range p.Clusters {
		l := c.Lease
		if l == nil || !l.Held {
			continue
		}
		line := "the lock is held by " + texts.SafeValue(l.Holder)
		if l.Expired {
			line = "the lock has expired, so its holder has probably crashed. The lock was held by " + texts.SafeValue(l.Holder)
		}
		if !slices.Contains(out, line) {
			out = append(out, line)
		}
	}
	return out
}

func (p statusPage) deploymentDetails() []string {
	out := []string{p.paintUnlessInSummary(ansiYellow, texts.SafeLine(planner.NameCollisionWarning(p.SharedNames)))}
	out = append(out, p.paintUnlessInSummary(ansiYellow, p.votingChangeWarning()))
	for _, stale := range p.StaleConfig {
		out = append(out, p.paintUnlessInSummary(ansiYellow, p.Suggestions.Complete(stale.String())))
	}
	for _, problem := range p.HealthProblems {
		if problem = texts.SafeLine(problem); !(diskUsageSection{p.Status}).isDuplicateOfAlarm(problem) &&
			p.activity != condition.Installing {
			out = append(out, p.paintUnlessInSummary(ansiYellow, problem))
		}
	}
	for _, warning := range slices.Concat(p.describeWarnings(), p.describeExpiredTokens(), p.describeEndpointProblems(),
		p.describeWebhookProblems(), p.describeWaitingDrains(), p.describeScheduleProblems()) {
		out = append(out, p.paintUnlessInSummary(ansiYellow, p.Suggestions.Complete(warning)))
	}
	if p.Upgrade != nil && p.State != condition.UpgradeUnfinalized {
		out = append(out, p.Upgrade.describeRollbackWindow())
	}
	if p.Rollback != nil && !strings.Contains(p.Sentence, "`quorate rollback") {
		out = append(out, "run "+texts.SafeValue(p.Rollback.Failed)+" failed; revert it with `quorate rollback`")
	}
	if p.Pause != nil && p.State != condition.Paused {
		out = append(out, fmt.Sprintf("%s paused all runs at %s UTC. No replica is restarted, added or removed until you run `quorate "+
			"resume`", texts.SafeValue(p.Pause.By), formatTableTime(p.Pause.At)))
	}
	if p.State != condition.CertificateProblem {
		out = append(out, p.Certificates.warningText(p.Time))
	}
	return append(append(out, p.describeSkippedJobs()...), membersSection{p.Status}.describeRetainedPVCCount(), p.describeDNSCheck())
}

func (u UpgradeStatus) describeRollbackWindow() string {
	text := "the upgrade can still be rolled back to version " + texts.SafeValue(u.From)
	if u.Until.IsZero() {
		return text + ". To resume and finalize the upgrade, run `quorate apply`"
	}
	return text + ". To make the upgrade permanent, run `quorate finalize`. Otherwise, the first `quorate apply` after " +
		formatTableTime(u.Until) + " UTC finalizes it"
}
