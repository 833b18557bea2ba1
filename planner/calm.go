package planner

import (
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// calm is the precondition for a drill or an evacuation: all replicas are ready, and no other operation is in progress.
type calm struct {
	begins  string // for messages, such as "a drill"
	without string // a region that may already be down, if any
}

func (c calm) refuse(pic *picture, d *draft) {
	if p := regions.Paused(pic.answers); p != nil {
		d.refuse(Refusal{Code: "paused", Message: p.Reason(), Hint: "find out why the deployment was paused, then run `quorate resume`"})
	}
	refuseMoving(pic, d)
	refuseLeavers(pic, d)
	if away := pic.away(); len(away) > 0 {
		d.refuseAway(away, "", c.begins+" requires a fully healthy deployment, but "+d.plan.whyAway())
		return
	}
	if !pic.initialised {
		d.refuse(Refusal{
			Code: "not-installed", Message: "the database is not installed yet",
			Hint: "finish the installation first: quorate apply",
		})
		return
	}
	for _, p := range pic.pools() {
		if p.live == nil {
			continue // its replicas are reported as down below
		}
		if len(p.site.state.Adrift(p.name)) > 0 {
			d.refuse(Refusal{
				Code: "set-gone", Cluster: p.site.name, Message: p.site.missingSet(p.name) + ", and its pods are orphaned",
				Hint: "recreate the StatefulSet first (its pods keep running): quorate apply",
			})
			continue
		}
		emptied := p.site.region == c.without && p.replicas() == 0 // by a run that crashed before the controller observed it
		if reason := p.poolPendingUpdateReason(); reason != "" && !emptied {
			d.refuse(Refusal{
				Code: "update-pending", Cluster: p.site.name, Message: p.site.name + ": " + reason,
				Hint: "finish the update first: quorate apply",
			})
		}
	}
	if down := c.down(pic, d); len(down) > 0 {
		d.refuse(Refusal{
			Code: "replicas-down", Message: c.begins + " requires a fully healthy deployment, but these replicas are down: " +
				strings.Join(down, ", "),
			Hint: "recover these replicas first: quorate apply",
		})
	}
}

func (c calm) down(pic *picture, d *draft) []string {
	var out []string
	for id, down := range d.members.Down {
		if down && (c.without == "" || pic.Topology.RegionOf(id.Cluster) != c.without) {
			out = append(out, id.String())
		}
	}
	slices.Sort(out)
	return out
}
