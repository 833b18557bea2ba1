package planner

import (
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// An API server keeps a deleted object until its finalizers are gone, and a dry run finds nothing to change in it. A plan that took it
// for present would do nothing, and leave the cluster without it. So a look lasts until such an object has gone.

// GoesWithin is how long an object that is being deleted is waited for.
const GoesWithin = 2 * time.Minute

// Fleeting returns what has to pass before a plan is made, as parts of a sentence: then the clusters are looked at again. Other objects
// than StatefulSets count only at first, since a finalizer that nobody removes must not hold up every command.
func Fleeting(in Input) []string {
	var out []string
	for _, seen := range in.present() {
		for _, o := range seen.Objects {
			since, deleted := deletedAt(o)
			switch set := in.isPoolSet(seen.Cluster, o.Ref); {
			case set && setEnds(seen.State, o), deleted && in.Now.Sub(since) < GoesWithin:
				out = append(out, fmt.Sprintf("%s in %s is fully deleted%s", o.Ref, seen.Cluster, finalizersText(o)))
			case set && setStraddled(seen.State, o):
				out = append(out, fmt.Sprintf("the creation or deletion of %s in %s is complete", o.Ref, seen.Cluster))
			}
		}
	}
	return out
}

// checkDeleted refuses a plan while a StatefulSet is neither there nor gone, and notes other objects that are being deleted.
func checkDeleted(pic *picture, d *draft, s *site) {
	for _, o := range s.objects {
		_, deleted := deletedAt(o)
		switch set := pic.isPoolSet(s.name, o.Ref); {
		case set && setEnds(s.answer.State, o):
			d.refuse(Refusal{
				Code: codeNotYet, Cluster: s.name, Message: fmt.Sprintf("%s: %s is being deleted%s", s.name, o.Ref, finalizersText(o)),
				Hint: "wait for the deletion to finish, then run `quorate apply` to recreate the object. If the deletion is stuck, " +
					"check the object's finalizers and the garbage collector in kube-controller-manager",
			})
		case set && setStraddled(s.answer.State, o):
			d.refuse(Refusal{
				Code: codeNotYet, Cluster: s.name, Message: fmt.Sprintf("%s: %s was created or deleted while quorate was reading the "+
					"cluster", s.name, o.Ref),
				Hint: "re-run the command",
			})
		case deleted:
			d.note(fmt.Sprintf("%s: %s is being deleted%s; after the deletion finishes, `quorate apply` recreates it", s.name, o.Ref,
				finalizersText(o)))
		}
	}
}

// MissingSet says of a StatefulSet that is not among a cluster's whether it "is being deleted" or "is gone".
func MissingSet(state regions.ClusterState, name string) string {
	if slices.Contains(state.Ending, name) {
		return "is being deleted"
	}
	return "is missing"
}

// missingSet begins a sentence about a StatefulSet that the site does not have.
func (s *site) missingSet(name string) string {
	return fmt.Sprintf("%s: StatefulSet %s %s", s.name, name, MissingSet(s.state, name))
}

// isPoolSet reports whether an object is the StatefulSet of one of a cluster's pools.
func (in Input) isPoolSet(cluster string, ref regions.ObjectRef) bool {
	c, _ := in.Topology.ClusterByName(cluster)
	return ref.Is("StatefulSet") && (ref.Namespace == "" || ref.Namespace == c.Namespace) &&
		slices.ContainsFunc(in.Topology.Pools(c), func(p regions.PoolSize) bool { return p.Name == ref.Name })
}

// deletedAt returns when somebody deleted an object that is still there.
func deletedAt(o regions.ObjectState) (time.Time, bool) {
	at, err := time.Parse(time.RFC3339, textAt(o.Live, "metadata.deletionTimestamp"))
	return at, err == nil
}

// setEnds reports whether either of the two reads of a StatefulSet found it being deleted.
func setEnds(state regions.ClusterState, o regions.ObjectState) bool {
	_, deleted := deletedAt(o)
	return deleted || slices.Contains(state.Ending, o.Ref.Name)
}

// setStraddled reports whether only one of the two reads found a StatefulSet. They are made side by side.
func setStraddled(state regions.ClusterState, o regions.ObjectState) bool {
	return (FindSet(state, o.Ref.Name) == nil) != (o.Live == nil)
}

func finalizersText(o regions.ObjectState) string {
	if finalizers := textAt(o.Live, "metadata.finalizers"); finalizers != "" {
		return " (finalizers: " + regions.InLine(finalizers) + ")"
	}
	return ""
}
