package planner

import (
	"fmt"
	"slices"
)

// retire deletes objects that are no longer in the overlays and hold no data. It is the last operation.
func retire(pic *picture, d *draft) {
	for _, s := range pic.sites {
		noteStrange(d, s, s.dropped())
		refs := slices.DeleteFunc(s.owned(s.dropped()), hasData)
		if len(refs) == 0 {
			continue
		}
		for _, ref := range refs {
			d.plan.Objects = append(d.plan.Objects, ObjectChange{Cluster: s.name, Object: ref, Action: ActionDelete})
		}
		d.link(Step{
			ID: s.name + "/retire", Kind: KindRetire, Cluster: s.name, Region: s.region,
			Summary: fmt.Sprintf("Delete %s from %s (no longer in the overlay)", count(len(refs), "object"), s.name),
			Payload: Payload{Objects: refs},
		})
	}
}
