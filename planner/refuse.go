package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// refuseUnsafe runs the checks that do not depend on the plan's steps.
func refuseUnsafe(pic *picture, d *draft) {
	for _, s := range pic.sites {
		refuseShapes(d, s)
	}
	refuseSharedNames(pic, d)
	refuseUnspread(pic, d)
	refuseFractionalSizes(pic, d)
	if pic.Offline {
		return
	}
	for _, check := range []operation{
		refuseSilence, refuseUnknownClusters, refuseFormerNames, refuseChangedMembers, refuseNoNameServer, refuseWrongClusters,
		refuseForgotten, refuseTakenBack, refuseOtherFounders,
	} {
		check(pic, d)
	}
	for _, s := range pic.sites {
		if s.away() {
			continue
		}
		for _, check := range clusterChecks(s) {
			check(pic, d, s)
		}
	}
}

// clusterChecks returns the checks that each available cluster must pass.
func clusterChecks(s *site) []func(*picture, *draft, *site) {
	if s.leaves {
		return []func(*picture, *draft, *site){refuseScaleIn, refuseOnDelete, refuseLoosePods}
	}
	return []func(*picture, *draft, *site){
		refuseMovedNamespace, refuseEmptiedMembers, refuseMovedZone, refuseChangedSecurity, refuseOtherIssuer, refuseNeighbours,
		refuseDroppedObjects, refuseScaleIn, refuseLeftClaims, refuseOnDelete, refuseTakeUp, checkLocality, noteHistory, checkNotLooked,
		refuseOverOwn, checkDeleted,
	}
}

// NoNameServer returns the refusal for a topology that configures no DNS server, or false if it configures one. The refusal does not
// apply in a sandbox.
func NoNameServer(t *regions.Topology) (Refusal, bool) {
	if len(t.NameServers()) > 0 || t.NameServerInCluster() != nil {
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

func refuseNoNameServer(pic *picture, d *draft) {
	refusal, missing := NoNameServer(pic.Topology)
	first := slices.IndexFunc(pic.sites, func(s *site) bool { return !s.away() && !s.state.Sandbox })
	if missing && first >= 0 {
		refusal.Cluster = pic.sites[first].name
		d.refuse(refusal)
	}
}

func refuseWrongClusters(pic *picture, d *draft) {
	d.plan.Refusals = append(d.plan.Refusals, pic.wrongClusters(pic.answers)...)
	refuseNotRebuilt(pic, d)
}

// refuseDroppedObjects refuses if an object that may hold data is missing from the overlay. Such objects are never pruned.
func refuseDroppedObjects(pic *picture, d *draft, s *site) {
	for _, ref := range s.owned(s.dropped()) {
		if !hasData(ref) || pic.isPreviousLocalityStatefulSet(ref) {
			continue
		}
		d.refuse(Refusal{
			Code: "dropped-" + strings.ToLower(ref.Kind), Cluster: s.name,
			Message: fmt.Sprintf("%s: %s belongs to deployment %s, but is missing from the overlay", s.name, ref, d.plan.Deployment),
			Hint:    "add it back to the manifests; quorate never prunes objects that hold data",
		})
	}
}

// refuseShapes refuses StatefulSets that are not pools, or cannot be rolled out by partition.
func refuseShapes(d *draft, s *site) {
	for _, object := range s.desired {
		ref := RefOf(object)
		if !ref.Is("StatefulSet") {
			continue
		}
		if !slices.ContainsFunc(s.pools, func(p *pool) bool { return p.name == ref.Name }) {
			d.refuse(Refusal{
				Code: "unlisted-statefulset", Cluster: s.name,
				Message: fmt.Sprintf("%s: the overlay has StatefulSet %s, but the topology does not list it in this cluster's `pools` "+
					"field", s.name, ref.Name),
				Hint: "add the StatefulSet and its number of replicas to the cluster's `pools` field in the topology",
			})
		}
		if strategy := updateStrategy(object); strategy != "" && strategy != "RollingUpdate" {
			d.refuse(Refusal{
				Code: "update-strategy", Cluster: s.name,
				Message: fmt.Sprintf("%s: the overlay's StatefulSet %s has updateStrategy %s", s.name, ref.Name, strategy),
				Hint: "set updateStrategy.type to RollingUpdate in your manifests, or remove the field: quorate uses the " +
					"rolling-update partition to update replicas",
			})
		}
	}
}

func updateStrategy(set map[string]any) string {
	spec, _ := set["spec"].(map[string]any)
	strategy, _ := spec["updateStrategy"].(map[string]any)
	text, _ := strategy["type"].(string)
	return text
}

// refuseOnDelete refuses a live StatefulSet with updateStrategy OnDelete. Its partition cannot be pinned, and switching to RollingUpdate
// without a partition would restart pods immediately.
func refuseOnDelete(_ *picture, d *draft, s *site) {
	for _, p := range s.pools {
		if p.live == nil || !p.live.OnDelete {
			continue
		}
		d.refuse(Refusal{
			Code: "update-strategy", Cluster: s.name,
			Message: fmt.Sprintf("%s: StatefulSet %s has updateStrategy OnDelete", s.name, p.name),
			Hint: fmt.Sprintf("quorate needs updateStrategy RollingUpdate with a rolling-update partition. Set both in one patch: "+
				"kubectl --context %s -n %s patch statefulset %s --type merge -p "+
				"'{\"spec\":{\"updateStrategy\":{\"type\":\"RollingUpdate\",\"rollingUpdate\":{\"partition\":%d}}}}'",
				s.cluster.Context, s.cluster.Namespace, p.name, p.live.Replicas),
		})
	}
}
