package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// clusterCheck examines one available cluster.
type clusterCheck func(*planState, *planBuilder, *targetCluster)

// checkClusters runs checks in the available clusters that stay in the deployment, or in those that are being removed.
func checkClusters(ps *planState, b *planBuilder, beingRemoved bool, checks ...clusterCheck) {
	for _, s := range ps.clusters {
		if ps.Offline || s.isUnavailable() || s.beingRemoved != beingRemoved {
			continue
		}
		for _, check := range checks {
			check(ps, b, s)
		}
	}
}

// refuseUnsafeMemberChanges refuses a topology whose replicas the plan cannot safely add, remove or recreate.
func refuseUnsafeMemberChanges(ps *planState, b *planBuilder) {
	checkClusters(ps, b, false, refuseStaticMembersWithoutData, refuseUnsupportedScaleDown, refuseRetainedPVCReuse, noteMissingReplicas,
		checkPendingDeletions)
	checkClusters(ps, b, true, refuseUnsupportedScaleDown, refuseOnDeleteStrategy, refuseOrphanedPods)
}

// refuseUnsafeManifests refuses overlays that cannot be rolled out, or that would abandon or duplicate the database.
func refuseUnsafeManifests(ps *planState, b *planBuilder) {
	for _, s := range ps.clusters {
		refuseUnsupportedStatefulSets(b, s)
	}
	if !ps.restoring { // a restore keeps the sizes that are in use
		refuseFractionalSizes(ps, b)
	}
	checkClusters(ps, b, false, refuseNamespaceChange, refuseOverlappingDeployment, refuseDroppedDataObjects, refuseOnDeleteStrategy,
		refuseUnadoptablePods, checkZoneLocality, checkUnreadableResources)
}

// refuseUnresolvableNames refuses a topology with which the replicas could not resolve each other's names.
func refuseUnresolvableNames(ps *planState, b *planBuilder) {
	refuseNameCollisions(ps, b)
	refuseSingleClusterManifests(ps, b)
	if !ps.Offline {
		refuseMissingDNSServer(ps, b)
	}
	checkClusters(ps, b, false, refuseDNSZoneChange)
}

// refuseUnsafeTLSChanges refuses a change after which replicas would not trust each other. Restored replicas all start together.
func refuseUnsafeTLSChanges(ps *planState, b *planBuilder) {
	if checkClusters(ps, b, false, refuseTLSToggle, refuseTLSModeChange); !ps.restoring {
		checkClusters(ps, b, false, checkAdoptedDatabaseTLS)
	}
}

// checkNetwork refuses a topology with which replicas would be cut off or exposed.
func checkNetwork(ps *planState, b *planBuilder) {
	if ps.restoring {
		checkNetworkForRestore(ps, b)
		return
	}
	checkNetworkMode(ps, b)
	checkHostNetwork(ps, b)
}

// MissingDNSServerRefusal returns the refusal for a topology that configures no DNS server, or false if it configures one. The refusal
// does not apply in a sandbox.
func MissingDNSServerRefusal(t *regions.Topology) (Refusal, bool) {
	if len(t.ExternalDNSServers()) > 0 || t.InClusterDNSServer() != nil {
		return Refusal{}, false
	}
	return Refusal{
		Code: "no-authority",
		Message: "the replicas' DNS names would not resolve after this run, because the topology configures no DNS server " +
			"(spec.dns.authorities)",
		Hint: "configure a DNS server. To run one in every cluster, set spec.dns.publish.serve.inCluster. To send dynamic updates to " +
			"your own DNS server, set spec.dns.publish.rfc2136. To run `quorate dns serve` on a host that the pods can reach, list that " +
			"host's address in spec.dns.authorities",
	}, true
}

func refuseMissingDNSServer(ps *planState, b *planBuilder) {
	refusal, missing := MissingDNSServerRefusal(ps.Topology)
	first := slices.IndexFunc(ps.clusters, func(s *targetCluster) bool { return !s.isUnavailable() && !s.state.Sandbox })
	if missing && first >= 0 {
		refusal.Cluster = ps.clusters[first].name
		b.addRefusal(refusal)
	}
}

func refuseWrongClusters(ps *planState, b *planBuilder) {
	if ps.Offline {
		return
	}
	b.plan.Refusals = append(b.plan.Refusals, ps.wrongClusterRefusals(ps.clusterStates)...)
	refuseInvalidRebuiltFlag(ps, b)
}

// refuseDroppedDataObjects refuses if an object that may hold data is missing from the overlay. Such objects are never pruned.
func refuseDroppedDataObjects(ps *planState, b *planBuilder, s *targetCluster) {
	for _, ref := range s.ownedObjects(b.plan.Deployment, s.objectsDroppedFromOverlay()) {
		if !isNeverPruned(b.plan.Deployment)(ref) || ps.isPreviousLocalityStatefulSet(ref) || ps.isReadStatefulSet(ref) {
			continue
		}
		b.addRefusal(Refusal{
			Code: "dropped-" + strings.ToLower(ref.Kind), Cluster: s.name,
			Message: fmt.Sprintf("%s: %s belongs to deployment %s, but is missing from the overlay", s.name, ref, b.plan.Deployment),
			Hint:    "add it back to the manifests; quorate never prunes objects that hold data",
		})
	}
}

// refuseUnsupportedStatefulSets refuses StatefulSets that are not pools, or cannot be rolled out by partition.
func refuseUnsupportedStatefulSets(b *planBuilder, s *targetCluster) {
	for _, object := range s.desired {
		ref := RefOf(object)
		if !ref.IsBuiltinKind("StatefulSet") {
			continue
		}
		if !slices.ContainsFunc(s.pools, func(p *pool) bool { return p.name == ref.Name }) {
			b.addRefusal(Refusal{
				Code: "unlisted-statefulset", Cluster: s.name,
				Message: fmt.Sprintf("%s: the overlay has StatefulSet %s, but the topology does not list it in this cluster's `pools` "+
					"field", s.name, ref.Name),
				Hint: "add the StatefulSet and its number of replicas to the cluster's `pools` field in the topology",
			})
		}
		if strategy := updateStrategy(object); strategy != "" && strategy != "RollingUpdate" {
			b.addRefusal(Refusal{
				Code: "update-strategy", Cluster: s.name,
				Message: fmt.Sprintf("%s: the overlay's StatefulSet %s has updateStrategy %s", s.name, ref.Name, strategy),
				Hint: "set updateStrategy.type to RollingUpdate in your manifests, or remove the field: quorate uses the " +
					"rolling-update partition to update replicas",
			})
		}
	}
}

func updateStrategy(sts map[string]any) string {
	strategy, _ := specOf(sts)["updateStrategy"].(map[string]any)
	text, _ := strategy["type"].(string)
	return text
}

// refuseOnDeleteStrategy refuses a live StatefulSet with updateStrategy OnDelete. Its partition cannot be pinned, and switching to
// RollingUpdate without a partition would restart pods immediately.
func refuseOnDeleteStrategy(_ *planState, b *planBuilder, s *targetCluster) {
	for _, p := range s.pools {
		if p.live == nil || !p.live.OnDelete || p.live.Repairing && (isApply(b.plan, Step{}) || isRecovery(b.plan, Step{})) {
			continue // a recovery restores the strategy when it stops the replicas
		}
		if p.live.Repairing {
			b.addRefusal(Refusal{
				Code: "update-strategy", Cluster: s.name, Hint: "finish the repair first: quorate apply",
				Message: fmt.Sprintf("%s: an interrupted repair has switched StatefulSet %s to updateStrategy OnDelete", s.name, p.name),
			})
			continue
		}
		b.addRefusal(Refusal{
			Code: "update-strategy", Cluster: s.name,
			Message: fmt.Sprintf("%s: StatefulSet %s has updateStrategy OnDelete", s.name, p.name),
			Hint: fmt.Sprintf("quorate needs updateStrategy RollingUpdate with a rolling-update partition. Set both in one patch: "+
				"kubectl --context %s -n %s patch statefulset %s --type merge -p "+
				"'{\"spec\":{\"updateStrategy\":{\"type\":\"RollingUpdate\",\"rollingUpdate\":{\"partition\":%d}}}}'",
				s.spec.Context, s.spec.Namespace, p.name, p.live.Replicas),
		})
	}
}
