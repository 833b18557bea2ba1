package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/fleet"
	"quorate.dev/quorate/regions"
)

// preset defines a named drill, such as region-loss.
type preset struct {
	part  fleet.Part    // what fails: a region, a zone or a replica
	fault planner.Fault // empty means graceful evacuation and restore
}

func presets() map[string]preset {
	return map[string]preset{
		"region-loss":       {fleet.PartRegion, planner.FaultStop},
		"zone-loss":         {fleet.PartZone, planner.FaultStop},
		"partition":         {fleet.PartRegion, planner.FaultIsolate},
		"dns-loss":          {fleet.PartRegion, planner.FaultNames},
		"api-loss":          {fleet.PartRegion, planner.FaultAPI},
		"replica-loss":      {fleet.PartReplica, planner.FaultRestart},
		"failover-failback": {fleet.PartRegion, ""},
	}
}

func presetNames() []string { return slices.Sorted(maps.Keys(presets())) }

func drillArgument() string {
	return "one drill type (" + strings.Join(presetNames(), ", ") + ") or drill file"
}

func drillOf(p preset, loss fleet.Loss, o drillOptions) planner.Drill {
	d := planner.Drill{
		What: loss.Title(), Fault: p.fault, Replicas: loss.Replicas, Before: o.watch, Hold: o.lasts, After: o.watch,
		Unavailable: o.unavailable,
	}
	if p.fault == "" {
		d.Evacuates = loss.Name
	}
	return d
}

// lossFor resolves the --lose target for a drill type.
func lossFor(t *regions.Topology, name, lost string) (fleet.Loss, error) {
	part := presets()[name].part
	var known []string
	for _, l := range fleet.Losses(t) {
		if l.Part != part {
			continue
		}
		if l.Name == lost {
			return l, nil
		}
		known = append(known, l.Name)
	}
	if lost == "" {
		return fleet.Loss{}, fmt.Errorf("drill type \"%s\" requires a target. Set --lose to one of: %s", name, strings.Join(known, ", "))
	}
	return fleet.Loss{}, fmt.Errorf("--lose %s: no such %s in the topology (%s)", lost, part, regions.Suggest(lost, known))
}
