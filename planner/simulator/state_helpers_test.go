package simulator

import (
	"maps"
	"slices"

	"quorate.dev/quorate/regions"
)

// cloneState copies the contents of a state ConfigMap, so that a test can restore them later.
func cloneState(r regions.StateConfigMap) regions.StateConfigMap {
	r.Inventory = slices.Clone(r.Inventory)
	r.Clusters = maps.Clone(r.Clusters)
	r.Database.Slots = slices.Clone(r.Database.Slots)
	r.Database.Released = slices.Clone(r.Database.Released)
	r.Control.Approved = maps.Clone(r.Control.Approved)
	r.Evacuations = maps.Clone(r.Evacuations)
	r.Drills = slices.Clone(r.Drills)
	r.Rebuilt = maps.Clone(r.Rebuilt)
	r.Returning = maps.Clone(r.Returning)
	if r.Upgrade != nil {
		r.Upgrade = new(*r.Upgrade)
	}
	return r
}
