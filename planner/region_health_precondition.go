package planner

import (
	"cmp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
)

// healthPrecondition is the precondition for a drill or an evacuation: all replicas are ready, and no other operation is in progress.
type healthPrecondition struct {
	action       string // for messages, such as "a drill"
	exemptRegion string // a region that may already be down, if any
}

// checkPlannedOutage evaluates the preconditions of a drill or an evacuation. A pause is reported with them.
func checkPlannedOutage(ps *planState, b *planBuilder) {
	b.evaluateCheck(ps, findCheck(checkPause), []Step{{}})
	checkPreconditions(effectTakesDown|effectPlannedOutage)(ps, b)
}

func refuseUnlessSteadyState(ps *planState, b *planBuilder) {
	c := healthPrecondition{action: "this operation"}
	switch request := b.plan.Request.(type) {
	case Evacuation:
		c = healthPrecondition{"an evacuation", request.Region}
	case Drill:
		if c.action = "a drill"; request.Fault == FaultFullRestart {
			c.action = "a full restart"
		}
	}
	c.refuseUnlessMet(ps, b)
}

func (c healthPrecondition) refuseUnlessMet(ps *planState, b *planBuilder) {
	unavailable := ps.unavailableClusters()
	if c.exemptRegion != "" { // an evacuation may be urgent, and needs only its own region's read replicas
		unavailable = lists.Filter(unavailable, func(name string) bool {
			return !ps.findCluster(name).spec.HasOnlyReadReplicas() || ps.Topology.RegionOf(name) == c.exemptRegion
		})
	} else if ps.stage.IsInstalled() {
		refuseDownReadReplicas(ps, b, c.action)
	}
	if len(unavailable) > 0 {
		b.refuseUnavailable(unavailable, "", c.action+" requires a fully healthy deployment, but "+b.plan.describeUnavailable())
		return
	}
	if !ps.stage.IsInstalled() {
		b.addRefusal(Refusal{
			Code: "not-installed", Message: "the database is not installed yet",
			Hint: "finish the installation first: quorate apply",
		})
		return
	}
	for _, p := range ps.everyPool() {
		if p.live == nil {
			continue // its replicas are reported as down below
		}
		if len(p.cluster.state.OrphanedPods(p.name)) > 0 {
			b.addRefusal(Refusal{
				Code: "set-gone", Cluster: p.cluster.name, Message: p.cluster.missingStatefulSetMessage(p.name) + ", and its pods are " +
					"orphaned",
				Hint: "recreate the StatefulSet first (its pods keep running): quorate apply",
			})
			continue
		}
		// by a run that crashed before the controller observed it
		scaledToZero := p.cluster.region == c.exemptRegion && p.liveReplicas() == 0
		if reason := p.poolPendingUpdateReason(); reason != "" && !scaledToZero && (!p.isRead || c.exemptRegion == "") {
			b.addRefusal(Refusal{
				Code: "update-pending", Cluster: p.cluster.name, Message: p.cluster.name + ": " + reason,
				Hint: "finish the update first: quorate apply",
			})
		}
	}
	if down := c.downReplicas(ps, b); len(down) > 0 {
		b.addRefusal(Refusal{
			Code: "replicas-down", Message: c.action + " requires a fully healthy deployment, but these replicas are down: " +
				strings.Join(down, ", "),
			Hint: cmp.Or(ps.lostNodeHint(b.downReplicas()), "recover these replicas first: quorate apply"),
		})
	}
}

func (c healthPrecondition) downReplicas(ps *planState, b *planBuilder) []string {
	var out []string
	for _, id := range b.downReplicas() {
		if c.exemptRegion == "" || ps.Topology.RegionOf(id.Cluster) != c.exemptRegion {
			out = append(out, id.String())
		}
	}
	slices.Sort(out)
	return out
}
