package planner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

const codeNameCollision = "names-not-unique"

// NameCollision lists replicas that advertise the same hostname, so that peers may connect to the wrong one.
type NameCollision struct {
	Name     string              `json:"name"`
	Replicas []regions.ReplicaID `json:"replicas"` // sorted
}

func (n NameCollision) String() string {
	const shown = 4
	names := make([]string, 0, shown)
	for i, id := range n.Replicas {
		if i == shown-1 && len(n.Replicas) > shown {
			names = append(names, formatReplicaCount(len(n.Replicas)-i)+" more")
			break
		}
		names = append(names, id.String())
	}
	return fmt.Sprintf("%s advertise the same hostname %s", joinWithAnd(names), texts.SafeValue(n.Name))
}

// advertisedAddresses has the addresses that a replica from the user's own manifests advertises to its peers.
type advertisedAddresses struct {
	id        regions.ReplicaID
	addresses []startup.Address
	// localHostname is the pod's name in its cluster's DNS. Within that cluster, it always resolves to this pod.
	localHostname string
}

// refuseNameCollisions refuses new replicas that would advertise another replica's hostname. That happens with single-cluster manifests if
// several clusters have a pod of the same name. Existing collisions only get a note.
func refuseNameCollisions(ps *planState, b *planBuilder) {
	var all []advertisedAddresses
	added := map[regions.ReplicaID]bool{}
	for _, p := range ps.allPools() {
		sts := p.cluster.desiredStatefulSet(p.name)
		addressesOf := advertisedAddressesFunc(ps.Topology, p.cluster.spec, podTemplate(sts), fieldText(sts, "spec.serviceName"))
		for ordinal := range max(p.want, p.members) {
			all = append(all, addressesOf(p.replicaID(ordinal)))
			added[p.replicaID(ordinal)] = !p.cluster.isUnavailable() && ordinal >= p.members
		}
	}
	var refused, noted []NameCollision
	for _, n := range nameCollisionsAmong(all) {
		if slices.ContainsFunc(n.Replicas, func(id regions.ReplicaID) bool { return added[id] }) {
			refused = append(refused, n)
		} else {
			noted = append(noted, n)
		}
	}
	if len(refused) > 0 {
		first := refused[0].Replicas[slices.IndexFunc(refused[0].Replicas, func(id regions.ReplicaID) bool { return added[id] })]
		b.addRefusal(Refusal{
			Code: codeNameCollision, Cluster: first.Cluster, Hint: uniqueHostnamesHint(ps.Topology, first),
			Message: describeNameCollisions(refused) + ": peers would connect to the wrong replica",
		})
	}
	if len(noted) > 0 {
		b.addNote(NameCollisionWarning(noted))
	}
}

// newReplicasWouldCollide reports whether scaling a pool to n replicas would duplicate a hostname that a running replica advertises now.
func (ps *planState) newReplicasWouldCollide(p *pool, n int) bool {
	var all []advertisedAddresses
	for _, state := range ps.clusterStates {
		all = append(all, currentAdvertisedAddresses(ps.Topology, state)...)
	}
	sts, added := p.cluster.desiredStatefulSet(p.name), map[regions.ReplicaID]bool{}
	addressesOf := advertisedAddressesFunc(ps.Topology, p.cluster.spec, podTemplate(sts), fieldText(sts, "spec.serviceName"))
	for ordinal := p.members; ordinal < n; ordinal++ {
		all, added[p.replicaID(ordinal)] = append(all, addressesOf(p.replicaID(ordinal))), true
	}
	return slices.ContainsFunc(nameCollisionsAmong(all), func(shared NameCollision) bool {
		return slices.ContainsFunc(shared.Replicas, func(id regions.ReplicaID) bool { return added[id] })
	})
}

// NameCollisionWarning returns the warning about running replicas with duplicate hostnames, or "" if there are none.
func NameCollisionWarning(all []NameCollision) string {
	if len(all) == 0 {
		return ""
	}
	return describeNameCollisions(all) + ", so peers may connect to the wrong replica; replicas with a duplicate hostname cannot be added"
}

func describeNameCollisions(all []NameCollision) string {
	text := all[0].String()
	if more := len(all) - 1; more > 0 {
		text += fmt.Sprintf(" (and %s)", texts.Count(more, "more duplicate hostname"))
	}
	return text
}

func uniqueHostnamesHint(t *regions.Topology, id regions.ReplicaID) string {
	if t.ProfileFacts().HasBuiltinManifests() {
		return "use `quorate adopt --into` to generate a topology that first gives the running replicas unique names in the DNS zone"
	}
	fix := manifest.IdentityHint(t, "advertise $(QUORATE_HOST) in the manifests of spec.base")
	hint := fmt.Sprintf("give every replica, including those already running, a unique hostname, such as %s.%s.%s: %s", id.Pod(),
		id.Cluster, cmp.Or(t.Spec.DNS.Zone, "<dns.zone>"), fix)
	if t.Spec.Advertised != "" {
		hint += "; then remove spec.advertised"
	}
	return hint
}

// FindNameCollisions returns the hostnames that several running replicas advertise.
func FindNameCollisions(t *regions.Topology, states []regions.ClusterState) []NameCollision {
	all := lists.FlatMap(states, func(state regions.ClusterState) []advertisedAddresses { return currentAdvertisedAddresses(t, state) })
	return nameCollisionsAmong(all)
}

// currentAdvertisedAddresses uses the pod template that each replica of the cluster runs.
func currentAdvertisedAddresses(t *regions.Topology, state regions.ClusterState) []advertisedAddresses {
	type template struct{ pool, revision string }
	read := map[template]func(regions.ReplicaID) advertisedAddresses{}
	c, _ := t.ClusterByName(state.Cluster)
	var out []advertisedAddresses
	for _, id := range ExpectedReplicas(state) {
		sts, pod := FindStatefulSet(state, id.Pool), FindPod(state, id)
		if sts == nil {
			out = append(out, advertisedAddresses{id: id})
			continue
		}
		if pod == nil { // use the revision of its next pod
			pod = &regions.PodState{ID: id, Revision: nextPodRevision(*sts, id)}
		}
		addressesOf, known := read[template{id.Pool, pod.Revision}]
		if !known {
			addressesOf = advertisedAddressesFunc(t, c, templateOfPod(state, *pod), sts.Service)
			read[template{id.Pool, pod.Revision}] = addressesOf
		}
		out = append(out, addressesOf(id))
	}
	return out
}

// advertisedAddressesFunc returns a function that computes each replica's addresses from a pod template. A profile's own manifests always
// give unique hostnames, so for them it returns no addresses.
func advertisedAddressesFunc(t *regions.Topology, c regions.Cluster, template map[string]any,
	service string,
) func(regions.ReplicaID) advertisedAddresses {
	if t.Spec.Base == "" || template == nil {
		return func(id regions.ReplicaID) advertisedAddresses { return advertisedAddresses{id: id} }
	}
	pods, err := startup.ParsePodTemplate(template, service, c.Namespace, c.DNSDomain())
	if err != nil {
		return func(id regions.ReplicaID) advertisedAddresses { return advertisedAddresses{id: id} } // checked elsewhere
	}
	pattern := pods.AdvertisedAddresses()
	return func(id regions.ReplicaID) advertisedAddresses {
		named := func(text string) string { return strings.ReplaceAll(text, "{pod}", id.Pod()) }
		out := advertisedAddresses{id: id, localHostname: named(pods.PodFQDN())}
		for _, a := range pattern {
			out.addresses = append(out.addresses, startup.Address{Host: named(a.Host), Port: a.Port})
		}
		if host := t.AdvertisedHost(id); len(pattern) == 0 && host != "" {
			out.addresses = []startup.Address{{Host: host}}
		}
		return out
	}
}

// nameCollisionsAmong returns the collisions sorted by hostname.
func nameCollisionsAmong(all []advertisedAddresses) []NameCollision {
	sharing, own := map[startup.Address][]regions.ReplicaID{}, map[string][]regions.ReplicaID{}
	for _, a := range all {
		own[a.localHostname] = append(own[a.localHostname], a.id)
		for _, address := range a.addresses {
			sharing[address] = append(sharing[address], a.id)
		}
	}
	byName := func(a, b startup.Address) int {
		return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.Port, b.Port))
	}
	var out []NameCollision
	for _, address := range slices.SortedFunc(maps.Keys(sharing), byName) {
		ids := sharing[address]
		if slices.Contains(own[address.Host], ids[0]) { // another cluster may have a local pod with this name
			ids = slices.Concat(ids, own[address.Host])
		}
		slices.SortFunc(ids, regions.ReplicaID.Compare)
		if ids = slices.Compact(ids); len(ids) > 1 {
			out = append(out, NameCollision{Name: address.Host, Replicas: ids})
		}
	}
	return out
}
