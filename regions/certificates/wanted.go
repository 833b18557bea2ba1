// Package certificates says which certificates the replicas of a deployment need, judges those that are there, and issues
// new ones. It reads and writes nothing: what a cluster has comes in, and what it should have goes out.
package certificates

import (
	"net"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize/profiles"
	"quorate.dev/quorate/regions"
)

// Wanted is one certificate that a cluster should have.
type Wanted struct {
	File         string // without its extension: its chain is File.crt, its key File.key
	User         string // the common name, by which the database knows who connects
	Organization string
	Names        []string // DNS names, wildcards among them
	Addresses    []net.IP
	Server       bool // it proves a server to its clients
	Client       bool // it proves a client to a server
}

// For returns the certificates that the replicas of a cluster need.
func For(t *regions.Topology, c regions.Cluster, facts profiles.Certificates) []Wanted {
	out := make([]Wanted, len(facts.Issued))
	for i, f := range facts.Issued {
		out[i] = Wanted{File: f.File, User: f.User, Organization: f.Organization, Server: f.Server, Client: f.Client}
		if f.Server {
			out[i].Names = Names(t, c)
			out[i].Addresses = []net.IP{net.IPv4(127, 0, 0, 1).To4(), net.IPv6loopback}
		}
		for _, name := range f.Names {
			out[i].Names = append(out[i].Names, strings.ReplaceAll(name, "{zone}", zone(t)))
		}
		slices.Sort(out[i].Names)
		out[i].Names = slices.Compact(out[i].Names)
	}
	return out
}

// Names returns the names under which the replicas of a cluster are reached: in the zone, where a wildcard stands for
// replicas still to come and for seed names that may move here; as Services of the cluster; and from inside the pod.
// Addresses of pods change, and are never among them.
func Names(t *regions.Topology, c regions.Cluster) []string {
	out := []string{"localhost", "*." + zone(t), "*." + c.Name + "." + zone(t)}
	for _, service := range []string{t.Metadata.Name, t.Metadata.Name + "-public"} {
		out = append(out, Service(service, c)...)
	}
	for _, service := range t.Spec.TLS.Services {
		for _, name := range Service(service, c) {
			out = append(out, name, "*."+name) // clients of a headless one may name a pod
		}
	}
	// The governing Service gives each pod a name of its own in the cluster.
	return append(out, "*."+t.Metadata.Name+"."+c.Namespace+".svc."+c.DNSDomain())
}

// Service returns the names of a Service within its cluster, in every form to which clients shorten them.
func Service(name string, c regions.Cluster) []string {
	return []string{name, name + "." + c.Namespace, name + "." + c.Namespace + ".svc", name + "." + c.Namespace + ".svc." + c.DNSDomain()}
}

func zone(t *regions.Topology) string {
	return strings.ToLower(strings.TrimSuffix(t.Spec.DNS.Zone, "."))
}
