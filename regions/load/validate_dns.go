package load

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/regions"
)

// maxTTL limits how long a cache may return the old address of a replica.
const maxTTL = time.Hour

// dnsValidator checks the DNS zone, its publishers and its servers.
type dnsValidator struct{ validator }

func (c dnsValidator) validate() {
	d := c.t.Spec.DNS
	switch {
	case d.Zone == "" && (!c.t.ProfileFacts().IsDNSZoneOptional() || c.t.HasIdentity() || len(d.Publish)+len(d.Authorities) > 0):
		c.errorf("spec.dns.zone", codeMissingDNSZone, "use a dedicated DNS zone, such as bank.db.example.com",
			"spec.dns.zone is missing; every replica needs a DNS name in this zone")
	case d.Zone != "" && (len(validation.IsDNS1123Subdomain(d.Zone)) > 0 || hasOverlongLabel(d.Zone) || looksLikeIPv4(d.Zone)):
		c.errorf("spec.dns.zone", codeInvalidDNSZone, "use lower-case labels of at most 63 characters, separated by dots, without a "+
			"trailing dot",
			"%q is not a valid DNS zone", truncateForMessage(d.Zone))
	}
	c.validateOutsideClusterDomains(d.Zone)
	ttl, err := time.ParseDuration(d.TTL)
	if err != nil || ttl < time.Second || ttl > maxTTL || ttl%time.Second != 0 {
		c.errorf("spec.dns.ttl", codeInvalidTTL, "use whole seconds from 1s to 3600s, such as 10s", "%q is not a valid TTL",
			truncateForMessage(d.TTL))
	}
	for i, p := range d.Publish {
		c.validatePublisher(indexPath("spec.dns.publish", i), p)
	}
	for i, address := range d.Authorities {
		c.validateHostPort(indexPath("spec.dns.authorities", i), address)
	}
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, path string) {
		c.validateDNSServerIPs(path+".dnsServers", cl.DNSServers)
	})
	dnsServerValidator(c).validate()
}

// validateOutsideClusterDomains reports a DNS zone inside a cluster domain. The cluster DNS is authoritative there, so only pods that
// query quorate's DNS server first would resolve the replicas, and they could resolve nothing else in that zone.
func (c dnsValidator) validateOutsideClusterDomains(zone string) {
	const path, hint = "spec.dns.zone", "use a dedicated DNS zone, such as bank.db.example.com"
	if zone == "" {
		return
	}
	seen := map[string]bool{}
	c.forEachCluster(func(cl regions.Cluster, _ regions.Region, _ string) {
		domain := cl.DNSDomain()
		services := "svc." + domain
		switch {
		case seen[domain]:
		case c.t.InClusterDNSServer() != nil && (zone == services || strings.HasSuffix(services, "."+zone)):
			c.errorf(path, codeInvalidDNSZone, hint, "DNS zone %q would shadow the DNS names of all Services in cluster %s, so they "+
				"would no longer resolve", truncateForMessage(zone), truncateForMessage(cl.Name))
		case zone == domain, strings.HasSuffix(zone, "."+domain):
			c.warnf(path, codeDNSZoneInClusterDomain, hint, "DNS zone %q is inside %s, which is served by the cluster DNS of %s",
				truncateForMessage(zone), domain, truncateForMessage(cl.Name))
		}
		seen[domain] = true
	})
}

func (c dnsValidator) validatePublisher(path string, p regions.Publisher) {
	switch {
	case p.Serve != nil && p.RFC2136 != nil:
		c.errorf(path, codeInvalidPublisher, "put \"serve\" and \"rfc2136\" in separate list entries",
			"%s sets both \"serve\" and \"rfc2136\"; an entry can have only one", path)
	case p.Serve == nil && p.RFC2136 == nil:
		c.errorf(path, codeInvalidPublisher, "add \"serve\" or \"rfc2136\", such as - serve: {listen: \"0.0.0.0:53\"}",
			"%s does not specify how to publish the DNS records", path)
	case p.Serve != nil && p.Serve.Listen == "" && p.Serve.InCluster == nil && !c.isSet(path+".serve.listen"):
		c.errorf(path+".serve", codeInvalidPublisher, "set `listen: host:port`, `inCluster: {image: …, forwarder: …}`, or both",
			"%s.serve requires the field \"listen\" or \"inCluster\"", path)
	case p.RFC2136 != nil:
		rfc2136Validator(c).validate(path+".rfc2136", *p.RFC2136)
	case p.Serve.Listen != "" || c.isSet(path+".serve.listen"):
		c.validateHostPort(path+".serve.listen", p.Serve.Listen)
	}
}

// validateDNSServerIPs checks the nameservers for the pods' dnsConfig, which must be IP addresses.
func (c dnsValidator) validateDNSServerIPs(path string, servers []string) {
	seen := map[netip.Addr]bool{}
	for i, server := range servers {
		addr, err := netip.ParseAddr(server)
		switch {
		case err != nil || addr.Zone() != "" || addr.IsUnspecified():
			c.errorf(indexPath(path, i), codeInvalidIP, "use the fixed ClusterIP of the in-cluster DNS server, such as 10.96.0.53",
				"%q is not an IP address", truncateForMessage(server))
		case seen[addr]:
			c.errorf(indexPath(path, i), codeDuplicateDNSEntry, "remove the duplicate", "%s is listed twice", server)
		}
		seen[addr] = true
	}
}

// hasOverlongLabel reports whether a label of a DNS name is longer than 63 octets (RFC 1035 §2.3.4), which Kubernetes does not check
// for a subdomain.
func hasOverlongLabel(name string) bool {
	return slices.ContainsFunc(strings.Split(name, "."), func(label string) bool { return len(label) > validation.DNS1123LabelMaxLength })
}

// looksLikeIPv4 reports whether a host has only digits and dots, which no valid host name does (RFC 1123 §2.1).
func looksLikeIPv4(host string) bool {
	return strings.Trim(host, ".0123456789") == ""
}
