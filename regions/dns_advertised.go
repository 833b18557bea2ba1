package regions

import (
	"cmp"
	"strings"
)

// ClusterDomain is the default DNS domain of a Kubernetes cluster.
const ClusterDomain = "cluster.local"

// DNSDomain returns the cluster domain, without a trailing dot.
func (c Cluster) DNSDomain() string { return cmp.Or(c.Domain, ClusterDomain) }

// AdvertisedHost returns the host name that a replica advertises to its peers, without a trailing dot. It is empty unless spec.advertised
// is set; peers then use the replica's name in the DNS zone.
func (t *Topology) AdvertisedHost(id ReplicaID) string {
	if t.Spec.Advertised == "" {
		return ""
	}
	c, _ := t.ClusterByName(id.Cluster)
	return ExpandAdvertisedPattern(t.Spec.Advertised, id.Pod(), c)
}

// ExpandAdvertisedPattern returns the host name that a pod advertises.
func ExpandAdvertisedPattern(pattern, pod string, c Cluster) string {
	return strings.NewReplacer("{pod}", pod, "{cluster}", c.Name, "{namespace}", c.Namespace, "{domain}", c.DNSDomain()).Replace(pattern)
}
