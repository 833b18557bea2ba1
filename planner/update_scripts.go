package planner

import (
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/kustomize/scripts"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

const scriptsStepID = "scripts"

func (ps *planState) scriptsEvidence() []evidence.Kind {
	return onlyIf(ps.Profile.Scripts != nil && ps.stage.IsInstalled() && !ps.Offline, evidence.Scripts)
}

func (in Input) isScriptsObject(ref regions.ObjectRef) bool {
	return ref.IsBuiltinKind("ConfigMap") && ref.Name == scripts.Name(in.Topology, in.Profile.Scripts)
}

// changedScripts returns the cluster's ConfigMap with the profile's scripts if it exists with other files than the desired ones.
func (ps *planState) changedScripts(s *targetCluster) *regions.ObjectState {
	for i, o := range s.objects {
		if ps.isScriptsObject(o.Ref) && o.Live != nil && !maps.Equal(scripts.FilesOf(o.Live), scripts.FilesOf(o.After)) {
			return &s.objects[i]
		}
	}
	return nil
}

// postponeScripts keeps applyObjects from changing the scripts in all clusters at once. A restore does that, because it stops all replicas.
func postponeScripts(ps *planState, b *planBuilder) {
	b.postponedScripts = lists.Map(lists.Filter(ps.clusters, func(s *targetCluster) bool { return ps.changedScripts(s) != nil }),
		func(s *targetCluster) string { return s.name })
}

// updateScripts precedes every repair and needs no healthy database, because the new scripts may be the repair. It also covers the pods
// that have yet to receive a ConfigMap that is already current.
func updateScripts(ps *planState, b *planBuilder) {
	if ps.KeepsScripts {
		if len(b.postponedScripts) > 0 {
			b.addNote("this plan leaves the profile's scripts as they are. To update them, run `quorate apply` afterwards")
		}
		return
	}
	step, isSynced := Step{
		ID: scriptsStepID, Kind: KindHook, Why: "the leader's last; the previous ones return if their test fails or health worsens",
		Payload: Payload{Hook: HookScripts},
	}, false
	p := &step.Payload
	for _, s := range lists.Filter(ps.clusters, func(s *targetCluster) bool { return !s.isUnavailable() }) {
		changed := ps.changedScripts(s)
		if changed != nil || slices.Contains(ClustersOfReplicas(ps.OutdatedScripts), s.name) {
			p.Peers = append(p.Peers, s.name)
		}
		if changed != nil {
			isSynced = isSynced || ps.ExpectsSync || changed.AppliedBy != ""
			p.Objects = append(lists.Difference(p.Objects, []regions.ObjectRef{changed.Ref}), changed.Ref)
			p.TakeOver = append(p.TakeOver, lists.Filter(sharedOwnershipObjects(s), ps.isScriptsObject)...)
			isScripts := func(f ForcedObject) bool { return ps.isScriptsObject(f.Object) }
			p.Force = append(p.Force, lists.Filter(ps.forcedObjects(s), isScripts)...)
		}
	}
	if len(p.Peers) == 0 {
		return
	}
	step.Summary = "Update and test the scripts in " + strings.Join(p.Peers, ", ") + ", one cluster at a time"
	b.chainStep(step)
	noteScriptsUpdate(ps, b, isSynced)
}

func noteScriptsUpdate(ps *planState, b *planBuilder, isSynced bool) {
	if isSynced {
		b.addNote("a GitOps sync changes the scripts of the running replicas in all clusters at once, before quorate can test them. To " +
			"update one cluster at a time, " + hintSuspendGitOps)
	}
	for _, s := range ps.clusters {
		if s.unavailable == ReasonUnreachable {
			b.deferStep(Step{ID: s.name + "/" + scriptsStepID, Cluster: s.name, Summary: "Update the scripts in " + s.name},
				"cluster "+s.name+" is unreachable")
		}
	}
}

// updatesScripts reports whether the replicas may compute another configuration after the plan's step for their scripts.
func (b *planBuilder) updatesScripts() bool { return b.plan.findStep(scriptsStepID) != nil }

// comparedWithOldScripts reports whether no replica that has compared the configuration had the desired scripts.
func (ps *planState) comparedWithOldScripts() bool {
	return len(lists.Difference(ps.Configuration.Replicas(), ps.OutdatedScripts)) == 0
}

// withoutNewDefaults omits the changes that an approved plan could not show, because only its new scripts make them.
func (p *Plan) withoutNewDefaults(changes []SettingChange) []SettingChange {
	if !p.isConfigurationProvisional() {
		return changes
	}
	return lists.Filter(changes, func(c SettingChange) bool {
		isShown := slices.ContainsFunc(p.Settings, func(shown SettingChange) bool { return shown.Name == c.Name })
		return isShown || c.Step != configureStep().ID
	})
}

func (p *Plan) isConfigurationProvisional() bool {
	step := p.findStep(configureStep().ID)
	return step != nil && step.Payload.Provisional
}

// settingsToCompare returns the setting changes of a fresh plan that p must have shown.
func (p *Plan) settingsToCompare(fresh *Plan) []SettingChange {
	if fresh.isConfigurationProvisional() {
		return fresh.Settings
	}
	return p.withoutNewDefaults(fresh.Settings)
}

// notePendingPodRestarts names the replicas that need a restart for a fix in their scripts, unless the plan restarts them.
func notePendingPodRestarts(ps *planState, b *planBuilder) {
	if note := b.plan.DescribePendingPodRestarts(ps.configurationReports()); note != "" {
		b.addNote(note + " [restart-pending]")
	}
}

// hasOtherScripts reports whether the plan was saved by a version of quorate with other built-in scripts.
func (b Baseline) hasOtherScripts(in Input) bool {
	return in.Profile.HasBuiltinManifests() && slices.ContainsFunc(b.Clusters, func(c ClusterBaseline) bool {
		isScripts := func(o RenderedDigest) bool { return in.isScriptsObject(o.Object) }
		return !slices.Equal(lists.Filter(c.Objects, isScripts), lists.Filter(renderedDigests(in.Desired[c.Name]), isScripts))
	})
}
