package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// Replication rules only say where a database will eventually put its voters, and moving them out of a single region takes hours. With
// spec.spread, quorate therefore queries the actual placement, and assumes no tolerance of a region loss until no range depends on one
// region.

// placesData reports whether the database must place its data to tolerate the loss of a region, and can report its progress.
func placesData(in Input) bool {
	t := in.Topology
	return regions.Spreads(t) && in.Profile.Hooks.Placement != nil && t.Spec.Survive.Failure == regions.FailureRegion &&
		regions.DeclaredLayout(regions.Staying(t)).Exposure(nil).Survives[regions.FailureRegion]
}

// PlacementAsks returns the command that counts the ranges that depend on one region, or nil if the result is irrelevant. While a region
// is down, the database moves its voters to the others, so the count says nothing about its quorum.
func PlacementAsks(in Input) *kustomize.Hook {
	if !placesData(in) || in.Offline || !regions.HoldsData(in.Topology, in.states()) {
		return nil
	}
	members, serves := regions.MembersNow(in.Topology, in.states(), regions.UnaskedStay), map[string]bool{}
	for _, m := range members.Layout.Members {
		serves[m.Region] = serves[m.Region] || !members.Down[m.ID]
	}
	for _, up := range serves {
		if !up {
			return nil
		}
	}
	return &in.Commands().Hooks.Placement.Hook
}

// Rules returns the rules that determine fault tolerance: the database's own, plus one for ranges that are not placed yet.
func Rules(in Input) []regions.Replication {
	if !unplaced(in) {
		return in.Replication
	}
	voters := in.Topology.Spec.Survive.Voters
	if how := in.Profile.Hooks.Replication; how != nil && len(in.Replication) > 0 {
		voters = regions.VotersOf(in.Replication, how.Default)
	}
	return append(slices.Clone(in.Replication), in.Placing.Rule(voters))
}

func unplaced(in Input) bool { return in.Placing != nil && !in.Placing.Done() }

// isAwaitingPlacement reports whether the expansion is waiting for data placement. A replica that is down takes priority.
func (pic *picture) isAwaitingPlacement() bool {
	if !unplaced(pic.Input) || len(pic.describeUnplaceableData()) > 0 {
		return false
	}
	down := regions.MembersNow(pic.Topology, pic.answers, regions.UnaskedStay).Down
	return !slices.Contains(slices.Collect(maps.Values(down)), true)
}

// describeUnplaceableData names the data that would never be replicated across regions, however long a run waits.
func (pic *picture) describeUnplaceableData() []string {
	layout := regions.DeclaredLayout(pic.Topology)
	var out []string
	for _, rule := range pic.Replication {
		switch name := regions.InLine(rule.Of); {
		case rule.OneRegion:
			out = append(out, name+" is constrained to one region")
		case !pic.isRuleToRaise(rule) && !layout.HasPlacesFor(rule.Voters):
			out = append(out, fmt.Sprintf("%s has %s", name, count(rule.Voters, "voter")))
		}
	}
	if own := pic.Profile.Hooks.Placement.Internal; !layout.HasPlacesFor(own) {
		out = append(out, fmt.Sprintf("the database's system ranges have %d voters, and too many of them would be in one region", own))
	}
	return out
}

// isRuleToRaise reports whether this is the default rule and has fewer voters than survive.voters.
func (pic *picture) isRuleToRaise(rule regions.Replication) bool {
	return rule.Of == pic.Profile.Hooks.Replication.Default && rule.Voters < pic.Topology.Spec.Survive.Voters
}

// noteRules names the user's replication rules that give some data a lower fault tolerance. quorate does not change them.
func noteRules(pic *picture, d *draft) {
	if !placesData(pic.Input) {
		return
	}
	if stuck := pic.describeUnplaceableData(); len(stuck) > 0 {
		d.note("the database cannot tolerate the loss of a region, because " + strings.Join(stuck,
			"; ") + ". This run therefore does not wait for data to rebalance. To tolerate the loss of a region, change the database's " +
			"replication settings or the number of replicas")
	}
	for _, rule := range pic.Replication {
		if want := pic.Topology.Spec.Survive.Voters; pic.spreading && rule.Voters < want && !pic.isRuleToRaise(rule) {
			d.note(fmt.Sprintf("%s is configured in the database with %s, but survive.voters is %d. quorate does not change that "+
				"database setting", regions.InLine(rule.Of), count(rule.Voters, "voter"), want))
		}
	}
	if pic.Placing == nil && PlacementAsks(pic.Input) != nil {
		d.note("data placement across regions was not checked; see `quorate status`")
	}
}

// placeEarly waits for data placement before any restart if the expansion is otherwise complete. The restarts then tolerate the loss of a
// region.
func placeEarly(pic *picture, d *draft) {
	if unplaced(pic.Input) && !pic.hasExpansionStepsLeft() && place(pic, d) {
		d.plan.Promise.Replication = d.members.Layout.Replication
	}
}

// placeLate waits once all replicas and voters exist. That is before the scale-down, unless the surplus replicas would force their region
// to hold a majority of some range's voters.
func placeLate(pic *picture, d *draft) {
	if pic.spreading || unplaced(pic.Input) {
		place(pic, d)
	}
}

// place adds the step if the members at this point of the plan allow the placement, and reports whether it did.
func place(pic *picture, d *draft) bool {
	if !placesData(pic.Input) || d.plan.runs(HookPlacement) || pic.incomplete() || len(pic.describeUnplaceableData()) > 0 {
		return false
	}
	layout, voters := &d.members.Layout, pic.Topology.Spec.Survive.Voters
	if !layout.HasPlacesFor(voters) || !layout.HasPlacesFor(pic.Profile.Hooks.Placement.Internal) {
		return false
	}
	if layout.Replication = regions.Placed(layout.Replication); d.plan.runs(HookReplication) {
		layout.Replication = pic.raisedReplicationRules()
	}
	why := "until the data is replicated, the database does not tolerate the loss of a region"
	if unplaced(pic.Input) {
		why += "; the database currently has " + pic.Placing.String()
	}
	d.link(Step{
		ID: "placement", Kind: KindHook, Summary: "Wait for all ranges to be replicated across regions", Why: why,
		Payload: Payload{Hook: HookPlacement, Rules: layout.Replication},
	})
	return true
}
