package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// startNameServers gives the in-cluster DNS servers access to the other clusters once all objects are applied. It then waits for the
// servers that change or are unhealthy, because all later steps need DNS.
func startNameServers(pic *picture, d *draft) {
	if pic.Topology.NameServerInCluster() == nil {
		return
	}
	credentials := giveCredentials(pic, d)
	ready := slices.Concat(d.allApplied(), credentials)
	before := slices.Clone(ready)
	for _, s := range pic.sites {
		before = append(before, startNameServer(d, s, ready)...)
	}
	var answering []string
	for _, s := range pic.sites {
		if why := mustAnswer(pic, d, s); why != "" {
			answering = append(answering, d.add(Step{
				ID: s.name + "/authority", Kind: KindVerifyDNS, Cluster: s.name, Region: s.region,
				Summary: "Wait for the DNS server in " + s.name + " to become ready", Why: why,
				Payload: Payload{Condition: ConditionStanding},
			}, before...))
		}
	}
	if len(answering) > 0 {
		d.last = answering
	} else if len(credentials) > 0 {
		d.last = credentials
	}
}

// giveCredentials adds the steps that issue tokens for watching the other clusters, and returns their IDs.
func giveCredentials(pic *picture, d *draft) []string {
	var states []regions.ClusterState // includes the empty clusters of an offline plan
	for _, s := range pic.sites {
		if s.absent == Silent {
			d.note(fmt.Sprintf("cluster %s is unreachable, so quorate cannot check the ServiceAccount tokens of its DNS server, or the "+
				"tokens that give other DNS servers access to this cluster", s.name))
		}
		if s.away() {
			continue
		}
		states = append(states, s.state)
	}
	var out []string
	for _, due := range CredentialsDue(pic.Topology, states) {
		out = append(out, d.add(Step{
			ID: due.Cluster + "/credentials", Kind: KindCredentials, Cluster: due.Cluster, Region: pic.Topology.RegionOf(due.Cluster),
			Summary: due.Summary(), Why: due.Why, Payload: Payload{Peers: due.Peers},
		}, d.allApplied()...))
	}
	return out
}

// startNameServer creates a missing Deployment only after its credentials, because a kubelet takes about a minute to update a Secret in a
// running pod. It returns the step's ID, if any.
func startNameServer(d *draft, s *site, before []string) []string {
	if s.away() {
		return nil
	}
	refs := slices.DeleteFunc(toApply(d, s), func(r regions.ObjectRef) bool { return !startsNameServer(s, r) })
	if len(refs) == 0 {
		return nil
	}
	return []string{d.add(Step{
		ID: s.name + "/apply/authority", Kind: KindApply, Cluster: s.name, Region: s.region,
		Summary: "Start the DNS server in " + s.name, Why: "its credentials are ready",
		Payload: Payload{Objects: refs},
	}, before...)}
}

func startsNameServer(s *site, ref regions.ObjectRef) bool {
	if !ref.Is("Deployment") || s.state.Authority != nil && s.state.Authority.Exists {
		return false
	}
	return slices.ContainsFunc(s.desired, func(object map[string]any) bool { return RefOf(object) == ref && ofNameServer(object) })
}

// mustAnswer returns why the plan waits for a cluster's DNS server, or "". A partly ready server still responds, so database repairs do
// not wait for its other replicas.
func mustAnswer(pic *picture, d *draft, s *site) string {
	switch {
	case s.away():
		return ""
	case !pic.initialised:
		return "replicas discover each other through DNS"
	case nameServerChanges(d, s):
		return "this plan changes the DNS server's objects"
	}
	missing := s.state.Authority.Missing()
	if a := s.state.Authority; missing == "" || a == nil || a.Ready == 0 {
		return missing
	}
	d.note(fmt.Sprintf("%s: the DNS server is responding, but degraded: %s", s.name, missing))
	return ""
}

func nameServerChanges(d *draft, s *site) bool {
	return slices.ContainsFunc(d.plan.Objects, func(c ObjectChange) bool {
		return c.Cluster == s.name && (c.Action == ActionCreate || c.Action == ActionUpdate) &&
			slices.ContainsFunc(s.desired, func(object map[string]any) bool {
				return refersTo(RefOf(object), c.Object) && ofNameServer(object)
			})
	})
}

func ofNameServer(object map[string]any) bool {
	metadata, _ := object["metadata"].(map[string]any)
	labels, _ := metadata["labels"].(map[string]any)
	return labels["app.kubernetes.io/component"] == regions.NameServerComponent
}
