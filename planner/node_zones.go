package planner

import (
	"cmp"
	"fmt"
	"strings"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/regions"
)

// checkZoneLocality refuses if nodes lack the zone label, because replicas would silently get an empty availability zone.
func checkZoneLocality(ps *planState, b *planBuilder, s *targetCluster) {
	if statefulSets := ps.previousLocalityStatefulSets(s); len(statefulSets) > 0 {
		refuseLocalityChange(ps, b, s, statefulSets)
		return
	}
	switch {
	case ps.Topology.HasStatefulSetPerZone():
		noteZonesWithoutNodes(ps, b, s)
		return
	case ps.Topology.Spec.Locality.Zone != "podLabel":
		return
	}
	checkPodZoneLabelSupported(b, s)
	checkPodZoneLabelEnabled(b, s)
	var unlabelled []string
	for _, n := range s.state.Nodes {
		if n.Zone == "" && n.IsSchedulable() {
			unlabelled = append(unlabelled, n.Name)
		}
	}
	if len(unlabelled) > 0 {
		b.addRefusal(Refusal{
			Code: "zone-label-missing", Cluster: s.name,
			Message: fmt.Sprintf("%s: nodes without label topology.kubernetes.io/zone: %s", s.name, strings.Join(unlabelled, ", ")),
			Hint:    "add this label to the nodes. A replica on an unlabelled node would start without an availability zone",
		})
	}
	noteUnverifiedZones(b, s)
}

func checkPodZoneLabelSupported(b *planBuilder, s *targetCluster) {
	version := s.state.ServerVersion
	switch {
	case regions.PredatesZoneLabelCopy(version):
		b.addRefusal(Refusal{
			Code: "server-too-old", Cluster: s.name,
			Message: fmt.Sprintf("%s runs Kubernetes %s, but `locality.zone: podLabel` needs %s or newer (KEP-4742). Older versions do "+
				"not copy a node's zone label to its pods, so every replica would start without a zone", s.name, version,
				regions.MinZoneLabelCopyVersion),
			Hint: "upgrade the cluster, or " + s.alternativeLocalityHint(),
		})
	case !semver.IsValid(version) && s.state.ZoneCopy == "":
		b.addNote(fmt.Sprintf("%s: quorate could not read the server version %q. Check that the cluster runs Kubernetes %s or newer: on "+
			"older versions, replicas would start without a zone (KEP-4742)", s.name, version, regions.MinZoneLabelCopyVersion))
	}
}

// checkPodZoneLabelEnabled refuses if the API server does not copy node zone labels to pods. Even a recent version may have the feature
// disabled.
func checkPodZoneLabelEnabled(b *planBuilder, s *targetCluster) {
	state := s.state
	switch {
	case regions.PredatesZoneLabelCopy(state.ServerVersion):
	case state.ZoneCopy == regions.ZoneNotCopied:
		b.addRefusal(Refusal{
			Code: "zone-not-copied", Cluster: s.name,
			Message: fmt.Sprintf("%s: the API server (%s) does not copy the zone of a node to its pods, so every replica would start "+
				"without a zone. `locality.zone: podLabel` needs feature gate PodTopologyLabelsAdmission and admission plugin "+
				"PodTopologyLabels (KEP-4742)", s.name, cmp.Or(state.ServerVersion, "unknown version")),
			Hint: "enable the feature gate and the admission plugin in the API server, or " + s.alternativeLocalityHint(),
		})
	case state.ZoneCopyUnknown != "":
		b.addNote(fmt.Sprintf("%s: cannot determine whether the API server copies node zone labels to pods: %s. Kubernetes %s and later "+
			"copies them, unless feature gate PodTopologyLabelsAdmission is disabled", s.name, state.ZoneCopyUnknown,
			regions.MinZoneLabelCopyVersion))
	}
}

// alternativeLocalityHint suggests an alternative to podLabel.
func (s *targetCluster) alternativeLocalityHint() string {
	if s.state.Stored.Exists || len(s.state.StatefulSets) > 0 {
		return "set `locality.zone: none` in the topology"
	}
	return "set `locality.zone: statefulSetPerZone` in the topology. This setting determines the pod names, so it cannot be changed " +
		"after installation"
}

func noteUnverifiedZones(b *planBuilder, s *targetCluster) {
	if len(s.state.Nodes) == 0 {
		b.addNote(s.name + ": cannot list nodes, so the availability zones in the topology are not verified")
		return
	}
	for _, zone := range s.spec.Zones {
		if !s.hasNodeInZone(zone) {
			b.addNote(fmt.Sprintf("%s: the topology lists availability zone %s, but no node is in that zone", s.name, zone))
		}
	}
}

// noteZonesWithoutNodes warns that a StatefulSet stays Pending while its availability zone has no node.
func noteZonesWithoutNodes(ps *planState, b *planBuilder, s *targetCluster) {
	if len(s.state.Nodes) == 0 {
		b.addNote(s.name + ": cannot list nodes to verify that every availability zone has a node")
		return
	}
	for _, size := range ps.Topology.Pools(s.spec) {
		if size.Replicas > 0 && !s.hasNodeInZone(size.Zone) {
			b.addNote(fmt.Sprintf("%s: no node has label topology.kubernetes.io/zone=%s, which the pods of StatefulSet %s require. %s "+
				"Pending until a node has that label", s.name, size.Zone, size.Name, replicasWithVerb(size.Replicas, "stays", "stay")))
		}
	}
}
