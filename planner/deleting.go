package planner

import (
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// The API server keeps a deleted object until its finalizers are removed, and a dry run shows no change for it. A plan that treated the
// object as present would do nothing and leave the cluster without it, so callers wait for the deletion to finish.

// GoesWithin is how long to wait for an object that is being deleted.
const GoesWithin = 2 * time.Minute

// Fleeting returns the conditions, as clauses, to wait for before re-reading the clusters and planning. Objects other than StatefulSets
// count only until DeletionTimeout, so that a stuck finalizer does not block every command.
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

// checkDeleted refuses a plan while a StatefulSet is being deleted or was read inconsistently, and notes other terminating objects.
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

// MissingSet returns "is being deleted" or "is missing" for a StatefulSet that is not in the cluster's state.
func MissingSet(state regions.ClusterState, name string) string {
	if slices.Contains(state.Ending, name) {
		return "is being deleted"
	}
	return "is missing"
}

func (s *site) missingSet(name string) string {
	return fmt.Sprintf("%s: StatefulSet %s %s", s.name, name, MissingSet(s.state, name))
}

func (in Input) isPoolSet(cluster string, ref regions.ObjectRef) bool {
	c, _ := in.Topology.ClusterByName(cluster)
	return ref.Is("StatefulSet") && (ref.Namespace == "" || ref.Namespace == c.Namespace) &&
		slices.ContainsFunc(in.Topology.Pools(c), func(p regions.PoolSize) bool { return p.Name == ref.Name })
}

func deletedAt(o regions.ObjectState) (time.Time, bool) {
	at, err := time.Parse(time.RFC3339, textAt(o.Live, "metadata.deletionTimestamp"))
	return at, err == nil
}

// setEnds reports whether either of the two reads found the StatefulSet being deleted.
func setEnds(state regions.ClusterState, o regions.ObjectState) bool {
	_, deleted := deletedAt(o)
	return deleted || slices.Contains(state.Ending, o.Ref.Name)
}

// setStraddled reports whether only one of the two concurrent reads found the StatefulSet.
func setStraddled(state regions.ClusterState, o regions.ObjectState) bool {
	return (FindSet(state, o.Ref.Name) == nil) != (o.Live == nil)
}

func finalizersText(o regions.ObjectState) string {
	if finalizers := textAt(o.Live, "metadata.finalizers"); finalizers != "" {
		return " (finalizers: " + regions.InLine(finalizers) + ")"
	}
	return ""
}
