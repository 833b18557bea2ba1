package view

import (
	"strings"

	"quorate.dev/quorate/planner"
)

func planSummary(p *planner.Plan) string {
	silent := strings.Join(p.Mute(), ", ")
	switch {
	case len(p.Refusals) > 0 && silent != "" && !p.Firm():
		return "This plan cannot run: " + clustersAre(p.Mute(), "unreachable") + "."
	case len(p.Refusals) > 0 && len(p.NamespacesGoing()) > 0:
		return "This plan cannot run until " + p.Until() + "."
	case p.Early():
		return "This plan cannot run yet."
	case len(p.Refusals) > 0:
		return "This plan cannot run: see the reasons under Refused."
	case p.Empty():
		return emptySummary(p, silent)
	case p.Discards:
		return planCounts(p)
	case silent != "":
		return planCounts(p) + putOffSummary(p) + " Re-run the command when " + clustersAre(p.Mute(), "reachable") + "."
	}
	if len(p.NamespacesGoing()) > 0 {
		return planCounts(p) + putOffSummary(p) + " Re-run the command when " + p.Until() + "."
	}
	return planCounts(p) + putOffSummary(p)
}

// clustersAre returns a clause such as "clusters usw1 and use1 are reachable".
func clustersAre(names []string, state string) string {
	if len(names) == 1 {
		return "cluster " + names[0] + " is " + state
	}
	return "clusters " + strings.Join(names[:len(names)-1], ", ") + " and " + names[len(names)-1] + " are " + state
}

func emptySummary(p *planner.Plan, silent string) string {
	switch {
	case silent != "":
		return "No changes. Nothing can be applied until " + clustersAre(p.Mute(), "reachable") + "." + putOffSummary(p)
	case p.Destroys:
		return "No changes. The clusters contain nothing to delete."
	case len(p.Away()) > 0, len(p.Held) > 0:
		return "No changes. Nothing can be applied until " + p.Until() + "." + putOffSummary(p)
	case len(p.DisksAtRisk) > 0:
		return "No changes. However, " + count(len(p.DisksAtRisk), "replica will lose its volume when its pod terminates",
			"replicas will lose their volumes when their pods terminate") + "."
	case p.Promise.InForce && p.Promise.Now.Slack < p.Promise.AtRest.Slack:
		return "No changes. All clusters match the topology, but some replicas are down. Run `quorate status` for details."
	}
	return "No changes. All clusters match the topology."
}
