package view

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
)

func planSummary(p *planner.Plan) string {
	unreachable := strings.Join(p.UnreachableClusters(), ", ")
	switch {
	case len(p.Refusals) > 0 && unreachable != "" && !p.IsRefusedRegardlessOfOutage():
		return "This plan cannot run: " + describeClustersAs(p.UnreachableClusters(), "unreachable") + "."
	case len(p.Refusals) > 0 && len(p.ClustersWithTerminatingNamespace()) > 0:
		return "This plan cannot run until " + p.DeferredUntil() + "."
	case p.HasOnlyTransientRefusals():
		return "This plan cannot run yet."
	case len(p.Refusals) > 0:
		return "This plan cannot run: see the reasons under Refused."
	case p.Empty():
		return emptyPlanSummary(p, unreachable)
	case p.Discards, len(p.Held) == 0 && slices.ContainsFunc(p.Steps, isReplacementStep): // a re-run would replace the replica again
		return describePlanCounts(p)
	case unreachable != "":
		return describePlanCounts(p) + describeDeferredCount(p) + " Re-run the command when " +
			describeClustersAs(p.UnreachableClusters(), "reachable") + "."
	}
	if len(p.ClustersWithTerminatingNamespace()) > 0 {
		return describePlanCounts(p) + describeDeferredCount(p) + " Re-run the command when " + p.DeferredUntil() + "."
	}
	return describePlanCounts(p) + describeDeferredCount(p)
}

func isReplacementStep(s planner.Step) bool { return s.Payload.Replaces }

// describeClustersAs returns a clause such as "clusters usw1 and use1 are reachable".
func describeClustersAs(names []string, state string) string {
	if len(names) == 1 {
		return "cluster " + names[0] + " is " + state
	}
	return "clusters " + strings.Join(names[:len(names)-1], ", ") + " and " + names[len(names)-1] + " are " + state
}

func emptyPlanSummary(p *planner.Plan, unreachable string) string {
	switch {
	case unreachable != "":
		return "No changes. Nothing can be applied until " + describeClustersAs(p.UnreachableClusters(),
			"reachable") + "." + describeDeferredCount(p)
	case p.Recovery != nil:
		return "No changes. An earlier run has finished this operation."
	case p.CleansUp:
		return "No changes. There is no tombstone to clean up or drop."
	case p.Destroys:
		return "No changes. The clusters contain nothing to delete."
	case len(p.UnavailableClusters()) > 0, len(p.Held) > 0:
		return "No changes. Nothing can be applied until " + p.DeferredUntil() + "." + describeDeferredCount(p)
	case len(p.DisksAtRisk) > 0:
		return "No changes. However, " + texts.CountAs(len(p.DisksAtRisk), "replica will lose its volume when its pod terminates",
			"replicas will lose their volumes when their pods terminate") + "."
	case p.Goal.Applies && p.Goal.Now.QuorumMargin < p.Goal.SteadyState.QuorumMargin:
		return "No changes. All clusters match the topology, but some replicas are down. Run `quorate status` for details."
	}
	return "No changes. All clusters match the topology."
}
