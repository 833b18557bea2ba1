package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/simulator"
	"quorate.dev/quorate/regions"
)

// drillType defines a named drill, such as region-loss.
type drillType struct {
	scope simulator.FailureDomain // what fails: a region, a zone, a replica or the whole deployment
	fault planner.Fault           // empty means graceful evacuation and restore
}

func drillTypes() map[string]drillType {
	return map[string]drillType{
		"region-loss":       {simulator.DomainRegion, planner.FaultStop},
		"zone-loss":         {simulator.DomainZone, planner.FaultStop},
		"partition":         {simulator.DomainRegion, planner.FaultIsolate},
		"dns-loss":          {simulator.DomainRegion, planner.FaultDNS},
		"api-loss":          {simulator.DomainRegion, planner.FaultAPI},
		"replica-loss":      {simulator.DomainReplica, planner.FaultRestart},
		"full-restart":      {domainDeployment, planner.FaultFullRestart},
		"failover-failback": {simulator.DomainRegion, ""},
		restoreDrill:        {domainDeployment, ""},
	}
}

func drillTypeNames() []string { return slices.Sorted(maps.Keys(drillTypes())) }

func drillArgUsage() string {
	return "one drill type (" + strings.Join(drillTypeNames(), ", ") + ") or drill file"
}

func newDrillSpec(p drillType, loss simulator.Failure, o drillOptions) planner.Drill {
	d := planner.Drill{
		What: loss.Title(), Fault: p.fault, Replicas: loss.Replicas, Before: o.observe, Duration: o.duration, After: o.observe,
		Unavailable: o.expectUnavailable, RecoveryTime: o.maxRecoveryTime, SkipBackupCheck: o.skipBackupCheck,
	}
	if p.fault == "" {
		d.Evacuates = loss.Name
	}
	return d
}

// findDrillTarget resolves the --lose target for a drill type.
func findDrillTarget(t *regions.Topology, name, target string) (simulator.Failure, error) {
	scope := drillTypes()[name].scope
	if scope == domainDeployment {
		return wholeDeploymentFailure(t), nil
	}
	var known []string
	for _, l := range simulator.PossibleFailures(t) {
		if l.Part != scope {
			continue
		}
		if l.Name == target {
			return l, nil
		}
		known = append(known, l.Name)
	}
	if target == "" {
		return simulator.Failure{}, fmt.Errorf("drill type \"%s\" requires a target. Set --lose to one of: %s", name,
			strings.Join(known, ", "))
	}
	return simulator.Failure{}, fmt.Errorf("--lose %s: no such %s in the topology (%s)", target, scope, texts.SuggestName(target, known))
}
