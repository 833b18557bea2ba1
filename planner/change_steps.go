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
	if ids := matching(func(s Step) bool { return makesChange(s, change) }); len(ids) > 0 {
		return ids
	}
	return matching(func(s Step) bool { return s.Traits().Overlay })
}

func makesChange(s Step, c regions.Change) bool {
	t := s.Traits()
	switch c.Kind {
	case regions.ChangeVersion, regions.ChangeQuota, regions.ChangeResources, regions.ChangePods:
		return t.Renews && t.Replicas == Restarts || t.News == regions.ChangeRepaired
	case regions.ChangeProtection:
		return s.Payload.ScaleIn != nil && s.Payload.ScaleIn.Protection == c.To
	case regions.ChangeStorage:
		return t.Resizes
	case regions.ChangeCertificates, regions.ChangeAuthority:
		return t.News == regions.ChangeCertificates
	case regions.ChangeRestarted:
		return t.News == c.Kind || t.Replicas == Restarts && t.Named
	case regions.ChangeLeft, regions.ChangeReplicas, regions.ChangeRepaired:
		return changesReplicasOf(s, c)
	default:
		return makesLocalChange(s, c)
	}
}

// changesReplicasOf handles changes to the replicas of one cluster.
func changesReplicasOf(s Step, c regions.Change) bool {
	t := s.Traits()
	removes := t.Removes && slices.Contains(ClustersWith(s.Payload.Targets), c.Where)
	resizes := s.Cluster == c.Where && s.resizes() != 0
	switch c.Kind {
	case regions.ChangeLeft:
		return removes || s.Cluster == c.Where || slices.Contains(s.Payload.Leavers, c.Where)
	case regions.ChangeReplicas:
		return removes || resizes
	default:
		return resizes || t.News == c.Kind && whereOf(c.Kind, s) == c.Where
	}
}

// makesLocalChange handles the other changes that name a region, a cluster or a replica.
func makesLocalChange(s Step, c regions.Change) bool {
	t := s.Traits()
	switch c.Kind {
	case regions.ChangeReleased, regions.ChangeHeld:
		return (s.Payload.Release || s.Payload.TakeBack) && whereOf(c.Kind, s) == c.Where
	case regions.ChangeEvacuated:
		return s.Region == c.Where && (t.News == c.Kind || t.Replicas == Ends)
	case regions.ChangeRestored:
		return s.Region == c.Where && (t.News == c.Kind || t.Replicas == Adds)
	default:
		return t.News == c.Kind && (c.Where == "" || whereOf(c.Kind, s) == c.Where)
	}
}
