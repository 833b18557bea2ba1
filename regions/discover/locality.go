package discover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/regions"
)

// The values of locality.zone.
const (
	byPodLabel = "podLabel"
	bySet      = "statefulSetPerZone"
	byNone     = "none"
)

// locality is how replicas learn their availability zone.
type locality struct{ way, why string }

// chooseLocality prefers the pod label if every cluster supports it, then one StatefulSet per zone if all zones are known and valid in a
// name.
func (b *builder) chooseLocality() {
	old, unlabelledCluster := b.firstWithoutZoneCopy(), b.firstWithoutZones()
	const unlabelled = "Cluster %s has nodes without the label topology.kubernetes.io/zone: label them, then set locality.zone to %s."
	switch {
	case old == nil && unlabelledCluster == nil:
		b.locality = locality{
			byPodLabel, fmt.Sprintf("Every cluster runs Kubernetes %s or newer and has zone labels on its nodes, so replicas read their "+
				"availability zone from a pod label (KEP-4742).", regions.ZoneCopyVersion),
		}
	case old == nil:
		b.locality = locality{byNone, fmt.Sprintf(unlabelled, unlabelledCluster.Cluster, byPodLabel)}
	default:
		reason := fmt.Sprintf("Cluster %s runs %s. Kubernetes only copies a node's zone label to its pods in %s and newer (KEP-4742), "+
			"so ", old.Cluster, cmp.Or(old.Version, "an unknown version"), regions.ZoneCopyVersion)
		b.locality = b.withoutLabel(unlabelledCluster, unlabelled)
		b.locality.why = reason + b.locality.why
	}
}

// withoutLabel handles clusters that do not copy zone labels to pods. Its explanation warns that per-zone pod names are permanent.
func (b *builder) withoutLabel(unlabelledCluster *Found, unlabelled string) locality {
	const unknowing = "the replicas do not know their availability zones. "
	if b.choices.Profile == "generic" {
		return locality{byNone, unknowing + "If the database needs zone information, pin your StatefulSets to zones in spec.base."}
	}
	if unlabelledCluster != nil {
		return locality{byNone, unknowing + fmt.Sprintf(unlabelled, unlabelledCluster.Cluster, bySet)}
	}
	for _, f := range b.found {
		if len(f.Zones) == 0 {
			return locality{
				byNone, unknowing + fmt.Sprintf("The zones of cluster %s are unknown: list them under zones, then set locality.zone to "+
					"%s.", f.Cluster, bySet),
			}
		}
	}
	if message := b.zoneSetProblem(); message != "" {
		return locality{byNone, unknowing + fmt.Sprintf("One StatefulSet per zone (%s) is not possible: %s.", bySet, message)}
	}
	return locality{
		bySet, "each availability zone gets its own StatefulSet. New replicas are added to the zones round-robin. Decide on this " +
			"setting before the first apply. Pod names include the zone, so you cannot later change the setting or remove a zone from a " +
			"cluster.",
	}
}

// zoneSetProblem returns the validation error for one StatefulSet per zone, or "".
func (b *builder) zoneSetProblem() string {
	before := b.locality
	defer func() { b.locality = before }()
	b.locality = locality{way: bySet}
	_, problems := regions.Parse(b.text(promise{}), "")
	for _, p := range problems.Errors() {
		if strings.Contains(p.Path, ".zones") && (p.Code == "invalid-zone" || p.Code == "name-too-long" || p.Code == "zones-required") {
			return p.Message
		}
	}
	return ""
}

// firstWithoutZoneCopy also matches a cluster whose version is unknown.
func (b *builder) firstWithoutZoneCopy() *Found {
	return b.first(func(f Found) bool {
		return !semver.IsValid(f.Version) || regions.IsBeforeZoneCopy(f.Version)
	})
}

func (b *builder) firstWithoutZones() *Found {
	return b.first(func(f Found) bool {
		return slices.ContainsFunc(f.facts.Nodes, func(n Node) bool { return n.Zone == "" })
	})
}

func (b *builder) first(holds func(Found) bool) *Found {
	for i := range b.found {
		if holds(b.found[i]) {
			return &b.found[i]
		}
	}
	return nil
}
