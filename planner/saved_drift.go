package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

const driftSetting = "setting"

// Drift is one change since a plan was saved.
type Drift struct {
	// Code is stable: topology, profile, rendered, cluster, database, replicas, object, field, setting, disruption, volume or irreversible.
	Code    string `json:"code"`
	Cluster string `json:"cluster,omitempty"`
	Message string `json:"message"` // the old and the new value
}

// String formats the drift as one line.
func (m Drift) String() string {
	if m.Cluster == "" {
		return texts.SafeLine(m.Message)
	}
	return texts.SafeLine(m.Cluster + ": " + m.Message)
}

// OfflineDrift returns the drift in the topology, the profile and the rendered overlays, in that order. It contacts no cluster.
func (s *SavedPlan) OfflineDrift(in Input) []Drift { return s.migrated(in).offlineDrift(in) }

func (s *SavedPlan) offlineDrift(in Input) []Drift {
	var out []Drift
	for _, f := range diffObjects(s.Baseline.Topology, redactedTopology(cmp.Or(in.FileTopology, in.Topology))) {
		out = append(out, Drift{Code: "topology", Message: "topology: " + f.String()})
	}
	if in.Profile.Digest() != s.Baseline.Profile {
		out = append(out, Drift{
			Code: "profile", Message: fmt.Sprintf("profile \"%s\" has changed (different quorate version, or the profile was edited)",
				in.Profile.Name),
		})
	}
	hasOtherScripts := s.Baseline.hasOtherScripts(in)
	isCompared := func(o RenderedDigest) bool {
		return !hasOtherScripts || !in.isScriptsObject(o.Object) && !in.isProxyConfigMap(o.Object)
	}
	for _, c := range in.Topology.OrderedClusters() {
		if saved := s.findClusterBaseline(c.Name); saved != nil {
			out = append(out, overlayDrift(c.Name, lists.Filter(saved.Objects, isCompared),
				lists.Filter(renderedDigests(in.Desired[c.Name]), isCompared))...)
		}
	}
	return out
}

func (s *SavedPlan) findClusterBaseline(name string) *ClusterBaseline {
	for i := range s.Baseline.Clusters {
		if s.Baseline.Clusters[i].Name == name {
			return &s.Baseline.Clusters[i]
		}
	}
	return nil
}

func overlayDrift(cluster string, before, after []RenderedDigest) []Drift {
	saved := map[regions.ObjectRef]string{}
	for _, o := range before {
		saved[o.Object] = o.Digest
	}
	var out []Drift
	drift := func(ref regions.ObjectRef, what string) {
		out = append(out, Drift{Code: "rendered", Cluster: cluster, Message: fmt.Sprintf("%s %s", ref, what)})
	}
	for _, o := range after {
		digest, known := saved[o.Object]
		delete(saved, o.Object)
		switch {
		case !known:
			drift(o.Object, "was added to the overlay")
		case digest != o.Digest:
			drift(o.Object, "no longer matches the saved plan, because the topology, your manifests or quorate's version changed")
		}
	}
	for _, o := range before {
		if _, gone := saved[o.Object]; gone {
			drift(o.Object, "was removed from the overlay")
		}
	}
	return out
}

// ReplanSaved builds the plan that executes a saved plan from the live state, for a first run or after an interruption at any point.
// Anything in it that the saved plan lacks is drift: a different topology or overlay, a different cluster behind a context, a field that
// has neither its old nor its new value, or a restart of a healthy replica. Repairs are always allowed. The plan must not run if there is
// any drift.
//
// The plan carries the saved plan's digest, because that is what was reviewed.
func ReplanSaved(s *SavedPlan, in Input) (*Plan, []Drift) {
	s = s.migrated(in)
	in = SeparateTombstonedClusters(s.Baseline.withOptions(in))
	in.savedPlan = s.Plan
	drift := s.offlineDrift(in)
	fresh := Build(in)
	ps := newPlanState(in)
	for _, cluster := range ps.clusters {
		if !cluster.isUnavailable() {
			drift = append(drift, s.clusterDrift(cluster)...)
		}
	}
	if saved, is := s.Baseline.DatabaseID, in.databaseID(); saved != "" && saved != is {
		drift = append(drift, Drift{Code: "database", Message: fmt.Sprintf("the recorded database ID was %s and is now %s", saved,
			cmp.Or(is, "none"))})
	}
	if !s.Lifecycle().IsNew() && fresh.Lifecycle().IsNew() && len(fresh.UnavailableClusters()) == 0 {
		drift = append(drift, Drift{Code: "database", Message: "the database existed when the plan was saved, but can no longer be found"})
	}
	for _, change := range fresh.Objects {
		if in.KeepsScripts && in.isProxyConfigMap(change.Object) { // the script accompanies a reviewed change to the configuration
			change.Fields = slices.DeleteFunc(slices.Clone(change.Fields), isShellScriptField)
		}
		drift = append(drift, s.objectDrift(change)...)
	}
	drift = append(drift, s.disruptionDrift(fresh, in)...)
	drift = append(drift, slices.Concat(s.hookDrift(fresh), s.volumeDrift(fresh), s.tombstoneDrift(fresh))...)
	drift = slices.Concat(drift, s.loadBalancerDrift(fresh), s.savedSettingDrift(fresh, ps))
	drift = append(drift, s.profileApprovalDrift(in, fresh)...)
	if drift = append(drift, s.clusterRemovalDrift(fresh)...); len(drift) == 0 { // otherwise the cause of a removal is already reported
		drift = s.replicaRemovalDrift(fresh)
	}
	if len(drift) == 0 {
		drift = s.irreversibleDrift(fresh)
	}
	fresh.Digest, fresh.Request = s.Digest, applyRequest{Saved: &s.Baseline}
	return fresh, drift
}

// withOptions returns the input with the options with which the plan was saved.
func (b Baseline) withOptions(in Input) Input {
	in.ForceManagers, in.Reapply, in.NewCA, in.ExpectNodes, in.Rebuilt, in.DiscardVolume = b.ForceManagers, b.Reapply, b.NewCA,
		b.ExpectNodes, b.Rebuilt, b.DiscardVolume
	in.KeepPVCNames, in.NewVolumesOnly, in.RestartToExpand, in.GitOpsSuspended = b.KeepPVCNames, b.NewVolumesOnly, b.RestartToExpand,
		b.GitOpsSuspended
	in.SkipDataVolumeChecks, in.CleanUp, in.DropTombstones = b.SkipDataVolumeChecks, b.CleanUp, b.DropTombstones
	in.AllowVotingChange, in.KeepsScripts = b.AllowVotingChange, b.hasOtherScripts(in)
	return in
}

// clusterDrift checks the cluster's UID, and that each pool's size is between its saved and its planned size.
func (s *SavedPlan) clusterDrift(current *targetCluster) []Drift {
	name := current.name
	saved := s.findClusterBaseline(name)
	switch {
	case saved == nil:
		return nil // already reported as topology drift
	case saved.UID == "" && !s.Baseline.Offline:
		return []Drift{{"cluster", name, "the cluster was unreachable when the plan was saved, but is reachable now"}}
	case saved.UID != "" && saved.UID != current.state.UID:
		return []Drift{{
			"cluster", name, fmt.Sprintf("context %q points to a different cluster: the UID was %s and is now %s", current.spec.Context,
				saved.UID, current.state.UID),
		}}
	case current.emptied && !saved.Emptied && s.Baseline.Offline: // an online plan detects this from the StatefulSet UIDs
		return []Drift{{"cluster", name, "the cluster has no replicas now, but the other clusters' state ConfigMaps show that it had " +
			"replicas before"}}
	}
	var out []Drift
	for _, p := range current.pools {
		for _, before := range saved.Pools {
			if before.Name != p.name {
				continue
			}
			if s.recreatesStatefulSet(name, p.name) {
				before = before.allowingRecreation(p)
			}
			if what := describePoolDrift(before, p); what != "" {
				out = append(out, Drift{"replicas", name, what})
			}
		}
	}
	return out
}

func describePoolDrift(before PoolBaseline, current *pool) string {
	low, high := min(before.Replicas, before.Want), max(before.Replicas, before.Want)
	switch n := current.liveReplicas(); {
	case current.cluster.beingRemoved && current.live == nil:
	case before.UID != "" && current.live == nil:
		return fmt.Sprintf("StatefulSet %s was deleted", current.name)
	case before.UID != "" && current.live.UID != before.UID:
		return fmt.Sprintf("StatefulSet %s was deleted and recreated", current.name)
	case n < low, n > high:
		return fmt.Sprintf("StatefulSet %s had %s and now has %d%s", current.name, formatReplicaCount(before.Replicas), n,
			describeReplicasManagers(current.live.ReplicasManagers))
	}
	return ""
}

// findObjectChange returns the saved plan's change to an object, or nil.
func (s *SavedPlan) findObjectChange(cluster string, ref regions.ObjectRef) *ObjectChange {
	for i, c := range s.Objects {
		if c.Cluster == cluster && sameObjectNamespaceOptional(c.Object, ref) {
			return &s.Objects[i]
		}
	}
	return nil
}

// objectDrift returns the parts of an object change that are not in the saved plan.
func (s *SavedPlan) objectDrift(current ObjectChange) []Drift {
	saved := s.findObjectChange(current.Cluster, current.Object)
	drift := func(code, format string, args ...any) []Drift {
		return []Drift{{code, current.Cluster, current.Object.String() + " " + fmt.Sprintf(format, args...)}}
	}
	switch {
	case current.Action == ActionCreate && s.createsObject(current):
		return nil
	case current.Action == ActionCreate:
		return drift("object", "was deleted")
	case current.Action == ActionDelete && (saved == nil || saved.Action != ActionDelete):
		return drift("object", "is now part of the deployment and would be deleted")
	case current.Action == ActionDelete:
		return nil
	case current.Action == ActionTakeOver && !s.takesOwnershipOf(current):
		return drift("object", "now has another field manager; quorate %s", current.Note)
	}
	var out []Drift
	for _, f := range current.Fields {
		if text := describeFieldDrift(saved, f); text != "" {
			out = append(out, drift("field", "%s", text+describeFieldManager(f))...)
		}
	}
	return out
}

func describeFieldManager(f FieldChange) string {
	if f.By == "" {
		return ""
	}
	return " (" + f.By + ")"
}

func (s *SavedPlan) takesOwnershipOf(current ObjectChange) bool {
	return slices.ContainsFunc(s.Steps, func(step Step) bool {
		return step.Cluster == current.Cluster && slices.ContainsFunc(step.Payload.TakeOver, func(ref regions.ObjectRef) bool {
			return sameObjectNamespaceOptional(ref, current.Object)
		})
	})
}

// withChangesByKey adds a change for each key of a map that is added or removed as a whole. A later diff has those instead, once the map
// has another key, such as the annotation of the lock.
func withChangesByKey(fields []FieldChange) []FieldChange {
	all := slices.Clone(fields)
	for _, f := range fields {
		before, _ := f.Before.(map[string]any)
		after, _ := f.After.(map[string]any)
		diffMaps(f.Path, before, after, &all)
	}
	return all
}

func describeFieldDrift(saved *ObjectChange, current FieldChange) string {
	path := texts.SafeValue(current.Path)
	before, after := formatValuePair(current.Before, current.After)
	if saved != nil && saved.Action == ActionCreate {
		return fmt.Sprintf("was created after the plan was saved. Field %s is %s and would become %s", path, before, after)
	}
	if saved != nil {
		for _, f := range withChangesByKey(saved.Fields) {
			switch {
			case f.Path != current.Path:
			case !sameFieldValue(f.Path, f.After, current.After):
				would, planned := formatValuePair(current.After, f.After)
				return fmt.Sprintf("%s would become %s, but the saved plan sets it to %s", path, would, planned)
			case !sameFieldValue(f.Path, f.Before, current.Before):
				once, present := formatValuePair(f.Before, current.Before)
				return fmt.Sprintf("%s was %s and is now %s", path, once, present)
			default:
				return ""
			}
		}
	}
	return fmt.Sprintf("%s was %s and is now %s", path, after, before)
}

// disruptionDrift returns the restarts of healthy replicas that are not in the saved plan.
func (s *SavedPlan) disruptionDrift(fresh *Plan, in Input) []Drift {
	approved := map[regions.ReplicaID]bool{}
	for _, step := range s.Steps {
		for _, id := range step.restartedReplicas() {
			approved[id] = true
		}
	}
	serving := map[regions.ReplicaID]bool{}
	for _, state := range in.availableStates() {
		for _, pod := range state.AllPods() {
			serving[pod.ID] = pod.IsUp()
		}
	}
	var out []Drift
	for _, step := range fresh.Steps {
		for _, id := range step.restartedReplicas() {
			if !approved[id] && serving[id] {
				out = append(out, Drift{
					"disruption", id.Cluster, fmt.Sprintf("%s would now be restarted, which is not in the saved plan: %s", id.Pod(),
						strings.TrimSuffix(step.Why, ".")),
				})
			}
		}
	}
	return out
}

// CountCompletedSteps counts the saved steps that the remaining plan no longer has.
func (s *SavedPlan) CountCompletedSteps(remaining *Plan) int {
	n := 0
	for _, step := range s.Steps {
		mayBeDeferred := remaining.defers(step) || len(remaining.Held) > 0 && step.Traits().IsAuxiliary // auxiliary steps are not listed
		if remaining.findStep(step.ID) == nil && !mayBeDeferred {
			n++
		}
	}
	return n
}
