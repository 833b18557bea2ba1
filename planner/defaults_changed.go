package planner

import (
	"cmp"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// ChangedDefault is an omitted setting whose default the running deployment lacks.
type ChangedDefault struct {
	Setting string `json:"setting"`
	Before  string `json:"before"`
	After   string `json:"after"`
	Why     string `json:"why"`
	// Keep says how to keep the previous value. It is empty if that is not possible.
	Keep string `json:"keep,omitempty"`
	// Restart is true if the replicas restart for it. Deferred is why they do not restart in this run.
	Restart  bool   `json:"restart,omitempty"`
	Deferred string `json:"deferred,omitempty"`
}

// DefaultsDeferredBy returns why the plan defers the restart for changed defaults, or "".
func (p *Plan) DefaultsDeferredBy() string {
	return cmp.Or(lists.Map(p.Defaults, func(d ChangedDefault) string { return d.Deferred })...)
}

// DefaultsObstacle is DefaultsDeferredBy for a plan whose pod templates have all defaults. A refusal that the defaults can have caused
// defers them too, so that they block no other change. If it has another cause, the plan without them is refused as well.
func (p *Plan) DefaultsObstacle() string {
	causes := []string{codeBreaksGoal, load.CodeInvalidArgument, load.CodeFlagAndVariable}
	at := slices.IndexFunc(p.Refusals, func(r Refusal) bool { return slices.Contains(causes, r.Code) })
	if at < 0 || !slices.ContainsFunc(p.Defaults, func(d ChangedDefault) bool { return d.Restart }) {
		return p.DefaultsDeferredBy()
	}
	return cmp.Or(p.DefaultsDeferredBy(), "it would be refused: "+p.Refusals[at].Message)
}

// pendingPodDefaults returns the defaults that the desired pod template has, and that a member or a live template lacks.
func (ps *planState) pendingPodDefaults() []profiles.PodDefault {
	if !ps.stage.IsInstalled() || ps.IsRollback || ps.restoring {
		return nil
	}
	return lists.Filter(ps.Topology.PodDefaults(), func(d profiles.PodDefault) bool { return ps.rollsOut(d.Marker) })
}

// rollsOut reports whether the desired pod template has a marker that a member or a live template lacks.
func (ps *planState) rollsOut(marker string) bool {
	live := ps.countInLiveObjects("StatefulSet", marker)
	return live.without > 0 || live.with > 0 && ps.countInMembers(marker).without > 0
}

// podDefaultsObstacle returns why no member may restart for a pending default now, or "".
func (ps *planState) podDefaultsObstacle() string {
	if len(ps.pendingPodDefaults()) == 0 {
		return ""
	}
	return cmp.Or(ps.upgradeRestartObstacle(), ps.templateObstacle())
}

// templateObstacle returns why a member must not start with the pending defaults, whatever else the plan changes, or "".
func (ps *planState) templateObstacle() string {
	for _, d := range ps.pendingPodDefaults() {
		if d.Since != "" && ps.Topology.HasImageWithoutVersion() {
			return "`" + d.Setting + "` needs " + d.Since + ", but the image has no version tag. Add the tag, or set the field"
		}
		if problem := ps.zoneAffinityObstacle(); d.Setting == regions.SettingZones && problem != "" {
			return problem
		}
		if d.Setting == regions.SettingMembership && ps.ShiftedPatch != "" {
			return ps.ShiftedPatch + " selects a flag or variable by an index that `membership` moves. Check it, and set the field"
		}
	}
	return ps.dataChecksObstacle()
}

func (ps *planState) dataChecksObstacle() string {
	isDataChecks := func(d profiles.PodDefault) bool { return d.Setting == regions.SettingDataChecks }
	problem := cmp.Or(ps.describeDivergedData(), texts.SafeLine(ps.describeFailedQuery(evidence.Hashes)))
	if problem == "" || !slices.ContainsFunc(ps.pendingPodDefaults(), isDataChecks) {
		return ""
	}
	return problem + ". If other restarts must not wait for that, set `dataChecks: disabled`"
}

// deferUpdatesForDefaults covers live pod templates that have the defaults already, after a GitOps sync or an interrupted run. If they also
// have a change of the user's, which may be what repairs the database, only a templateObstacle defers it.
func deferUpdatesForDefaults(ps *planState, b *planBuilder) {
	b.updatesDeferredBy = ps.templateObstacle()
	if LacksPodDefaults(ps.Input) || ps.changesOnlyDefaults() {
		b.updatesDeferredBy = ps.podDefaultsObstacle()
	}
}

// changesOnlyDefaults reports whether the last run with other pod templates differs from the topology by nothing but the defaults.
func (ps *planState) changesOnlyDefaults() bool {
	if len(ps.pendingPodDefaults()) == 0 {
		return false
	}
	current := RollbackDigest(ps.Topology, ps.Desired)
	runs, _ := regions.NewStateQuorum(ps.Topology, ps.unavailableClusters()).RecordedRuns(ps.clusterStates, ps.Now)
	at := slices.IndexFunc(runs, func(r regions.KnownRun) bool { return r.StatefulSetsDigest != "" && r.StatefulSetsDigest != current })
	return at < 0 || slices.Contains(ps.EarlierDigests, runs[at].StatefulSetsDigest)
}

// deferRepairsForDefaults reports whether the plan leaves the members that are down as they are, because their update would only introduce
// a default.
func deferRepairsForDefaults(ps *planState, b *planBuilder) bool {
	isDeferred := b.updatesDeferredBy != "" && ps.changesOnlyDefaults()
	if !isDeferred && !ps.leavesDefaultsPending() || ps.unverifiedRun() != "" || ps.changesReplicasBesidesTemplates() {
		return false
	}
	for _, r := range ps.outdatedReplicas().stuck {
		if b.pinned[r.pool] = true; !ps.KeepsDefaults {
			b.deferStepUntil(updateStep(r.replica, ""), b.updatesDeferredBy, upgradeRestartCondition)
		}
	}
	return true
}

// leavesDefaultsPending reports whether another command finds such templates, and does not change them itself.
func (ps *planState) leavesDefaultsPending() bool {
	return ps.KeepsDefaults && len(ps.pendingPodDefaults()) > 0 &&
		!slices.ContainsFunc(ps.allPools(), func(p *pool) bool { return p.templateChanged })
}

// listChangedDefaults shows each default that this plan introduces or defers.
func listChangedDefaults(ps *planState, b *planBuilder) {
	if !isApplyOfTopology(b.plan, Step{}) || ps.KeepsDefaults || ps.IsRollback || !ps.stage.IsInstalled() {
		return
	}
	all := ps.changedPodDefaults(cmp.Or(ps.DefaultsDeferredBy, b.updatesDeferredBy))
	if slices.ContainsFunc(all, func(d ChangedDefault) bool { return ps.Topology.KeepsInstalled(d.Setting) }) {
		b.deferStepUntil(Step{ID: "defaults", Summary: "Restart the members with the changed defaults"}, ps.DefaultsDeferredBy,
			upgradeRestartCondition)
	}
	for _, d := range objectDefaults(ps.Topology) {
		if d.isOmitted && ps.countInLiveObjects(d.kind, d.marker).without > 0 {
			all = append(all, d.ChangedDefault)
		}
	}
	if ps.isScaleInProtectionNew() {
		all = append(all, ChangedDefault{
			Setting: regions.SettingScaleInProtection, Before: regions.ScaleInProtectionDisabled, After: regions.ScaleInProtectionEnabled,
			Why: "an outdated topology file can otherwise remove members. A removal now needs --allow-removal",
		})
	}
	for _, d := range append(all, ps.changedFailoverTimeout(b.plan.Settings)...) {
		if d.Setting == regions.SettingZones {
			d.Keep = "remove `zones`, or list every zone of the cluster"
		}
		if d.Setting != regions.SettingProfileRevision {
			d.Keep = cmp.Or(d.Keep, "set `"+d.Setting+": "+d.Before+"`")
		}
		b.plan.Defaults = append(b.plan.Defaults, d)
	}
}

func (ps *planState) changedFailoverTimeout(settings []SettingChange) (out []ChangedDefault) {
	rules := ps.Profile.Configuration
	if rules == nil || rules.FailoverSeconds == nil || ps.Topology.Spec.FailoverTimeout != "" {
		return nil
	}
	for _, c := range settings {
		if c.Name == rules.FailoverSeconds.Setting && c.Before != "" {
			out = append(out, ChangedDefault{
				Setting: regions.SettingFailoverTimeout, Before: c.Before + "s", After: c.After + "s",
				Why: "a leader that is unreachable is replaced sooner, which shortens the outage",
			})
		}
	}
	return out
}

func (ps *planState) changedPodDefaults(obstacle string) (out []ChangedDefault) {
	after := map[string]string{
		regions.SettingMembership: regions.MembershipDynamic, regions.SettingDataChecks: regions.DataChecksEnabled,
		regions.SettingProfileRevision: "2", regions.SettingZones: "enforced by a node affinity",
	}
	pending := ps.pendingPodDefaults()
	for _, d := range ps.Topology.PodDefaults() {
		if ps.Topology.KeepsInstalled(d.Setting) || slices.Contains(pending, d) {
			out = append(out, ChangedDefault{
				Setting: d.Setting, Before: previousPodValue(d.Setting), After: after[d.Setting], Why: d.Reason, Restart: true,
				Deferred: obstacle,
			})
		}
	}
	return out
}
