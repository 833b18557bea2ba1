package planner

import (
	"bytes"
	"encoding/json"
	"slices"

	"quorate.dev/quorate/regions"
)

// redactedTopology returns the topology as JSON-like data, without the values that it writes into Secrets.
func redactedTopology(t *regions.Topology) map[string]any {
	out := map[string]any{}
	dec := json.NewDecoder(bytes.NewReader([]byte(compactJSON(regions.WithoutRemovedClusters(t)))))
	dec.UseNumber()
	if err := dec.Decode(&out); err != nil {
		return map[string]any{"unreadable": err.Error()} // unreachable: the struct always round-trips
	}
	redactSecrets(out)
	return out
}

// redactSecrets removes the Secret values from all patches in JSON-like data.
func redactSecrets(v any) {
	switch v := v.(type) {
	case []any:
		for _, item := range v {
			redactSecrets(item)
		}
	case map[string]any:
		if _, inline := v["patch"].(string); inline {
			var p regions.Patch
			if json.Unmarshal([]byte(compactJSON(v)), &p) != nil {
				p.Target = &regions.PatchTarget{} // written by a later version: the target may be a Secret
				p.Patch, _ = v["patch"].(string)
			}
			without, _ := p.RedactSecrets()
			v["patch"] = without.Patch
		}
		for _, item := range v {
			redactSecrets(item)
		}
	}
}

// topologyForDigest omits the values of Secrets, which could be guessed from a digest.
func topologyForDigest(t *regions.Topology) any {
	t = regions.WithoutRemovedClusters(t)
	patches := slices.Clone(t.Spec.Patches)
	for _, c := range t.OrderedClusters() {
		patches = append(patches, c.Patches...)
	}
	for _, p := range patches {
		if _, some := p.RedactSecrets(); p.Patch != "" && some {
			return redactedTopology(t)
		}
	}
	return t
}
