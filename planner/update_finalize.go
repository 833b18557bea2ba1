package planner

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// BuildFinalize builds the plan that finalizes an upgrade now, regardless of rollout.finalizeAfter. A rollback is impossible afterwards.
func BuildFinalize(in Input) *Plan {
	return runPlanningPasses(newPlanState(in), finalizeRequest{}, []planningPass{func(ps *planState, b *planBuilder) {
		unavailable := ps.unavailableClusters()
		switch record := regions.RecordedUpgrade(ps.clusterStates); {
		case len(unavailable) > 0:
			b.refuseUnavailable(unavailable, "", "cannot verify that all replicas in "+joinWithAnd(unavailable)+" are upgraded")
		case record == nil && !ps.isDataOlderThan(ps.plannedVersion()):
			b.addNote("there is no upgrade to finalize")
		case len(ps.outdatedReplicas().update) > 0:
			b.addRefusal(Refusal{
				Code: "update-pending", Message: "not all replicas are upgraded yet",
				Hint: "finish the update first: quorate apply",
			})
		default:
			step := ps.finalizeStep("finalize", "finalization was requested")
			step.Payload.IsRequested = true
			b.chainStep(step)
		}
	}})
}

// isDataOlderThan reports whether the data version is known to be older than the given one, such as 26.2.
func (ps *planState) isDataOlderThan(version string) bool {
	return ps.DataVersion != "" && version != "" && semver.Compare("v"+ps.DataVersion, "v"+version) < 0
}

// UnfinalizedUpgrade returns the recorded upgrade that can still be rolled back, or nil, and the end of its rollback window. The time is
// zero if the run itself or `quorate finalize` finalizes the upgrade.
func UnfinalizedUpgrade(t *regions.Topology, states []regions.ClusterState) (*regions.UpgradeRecord, time.Time) {
	record := regions.RecordedUpgrade(states)
	after := t.Spec.Rollout.FinalizeAfterDuration()
	if record == nil || record.Since.IsZero() || after == 0 {
		return record, time.Time{}
	}
	return record, record.Since.Add(after)
}

// raisesDataVersion returns the lowest version that a replica runs, such as 25.4, and whether the plan could upgrade the data to a newer
// one. An image whose tag shows no version may be newer.
func (ps *planState) raisesDataVersion() (from string, raises bool) {
	for _, u := range ps.imageChanges() {
		before, after := semver.MajorMinor(profiles.ImageVersion(u.from)), semver.MajorMinor(profiles.ImageVersion(u.to))
		if before != "" && after != "" && semver.Compare(before, after) >= 0 {
			continue
		}
		if !raises || semver.Compare(before, from) < 0 {
			from = before
		}
		raises = true
	}
	return strings.TrimPrefix(from, "v"), raises
}

// UpgradeBlockerQueries returns the queries to run in the database before planning an upgrade.
func UpgradeBlockerQueries(in Input) []profiles.FinalizationBlocker {
	if in.Profile.Upgrade.Finalization == nil {
		return nil
	}
	if _, raises := newPlanState(in).raisesDataVersion(); !raises {
		return nil
	}
	return in.Profile.Upgrade.Finalization.Blockers
}

// blockAutoFinalization pins the data version before the first replica runs a newer version.
func blockAutoFinalization(ps *planState, b *planBuilder) {
	from, raises := ps.raisesDataVersion()
	if ps.Profile.Upgrade.Finalization == nil || !raises || len(ps.outdatedReplicas().update) == 0 {
		return
	}
	for _, obstacle := range ps.UpgradeBlockers {
		b.addNote("before this upgrade: " + obstacle)
	}
	if record := regions.RecordedUpgrade(ps.clusterStates); record != nil && from != "" && semver.Compare("v"+record.From, "v"+from) < 0 {
		step := ps.finalizeStep("finalize-former", "required before the next upgrade")
		step.Payload.Version = from
		if unavailable := ps.unavailableClusters(); len(unavailable) > 0 {
			b.refuseUnavailable(unavailable, step.ID, "cannot start another upgrade until the upgrade from "+record.From+
				" is finalized. Finalizing "+
				"is blocked, because quorate cannot verify that the replicas in "+joinWithAnd(unavailable)+" run the new version")
		}
		b.chainStep(step)
	} else if record == nil && ps.isDataOlderThan(from) {
		b.addRefusal(Refusal{
			Code: "not-finalized",
			Message: fmt.Sprintf("the upgrade to %s was never finalized, so the data is still at version %s. Releases after %s cannot "+
				"read that data version", from, ps.DataVersion, from),
			Hint: "finalize that upgrade first: quorate finalize",
		})
	}
	configureUnsetSettings(ps, b)
	b.chainStep(Step{
		ID: "hold", Kind: KindHook, Summary: "Disable automatic upgrade finalization",
		Why: "keeps a rollback possible until the upgrade is finalized", Payload: Payload{Hook: HookBlockFinalization},
	})
}

// finalizeUpgrade finalizes once every replica runs the new version: at the end of the run, or after rollout.finalizeAfter.
func finalizeUpgrade(ps *planState, b *planBuilder) {
	blocksFinalization := b.plan.runsHook(HookBlockFinalization)
	record, until := UnfinalizedUpgrade(ps.Topology, ps.clusterStates)
	updates := len(ps.outdatedReplicas().update) > 0
	switch {
	case ps.Profile.Upgrade.Finalization == nil || !blocksFinalization && record == nil:
	case len(b.plan.Held) > 0: // the deferred steps must run first
	case deferIfClusterUnavailable(ps, b, ps.finalizeStep("finalize", "")):
	case !blocksFinalization && record.From == ps.plannedVersion():
		step := ps.finalizeStep("finalize", "the upgrade was rolled back, so finalization no longer needs to be blocked")
		step.Summary, step.Payload.IsRevert = "Re-enable automatic upgrade finalization", true
		b.chainStep(step)
	case ps.Topology.Spec.Rollout.FinalizeAfterDuration() == 0:
		b.chainStep(ps.finalizeStep("finalize", "all replicas run the new version; a finalized upgrade cannot be rolled back"))
	case blocksFinalization || updates || until.IsZero():
		b.chainStep(Step{
			ID: "updated", Kind: KindHook, Summary: "Start the rollback window of " + ps.Topology.Spec.Rollout.FinalizeAfter,
			Why: "rollout.finalizeAfter", Payload: Payload{Hook: HookStartRollbackWindow},
		})
	case !ps.Now.IsZero() && !ps.Now.Before(until):
		b.chainStep(ps.finalizeStep("finalize", "rollout.finalizeAfter has elapsed; a finalized upgrade cannot be rolled back"))
	default:
		b.addNote(fmt.Sprintf("you can roll back to version %s until the upgrade is finalized. The first `quorate apply` after %s "+
			"finalizes it; `quorate finalize` does so immediately", record.From, until.UTC().Format(time.RFC3339)))
	}
}

func (ps *planState) finalizeStep(id, why string) Step {
	return Step{
		ID: id, Kind: KindHook, Summary: "Finalize the upgrade", Why: why,
		Payload: Payload{Hook: HookFinalize, Version: ps.plannedVersion()},
	}
}

// plannedVersion returns the version in the desired templates, such as 26.2, or the running version if no templates were compared. It is
// empty if no image tag shows a version.
func (ps *planState) plannedVersion() string {
	version := ""
	for _, p := range ps.allPools() {
		image := DatabaseImage(p.template, ps.Topology, ps.Profile)
		if p.template == nil {
			image = p.runningImage()
		}
		version = cmp.Or(version, semver.MajorMinor(profiles.ImageVersion(image)))
	}
	return strings.TrimPrefix(version, "v")
}

// runningImage returns the image of the pool's first replica that has a pod.
func (p *pool) runningImage() string {
	for ordinal := range p.members {
		if pod := p.findPod(ordinal); pod != nil {
			return pod.Image
		}
	}
	return ""
}
