package discover

import (
	"fmt"
	"strings"
)

// coreDNS must match docs/guides/dns.md.
const coreDNS = "v1.15.0"

func (b *builder) images() (own, forwarder string) {
	registry := strings.TrimRight(b.choices.Registry, "/")
	return registry + "/quorate:" + b.choices.Release, registry + "/coredns:" + coreDNS
}

func (b *builder) dns(w *page) {
	c := b.choices
	if c.Zone == "" {
		return
	}
	w.comment(2, "Every replica advertises a DNS name in this zone, so the zone cannot be changed after installation.")
	w.linef("  dns:\n    zone: %s", scalar(c.Zone))
	switch {
	case len(c.Authorities) > 0:
		w.comment(4, "The authoritative DNS servers that you specified. A replica only counts as ready once each of them resolves its "+
			"name.")
		w.linef("    authorities: %s", list(c.Authorities))
	case c.Registry != "":
		b.inCluster(w)
	case b.sandbox():
		w.comment(4, "All clusters are sandboxes, so `quorate apply` serves the DNS records itself while it runs. This only works in a "+
			"sandbox.")
		w.linef("    publish:\n      - serve: {listen: \"127.0.0.1:5300\"}")
	default:
		w.comment(4, "Set up a DNS server for this zone before the first apply. Option 1: run `quorate dns serve` where all pods can "+
			"reach it, and list its address:")
		w.linef("    # authorities: [\"10.0.0.53:53\"]")
		w.comment(4, "Option 2: run a DNS server in every cluster. Each cluster then also needs the fields \"dnsServers\" and "+
			"\"podCIDRs\":")
		w.linef("    # publish:\n    #   - serve:\n    #       inCluster: {image: \"REGISTRY/quorate:TAG\", forwarder: " +
			"\"REGISTRY/coredns:TAG\", forwarderLimits: enabled}")
	}
}

func (b *builder) inCluster(w *page) {
	own, forwarder := b.images()
	w.comment(4, "A DNS server in every cluster serves this zone. Before the first apply, push its two images: quorate and CoreDNS. "+
		"Build the quorate image from the quorate repository; it must be at least as new as the CLI that runs apply.")
	for _, command := range b.pushes() {
		w.linef("    #   %s", command)
	}
	w.linef("    publish:\n      - serve:\n          inCluster:\n            image: %s\n            forwarder: %s", scalar(own),
		scalar(forwarder))
	w.comment(12, "Limits concurrent queries, so that a query flood cannot exhaust the memory of CoreDNS.")
	w.linef("            forwarderLimits: enabled")
}

func (b *builder) pushes() []string {
	own, forwarder := b.images()
	return []string{
		"make dist PLATFORMS='linux/amd64 linux/arm64'",
		fmt.Sprintf("skopeo copy --all oci-archive:$(ls dist/quorate-*-image.tar) docker://%s", line(own)),
		fmt.Sprintf("skopeo copy --all docker://coredns/coredns:%s docker://%s", strings.TrimPrefix(coreDNS, "v"), line(forwarder)),
	}
}
