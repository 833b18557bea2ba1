package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// Replication rules only say where a database will eventually put its voters, and moving them out of a single region takes hours. quorate
// therefore queries the actual placement, and assumes no tolerance of a region loss until no range depends on one region.

// tracksRangePlacement reports whether the database must place its data to tolerate the loss of a region, and can report its progress.
func tracksRangePlacement(in Input) bool {
	t := in.Topology
	if in.Profile.Hooks.Placement == nil || t.Spec.Survive.Failure != regions.FailureRegion {
		return false
	}
	layout := regions.DeclaredLayout(regions.WithoutRemovedClusters(t))
	if regions.HasRegionExpansion(t) {
		layout = layout.Baseline() // the plan explains why the system ranges cannot spread
	}
	return layout.FaultTolerance(nil).Survives[regions.FailureRegion]
}

// PlacementQuery returns the command that counts the ranges that depend on one region, or nil if the result is irrelevant. While a region
// is down, the database moves its voters to the others, so the count says nothing about its quorum.
func PlacementQuery(in Input) *profiles.Hook {
	if !tracksRangePlacement(in) || in.Offline || !regions.DatabaseHasData(in.Topology, in.availableStates()) {
		return nil
	}
	members, regionUp := regions.ObservedMembership(in.Topology, in.availableStates(), regions.SurplusCountsAsMember), map[string]bool{}
	for _, m := range members.Layout.Members {
		regionUp[m.Region] = regionUp[m.Region] || !members.Down[m.ID]
	}
	for _, up := range regionUp {
		if !up {
			return nil
		}
	}
	return &in.EffectiveProfile().Hooks.Placement.Hook
}

// EffectiveReplicationRules returns the rules that determine fault tolerance: the database's own, plus one for ranges that are not placed
// yet. During a multi-region expansion, all their voters may be in one region. Otherwise only the loss of a region is in doubt.
func EffectiveReplicationRules(in Input) []regions.ReplicationRule {
	if !hasUnplacedRanges(in) {
		return in.Replication
	}
	rule := in.Placement.AsReplicationRule(defaultVoters(in))
	rule.OneRegion = regions.HasRegionExpansion(in.Topology)
	return append(slices.Clone(in.Replication), rule)
}

// defaultVoters returns the number of voters of data that has no rule of its own.
func defaultVoters(in Input) int {
	if cfg := in.Profile.Hooks.Replication; cfg != nil && len(in.Replication) > 0 {
		return regions.VotersOfRule(in.Replication, cfg.Default)
	}
	return in.Topology.Spec.Survive.Voters
}

// hasUnplacedRanges reports whether ranges depend on one region. During an expansion that is assumed if the query failed. Otherwise the
// failure makes the checks that need the placement unknown.
func hasUnplacedRanges(in Input) bool {
	return in.Placement != nil && !in.Placement.Done() && (!in.Placement.Unknown || regions.HasRegionExpansion(in.Topology))
}

// mustAwaitPlacement reports whether an apply waits for rebalancing. Without an expansion, only restarts that must tolerate the loss of a
// region need that.
func (ps *planState) mustAwaitPlacement() bool {
	return hasUnplacedRanges(ps.Input) &&
		(regions.HasRegionExpansion(ps.Topology) || ps.Topology.Spec.Survive.WhileUpdating == regions.FailureRegion)
}

// isAwaitingPlacement reports whether the expansion is waiting for data placement. A replica that is down takes priority.
func (ps *planState) isAwaitingPlacement() bool {
	if !ps.mustAwaitPlacement() || len(ps.describeUnplaceableData()) > 0 {
		return false
	}
	down := regions.ObservedMembership(ps.Topology, ps.clusterStates, regions.SurplusCountsAsMember).Down
	return !slices.Contains(slices.Collect(maps.Values(down)), true)
}

// describeUnplaceableData names the data that would never be replicated across regions, however long a run waits.
func (ps *planState) describeUnplaceableData() []string {
	layout := regions.DeclaredLayout(ps.Topology)
	var out []string
	for _, rule := range ps.Replication {
		switch name := texts.SafeValue(rule.Of); {
		case rule.OneRegion:
			out = append(out, name+" is constrained to one region")
		case !ps.needsMoreVoters(rule) && !layout.CanSpreadVoters(rule.Voters):
			out = append(out, fmt.Sprintf("%s has %s", name, texts.Count(rule.Voters, "voter")))
		case rule.Constraints != nil && !layout.CanTolerateRegionLoss(ps.withRaisedVoters(rule)):
			out = append(out, name+" is constrained to "+texts.SafeValue(rule.Constraints.Text))
		}
	}
	if own := ps.Profile.Hooks.Placement.Internal; !layout.CanSpreadVoters(own) {
		out = append(out, fmt.Sprintf("the database's system ranges have %d voters, and too many of them would be in one region", own))
	}
	return out
}

// needsMoreVoters reports whether a rule has the default voter count, and that is below survive.voters.
func (ps *planState) needsMoreVoters(rule regions.ReplicationRule) bool {
	return ps.withRaisedVoters(rule).Voters != rule.Voters
}

// noteUnplaceableData names the user's replication rules that give some data a lower fault tolerance. quorate does not change them.
func noteUnplaceableData(ps *planState, b *planBuilder) {
	if !tracksRangePlacement(ps.Input) || !regions.HasRegionExpansion(ps.Topology) {
		return
	}
	if stuck := ps.describeUnplaceableData(); len(stuck) > 0 {
		b.addNote("the database cannot tolerate the loss of a region, because " + strings.Join(stuck,
			"; ") + ". This run therefore does not wait for data to rebalance. To tolerate the loss of a region, change the database's " +
			"replication settings or the number of replicas")
	}
	for _, rule := range ps.Replication {
		if want := ps.Topology.Spec.Survive.Voters; ps.expandingRegions && rule.Voters < want && !ps.needsMoreVoters(rule) {
			b.addNote(fmt.Sprintf("%s is configured in the database with %s, but survive.voters is %d. quorate does not change that "+
				"database setting", texts.SafeValue(rule.Of), texts.Count(rule.Voters, "voter"), want))
		}
	}
	if ps.Placement == nil && PlacementQuery(ps.Input) != nil {
		b.addNote("data placement across regions was not checked; see `quorate status`")
	}
}

// awaitPlacementBeforeUpdate waits for data placement before any restart if the expansion is otherwise complete. The restarts then
// tolerate the loss of a region.
func awaitPlacementBeforeUpdate(ps *planState, b *planBuilder) {
	if ps.mustAwaitPlacement() && !ps.hasExpansionStepsLeft() && addPlacementStep(ps, b) {
		b.plan.Goal.Replication = b.members.Layout.Replication
	}
}

// awaitPlacementAfterScaling waits once all replicas and voters exist. That is before the scale-down, unless the surplus replicas would
// force their region to hold a majority of some range's voters.
func awaitPlacementAfterScaling(ps *planState, b *planBuilder) {
	if ps.expandingRegions || ps.mustAwaitPlacement() {
		addPlacementStep(ps, b)
	}
}

// addPlacementStep adds the step if the members at this point of the plan allow the placement, and reports whether it did.
func addPlacementStep(ps *planState, b *planBuilder) bool {
	if !tracksRangePlacement(ps.Input) || b.plan.runsHook(HookPlacement) || ps.hasUnavailableCluster() ||
		len(ps.describeUnplaceableData()) > 0 {
		return false
	}
	layout, voters := &b.members.Layout, ps.Topology.Spec.Survive.Voters
	if !layout.CanSpreadVoters(voters) || !layout.CanSpreadVoters(ps.Profile.Hooks.Placement.Internal) {
		return false
	}
	if layout.Replication = regions.RulesAfterRebalancing(layout.Replication); b.plan.runsHook(HookReplication) {
		layout.Replication = ps.raisedReplicationRules()
	}
	why := "until the data is replicated, the database does not tolerate the loss of a region"
	if hasUnplacedRanges(ps.Input) {
		why += "; the database currently has " + ps.Placement.String()
	}
	b.chainStep(Step{
		ID: "placement", Kind: KindHook, Summary: "Wait for all ranges to be replicated across regions", Why: why,
		Payload: Payload{Hook: HookPlacement, Rules: layout.Replication},
	})
	return true
}

// awaitPlacementAfterRestore waits for the voters that moved out of an evacuated region to return. The region is restored either way, so
// the step only warns if rebalancing stalls.
func awaitPlacementAfterRestore(ps *planState, b *planBuilder) {
	if b.plan.runsHook(HookRestored) && addPlacementStep(ps, b) {
		b.plan.Steps[len(b.plan.Steps)-1].Payload.Optional = true
	}
}
