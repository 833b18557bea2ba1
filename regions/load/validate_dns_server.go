package load

import (
	"fmt"
	"net/netip"
	"net/url"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/regions"
)

// dnsServerValidator checks the in-cluster DNS server's settings, and the network fields that also apply without it.
type dnsServerValidator struct{ validator }

func (c dnsServerValidator) validate() {
	c.validatePodCIDRs()
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, path string) {
		if cl.APIServer != "" || c.isSet(path+".apiServer") {
			c.validateAPIServerURL(path+".apiServer", cl.APIServer)
		}
	})
	first := ""
	for i, p := range c.t.Spec.DNS.Publish {
		path := indexPath("spec.dns.publish", i) + ".serve.inCluster"
		switch {
		case p.Serve == nil || p.Serve.InCluster == nil:
		case first != "":
			c.errorf(path, codeInvalidPublisher, "remove one of the two", "%s already configures an in-cluster DNS server", first)
		default:
			first = path
			c.validateInClusterServer(path, *p.Serve.InCluster)
		}
	}
}

func (c dnsServerValidator) validateInClusterServer(path string, in regions.InClusterServe) {
	for _, image := range []struct{ field, value, example string }{
		{"image", in.Image, "the quorate image"},
		{"forwarder", in.Forwarder, "a CoreDNS image, such as registry.example.com/coredns:v1.15.0"},
	} {
		at := path + "." + image.field
		if image.value == "" && !c.isSet(at) {
			c.errorf(at, codeMissingImage, "set "+image.field+" to "+image.example, "%s is missing", at)
			continue
		}
		c.validateImage(at, image.value)
	}
	c.validateSupported(path+".podDNS", in.PodDNS, podDNSModes(), podDNSModes()...)
	if at := path + ".forwarderLimits"; in.ForwarderLimits != "" || c.isSet(at) {
		c.validateSupported(at, in.ForwarderLimits, forwarderLimitModes(), forwarderLimitModes()...)
	}
	if at := path + ".priorityClassName"; (in.PriorityClassName != "" || c.isSet(at)) &&
		len(validation.IsDNS1123Subdomain(in.PriorityClassName)) > 0 {
		c.errorf(at, codeInvalidPriorityClass, "use a name from kubectl get priorityclass",
			"%q is not a valid PriorityClass name", truncateForMessage(in.PriorityClassName))
	}
	// A Service name is an RFC 1035 label, and the DNS server's is longer than the deployment's name.
	if name := regions.DNSServerName(c.t.Metadata.Name); len(name) > validation.DNS1035LabelMaxLength {
		c.errorf("metadata.name", codeNameTooLong, fmt.Sprintf("use at most %d characters",
			validation.DNS1035LabelMaxLength-len(regions.DNSServerName(""))), "the DNS server's Service would be named %s, which has %d "+
			"characters; at most %d are allowed", truncateForMessage(name), len(name), validation.DNS1035LabelMaxLength)
	}
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, path string) { c.validateClusterAddresses(path, cl) })
}

// validateClusterAddresses checks the dnsServers and podCIDRs that a cluster's DNS server requires.
func (c dnsServerValidator) validateClusterAddresses(path string, cl regions.Cluster) {
	if len(cl.DNSServers) == 0 {
		c.errorf(path+".dnsServers", codeMissingDNSServer, "set dnsServers to a free address at the low end of the cluster's Service "+
			"CIDR, such as [10.96.0.53]",
			"cluster %q has no dnsServers address for its in-cluster DNS server", truncateForMessage(cl.Name))
	}
	if len(cl.PodCIDRs) == 0 {
		c.errorf(path+".podCIDRs", codeMissingPodCIDRs, "set podCIDRs to the cluster's pod CIDR ranges, such as [10.1.0.0/16]",
			"cluster %q has no podCIDRs. The in-cluster DNS server only answers queries from those address ranges",
			truncateForMessage(cl.Name))
	}
	families := map[bool]string{}
	for i, server := range cl.DNSServers {
		addr, err := netip.ParseAddr(server)
		if err != nil {
			continue // reported by validateDNSServerIPs
		}
		four := addr.Unmap().Is4()
		if other := families[four]; other != "" {
			c.errorf(indexPath(path+".dnsServers", i), codeSeveralDNSServers, "list at most one IPv4 and one IPv6 address, because they "+
				"become the ClusterIPs of a single Service",
				"%s and %s belong to the same IP family", other, server)
		}
		families[four] = server
	}
}

// validatePodCIDRs checks the pod CIDR ranges of all clusters, which must not overlap in a flat network.
func (c dnsServerValidator) validatePodCIDRs() {
	type placed struct {
		prefix  netip.Prefix
		cluster string
	}
	var seen []placed
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, path string) {
		for i, text := range cl.PodCIDRs {
			at := indexPath(path+".podCIDRs", i)
			prefix, err := netip.ParsePrefix(text)
			if err != nil || prefix.Masked() != prefix || prefix.Addr().Is4In6() {
				c.errorf(at, codeInvalidCIDR, invalidCIDRHint(prefix), "%q is not a valid CIDR range", truncateForMessage(text))
				continue
			}
			if prefix.Bits() == 0 {
				c.errorf(at, codeInvalidCIDR, "use this cluster's pod CIDR range, such as 10.1.0.0/16",
					"%s matches every IP address", prefix)
				continue
			}
			for _, other := range seen {
				if c.t.Spec.Network.Mode == regions.NetworkFlat && prefix.Overlaps(other.prefix) {
					c.errorf(at, codeOverlappingPodCIDRs, "give every cluster its own pod CIDR range, or set network.mode to "+
						"loadBalancer or hostNetwork. In mode flat, pods connect across clusters by pod IP",
						"%s overlaps with %s of cluster %s", prefix, other.prefix, truncateForMessage(other.cluster))
				}
			}
			seen = append(seen, placed{prefix, cl.Name})
			c.validateDNSOutsidePodCIDR(path, cl, prefix)
		}
	})
}

// validateDNSOutsidePodCIDR rejects a dnsServers address in the pod CIDR range: it cannot be a ClusterIP, and a pod with that IP would
// receive the queries.
func (c dnsServerValidator) validateDNSOutsidePodCIDR(path string, cl regions.Cluster, pods netip.Prefix) {
	for i, server := range cl.DNSServers {
		if addr, err := netip.ParseAddr(server); err == nil && pods.Contains(addr.Unmap()) {
			c.errorf(indexPath(path+".dnsServers", i), codeDNSServerInPodCIDR,
				"use a free address at the low end of the cluster's Service CIDR",
				"%s is in the pod CIDR range of cluster %q (%s)", server, truncateForMessage(cl.Name), pods)
		}
	}
}

// validateAPIServerURL requires a bare https URL. Credentials belong in the kubeconfig, and other clusters need TLS to authenticate the
// server.
func (c dnsServerValidator) validateAPIServerURL(path, value string) {
	u, err := url.Parse(value)
	bare := err == nil && u.Scheme == "https" && u.Hostname() != "" && u.User == nil &&
		strings.Trim(u.Path, "/") == "" && u.RawQuery == "" && u.Fragment == "" && u.Opaque == ""
	if !bare {
		c.errorf(path, codeInvalidAPIServer, "use the form https://host:port, such as https://10.0.1.10:6443",
			"apiServer must be an https URL with only a host and a port")
	}
}

// invalidCIDRHint suggests the range that was probably meant.
func invalidCIDRHint(prefix netip.Prefix) string {
	if prefix.IsValid() && !prefix.Addr().Is4In6() {
		return "use " + prefix.Masked().String()
	}
	return "use CIDR notation, such as 10.1.0.0/16 or fd00:1::/48"
}
