// Package certificates determines which certificates replicas need, validates existing ones, issues new ones and models CA rotation. It
// does no I/O. Start with RequiredForCluster, CA.Issue and ca_rotation.go.
package certificates

import (
	"net"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// Requirement describes a certificate that a cluster needs.
type Requirement struct {
	File         string // base name of File.crt and File.key
	User         string // the common name, which the database uses as the user name
	Organization string
	Names        []string // DNS names, including wildcards
	Addresses    []net.IP
	Server       bool // needs the server authentication usage
	Client       bool // needs the client authentication usage
}

// RequiredForCluster returns the certificates that a cluster's replicas need.
func RequiredForCluster(t *regions.Topology, c regions.Cluster, facts profiles.Certificates) []Requirement {
	out := make([]Requirement, len(facts.Issued))
	for i, f := range facts.Issued {
		user := f.CommonName(normalizedDNSZone(t))
		out[i] = Requirement{File: f.File, User: user, Organization: f.Organization, Server: f.Server, Client: f.Client}
		if f.Server {
			out[i].Names = ReplicaDNSNames(t, c)
			out[i].Addresses = []net.IP{net.IPv4(127, 0, 0, 1).To4(), net.IPv6loopback}
			for _, name := range lists.Filter(t.Spec.TLS.HostNames, isIPAddress) {
				out[i].Addresses = append(out[i].Addresses, net.ParseIP(name))
			}
		}
		for _, name := range f.Names {
			out[i].Names = append(out[i].Names, strings.ReplaceAll(name, "{zone}", normalizedDNSZone(t)))
		}
		slices.Sort(out[i].Names)
		out[i].Names = slices.Compact(out[i].Names)
	}
	return out
}

// ReplicaDNSNames returns the names for a cluster's server certificates: localhost, the Service names, and wildcards in the DNS zone that
// cover future replicas and seeds. Pod IPs change, so they are never included.
func ReplicaDNSNames(t *regions.Topology, c regions.Cluster) []string {
	out := []string{"localhost", "*." + normalizedDNSZone(t), "*." + c.Name + "." + normalizedDNSZone(t)}
	for _, service := range []string{t.Metadata.Name, t.Metadata.Name + "-public"} {
		out = append(out, ServiceDNSNames(service, c)...)
	}
	for _, service := range t.Spec.TLS.Services {
		for _, name := range ServiceDNSNames(service, c) {
			out = append(out, name, "*."+name) // clients of a headless Service may address a pod
		}
	}
	out = append(out, slices.DeleteFunc(slices.Clone(t.Spec.TLS.HostNames), isIPAddress)...)
	// The governing Service gives each pod its own cluster-local name.
	return append(out, "*."+t.Metadata.Name+"."+c.Namespace+".svc."+c.DNSDomain())
}

func isIPAddress(name string) bool { return net.ParseIP(name) != nil }

// ServiceDNSNames returns a Service's short and fully qualified cluster-local names.
func ServiceDNSNames(name string, c regions.Cluster) []string {
	return []string{name, name + "." + c.Namespace, name + "." + c.Namespace + ".svc", name + "." + c.Namespace + ".svc." + c.DNSDomain()}
}

func normalizedDNSZone(t *regions.Topology) string {
	return strings.ToLower(strings.TrimSuffix(t.Spec.DNS.Zone, "."))
}
