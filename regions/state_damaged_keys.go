package regions

import (
	"reflect"
	"slices"
)

// safetyStateKeys returns, by key, the parts of a state ConfigMap whose absence would allow a step that they forbid.
func safetyStateKeys(r StateConfigMap) map[string]any {
	return map[string]any{
		"clusters.json": r.Clusters, "upgrade.json": r.Upgrade, "control.json": r.Control.Pause, "evacuations.json": r.Evacuations,
		"scale-in.json": r.ScaleIn, "tombstones.json": r.Tombstones,
	}
}

// IsSafetyStateKey reports whether StateConfigMap.Damaged tracks a key.
func IsSafetyStateKey(key string) bool {
	_, found := safetyStateKeys(StateConfigMap{})[key]
	return found
}

// AreIntactCopiesDecisive reports whether the damaged copies of a key cannot change a decision: a majority of the clusters have an intact
// copy, and all of those agree.
func AreIntactCopiesDecisive(states []ClusterState, key string) bool {
	var intact []any
	for _, s := range states {
		if s.Stored.Exists && !slices.Contains(s.Stored.Damaged, key) {
			intact = append(intact, safetyStateKeys(s.Stored)[key])
		}
	}
	return 2*len(intact) > len(states) && !slices.ContainsFunc(intact, func(value any) bool { return !reflect.DeepEqual(value, intact[0]) })
}
