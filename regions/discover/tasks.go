package discover

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
)

// preApplyTasks returns the remaining tasks that validation does not report.
func (b *proposalBuilder) preApplyTasks() []string {
	return slices.Concat(b.versionTasks(), b.imageAndDNSTasks(), b.podCIDRTasks(), b.overlapTasks(), b.routingTasks(), b.apiServerTasks(),
		b.zoneTasks(), b.windowsTasks(), b.nodeTasks(), b.podSecurityTasks(), storageClassChooser{b}.storageTasks(), b.webhookTasks())
}

func (b *proposalBuilder) imageAndDNSTasks() []string {
	var out []string
	switch {
	case b.usesInClusterDNS():
		out = append(out, "push the two DNS server images to "+b.choices.Registry+", using the commands in the comment above "+
			"spec.dns.publish")
	case len(b.choices.DNSServers) == 0 && !b.allSandboxes():
		out = append(out, "configure a DNS server for the replicas' DNS names under spec.dns (the comment in the file lists the "+
			"options). Without a DNS server, every plan is refused (no-authority)")
	}
	if !b.profile.HasBuiltinManifests() {
		return out
	}
	for _, s := range b.profile.Sidecars {
		out = append(out, "copy the official "+s.Name+" image to "+b.officialImage(s.Image)+", or change spec.sidecars."+s.Name+".image")
	}
	if e := b.profile.Endpoints; e != nil {
		out = append(out, "copy the proxies' official image to "+b.officialImage(e.Image)+", or change spec.endpoints.image")
	}
	return out
}

func (b *proposalBuilder) podCIDRTasks() []string {
	var out []string
	if names := b.clusterNamesWhere(func(f ProposedCluster) bool { return b.lacksPodCIDRs(f.facts) && !f.isOpenShift() }); names != "" {
		out = append(out, "set podCIDRs (--pod-cidr) for "+names+", where no node or pod shows them. On EKS, use the VPC's CIDR. On "+
			"GKE, run: gcloud container clusters list --format='value(name,clusterIpv4Cidr)'")
	}
	if names := b.clusterNamesWhere(func(f ProposedCluster) bool {
		return b.usesInClusterDNS() && f.isOpenShift() && len(b.declaredPodCIDRs(f.facts)) == 0
	}); names != "" {
		out = append(out, "set podCIDRs (--pod-cidr) for "+names+", because init could not read OpenShift's network configuration. To "+
			"see the ranges, run: oc get networks.config.openshift.io cluster -o jsonpath='{.status.clusterNetwork[*].cidr}'")
	}
	return out
}

// overlapTasks has one task for all kind clusters, which overlap by default.
func (b *proposalBuilder) overlapTasks() []string {
	if len(b.overlaps) == 0 || slices.ContainsFunc(b.clusters, func(f ProposedCluster) bool { return !f.isKind() }) {
		return lists.Map(b.overlaps, podCIDROverlap.String)
	}
	var subnets []string
	for i, f := range b.clusters {
		subnets = append(subnets, fmt.Sprintf("10.%d.0.0/16 for %s", 201+i, f.Cluster))
	}
	return []string{"the kind clusters have overlapping pod CIDRs. Recreate each with its own networking.podSubnet in kind's " +
		"configuration file, such as " + strings.Join(subnets, ", ") + ". Then delete the topology and re-run init"}
}

// routingTasks covers the platforms whose pods are not routable by default.
func (b *proposalBuilder) routingTasks() []string {
	if len(b.clusters) < 2 {
		return nil
	}
	var out []string
	if names := b.clusterNamesWhere(ProposedCluster.isKind); names != "" {
		out = append(out, "on the nodes of "+names+", add routes to the other clusters' pod CIDRs, which kind does not do "+
			"(see `quorate explain guides/connect-clusters#kind`)")
	}
	if names := b.clusterNamesWhere(ProposedCluster.isOpenShift); names != "" {
		out = append(out, "unless you have connected the pod networks, set spec.network.mode to loadBalancer, with "+
			"spec.network.loadBalancer.preset. By default, OpenShift's pods in "+names+" are not reachable from other clusters "+
			"(see `quorate explain guides/connect-clusters#openshift`)")
	}
	return out
}

// zoneTasks covers the clusters whose current nodes do not show all availability zones.
func (b *proposalBuilder) zoneTasks() []string {
	const usualZones = 3
	var out []string
	if names := b.clusterNamesWhere(func(f ProposedCluster) bool { return b.lacksZones(f.facts) }); names != "" {
		text := "set zones (--zones) for " + names + ", where no node shows the availability zones"
		if b.locality.mode == zoneModeNone && b.profile.HasBuiltinManifests() {
			text += ". Then set locality.zone to " + zoneModeStatefulSetPerZone + ", which is impossible after the installation. " +
				"Otherwise, the replicas do not know their zones"
		}
		out = append(out, text)
	}
	if names := b.clusterNamesWhere(func(f ProposedCluster) bool { return len(f.Zones) > 0 && hasUnlabelledNodes(f) }); names != "" {
		out = append(out, "give every node of "+names+" the label topology.kubernetes.io/zone, or taint the nodes that lack it. Then "+
			"delete the topology and re-run init. Otherwise, locality.zone is none, and the replicas do not know their availability zones")
	}
	if names := b.clusterNamesWhere(func(f ProposedCluster) bool {
		return f.facts.Autoscaler != "" && len(b.choices.Zones[f.Context]) == 0 && len(f.Zones) > 0 &&
			len(f.Zones) < min(f.Replicas, usualZones)
	}); names != "" {
		out = append(out, "complete zones (--zones) for "+names+". The file lists only the availability zones that have nodes now, "+
			"but the autoscaler may use more")
	}
	return out
}

// nodeTasks covers the clusters that cannot give each replica its own node.
func (b *proposalBuilder) nodeTasks() []string {
	var short []string
	for _, f := range b.clusters {
		nodes := len(untaintedNodes(f.facts))
		if nodes < f.Replicas && f.facts.Autoscaler == "" && !slices.Contains(f.facts.Forbidden, Nodes) {
			short = append(short, fmt.Sprintf("%s has %d of %d", f.Cluster, nodes, f.Replicas))
		}
	}
	if len(short) == 0 || !b.profile.HasBuiltinManifests() {
		return nil
	}
	return []string{"add nodes, or lower the clusters' replicas (--replicas). Each replica needs its own schedulable node without " +
		"taints, and no autoscaler was found: " + strings.Join(short, ", ")}
}

func (b *proposalBuilder) lacksZones(f Facts) bool {
	return len(f.Nodes) == 0 && len(b.locateCluster(f).zones) == 0
}

func (b *proposalBuilder) lacksPodCIDRs(f Facts) bool {
	cidrs, _ := ProposedCluster{facts: f}.observedPodAddresses().InferCIDRs(nil)
	return b.usesInClusterDNS() && len(cidrs) == 0 && len(b.declaredPodCIDRs(f)) == 0
}

// missingFlags includes the clusters that were skipped for lack of a region, so that one more run is enough.
func (b *proposalBuilder) missingFlags() []string {
	var out []string
	for _, f := range slices.Concat(lists.Map(b.clusters, func(c ProposedCluster) Facts { return c.facts }), b.withoutRegion) {
		add := func(missing bool, flag, placeholder string) {
			if missing {
				out = append(out, flag, f.Context+"="+placeholder)
			}
		}
		add(b.locateCluster(f).region == "", "--region", "REGION")
		add(b.lacksZones(f), "--zones", "ZONE,ZONE")
		add(b.lacksPodCIDRs(f), "--pod-cidr", "CIDR")
		add(b.usesInClusterDNS() && b.chooseAPIServer(f).missing, "--api-server", "URL")
	}
	return out
}

// clusterNamesWhere returns the names of the matching clusters as a list in a sentence, or "".
func (b *proposalBuilder) clusterNamesWhere(matches func(ProposedCluster) bool) string {
	return strings.Join(lists.Map(lists.Filter(b.clusters, matches), func(f ProposedCluster) string { return f.Cluster }), ", ")
}
