package planner

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// BuildFinalize builds the plan that finalizes an upgrade now, regardless of rollout.finalizeAfter. A rollback is impossible afterwards.
func BuildFinalize(in Input) *Plan {
	return write(newPicture(in), []operation{listClusters, refuseWrongClusters, func(pic *picture, d *draft) {
		away := pic.away()
		switch record := regions.RecordedUpgrade(pic.answers); {
		case len(away) > 0:
			d.refuseAway(away, "", "cannot verify that all replicas in "+enumerate(away)+" are upgraded")
		case record == nil && !pic.lagsBehind(pic.plannedVersion()):
			d.note("there is no upgrade to finalize")
		case len(pic.outdatedReplicas().update) > 0:
			d.refuse(Refusal{
				Code: "update-pending", Message: "not all replicas are upgraded yet",
				Hint: "finish the update first: quorate apply",
			})
		default:
			step := pic.finalizeStep("finalize", "finalization was requested")
			step.Payload.Asked = true
			d.link(step)
		}
	}})
}

// lagsBehind reports whether the data version is known to be older than the given one, such as 26.2.
func (pic *picture) lagsBehind(version string) bool {
	return pic.DataVersion != "" && version != "" && semver.Compare("v"+pic.DataVersion, "v"+version) < 0
}

// UpgradeOpen returns the recorded upgrade that can still be rolled back, or nil, and the end of its rollback window. The time is zero if
// the run itself or `quorate finalize` finalizes the upgrade.
func UpgradeOpen(t *regions.Topology, states []regions.ClusterState) (*regions.UpgradeRecord, time.Time) {
	record := regions.RecordedUpgrade(states)
	after := t.Spec.Rollout.FinalizeAfterDuration()
	if record == nil || record.Since.IsZero() || after == 0 {
		return record, time.Time{}
	}
	return record, record.Since.Add(after)
}

// raisesDataVersion returns the lowest version that a replica runs, such as 25.4, and whether the plan could upgrade the data to a newer
// one. An image whose tag shows no version may be newer.
func (pic *picture) raisesDataVersion() (from string, raises bool) {
	for _, u := range pic.imageChanges() {
		before, after := semver.MajorMinor(kustomize.VersionOf(u.from)), semver.MajorMinor(kustomize.VersionOf(u.to))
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

// UpgradeAsks returns the queries to run in the database before planning an upgrade.
func UpgradeAsks(in Input) []kustomize.Obstacle {
	if in.Profile.Upgrade.Finalization == nil {
		return nil
	}
	if _, raises := newPicture(in).raisesDataVersion(); !raises {
		return nil
	}
	return in.Profile.Upgrade.Finalization.Obstacles
}

// keepVersion pins the data version before the first replica runs a newer version.
func keepVersion(pic *picture, d *draft) {
	from, raises := pic.raisesDataVersion()
	if pic.Profile.Upgrade.Finalization == nil || !raises || len(pic.outdatedReplicas().update) == 0 {
		return
	}
	for _, obstacle := range pic.Obstacles {
		d.note("before this upgrade: " + obstacle)
	}
	if record := regions.RecordedUpgrade(pic.answers); record != nil && from != "" && semver.Compare("v"+record.From, "v"+from) < 0 {
		step := pic.finalizeStep("finalize-former", "required before the next upgrade")
		step.Payload.Version = from
		if away := pic.away(); len(away) > 0 {
			d.refuseAway(away, step.ID, "cannot start another upgrade until the upgrade from "+record.From+" is finalized. Finalizing "+
				"is blocked, because quorate cannot verify that the replicas in "+enumerate(away)+" run the new version")
		}
		d.link(step)
	} else if record == nil && pic.lagsBehind(from) {
		d.refuse(Refusal{
			Code: "not-finalized",
			Message: fmt.Sprintf("the upgrade to %s was never finalized, so the data is still at version %s. Releases after %s cannot "+
				"read that data version", from, pic.DataVersion, from),
			Hint: "finalize that upgrade first: quorate finalize",
		})
	}
	changeSettings(pic, d)
	d.link(Step{
		ID: "hold", Kind: KindHook, Summary: "Disable automatic upgrade finalization",
		Why: "keeps a rollback possible until the upgrade is finalized", Payload: Payload{Hook: HookHold},
	})
}

// finalize finalizes once every replica runs the new version: at the end of the run, or after rollout.finalizeAfter.
func finalize(pic *picture, d *draft) {
	keeps := d.plan.runs(HookHold)
	record, until := UpgradeOpen(pic.Topology, pic.answers)
	updates := len(pic.outdatedReplicas().update) > 0
	switch {
	case pic.Profile.Upgrade.Finalization == nil || !keeps && record == nil:
	case len(d.plan.Held) > 0: // the deferred steps must run first
	case putOffWhileSilent(pic, d, pic.finalizeStep("finalize", "")):
	case !keeps && record.From == pic.plannedVersion():
		step := pic.finalizeStep("finalize", "the upgrade was rolled back, so finalization no longer needs to be blocked")
		step.Summary, step.Payload.Back = "Re-enable automatic upgrade finalization", true
		d.link(step)
	case pic.Topology.Spec.Rollout.FinalizeAfterDuration() == 0:
		d.link(pic.finalizeStep("finalize", "all replicas run the new version; a finalized upgrade cannot be rolled back"))
	case keeps || updates || until.IsZero():
		d.link(Step{
			ID: "updated", Kind: KindHook, Summary: "Start the rollback window of " + pic.Topology.Spec.Rollout.FinalizeAfter,
			Why: "rollout.finalizeAfter", Payload: Payload{Hook: HookUpdated},
		})
	case !pic.Now.IsZero() && !pic.Now.Before(until):
		d.link(pic.finalizeStep("finalize", "rollout.finalizeAfter has elapsed; a finalized upgrade cannot be rolled back"))
	default:
		d.note(fmt.Sprintf("you can roll back to version %s until the upgrade is finalized. The first `quorate apply` after %s "+
			"finalizes it; `quorate finalize` does so immediately", record.From, until.UTC().Format(time.RFC3339)))
	}
}

func (pic *picture) finalizeStep(id, why string) Step {
	return Step{
		ID: id, Kind: KindHook, Summary: "Finalize the upgrade", Why: why,
		Payload: Payload{Hook: HookFinalize, Version: pic.plannedVersion()},
	}
}

// plannedVersion returns the version in the desired templates, such as 26.2, or the running version if no templates were compared. It is
// empty if no image tag shows a version.
func (pic *picture) plannedVersion() string {
	version := ""
	for _, p := range pic.pools() {
		image := DatabaseImage(p.template, pic.Topology, pic.Profile)
		if p.template == nil {
			image = p.image()
		}
		version = cmp.Or(version, semver.MajorMinor(kustomize.VersionOf(image)))
	}
	return strings.TrimPrefix(version, "v")
}

// image returns the image of the pool's first replica that has a pod.
func (p *pool) image() string {
	for ordinal := range p.members {
		if pod := p.pod(ordinal); pod != nil {
			return pod.Image
		}
	}
	return ""
}
