package planner

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// StepsFor returns the IDs of the steps that make one of the plan's changes (see IntendedChanges). It returns none if the plan as a whole
// makes the change, as in an installation.
func StepsFor(p *Plan, change regions.Change) []string {
	if change.Kind == regions.ChangeInstalled || change.Kind == regions.ChangeRemoved || change.Kind == regions.ChangeObjects {
		return nil
	}
	matching := func(makes func(Step) bool) (ids []string) {
		for _, s := range p.Steps {
			if makes(s) {
				ids = append(ids, s.ID)
			}
		}
		return ids
	}
	if ids := matching(func(s Step) bool { return stepMakesChange(s, change) }); len(ids) > 0 {
		return ids
	}
	return matching(func(s Step) bool { return s.Traits().Overlay })
}

func stepMakesChange(s Step, c regions.Change) bool {
	t := s.Traits()
	switch c.Kind {
	case regions.ChangeVersion, regions.ChangeQuota, regions.ChangeResources, regions.ChangePods:
		return t.UsesLatestTemplate && t.Replicas == EffectRestarts || t.HistoryChange == regions.ChangeRepaired
	case regions.ChangeScaleInProtection:
		return s.Payload.ScaleIn != nil && s.Payload.ScaleIn.Protection == c.To
	case regions.ChangeStorage:
		return t.Resizes
	case regions.ChangeCertificates, regions.ChangeCARotated:
		return t.HistoryChange == regions.ChangeCertificates
	case regions.ChangeRestarted:
		return t.HistoryChange == c.Kind || t.Replicas == EffectRestarts && t.HasNamedTargets
	case regions.ChangeClusterRemoved, regions.ChangeReplicas, regions.ChangeRepaired:
		return stepChangesReplicasOf(s, c)
	default:
		return stepMakesScopedChange(s, c)
	}
}

// stepChangesReplicasOf handles changes to the replicas of one cluster.
func stepChangesReplicasOf(s Step, c regions.Change) bool {
	t := s.Traits()
	removes := (t.Removes || t.PreparesRemoval) && slices.Contains(ClustersOfReplicas(s.Payload.Targets), c.Where)
	resizes := s.Cluster == c.Where && s.replicaDelta() != 0
	switch c.Kind {
	case regions.ChangeClusterRemoved:
		return removes || s.Cluster == c.Where || slices.Contains(s.Payload.RemovedClusters, c.Where)
	case regions.ChangeReplicas:
		return removes || resizes
	default:
		return resizes || t.HistoryChange == c.Kind && changeLocation(c.Kind, s) == c.Where
	}
}

// stepMakesScopedChange handles the other changes that name a region, a cluster or a replica.
func stepMakesScopedChange(s Step, c regions.Change) bool {
	t := s.Traits()
	switch c.Kind {
	case regions.ChangePartitionUnpinned, regions.ChangePartitionPinned:
		return (s.Payload.Release || s.Payload.Undo) && changeLocation(c.Kind, s) == c.Where
	case regions.ChangeEvacuated:
		return s.Region == c.Where && (t.HistoryChange == c.Kind || t.Replicas == EffectStops)
	case regions.ChangeRestored:
		return s.Region == c.Where && (t.HistoryChange == c.Kind || t.Replicas == EffectAdds)
	default:
		return t.HistoryChange == c.Kind && (c.Where == "" || changeLocation(c.Kind, s) == c.Where)
	}
}
