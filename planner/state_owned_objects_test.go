package planner_test

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Anyone with write access to one namespace can add arbitrary objects to its inventory. Only objects in the deployment's namespaces are
// deleted, and the plan notes the others.
func TestOnlyOwnedObjectsAreDeleted(t *testing.T) {
	t.Parallel()
	ref := func(kind, namespace string) regions.ObjectRef {
		return regions.ObjectRef{APIVersion: "v1", Kind: kind, Namespace: namespace, Name: "stray"}
	}
	own := ref("Service", "bank")
	unowned := []regions.ObjectRef{ref("Service", "shop"), ref("ClusterRole", ""), ref("StatefulSet", "shop")}
	for name, plan := range map[string]func(*fakeDeployment) *planner.Plan{
		"apply":   (*fakeDeployment).buildPlan,
		"destroy": func(w *fakeDeployment) *planner.Plan { return planner.BuildDestroy(w.buildInput(), false) },
	} {
		w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
		own.Namespace = w.topology.OrderedClusters()[0].Namespace
		for _, r := range append(unowned, own) {
			addToInventory("use1", r)(w)
		}
		p := plan(w)
		assert.Equal(t, len(p.Refusals), 0, "%s: %v", name, p.Refusals)
		var deleted []regions.ObjectRef
		for _, s := range p.Steps {
			if s.Cluster == "use1" && s.Kind == planner.KindPrune {
				deleted = append(deleted, s.Payload.Objects...)
			}
		}
		assert.Assert(t, slices.Contains(deleted, own), "%s: %v", name, deleted)
		for _, r := range unowned {
			assert.Assert(t, !slices.Contains(deleted, r), "%s: %v", name, deleted)
		}
		noted := slices.ContainsFunc(p.Notes, func(note string) bool { return strings.Contains(note, unowned[0].String()) })
		assert.Assert(t, noted, "%s: %v", name, p.Notes)
	}
}
