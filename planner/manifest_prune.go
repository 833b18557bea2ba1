package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/schedules"
)

// pruneObjects deletes objects that are no longer in the overlays and hold no data. It is the last operation.
func pruneObjects(ps *planState, b *planBuilder) {
	for _, s := range ps.clusters {
		noteUnownedInventory(b, s, s.objectsDroppedFromOverlay())
		refs := slices.DeleteFunc(s.ownedObjects(b.plan.Deployment, s.objectsDroppedFromOverlay()), func(ref regions.ObjectRef) bool {
			return isNeverPruned(b.plan.Deployment)(ref) && !ps.isReadStatefulSet(ref) || ps.keepsIdentityConfigMap(b, s, ref) ||
				ps.IsRollback && schedules.IsObject(b.plan.Deployment, ref)
		})
		if len(refs) == 0 {
			continue
		}
		for _, ref := range refs {
			b.plan.Objects = append(b.plan.Objects, ObjectChange{Cluster: s.name, Object: ref, Action: ActionDelete})
		}
		b.chainStep(Step{
			ID: s.name + "/retire", Kind: KindPrune, Cluster: s.name, Region: s.region,
			Summary: fmt.Sprintf("Delete %s from %s (no longer in the overlay)", texts.Count(len(refs), "object"), s.name),
			Payload: Payload{Objects: refs},
		})
	}
}
