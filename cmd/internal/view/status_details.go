package view

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// details returns the findings that fit neither the summary nor a table. Each names its object.
func (p statusPage) details() []string {
	var all []string
	for _, c := range p.Clusters {
		all = append(all, p.clusterDetails(c)...)
	}
	all = slices.Concat(all, p.lockDetails(), p.deploymentDetails(), []string{shelf{p.Status}.advice(p.style)},
		gauge{p.Status}.details(p.style))
	return slices.DeleteFunc(all, func(line string) bool { return line == "" })
}

func (p statusPage) unsaid(code, line string) string {
	if strings.Contains(p.Sentence, line) {
		return ""
	}
	return p.style.paint(code, line)
}

func (p statusPage) clusterDetails(c ClusterStatus) []string {
	var out []string
	if e := c.Evacuation; e != nil && e.Doubt != "" {
		out = append(out, p.style.paint(yellow, fmt.Sprintf("the evacuation state of cluster %s is unclear: %s; run `quorate plan` to see "+
			"how to resolve it", c.Name, e.Doubt)))
	} else if e != nil {
		out = append(out, p.style.paint(yellow, fmt.Sprintf("cluster %s was evacuated at %s UTC by run %s; its replicas stay stopped "+
			"until "+
			"you run `quorate region restore %s`", c.Name, tableTime(e.At), regions.InLine(e.By), c.Region)))
	}
	if c.Leaves {
		out = append(out, p.unsaid(yellow, leavesText(c)))
	}
	if !c.Reachable {
		return append(out, p.style.paint(red, "cluster "+c.Name+" is unreachable: "+c.Error))
	}
	if c.NamespaceGoes {
		out = append(out, p.unsaid(red, namespaceText(c)))
	}
	for _, pool := range c.Pools {
		if pool.Hold == "released" {
			out = append(out, p.unsaid(yellow, poolTrouble(c, pool)))
		}
		for _, m := range pool.Members {
			out = append(out, p.replicaDetails(m)...)
		}
		out = append(out, shelf{p.Status}.poolDetails(p.style, c.Name, pool)...)
	}
	return append(out, roster{p.Status}.memberLines(p.style, c)...)
}

func (p statusPage) replicaDetails(m ReplicaStatus) []string {
	var out []string
	id, pod := regions.InLine(m.ID.String()), p.pod(m.ID)
	obvious := p.isStarting(m) || m.passing() || pod == nil || pod.Running() && !pod.Ready || m.Trouble == pod.Waiting
	if brief(m.Trouble) != m.Trouble || !m.Ready && !obvious {
		out = append(out, id+": "+regions.InLine(m.Trouble))
	}
	if (roster{p.Status}).diskGoes(m) {
		out = append(out, p.style.paint(red, id+": "+m.DiskGoes+"; run `quorate plan` for recovery steps"))
	}
	switch {
	case p.awaitsDNS(m):
	case m.NameError != "":
		out = append(out, p.style.paint(red, "DNS lookup of "+m.Name+" failed: "+m.NameError))
	case m.NameOK == nameWrong:
		out = append(out, p.style.paint(red, fmt.Sprintf("DNS name %s resolves to %s; expected %s", m.Name,
			listed("address", m.Answer), listed("address", p.podIPs[m.Name]))))
	}
	return out
}

// lockDetails names each holder of the lock once.
func (p statusPage) lockDetails() []string {
	var out []string
	for _, c := range p.Clusters {
		l := c.Lease
		if l == nil || !l.Held {
			continue
		}
		line := "the lock is held by " + regions.InLine(l.Holder)
		if l.Expired {
			line = "the lock has expired, so its holder has probably crashed. The lock was held by " + regions.InLine(l.Holder)
		}
		if !slices.Contains(out, line) {
			out = append(out, line)
		}
	}
	return out
}

func (p statusPage) deploymentDetails() []string {
	out := []string{p.unsaid(yellow, regions.OneLine(planner.SharedNamesWarning(p.SharedNames)))}
	for _, problem := range p.Unwell {
		if problem = regions.OneLine(problem); !(gauge{p.Status}).explains(problem) && p.work != condition.Installing {
			out = append(out, p.unsaid(yellow, problem))
		}
	}
	if p.Upgrade != nil && p.State != condition.UpgradeOpen {
		out = append(out, p.Upgrade.line())
	}
	if p.WayOut != nil && !strings.Contains(p.Sentence, "`quorate rollback") {
		out = append(out, "run "+regions.InLine(p.WayOut.Failed)+" failed; revert it with `quorate rollback`")
	}
	if p.Pause != nil && p.State != condition.Paused {
		out = append(out, fmt.Sprintf("%s paused all runs at %s UTC. No replica is restarted, added or removed until you run `quorate "+
			"resume`", regions.InLine(p.Pause.By), tableTime(p.Pause.At)))
	}
	if p.State != condition.Certificates {
		out = append(out, p.Certificates.line(p.Time))
	}
	return append(out, roster{p.Status}.keptLine(), p.dnsCheck())
}

func (u UpgradeStatus) line() string {
	text := "the upgrade can still be rolled back to version " + regions.InLine(u.From)
	if u.Until.IsZero() {
		return text + ". To resume and finalize the upgrade, run `quorate apply`"
	}
	return text + ". To make the upgrade permanent, run `quorate finalize`. Otherwise, the first `quorate apply` after " +
		tableTime(u.Until) + " UTC finalizes it"
}
