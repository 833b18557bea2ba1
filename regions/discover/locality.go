package discover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// The values of locality.zone.
const (
	zoneModePodLabel           = "podLabel"
	zoneModeStatefulSetPerZone = "statefulSetPerZone"
	zoneModeNone               = "none"
)

// localityChoice is how replicas learn their availability zone.
type localityChoice struct{ mode, reason string }

// chooseLocality prefers the pod label if every cluster supports it, then one StatefulSet per zone if all zones are known and valid in a
// name.
func (b *proposalBuilder) chooseLocality() {
	old, unlabelledCluster := b.firstClusterWithoutPodZoneLabel(), b.firstClusterWithUnlabelledNodes()
	const unlabelled = "Cluster %s has nodes without the label topology.kubernetes.io/zone: label them, then set locality.zone to %s."
	switch {
	case old == nil && unlabelledCluster == nil:
		b.locality = localityChoice{mode: zoneModePodLabel}
	case old == nil:
		b.locality = localityChoice{zoneModeNone, fmt.Sprintf(unlabelled, unlabelledCluster.Cluster, zoneModePodLabel)}
	default:
		reason := fmt.Sprintf("Cluster %s runs %s. Kubernetes only copies a node's zone label to its pods in %s and newer (KEP-4742), "+
			"so ", old.Cluster, cmp.Or(old.Version, "an unknown version"), regions.MinZoneLabelCopyVersion)
		b.locality = b.localityWithoutPodLabel(unlabelledCluster, unlabelled)
		b.locality.reason = reason + b.locality.reason
	}
}

// localityWithoutPodLabel handles clusters that do not copy zone labels to pods. Its explanation warns that per-zone pod names are
// permanent.
func (b *proposalBuilder) localityWithoutPodLabel(unlabelledCluster *ProposedCluster, unlabelled string) localityChoice {
	const noZones = "the replicas do not know their availability zones. "
	if !b.profile.HasBuiltinManifests() {
		return localityChoice{zoneModeNone, noZones + "If the database needs zone information, pin your StatefulSets to zones in " +
			"spec.base."}
	}
	if unlabelledCluster != nil {
		return localityChoice{zoneModeNone, noZones + fmt.Sprintf(unlabelled, unlabelledCluster.Cluster, zoneModeStatefulSetPerZone)}
	}
	for _, f := range b.clusters {
		if len(f.Zones) == 0 {
			return localityChoice{
				zoneModeNone, noZones + fmt.Sprintf("The zones of cluster %s are unknown: list them under zones, then set locality.zone "+
					"to "+
					"%s.", f.Cluster, zoneModeStatefulSetPerZone),
			}
		}
	}
	if message := b.statefulSetPerZoneProblem(); message != "" {
		return localityChoice{zoneModeNone, noZones + fmt.Sprintf("One StatefulSet per zone (%s) is not possible: %s.",
			zoneModeStatefulSetPerZone, message)}
	}
	return localityChoice{
		zoneModeStatefulSetPerZone, "each availability zone gets its own StatefulSet. New replicas are added to the zones round-robin. " +
			"Decide on this " +
			"setting before the first apply. Pod names include the zone, so you cannot later change the setting or remove a zone from a " +
			"cluster.",
	}
}

// statefulSetPerZoneProblem returns the validation error for one StatefulSet per zone, or "".
func (b *proposalBuilder) statefulSetPerZoneProblem() string {
	before := b.locality
	defer func() { b.locality = before }()
	b.locality = localityChoice{mode: zoneModeStatefulSetPerZone}
	_, problems := load.ParseWithProfile(b.renderTopology(survivalGoal{}), "", b.choices.OpenProfile)
	for _, p := range problems.Errors() {
		if strings.Contains(p.Path, ".zones") && (p.Code == "invalid-zone" || p.Code == "name-too-long" || p.Code == "zones-required") {
			return p.Message
		}
	}
	return ""
}

// firstClusterWithoutPodZoneLabel also matches a cluster whose version is unknown.
func (b *proposalBuilder) firstClusterWithoutPodZoneLabel() *ProposedCluster {
	return b.findCluster(func(f ProposedCluster) bool {
		return !semver.IsValid(f.Version) || regions.PredatesZoneLabelCopy(f.Version)
	})
}

func (b *proposalBuilder) firstClusterWithUnlabelledNodes() *ProposedCluster {
	return b.findCluster(hasUnlabelledNodes)
}

// hasUnlabelledNodes ignores tainted nodes, such as virtual ones, unless the cluster has no others.
func hasUnlabelledNodes(f ProposedCluster) bool {
	nodes := untaintedNodes(f.facts)
	if len(nodes) == 0 {
		nodes = f.facts.Nodes
	}
	return slices.ContainsFunc(nodes, func(n Node) bool { return n.Zone == "" })
}

func (b *proposalBuilder) findCluster(matches func(ProposedCluster) bool) *ProposedCluster {
	for i := range b.clusters {
		if matches(b.clusters[i]) {
			return &b.clusters[i]
		}
	}
	return nil
}
