package planner

import (
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// The API server keeps a deleted object until its finalizers are removed, and a dry run shows no change for it. A plan that treated the
// object as present would do nothing and leave the cluster without it, so callers wait for the deletion to finish.

// DeletionTimeout is how long to wait for an object that is being deleted.
const DeletionTimeout = 2 * time.Minute

// PendingDeletions returns the conditions, as clauses, to wait for before re-reading the clusters and planning. Objects other than
// StatefulSets count only until DeletionTimeout, so that a stuck finalizer does not block every command.
func PendingDeletions(in Input) []string {
	var out []string
	for _, observed := range in.availableObservations() {
		for _, o := range observed.Objects {
			since, deleted := deletionTimestamp(o)
			switch isStatefulSet := in.isPoolStatefulSet(observed.Cluster, o.Ref); {
			case isStatefulSet && isStatefulSetTerminating(observed.State, o), deleted && in.Now.Sub(since) < DeletionTimeout:
				out = append(out, fmt.Sprintf("%s in %s is fully deleted%s", o.Ref, observed.Cluster, describeFinalizers(o)))
			case isStatefulSet && statefulSetReadsDisagree(observed.State, o):
				out = append(out, fmt.Sprintf("the creation or deletion of %s in %s is complete", o.Ref, observed.Cluster))
			}
		}
	}
	return out
}

// checkPendingDeletions refuses a plan while a StatefulSet is being deleted or was read inconsistently, and notes other terminating
// objects.
func checkPendingDeletions(ps *planState, b *planBuilder, s *targetCluster) {
	for _, o := range s.objects {
		_, deleted := deletionTimestamp(o)
		switch isStatefulSet := ps.isPoolStatefulSet(s.name, o.Ref); {
		case isStatefulSet && isStatefulSetTerminating(s.observation.State, o):
			b.addRefusal(Refusal{
				Code: codeTransient, Cluster: s.name, Message: fmt.Sprintf("%s: %s is being deleted%s", s.name, o.Ref,
					describeFinalizers(o)),
				Hint: "wait for the deletion to finish, then run `quorate apply` to recreate the object. If the deletion is stuck, " +
					"check the object's finalizers and the garbage collector in kube-controller-manager",
			})
		case isStatefulSet && statefulSetReadsDisagree(s.observation.State, o):
			b.addRefusal(Refusal{
				Code: codeTransient, Cluster: s.name, Message: fmt.Sprintf("%s: %s was created or deleted while quorate was reading the "+
					"cluster", s.name, o.Ref),
				Hint: "re-run the command",
			})
		case deleted:
			b.addNote(fmt.Sprintf("%s: %s is being deleted%s; after the deletion finishes, `quorate apply` recreates it", s.name, o.Ref,
				describeFinalizers(o)))
		}
	}
}

// DescribeMissingStatefulSet returns "is being deleted" or "is missing" for a StatefulSet that is not in the cluster's state.
func DescribeMissingStatefulSet(state regions.ClusterState, name string) string {
	if slices.Contains(state.Terminating, name) {
		return "is being deleted"
	}
	return "is missing"
}

func (s *targetCluster) missingStatefulSetMessage(name string) string {
	return fmt.Sprintf("%s: StatefulSet %s %s", s.name, name, DescribeMissingStatefulSet(s.state, name))
}

func (in Input) isPoolStatefulSet(cluster string, ref regions.ObjectRef) bool {
	c, _ := in.Topology.ClusterByName(cluster)
	return ref.IsBuiltinKind("StatefulSet") && (ref.Namespace == "" || ref.Namespace == c.Namespace) &&
		slices.ContainsFunc(in.Topology.Pools(c), func(p regions.PoolSize) bool { return p.Name == ref.Name })
}

func deletionTimestamp(o regions.ObjectState) (time.Time, bool) {
	at, err := time.Parse(time.RFC3339, fieldText(o.Live, "metadata.deletionTimestamp"))
	return at, err == nil
}

// isStatefulSetTerminating reports whether either of the two reads found the StatefulSet being deleted.
func isStatefulSetTerminating(state regions.ClusterState, o regions.ObjectState) bool {
	_, deleted := deletionTimestamp(o)
	return deleted || slices.Contains(state.Terminating, o.Ref.Name)
}

// statefulSetReadsDisagree reports whether only one of the two concurrent reads found the StatefulSet.
func statefulSetReadsDisagree(state regions.ClusterState, o regions.ObjectState) bool {
	return (FindStatefulSet(state, o.Ref.Name) == nil) != (o.Live == nil)
}

func describeFinalizers(o regions.ObjectState) string {
	if finalizers := fieldText(o.Live, "metadata.finalizers"); finalizers != "" {
		return " (finalizers: " + texts.SafeValue(finalizers) + ")"
	}
	return ""
}
