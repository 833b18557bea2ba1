package planner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

const codeSharedNames = "names-not-unique"

// Namesakes lists replicas that advertise the same hostname, so that peers may connect to the wrong one.
type Namesakes struct {
	Name     string              `json:"name"`
	Replicas []regions.ReplicaID `json:"replicas"` // sorted
}

func (n Namesakes) String() string {
	const shown = 4
	names := make([]string, 0, shown)
	for i, id := range n.Replicas {
		if i == shown-1 && len(n.Replicas) > shown {
			names = append(names, replicaCount(len(n.Replicas)-i)+" more")
			break
		}
		names = append(names, id.String())
	}
	return fmt.Sprintf("%s advertise the same hostname %s", enumerate(names), regions.InLine(n.Name))
}

// advertised has the addresses that a replica from the user's own manifests advertises to its peers.
type advertised struct {
	id        regions.ReplicaID
	addresses []startup.Address
	// own is the pod's name in its cluster's DNS. Within that cluster, it always resolves to this pod.
	own string
}

// refuseSharedNames refuses new replicas that would advertise another replica's hostname. That happens with single-cluster manifests if
// several clusters have a pod of the same name. Existing collisions only get a note.
func refuseSharedNames(pic *picture, d *draft) {
	var all []advertised
	added := map[regions.ReplicaID]bool{}
	for _, p := range pic.pools() {
		set := p.site.desiredSet(p.name)
		of := advertisedBy(pic.Topology, p.site.cluster, podTemplate(set), textAt(set, "spec.serviceName"))
		for ordinal := range max(p.want, p.members) {
			all = append(all, of(p.id(ordinal)))
			added[p.id(ordinal)] = !p.site.away() && ordinal >= p.members
		}
	}
	var refused, noted []Namesakes
	for _, n := range namesakes(all) {
		if slices.ContainsFunc(n.Replicas, func(id regions.ReplicaID) bool { return added[id] }) {
			refused = append(refused, n)
		} else {
			noted = append(noted, n)
		}
	}
	if len(refused) > 0 {
		first := refused[0].Replicas[slices.IndexFunc(refused[0].Replicas, func(id regions.ReplicaID) bool { return added[id] })]
		d.refuse(Refusal{
			Code: codeSharedNames, Cluster: first.Cluster, Hint: uniqueNames(pic.Topology, first),
			Message: sharedText(refused) + ": peers would connect to the wrong replica",
		})
	}
	if len(noted) > 0 {
		d.note(SharedNamesWarning(noted))
	}
}

// meetNamesakes reports whether scaling a pool to n replicas would duplicate a hostname that a running replica advertises now.
func (pic *picture) meetNamesakes(p *pool, n int) bool {
	var all []advertised
	for _, state := range pic.answers {
		all = append(all, advertisedNow(pic.Topology, state)...)
	}
	set, added := p.site.desiredSet(p.name), map[regions.ReplicaID]bool{}
	of := advertisedBy(pic.Topology, p.site.cluster, podTemplate(set), textAt(set, "spec.serviceName"))
	for ordinal := p.members; ordinal < n; ordinal++ {
		all, added[p.id(ordinal)] = append(all, of(p.id(ordinal))), true
	}
	return slices.ContainsFunc(namesakes(all), func(shared Namesakes) bool {
		return slices.ContainsFunc(shared.Replicas, func(id regions.ReplicaID) bool { return added[id] })
	})
}

// SharedNamesWarning returns the warning about running replicas with duplicate hostnames, or "" if there are none.
func SharedNamesWarning(all []Namesakes) string {
	if len(all) == 0 {
		return ""
	}
	return sharedText(all) + ", so peers may connect to the wrong replica; replicas with a duplicate hostname cannot be added"
}

func sharedText(all []Namesakes) string {
	text := all[0].String()
	if more := len(all) - 1; more > 0 {
		text += fmt.Sprintf(" (and %s)", count(more, "more duplicate hostname"))
	}
	return text
}

func uniqueNames(t *regions.Topology, id regions.ReplicaID) string {
	if t.Spec.Profile != "generic" {
		return "use `quorate adopt --into` to generate a topology that first gives the running replicas unique names in the DNS zone"
	}
	zone := t.Spec.DNS.Zone
	hint := fmt.Sprintf("give every replica, including those already running, a unique hostname in the DNS zone, such as %s.%s.%s. In "+
		"the manifests of spec.base, advertise $(POD_NAME).$(CLUSTER).%s as the hostname. Set the CLUSTER variable in each cluster's "+
		"patches", id.Pod(), id.Cluster, zone, zone)
	if t.Spec.Advertised != "" {
		hint += "; then remove spec.advertised"
	}
	return hint
}

// SharedNames returns the hostnames that several running replicas advertise.
func SharedNames(t *regions.Topology, states []regions.ClusterState) []Namesakes {
	var all []advertised
	for _, state := range states {
		all = append(all, advertisedNow(t, state)...)
	}
	return namesakes(all)
}

// advertisedNow uses the pod template that each replica of the cluster runs.
func advertisedNow(t *regions.Topology, state regions.ClusterState) []advertised {
	type template struct{ pool, revision string }
	read := map[template]func(regions.ReplicaID) advertised{}
	c, _ := t.ClusterByName(state.Cluster)
	var out []advertised
	for _, id := range Expected(state) {
		set, pod := FindSet(state, id.Pool), FindPod(state, id)
		if set == nil {
			out = append(out, advertised{id: id})
			continue
		}
		if pod == nil { // use the revision of its next pod
			pod = &regions.PodState{ID: id, Revision: nextRevision(*set, id)}
		}
		of, known := read[template{id.Pool, pod.Revision}]
		if !known {
			of = advertisedBy(t, c, templateOf(state, *pod), set.Service)
			read[template{id.Pool, pod.Revision}] = of
		}
		out = append(out, of(id))
	}
	return out
}

// advertisedBy returns a function that computes each replica's addresses from a pod template. A profile's own manifests always give
// unique hostnames, so for them it returns no addresses.
func advertisedBy(t *regions.Topology, c regions.Cluster, template map[string]any, service string) func(regions.ReplicaID) advertised {
	if t.Spec.Base == "" || template == nil {
		return func(id regions.ReplicaID) advertised { return advertised{id: id} }
	}
	pods, err := startup.Of(template, service, c.Namespace, c.DNSDomain())
	if err != nil {
		return func(id regions.ReplicaID) advertised { return advertised{id: id} } // checked elsewhere
	}
	pattern := pods.Advertised()
	return func(id regions.ReplicaID) advertised {
		named := func(text string) string { return strings.ReplaceAll(text, "{pod}", id.Pod()) }
		out := advertised{id: id, own: named(pods.Host())}
		for _, a := range pattern {
			out.addresses = append(out.addresses, startup.Address{Host: named(a.Host), Port: a.Port})
		}
		if host := t.HostOf(id); len(pattern) == 0 && host != "" {
			out.addresses = []startup.Address{{Host: host}}
		}
		return out
	}
}

// namesakes returns the collisions sorted by hostname.
func namesakes(all []advertised) []Namesakes {
	sharing, own := map[startup.Address][]regions.ReplicaID{}, map[string][]regions.ReplicaID{}
	for _, a := range all {
		own[a.own] = append(own[a.own], a.id)
		for _, address := range a.addresses {
			sharing[address] = append(sharing[address], a.id)
		}
	}
	byName := func(a, b startup.Address) int {
		return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.Port, b.Port))
	}
	var out []Namesakes
	for _, address := range slices.SortedFunc(maps.Keys(sharing), byName) {
		ids := sharing[address]
		if slices.Contains(own[address.Host], ids[0]) { // another cluster may have a local pod with this name
			ids = slices.Concat(ids, own[address.Host])
		}
		slices.SortFunc(ids, regions.ReplicaID.Compare)
		if ids = slices.Compact(ids); len(ids) > 1 {
			out = append(out, Namesakes{Name: address.Host, Replicas: ids})
		}
	}
	return out
}
