package stub

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"quorate.dev/quorate/dns"
)

// Platform describes the other components that affect how a cluster's pods resolve names.
type Platform struct {
	// Cache is the ConfigMap of NodeLocal DNSCache. Its Data is nil if there is none.
	Cache Config
	// GKE is set for GKE clusters, and Autopilot if only Google can configure their DNS.
	GKE, Autopilot bool
	// LocalDNS is set if the nodes run AKS LocalDNS.
	LocalDNS bool
	// EKSAutoMode is set if the cluster has EKS Auto Mode nodes, which run their own CoreDNS.
	EKSAutoMode bool
}

// NodeLocalDNSConfigMapNames returns the names used by kubernetes/kubernetes (cluster/addons/dns/nodelocaldns) and kubespray.
func NodeLocalDNSConfigMapNames() []string { return []string{"node-local-dns", "nodelocaldns"} }

// HasNodeLocalDNS reports whether the cluster has a NodeLocal DNSCache Corefile.
func (s Platform) HasNodeLocalDNS() bool { return s.Cache.Data[CorefileKey] != "" }

// UsesCloudDNS reports whether pods use Cloud DNS for GKE. The cache then binds only its own address, not that of kube-dns
// (cloud.google.com, "About Cloud DNS for GKE", known issues).
func (s Platform) UsesCloudDNS() bool {
	if s.Autopilot {
		return true
	}
	c, err := parseCorefile(s.Cache.Data[CorefileKey])
	if !s.GKE || !s.HasNodeLocalDNS() || err != nil {
		return false
	}
	for _, b := range c.serverBlocks() {
		if bound, err := c.bindAddresses(b); err != nil || !slices.Equal(bound, []string{"169.254.20.10"}) {
			return false
		}
	}
	return true
}

// DescribeResolver names the DNS software that answers the pods' queries.
func (s Platform) DescribeResolver(f Flavour) string {
	name := map[Flavour]string{
		Corefile: "CoreDNS", AKS: "CoreDNS with the ConfigMap coredns-custom", EKS: "CoreDNS as an EKS add-on", KubeDNS: "kube-dns",
		DNSOperator: "CoreDNS managed by the OpenShift DNS operator", CloudDNS: "Cloud DNS for GKE",
		Route53: "node-local CoreDNS of EKS Auto Mode, which forwards to Route 53 Resolver",
	}[f]
	switch {
	case f == KubeDNS && s.UsesCloudDNS():
		name = "Cloud DNS for GKE"
	case s.LocalDNS:
		name += ", behind AKS LocalDNS"
	}
	if s.HasNodeLocalDNS() {
		name += ", behind NodeLocal DNSCache"
	}
	return name
}

// setupNotes explains any additional setup that the entry needs.
func (s Platform) setupNotes(f Flavour, e Entry) []string {
	var out []string
	if f == KubeDNS && s.HasNodeLocalDNS() {
		out = append(out, "NodeLocal DNSCache also reads these stub domains and needs no separate entry")
	}
	if f == KubeDNS && s.GKE {
		uses := "if this cluster uses Cloud DNS, Cloud DNS"
		if s.UsesCloudDNS() {
			uses = "this cluster uses Cloud DNS, which"
		}
		out = append(out, uses+" converts the stub entry into a forwarding zone. "+cloudDNSForwardingHint)
	}
	if s.EKSAutoMode && f != Route53 {
		out = append(out, "pods on EKS Auto Mode nodes do not use this DNS forwarding rule (the stub entry). To print a Route 53 "+
			"Resolver rule for them, run `quorate dns stub` without --flavour")
	}
	if s.LocalDNS {
		out = append(out, "by default, AKS LocalDNS can return a pod's old IP address from its cache after the pod is rescheduled. To "+
			"prevent this, add the following to kubeDNSOverrides in the LocalDNS configuration: "+aksLocalDNSOverride(e))
	}
	return out
}

// cloudDNSForwardingHint lists the requirements of a forwarding zone (cloud.google.com, "Cloud DNS zones overview", forwarding targets).
const cloudDNSForwardingHint = "Cloud DNS cannot reach a ClusterIP, so expose an in-cluster DNS server with an internal load balancer. " +
	"The DNS " +
	"server must accept queries from 35.199.192.0/19 on port 53"

// aksLocalDNSOverride returns the LocalDNS settings for the entry's zone (learn.microsoft.com, "Configure LocalDNS in Azure Kubernetes
// Service"). Stale answers are served only if CoreDNS is unreachable.
func aksLocalDNSOverride(e Entry) string {
	block, err := json.Marshal(struct {
		QueryLogging       string `json:"queryLogging"`
		Protocol           string `json:"protocol"`
		ForwardDestination string `json:"forwardDestination"`
		ForwardPolicy      string `json:"forwardPolicy"`
		MaxConcurrent      int    `json:"maxConcurrent"`
		CacheDuration      int    `json:"cacheDurationInSeconds"`
		StaleDuration      int    `json:"serveStaleDurationInSeconds"`
		ServeStale         string `json:"serveStale"`
	}{"Error", "PreferUDP", "ClusterCoreDNS", "Sequential", maxConcurrentQueries, cacheSeconds, 3600, "Verify"})
	if err != nil {
		return "" // encoding strings and integers never fails
	}
	return quoteJSON(trimTrailingDot(e.Zone)) + ": " + string(block)
}

// planCloudDNSForwardingZone generates the command that creates a forwarding zone, for clusters where Google manages ConfigMap kube-dns
// (cloud.google.com, "About Cloud DNS for GKE", custom stub domains). The cluster does not show whether the zone exists.
func (in Input) planCloudDNSForwardingZone() (Edit, error) {
	zone := "quorate-" + in.Entry.Deployment
	edit := Edit{Object: "Cloud DNS", Key: "managed zone " + zone, State: Unobservable}
	if in.Remove {
		edit.Existed = true
		edit.Notes = []string{"remove the forwarding zone: gcloud dns managed-zones delete " + zone}
		return edit, nil
	}
	to, err := cloudDNSForwardingTargets(in.Entry)
	if err != nil {
		edit.addRefusal(Unobservable, err)
		return edit, nil
	}
	edit.Exists = true
	edit.Notes = []string{cloudDNSForwardingHint}
	edit.After = fmt.Sprintf("gcloud dns managed-zones create %s --visibility=private --networks=NETWORK \\\n    --dns-name=%s "+
		"--forwarding-targets=%s \\\n    --description='names of the replicas'\n",
		zone, in.Entry.Zone, to)
	return edit, nil
}

func cloudDNSForwardingTargets(e Entry) (string, error) {
	if len(e.Domains) != 1 || len(e.Domains[0].To) == 0 {
		return "", errors.New("--chain does not work here, because Cloud DNS cannot rewrite names. Omit --chain to forward the zone to " +
			"an authoritative DNS server")
	}
	if i := slices.IndexFunc(e.Domains[0].To, func(to netip.AddrPort) bool { return to.Port() != dnsPort }); i >= 0 {
		return "", fmt.Errorf("cannot use DNS server %s, because Cloud DNS only forwards to port %d. Expose the DNS server on that "+
			"port", e.Domains[0].To[i], dnsPort)
	}
	return strings.ReplaceAll(formatUpstreams(e.Domains[0].To), " ", ","), nil
}

// PlanNodeLocalDNS edits the Corefile of NodeLocal DNSCache, which normally bypasses CoreDNS for names outside the cluster domain. If it
// forwards all queries to CoreDNS, needed is false and the edit has only a note.
func PlanNodeLocalDNS(in Input) (edit Edit, needed bool, err error) {
	cache, err := parseCorefileAt(in.Around.Cache.Object+" "+CorefileKey, in.Around.Cache.Data[CorefileKey])
	if err != nil {
		return Edit{}, true, err
	}
	domain := defaultClusterDomain
	if main, err := parseCorefile(in.Main.Data[CorefileKey]); err == nil {
		domain = main.clusterDomain()
	}
	own, err := cache.findMarkedFragment(in.Entry.Deployment)
	if err == nil && own == nil && cache.forwardsAllToClusterDNS(domain) {
		return Edit{Notes: []string{"NodeLocal DNSCache forwards all queries to CoreDNS and needs no separate entry"}}, false, nil
	}
	in.Flavour, in.Main, in.Custom, in.Around = Corefile, in.Around.Cache, Config{}, Platform{}
	edit, err = Plan(in)
	return edit, true, err
}

// forwardsAllToClusterDNS reports whether the root zone has the same upstream servers as the cluster domain.
func (c *corefile) forwardsAllToClusterDNS(domain string) bool {
	to := map[string][]string{}
	for _, b := range c.serverBlocks() {
		for _, key := range b.zoneKeys {
			to[parseServerBlockKey(key.text).name] = c.forwardUpstreams(b)
		}
	}
	all := to["."]
	return len(all) > 0 && slices.Equal(all, to[dns.Canonical(domain)])
}
