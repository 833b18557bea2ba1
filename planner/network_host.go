package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/kustomize/hostnetwork"
	"quorate.dev/quorate/regions"
)

// checkHostNetwork refuses to start pods that cannot run in the host network, or would be exposed there. A problem in a cluster in which
// the plan starts no new pods is only noted, so that a node that was added later cannot block other work.
func checkHostNetwork(ps *planState, b *planBuilder) {
	clusters := lists.Filter(ps.clusters, func(s *targetCluster) bool { return !s.isUnavailable() && !s.beingRemoved })
	if !ps.restoring { // a restore restarts all replicas together
		checkHostNetworkSwitch(ps, b, clusters)
	}
	if !ps.Topology.UsesHostNetwork() {
		return
	}
	found := hostnetwork.Check(ps.Topology, lists.Map(clusters, func(s *targetCluster) hostnetwork.Cluster {
		return hostnetwork.Cluster{Name: s.name, Objects: s.desired, State: s.state.HostNetwork, Replicas: s.state.AllPods()}
	}))
	for _, s := range clusters {
		startsPods := slices.ContainsFunc(s.pools, ps.startsNewPods)
		// A rollback of replicas that are all in the host network exposes nothing new.
		isRollback := ps.IsRollback && s.hasReplicaWithHostNetwork(ps, true) && !s.hasReplicaWithHostNetwork(ps, false)
		for _, f := range lists.Filter(found, func(f hostnetwork.Finding) bool { return f.Cluster == s.name }) {
			isWaived := isRollback || f.Code == hostnetwork.CodeTooFewNodes && ps.ExpectNodes
			switch {
			case f.Blocking && startsPods && !isWaived:
				b.addRefusal(Refusal{Code: f.Code, Cluster: s.name, Message: s.name + ": " + f.Message, Hint: f.Hint})
			case f.Blocking || startsPods:
				b.addNote(fmt.Sprintf("%s: %s; %s [%s]", s.name, f.Message, f.Hint, f.Code))
			}
		}
	}
}

// startsNewPods is false for a restore that keeps the pod template, so that the nodes cannot block a disaster recovery.
func (ps *planState) startsNewPods(p *pool) bool {
	return p.live == nil || p.templateChanged || !ps.restoring && (p.liveReplicas() < p.want || len(p.outdatedOrdinals()) > 0)
}

func usesHostNetwork(template map[string]any) bool {
	spec, _ := template["spec"].(map[string]any)
	return spec["hostNetwork"] == true
}

// hasReplicaWithHostNetwork reports whether a replica runs, or last ran, a pod template with that value of hostNetwork.
func (s *targetCluster) hasReplicaWithHostNetwork(ps *planState, value bool) bool {
	return slices.ContainsFunc(s.pools, func(p *pool) bool { return p.hasReplicaWithHostNetwork(ps, value) })
}

func (p *pool) hasReplicaWithHostNetwork(ps *planState, value bool) bool {
	for ordinal := range p.liveReplicas() {
		if template := ps.revisionTemplate(p, p.replicaRevision(ordinal)); template != nil && usesHostNetwork(template) == value {
			return true
		}
	}
	return false
}

// hasReadyReplicaInHostNetwork ignores replicas that are down, so that a switch that failed at its first replica can be rolled back.
func (s *targetCluster) hasReadyReplicaInHostNetwork(ps *planState) bool {
	return slices.ContainsFunc(s.pools, func(p *pool) bool {
		return slices.ContainsFunc(p.firstReplicas(p.liveReplicas()), func(id regions.ReplicaID) bool {
			return p.isReady(id.Ordinal) && usesHostNetwork(ps.revisionTemplate(p, p.replicaRevision(id.Ordinal)))
		})
	})
}

// checkHostNetworkSwitch explains a rolling restart into or out of the host network, during which replicas run in both networks.
func checkHostNetworkSwitch(ps *planState, b *planBuilder, clusters []*targetCluster) {
	toHost := ps.Topology.UsesHostNetwork()
	isSwitching := func(p *pool) bool {
		// A flat topology may set hostNetwork in its own manifests.
		return usesHostNetwork(podTemplate(p.cluster.desiredStatefulSet(p.name))) == toHost && p.hasReplicaWithHostNetwork(ps, !toHost)
	}
	if !ps.stage.IsInstalled() ||
		!slices.ContainsFunc(clusters, func(s *targetCluster) bool { return slices.ContainsFunc(s.pools, isSwitching) }) {
		return
	}
	direction := "out of"
	if toHost {
		direction = "into"
	}
	b.addNote("the replicas move " + direction + " the host network one at a time, which also changes their host names. Until the last " +
		"one has restarted, both pod IPs and node IPs must be routable between the clusters. To check that, run `quorate preflight " +
		"--probe-image IMAGE` with both values of network.mode")
	refuseBlockedHostNetworkSwitch(ps, b, clusters)
}

// refuseBlockedHostNetworkSwitch refuses settings that would cut off the replicas in the host network while others are outside it.
func refuseBlockedHostNetworkSwitch(ps *planState, b *planBuilder, clusters []*targetCluster) {
	toHost := ps.Topology.UsesHostNetwork()
	for _, s := range clusters {
		if ps.Topology.InClusterDNSServer() != nil && len(s.spec.NodeCIDRs) == 0 && s.hasReadyReplicaInHostNetwork(ps) {
			b.addRefusal(Refusal{
				Code: "missing-node-cidrs", Cluster: s.name,
				Message: s.name + ": without nodeCIDRs, the in-cluster DNS server would refuse the queries of the replicas that are " +
					"still in the host network",
				Hint: "keep the cluster's nodeCIDRs in the topology until `quorate apply` has finished the switch",
			})
		}
	}
	// The policy admits the other clusters' pod CIDRs. It is applied before the restarts, and pruned only after them.
	for _, s := range clusters {
		if ps.Topology.Spec.NetworkPolicy != nil || toHost && ps.hasAppliedNetworkPolicy(s) {
			b.addRefusal(Refusal{
				Code: "policy-blocks-switch", Cluster: s.name,
				Message: s.name + ": during the switch, the NetworkPolicy of spec.networkPolicy would block the connections of replicas " +
					"that are in the host network",
				Hint: "apply the topology with `network.mode: flat` and without spec.networkPolicy first, then make the other change in " +
					"a second apply",
			})
			return
		}
	}
}

// hasAppliedNetworkPolicy reports whether an earlier run has applied the policy of spec.networkPolicy to a cluster.
func (ps *planState) hasAppliedNetworkPolicy(s *targetCluster) bool {
	return ps.Topology.Spec.Base == "" && slices.ContainsFunc(s.state.Stored.Inventory, func(ref regions.ObjectRef) bool {
		return ref.Kind == "NetworkPolicy" && ref.Name == ps.Topology.Metadata.Name
	})
}
