package load

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/regions"
)

const (
	// maxStatefulSetName leaves space for the suffix that the controller adds in the label controller-revision-hash
	// (kubernetes/kubernetes#64023).
	maxStatefulSetName = 52
	maxDNSName         = 253 // RFC 1035 §3.1, as text without the trailing dot
	// maxSRVPrefixLength is the length of _<port>._tcp. in a region's SRV name (RFC 2782). A port name has at most 15 characters (RFC 6335
	// §5.1).
	maxSRVPrefixLength = len("_._tcp.") + 15
)

// nameValidator checks the names that Kubernetes and DNS derive from the topology.
type nameValidator struct{ validator }

func (c nameValidator) validate() {
	c.validateDeploymentName()
	c.validateDNSZoneLength()
	c.validateRegionNames()
	c.validateClusterNames()
	c.forEachCluster(c.validatePoolNames)
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, path string) {
		if cl.Domain != "" && len(validation.IsDNS1123Subdomain(cl.Domain)) > 0 {
			c.errorf(path+".domain", codeInvalidName, "use the clusterDomain from the kubelet configuration, such as "+
				regions.ClusterDomain+
				", or omit the field",
				"%q is not a valid cluster domain", truncateForMessage(cl.Domain))
		}
	})
}

func (c nameValidator) validateDeploymentName() {
	name := c.t.Metadata.Name
	switch {
	case name == "" && !c.isSet("metadata.name"):
		c.errorf("metadata.name", codeMissingName, "set metadata: {name: NAME}", "metadata.name is missing")
	case len(validation.IsDNS1035Label(name)) > 0:
		c.errorf("metadata.name", codeInvalidName, "use lower-case letters, digits and hyphens, starting with a letter (RFC 1035): the "+
			"name is also used for a Service",
			"%q is not a valid deployment name", truncateForMessage(name))
	case len(name) > maxStatefulSetName:
		c.errorf("metadata.name", codeNameTooLong, fmt.Sprintf("use at most %d characters", maxStatefulSetName),
			"%q is too long (%d characters); a StatefulSet with such a long name cannot create pods", truncateForMessage(name), len(name))
	}
	if !c.isSet("spec.namespace") && strings.HasPrefix(name, "kube-") {
		c.errorf("metadata.name", codeReservedNamespace, "choose a different metadata.name, or set spec.namespace",
			"the namespace would default to %q, but the prefix kube- is reserved for Kubernetes system namespaces",
			truncateForMessage(name))
	}
	c.validateNamespace("spec.namespace", c.t.Spec.Namespace, c.isSet("spec.namespace"))
}

// validateDNSZoneLength checks the SOA mailbox name, which is longer than the seed DNS names. Negative answers and zone transfers need
// the SOA record.
func (c nameValidator) validateDNSZoneLength() {
	if name := "hostmaster." + c.t.Spec.DNS.Zone; len(name) > maxDNSName {
		c.errorf("spec.dns.zone", codeNameTooLong, fmt.Sprintf("use at most %d characters", maxDNSName-len(name)+len(c.t.Spec.DNS.Zone)),
			"the DNS name hostmaster.<zone> would have %d characters; DNS allows at most %d", len(name), maxDNSName)
	}
}

func (c nameValidator) validateRegionNames() {
	seen := map[string]bool{}
	for i, r := range c.t.Spec.Regions {
		path := indexPath("spec.regions", i) + ".name"
		c.validateLabelInDNSZone(path, r.Name, "region")
		if seen[r.Name] && r.Name != "" {
			c.errorf(path, codeDuplicateRegion, "put all clusters of this region into one entry", "region %q is defined twice",
				truncateForMessage(r.Name))
		}
		seen[r.Name] = true
		if size := maxSRVPrefixLength + len(r.Name+"."+c.t.Spec.DNS.Zone); size > maxDNSName {
			c.errorf(path, codeNameTooLong, "shorten dns.zone or the region name",
				"the SRV names _<port>._tcp.<region>.<zone> of region %q would have up to %d characters; DNS allows at most %d",
				truncateForMessage(r.Name), size, maxDNSName)
		}
	}
}

func (c nameValidator) validateClusterNames() {
	regionNames := map[string]bool{}
	for _, r := range c.t.Spec.Regions {
		regionNames[r.Name] = true
	}
	seen := map[string]string{}
	c.forEachCluster(func(cl regions.Cluster, r regions.Region, path string) {
		path += ".name"
		c.validateLabelInDNSZone(path, cl.Name, "cluster")
		other, twice := seen[cl.Name]
		switch {
		case cl.Name == "":
		case twice:
			c.errorf(path, codeDuplicateCluster, "cluster names must be unique across all regions",
				"cluster %q is already defined in region %s", truncateForMessage(cl.Name), truncateForMessage(other))
		case regionNames[cl.Name]:
			c.errorf(path, codeNameCollision, fmt.Sprintf("rename the cluster, for example to %s-a", truncateForMessage(cl.Name)),
				"cluster %q has the same name as a region, so their DNS names would collide", truncateForMessage(cl.Name))
		}
		if !twice {
			seen[cl.Name] = r.Name
		}
	})
}

// validateLabelInDNSZone checks a name that becomes a label directly under the DNS zone, next to quorate's own: join-0 for seeds, ns for
// DNS servers, and _<port>._tcp for SRV records.
func (c nameValidator) validateLabelInDNSZone(path, value, kind string) {
	if value == "" {
		c.errorf(path, codeMissingName, "set the field \"name\"", "the %s has no name", kind)
		return
	}
	for _, prefix := range []string{"join-", "ns", "_"} {
		if strings.HasPrefix(value, prefix) {
			c.errorf(path, codeReservedName, "choose a name with a different prefix",
				"%s name %q starts with %s, which is reserved for quorate's own DNS records", kind, truncateForMessage(value), prefix)
			return
		}
	}
	c.validateDNSLabel(path, value, codeInvalidName)
}

// validatePoolNames checks a cluster's StatefulSet names and its longest replica DNS name.
func (c nameValidator) validatePoolNames(cl regions.Cluster, _ regions.Region, path string) {
	for _, name := range slices.Sorted(maps.Keys(cl.Pools)) {
		at := fieldPath(path+".pools", name)
		if c.validateDNSLabel(at, name, codeInvalidName) && len(name) > maxStatefulSetName {
			c.errorf(at, codeNameTooLong, fmt.Sprintf("use at most %d characters", maxStatefulSetName),
				"%q is too long (%d characters); a StatefulSet with such a long name cannot create pods", truncateForMessage(name),
				len(name))
		}
	}
	if c.t.Spec.DNS.Zone == "" {
		return
	}
	longest := ""
	for _, pool := range c.t.Pools(cl) {
		id := regions.ReplicaID{Cluster: cl.Name, Pool: pool.Name, Ordinal: max(0, pool.Replicas-1)}
		if name := id.Pod() + "." + cl.Name + "." + c.t.Spec.DNS.Zone; len(name) > len(longest) {
			longest = name
		}
	}
	if len(longest) > maxDNSName {
		c.errorf(path+".name", codeNameTooLong, "shorten dns.zone or the cluster name",
			"the longest replica DNS name in cluster %q has %d characters; DNS allows at most %d", truncateForMessage(cl.Name),
			len(longest),
			maxDNSName)
	}
}
