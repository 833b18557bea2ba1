package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// Moved is one change since a plan was saved.
type Moved struct {
	Code    string `json:"code"` // stable: topology, profile, rendered, cluster, database, replicas, object, field, disruption, volume
	Cluster string `json:"cluster,omitempty"`
	Message string `json:"message"` // the old and the new value
}

// String formats the drift as one line.
func (m Moved) String() string {
	if m.Cluster == "" {
		return regions.OneLine(m.Message)
	}
	return regions.OneLine(m.Cluster + ": " + m.Message)
}

// MovedOffline returns the drift in the topology, the profile and the rendered overlays, in that order. It contacts no cluster.
func (s *Saved) MovedOffline(in Input) []Moved {
	var out []Moved
	for _, f := range diffObjects(s.Basis.topologyOf(), plainTopology(in.Topology)) {
		out = append(out, Moved{Code: "topology", Message: "topology: " + f.String()})
	}
	if !in.Profile.MatchesDigest(s.Basis.Profile) && !s.ofFormerProfile(in) {
		out = append(out, Moved{
			Code: "profile", Message: fmt.Sprintf("profile \"%s\" has changed (different quorate version, or the profile was edited)",
				in.Profile.Name),
		})
	}
	for _, c := range in.Topology.OrderedClusters() {
		if saved := s.cluster(c.Name); saved != nil {
			out = append(out, movedObjects(c.Name, saved.Objects, comparableDigests(saved.Objects, in.Desired[c.Name]))...)
		}
	}
	return out
}

func (s *Saved) cluster(name string) *ClusterBasis {
	for i := range s.Basis.Clusters {
		if s.Basis.Clusters[i].Name == name {
			return &s.Basis.Clusters[i]
		}
	}
	return nil
}

func movedObjects(cluster string, before, after []RenderedDigest) []Moved {
	was := map[regions.ObjectRef]string{}
	for _, o := range before {
		was[o.Object] = o.Digest
	}
	var out []Moved
	moved := func(ref regions.ObjectRef, what string) {
		out = append(out, Moved{Code: "rendered", Cluster: cluster, Message: fmt.Sprintf("%s %s", ref, what)})
	}
	for _, o := range after {
		digest, known := was[o.Object]
		delete(was, o.Object)
		switch {
		case !known:
			moved(o.Object, "was added to the overlay")
		case digest != o.Digest:
			moved(o.Object, "no longer matches the saved plan, because the topology or your manifests changed")
		}
	}
	for _, o := range before {
		if _, gone := was[o.Object]; gone {
			moved(o.Object, "was removed from the overlay")
		}
	}
	return out
}

// Continue builds the plan that executes a saved plan from the live state, for a first run or after an interruption at any point.
// Anything in it that the saved plan lacks is drift: a different topology or overlay, a different cluster behind a context, a field that
// has neither its old nor its new value, or a restart of a healthy replica. Repairs are always allowed. The plan must not run if there is
// any drift.
//
// The plan carries the saved plan's digest, because that is what was reviewed.
func Continue(s *Saved, in Input) (*Plan, []Moved) {
	said := s.Basis
	in.ForceManagers, in.Again, in.NewCA, in.ExpectNodes, in.Rebuilt, in.LoseDisk = said.ForceManagers, said.Again, said.NewCA,
		said.ExpectNodes, said.Rebuilt, said.LoseDisk
	in.LeaveClaims, in.NewDisks, in.RestartToGrow, in.GitOpsSuspended = said.LeaveClaims, said.NewDisks, said.RestartToGrow,
		said.GitOpsSuspended
	in.SkipDataVolumeChecks = said.SkipDataVolumeChecks
	moved := s.MovedOffline(in)
	fresh := Build(in)
	for _, site := range newPicture(in).sites {
		if !site.away() {
			moved = append(moved, s.movedSite(site)...)
		}
	}
	if was, is := s.Basis.DatabaseID, in.databaseID(); was != "" && was != is {
		moved = append(moved, Moved{Code: "database", Message: fmt.Sprintf("the recorded database ID was %s and is now %s", was,
			orNone(is))})
	}
	if s.Promise.InForce && !fresh.Promise.InForce && len(fresh.Away()) == 0 {
		moved = append(moved, Moved{Code: "database", Message: "the database existed when the plan was saved, but can no longer be found"})
	}
	for _, change := range fresh.Objects {
		moved = append(moved, s.movedChange(change)...)
	}
	moved = append(moved, s.movedDisruptions(fresh, in)...)
	moved = append(moved, slices.Concat(s.movedCommands(fresh, in), s.movedVolumes(fresh))...)
	if moved = append(moved, s.movedLeavers(fresh)...); len(moved) == 0 { // otherwise the cause of a removal is already reported
		moved = s.movedRemovals(fresh)
	}
	fresh.Digest = s.Digest
	return fresh, moved
}

func orNone(text string) string {
	if text == "" {
		return "none"
	}
	return text
}

// movedSite checks the cluster's UID, and that each pool's size is between its saved and its planned size.
func (s *Saved) movedSite(now *site) []Moved {
	name := now.name
	was := s.cluster(name)
	switch {
	case was == nil:
		return nil // already reported as topology drift
	case was.UID == "" && !s.Basis.Offline:
		return []Moved{{"cluster", name, "the cluster was unreachable when the plan was saved, but is reachable now"}}
	case was.UID != "" && was.UID != now.state.UID:
		return []Moved{{
			"cluster", name, fmt.Sprintf("context %q points to a different cluster: the UID was %s and is now %s", now.cluster.Context,
				was.UID, now.state.UID),
		}}
	case now.emptied && !was.Emptied && s.Basis.Offline: // an online plan detects this from the StatefulSet UIDs
		return []Moved{{"cluster", name, "the cluster has no replicas now, but the other clusters' state ConfigMaps show that it had " +
			"replicas before"}}
	}
	var out []Moved
	for _, p := range now.pools {
		for _, before := range was.Pools {
			if before.Name != p.name {
				continue
			}
			if s.remakes(name, p.name) {
				before = before.remade(p)
			}
			if what := movedPool(before, p); what != "" {
				out = append(out, Moved{"replicas", name, what})
			}
		}
	}
	return out
}

func movedPool(before PoolBasis, now *pool) string {
	low, high := min(before.Replicas, before.Want), max(before.Replicas, before.Want)
	switch n := now.replicas(); {
	case now.site.leaves && now.live == nil:
	case before.UID != "" && now.live == nil:
		return fmt.Sprintf("StatefulSet %s was deleted", now.name)
	case before.UID != "" && now.live.UID != before.UID:
		return fmt.Sprintf("StatefulSet %s was deleted and recreated", now.name)
	case n < low, n > high:
		return fmt.Sprintf("StatefulSet %s had %s and now has %d%s", now.name, replicaCount(before.Replicas), n,
			ownersText(now.live.ReplicasManagers))
	}
	return ""
}

// change returns the saved plan's change to an object, or nil.
func (s *Saved) change(cluster string, ref regions.ObjectRef) *ObjectChange {
	for i, c := range s.Objects {
		if c.Cluster == cluster && refersTo(c.Object, ref) {
			return &s.Objects[i]
		}
	}
	return nil
}

// movedChange returns the parts of an object change that are not in the saved plan.
func (s *Saved) movedChange(now ObjectChange) []Moved {
	was := s.change(now.Cluster, now.Object)
	moved := func(code, format string, args ...any) []Moved {
		return []Moved{{code, now.Cluster, now.Object.String() + " " + fmt.Sprintf(format, args...)}}
	}
	switch {
	case now.Action == ActionCreate && s.creates(now):
		return nil
	case now.Action == ActionCreate:
		return moved("object", "was deleted")
	case now.Action == ActionDelete && (was == nil || was.Action != ActionDelete):
		return moved("object", "is now part of the deployment and would be deleted")
	case now.Action == ActionDelete:
		return nil
	case now.Action == ActionTakeOver && !s.takesOver(now):
		return moved("object", "now has another field manager; quorate %s", now.Note)
	}
	var out []Moved
	for _, f := range now.Fields {
		if text := movedField(was, f); text != "" {
			out = append(out, moved("field", "%s", text+changedBy(f))...)
		}
	}
	return out
}

func changedBy(f FieldChange) string {
	if f.By == "" {
		return ""
	}
	return " (" + f.By + ")"
}

func (s *Saved) takesOver(now ObjectChange) bool {
	return slices.ContainsFunc(s.Steps, func(step Step) bool {
		return step.Cluster == now.Cluster && slices.ContainsFunc(step.Payload.TakeOver, func(ref regions.ObjectRef) bool {
			return refersTo(ref, now.Object)
		})
	})
}

func movedField(was *ObjectChange, now FieldChange) string {
	path := regions.InLine(now.Path)
	before, after := valueTexts(now.Before, now.After)
	if was != nil && was.Action == ActionCreate {
		return fmt.Sprintf("was created after the plan was saved. Field %s is %s and would become %s", path, before, after)
	}
	if was != nil {
		for _, f := range was.Fields {
			switch {
			case f.Path != now.Path:
			case !sameFieldValue(f.Path, f.After, now.After):
				would, planned := valueTexts(now.After, f.After)
				return fmt.Sprintf("%s would become %s, but the saved plan sets it to %s", path, would, planned)
			case !sameFieldValue(f.Path, f.Before, now.Before):
				once, present := valueTexts(f.Before, now.Before)
				return fmt.Sprintf("%s was %s and is now %s", path, once, present)
			default:
				return ""
			}
		}
	}
	return fmt.Sprintf("%s was %s and is now %s", path, after, before)
}

// movedDisruptions returns the restarts of healthy replicas that are not in the saved plan.
func (s *Saved) movedDisruptions(fresh *Plan, in Input) []Moved {
	approved := map[regions.ReplicaID]bool{}
	for _, step := range s.Steps {
		for _, id := range step.Disrupts {
			approved[id] = true
		}
	}
	serving := map[regions.ReplicaID]bool{}
	for _, state := range in.states() {
		for _, pod := range state.Pods {
			serving[pod.ID] = pod.Up()
		}
	}
	var out []Moved
	for _, step := range fresh.Steps {
		for _, id := range step.Disrupts {
			if !approved[id] && serving[id] {
				out = append(out, Moved{
					"disruption", id.Cluster, fmt.Sprintf("%s would now be restarted, which is not in the saved plan: %s", id.Pod(),
						strings.TrimSuffix(step.Why, ".")),
				})
			}
		}
	}
	return out
}

// Done counts the saved steps that the remaining plan no longer has.
func (s *Saved) Done(left *Plan) int {
	n := 0
	for _, step := range s.Steps {
		if !slices.ContainsFunc(left.Steps, func(other Step) bool { return other.ID == step.ID }) {
			n++
		}
	}
	return n
}
