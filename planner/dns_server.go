package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// startDNSServers gives the in-cluster DNS servers access to the other clusters once all objects are applied. It then waits for the
// servers that change or are unhealthy, because all later steps need DNS.
func startDNSServers(ps *planState, b *planBuilder) {
	if ps.Topology.InClusterDNSServer() == nil {
		return
	}
	credentials := issueDNSCredentials(ps, b)
	ready := slices.Concat(b.lastApplySteps(), credentials)
	before := slices.Clone(ready)
	for _, s := range ps.clusters {
		before = append(before, createDNSServerDeployment(b, s, ready)...)
	}
	if !awaitDNSServers(ps, b, before) && len(credentials) > 0 {
		b.chainTail = credentials
	}
	if b.updatesScripts() && !slices.Contains(b.chainTail, scriptsStepID) { // that step runs beside these
		b.chainTail = append(slices.Clip(b.chainTail), scriptsStepID)
	}
}

// awaitDNSServers reports whether it has added any step.
func awaitDNSServers(ps *planState, b *planBuilder, before []string) bool {
	var waits []string
	for _, s := range ps.clusters {
		if why := dnsServerWaitReason(ps, b, s); why != "" {
			waits = append(waits, b.addStep(Step{
				ID: s.name + "/authority", Kind: KindVerifyDNS, Cluster: s.name, Region: s.region,
				Summary: "Wait for the DNS server in " + s.name + " to become ready", Why: why,
				Payload: Payload{Condition: ConditionDNSServerReady},
			}, before...))
		}
	}
	if len(waits) > 0 {
		b.chainTail = waits
	}
	return len(waits) > 0
}

// issueDNSCredentials adds the steps that issue tokens for watching the other clusters, and returns their IDs.
func issueDNSCredentials(ps *planState, b *planBuilder) []string {
	var states []regions.ClusterState // includes the empty clusters of an offline plan
	for _, s := range ps.clusters {
		if s.unavailable == ReasonUnreachable {
			b.addNote(fmt.Sprintf("cluster %s is unreachable, so quorate cannot check the ServiceAccount tokens of its DNS server, or the "+
				"tokens that give other DNS servers access to this cluster", s.name))
		}
		if s.isUnavailable() {
			continue
		}
		states = append(states, s.state)
	}
	var out []string
	for _, due := range DNSCredentialsUpdates(ps.Topology, states) {
		out = append(out, b.addStep(Step{
			ID: due.Cluster + "/credentials", Kind: KindCredentials, Cluster: due.Cluster, Region: ps.Topology.RegionOf(due.Cluster),
			Summary: due.Summary(), Why: due.Why, Payload: Payload{Peers: due.Peers},
		}, b.lastApplySteps()...))
	}
	return out
}

// createDNSServerDeployment creates a missing Deployment only after its credentials, because a kubelet takes about a minute to update a
// Secret in a running pod. It returns the step's ID, if any.
func createDNSServerDeployment(b *planBuilder, s *targetCluster, before []string) []string {
	if s.isUnavailable() {
		return nil
	}
	refs := slices.DeleteFunc(objectsToApply(b, s), func(r regions.ObjectRef) bool { return !isNewDNSServerDeployment(s, r) })
	if len(refs) == 0 {
		return nil
	}
	return []string{b.addStep(Step{
		ID: s.name + "/apply/authority", Kind: KindApply, Cluster: s.name, Region: s.region,
		Summary: "Start the DNS server in " + s.name, Why: "its credentials are ready",
		Payload: Payload{Objects: refs},
	}, before...)}
}

func isNewDNSServerDeployment(s *targetCluster, ref regions.ObjectRef) bool {
	if !ref.IsBuiltinKind("Deployment") || s.state.DNSServer != nil && s.state.DNSServer.Exists {
		return false
	}
	return slices.ContainsFunc(s.desired, func(object map[string]any) bool { return RefOf(object) == ref && isDNSServerObject(object) })
}

// dnsServerWaitReason returns why the plan waits for a cluster's DNS server, or "". A partly ready server still responds, so database
// repairs do not wait for its other replicas.
func dnsServerWaitReason(ps *planState, b *planBuilder, s *targetCluster) string {
	switch {
	case s.isUnavailable():
		return ""
	case !ps.stage.IsInstalled():
		return "replicas discover each other through DNS"
	case !ps.scope.includes(s.spec.HasOnlyReadReplicas()):
		return ""
	case changesDNSServer(b, s):
		return "this plan changes the DNS server's objects"
	}
	missing := s.state.DNSServer.NotReadyReason()
	if a := s.state.DNSServer; missing == "" || a == nil || a.Ready == 0 {
		return missing
	}
	b.addNote(fmt.Sprintf("%s: the DNS server is responding, but degraded: %s", s.name, missing))
	return ""
}

func changesDNSServer(b *planBuilder, s *targetCluster) bool {
	return slices.ContainsFunc(b.plan.Objects, func(c ObjectChange) bool {
		return c.Cluster == s.name && (c.Action == ActionCreate || c.Action == ActionUpdate) &&
			slices.ContainsFunc(s.desired, func(object map[string]any) bool {
				return sameObjectNamespaceOptional(RefOf(object), c.Object) && isDNSServerObject(object)
			})
	})
}

func isDNSServerObject(object map[string]any) bool {
	metadata, _ := object["metadata"].(map[string]any)
	labels, _ := metadata["labels"].(map[string]any)
	return labels["app.kubernetes.io/component"] == regions.DNSServerComponent
}
