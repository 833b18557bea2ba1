package discover

import (
	"fmt"
	"strings"
)

// coreDNSVersion must match docs/guides/dns.md.
const coreDNSVersion = "v1.15.0"

func (b *proposalBuilder) dnsServerImages() (server, forwarder string) {
	registry := strings.TrimRight(b.choices.Registry, "/")
	return registry + "/quorate:" + b.choices.Release, registry + "/coredns:" + coreDNSVersion
}

func (b *proposalBuilder) writeDNS(w *yamlWriter) {
	c := b.choices
	if c.Zone == "" {
		return
	}
	w.writeComment(2, "Every replica advertises a DNS name in this zone, so the zone cannot be changed after installation.")
	w.writeLinef("  dns:\n    zone: %s", yamlScalar(c.Zone))
	switch {
	case len(c.DNSServers) > 0:
		w.writeComment(4, "The authoritative DNS servers that you specified. A replica only counts as ready once each of them resolves "+
			"its "+
			"name.")
		w.writeLinef("    authorities: %s", yamlFlowSequence(c.DNSServers))
	case c.Registry != "":
		b.writeInClusterDNS(w)
	case b.allSandboxes():
		w.writeComment(4, "All clusters are sandboxes, so `quorate apply` serves the DNS records itself while it runs. This only works "+
			"in a "+
			"sandbox.")
		w.writeLinef("    publish:\n      - serve: {listen: \"127.0.0.1:5300\"}")
	default:
		w.writeComment(4, "Set up a DNS server for this zone before the first apply. Option 1: run `quorate dns serve` where all pods can "+
			"reach it, and list its address:")
		w.writeLinef("    # authorities: [\"10.0.0.53:53\"]")
		w.writeComment(4, "Option 2: run a DNS server in every cluster. Each cluster then also needs the fields \"dnsServers\" and "+
			"\"podCIDRs\":")
		w.writeLinef("    # publish:\n    #   - serve:\n    #       inCluster: {image: \"REGISTRY/quorate:TAG\", forwarder: " +
			"\"REGISTRY/coredns:TAG\"}")
	}
}

func (b *proposalBuilder) writeInClusterDNS(w *yamlWriter) {
	server, forwarder := b.dnsServerImages()
	w.writeComment(4, "A DNS server in every cluster serves this zone. Before the first apply, push its two images: quorate and CoreDNS. "+
		"Build the quorate image from the quorate repository; it must be at least as new as the CLI that runs apply.")
	for _, command := range b.imagePushCommands() {
		w.writeLinef("    #   %s", command)
	}
	w.writeLinef("    publish:\n      - serve:\n          inCluster:\n            image: %s\n            forwarder: %s", yamlScalar(server),
		yamlScalar(forwarder))
}

func (b *proposalBuilder) imagePushCommands() []string {
	server, forwarder := b.dnsServerImages()
	return []string{
		"make image IMAGE=" + toPrintableLine(server),
		fmt.Sprintf("make image IMAGE=%s COPY_FROM=coredns/coredns:%s", toPrintableLine(forwarder),
			strings.TrimPrefix(coreDNSVersion, "v")),
	}
}
