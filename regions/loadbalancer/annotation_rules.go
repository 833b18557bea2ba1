package loadbalancer

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/internal/lists"
)

// The rules follow the documentation and source of the AWS Load Balancer Controller, kubernetes/cloud-provider-gcp,
// kubernetes-sigs/cloud-provider-azure and MetalLB.

const (
	betaPrefix = "service.beta.kubernetes.io/"
	aws        = betaPrefix + "aws-load-balancer-"
	azure      = betaPrefix + "azure-"
	gke        = "networking.gke.io/"

	awsTargetAttributes = aws + "target-group-attributes"
	gkeAddresses        = gke + "load-balancer-ip-addresses"
	gkeLegacyType       = "cloud.google.com/load-balancer-type"
	gkeGlobalAccess     = gke + "internal-load-balancer-allow-global-access"
)

// platformOf returns the preset whose controller reads an annotation, or "".
func platformOf(key string) string {
	for prefix, preset := range map[string]string{aws: "aws", azure: "azure", gke: "gcp", "metallb.": "metallb"} {
		if strings.HasPrefix(key, prefix) {
			return preset
		}
	}
	return ""
}

type annotationRule struct {
	keys  []string // nil for every annotation
	check func(annotation) Finding
}

func annotationRules() []annotationRule {
	keys := func(keys ...string) []string { return keys }
	addresses := keys("metallb.io/loadBalancerIPs", "metallb.universe.tf/loadBalancerIPs", aws+"private-ipv4-addresses",
		aws+"ipv6-addresses", azure+"load-balancer-ipv4", azure+"load-balancer-ipv6", "lbipam.cilium.io/ips", "io.cilium/lb-ipam-ips",
		"kube-vip.io/loadbalancerIPs")
	names := keys(aws+"name", aws+"eip-allocations", gkeAddresses, azure+"pip-name", azure+"pip-name-ipv6", azure+"dns-label-name",
		azure+"pls-name", betaPrefix+"do-loadbalancer-name", "load-balancer.hetzner.cloud/name",
		"kubernetes.digitalocean.com/load-balancer-id")
	return []annotationRule{
		{nil, checkPlaceholders},
		{addresses, checkAddresses},
		{slices.Concat(addresses, names), checkUniqueness},
		{keys(aws + "name"), checkAWSName},
		{keys(gkeAddresses, azure+"dns-label-name"), checkLabelNames},
		{keys(aws + "scheme"), requireOneOf("the controller rejects it", "internal", "internet-facing")},
		{keys(aws + "nlb-target-type"), requireOneOf("the controller rejects it", "instance", "ip")},
		{keys(azure + "load-balancer-internal"), requireOneOf("the load balancers would be public", "true", "false")},
		{keys(gke + "load-balancer-type"), requireOneOf("the load balancers would be public", "Internal", "internal", "External", "")},
		{keys(gkeGlobalAccess, gke+"load-balancer-type", gkeLegacyType), checkGlobalAccess},
		{
			keys(aws+"proxy-protocol", awsTargetAttributes, betaPrefix+"do-loadbalancer-enable-proxy-protocol",
				"load-balancer.hetzner.cloud/uses-proxyprotocol", "loadbalancer.openstack.org/proxy-protocol", azure+"pls-proxy-protocol",
				aws+"proxy-protocol-per-target-group"),
			checkProxyProtocol,
		},
		{keys(aws + "ssl-cert"), checkTLSTermination},
		{keys(awsTargetAttributes), checkClientIPPreservation},
		{keys(aws + "attributes"), checkCrossZone},
		{keys(aws + "eip-allocations"), func(a annotation) Finding {
			return findingIf(a.all[aws+"scheme"] == "internal", true, "remove it", "is rejected for an internal load balancer")
		}},
	}
}

var placeholderPattern = regexp.MustCompile(`\{ *\.?[A-Za-z_][-\w.]* *\}`)

func checkPlaceholders(a annotation) Finding {
	found := placeholderPattern.FindString(a.value)
	return findingIf(found != "", platformOf(a.key) != "", "use only {pod} and {cluster}, or set the annotation for each cluster",
		"contains %s, which quorate does not replace", found)
}

func checkAddresses(a annotation) Finding {
	invalid := slices.ContainsFunc(a.items(), func(item string) bool { _, err := netip.ParseAddr(item); return err != nil })
	return findingIf(invalid, true, "remove it, or list IP addresses without a prefix length", "has the value %q, which is not a list of "+
		"IP addresses", a.value)
}

// checkUniqueness ignores settings that let Services share an address, because all replicas use the same ports.
func checkUniqueness(a annotation) Finding {
	var found Finding
	for _, item := range lists.SortedUnique(a.items()) {
		address, _ := netip.ParseAddr(item)
		claim, hint := a.key+" "+item+" "+a.topology.RegionOf(a.replica.Cluster), "include {cluster} and {pod} in the value, or remove it"
		if address.IsUnspecified() { // kube-vip then uses DHCP
			continue
		} else if address.IsValid() {
			claim, hint = item, "remove it, or select an address pool or subnet instead. Static IPs are not needed"
		}
		if other, isClaimed := a.claims[claim]; isClaimed {
			// Two clusters may be in different accounts, where a name can repeat.
			found = findingIf(true, address.IsValid() || other.Cluster == a.replica.Cluster, hint,
				"requests %s for both %s and %s, but each replica needs its own load balancer", item, other, a.replica)
		}
		a.claims[claim] = a.replica
	}
	return found
}

var awsNamePattern = regexp.MustCompile(`^[A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?$`)

func checkAWSName(a annotation) Finding {
	const maxLength = 32
	invalid := !awsNamePattern.MatchString(a.value) || len(a.value) > maxLength || strings.HasPrefix(a.value, "internal-")
	return findingIf(invalid && a.value != "", true, "use at most 32 letters, digits and inner hyphens, and do not start with internal-",
		"expands to %q (%d characters), which AWS rejects as a name", a.value, len(a.value))
}

func checkLabelNames(a annotation) Finding {
	invalid := slices.ContainsFunc(a.items(), func(name string) bool { return len(validation.IsDNS1035Label(name)) > 0 })
	return findingIf(invalid, true, "use a name of at most 63 lower-case letters, digits and hyphens that starts with a letter",
		"expands to %q, which is not a valid name", a.value)
}

func requireOneOf(effect string, values ...string) func(annotation) Finding {
	return func(a annotation) Finding {
		meant := max(0, slices.IndexFunc(values, func(v string) bool { return strings.EqualFold(v, a.value) }))
		return findingIf(!slices.Contains(values, a.value), true, fmt.Sprintf("write %q; the value is case-sensitive", values[meant]),
			"has the unrecognised value %q, so %s", a.value, effect)
	}
}

// checkGlobalAccess reports at the load balancer's type if the annotation for global access is missing.
func checkGlobalAccess(a annotation) Finding {
	value, isSet := a.all[gkeGlobalAccess]
	isRegional := strings.EqualFold(cmp.Or(a.all[gke+"load-balancer-type"], a.all[gkeLegacyType]), "internal") && value != "true"
	return findingIf(isRegional && isSet == (a.key == gkeGlobalAccess) && len(a.topology.Spec.Regions) > 1, isSet,
		"set "+gkeGlobalAccess+` to "true", in lower case`, "leaves global access off, so replicas in other regions cannot connect")
}

// checkProxyProtocol is not certain for a user's manifests, which may accept the header, or for a setting that covers only some traffic.
func checkProxyProtocol(a annotation) Finding {
	enabled := a.value != "" && !strings.EqualFold(a.value, "false")
	if a.key == awsTargetAttributes {
		enabled = slices.Contains(a.items(), "proxy_protocol_v2.enabled=true")
	}
	isPartial := a.key == azure+"pls-proxy-protocol" || a.key == aws+"proxy-protocol-per-target-group"
	return findingIf(enabled, a.topology.Spec.Base == "" && !isPartial, "remove this setting",
		"enables the PROXY protocol, whose header the replicas do not expect")
}

func checkTLSTermination(a annotation) Finding {
	facts, ports := a.topology.ProfileFacts(), splitList(a.all[aws+"ssl-ports"])
	isReplicaPort := func(text string) bool {
		port, err := strconv.Atoi(strings.TrimPrefix(text, "tcp-"))
		return err == nil && (port == facts.SeedPort || port == facts.Ports["peer"])
	}
	applies := len(ports) == 0 || slices.ContainsFunc(ports, isReplicaPort)
	mayApply := slices.Contains(ports, "*") // only the legacy controller reads that as all ports
	return findingIf(a.value != "" && (applies || mayApply), applies && a.topology.Spec.Base == "",
		"remove it, or limit it to other ports with "+aws+"ssl-ports",
		"terminates TLS at the load balancer, but replicas need end-to-end connections")
}

// checkClientIPPreservation is certain if the replicas need hairpinning, as they do without in-cluster DNS servers.
func checkClientIPPreservation(a annotation) Finding {
	const attribute = "preserve_client_ip.enabled="
	isDefault := a.all[aws+"nlb-target-type"] == "instance" && !slices.Contains(a.items(), attribute+"false")
	return findingIf(isDefault || slices.Contains(a.items(), attribute+"true"), a.topology.InClusterDNSServer() == nil,
		"include "+attribute+"false in the list, because your value replaces the preset's",
		"leaves client IP preservation on, so the load balancer drops connections from its own targets")
}

func checkCrossZone(a annotation) Finding {
	const attribute = "load_balancing.cross_zone.enabled="
	return findingIf(!strings.Contains(a.value, attribute) && a.all[aws+"cross-zone-load-balancing-enabled"] == "", false,
		"include "+attribute+"true in the list, because your value replaces the preset's",
		"leaves cross-zone load balancing off, so an address in a zone without a target forwards nothing")
}
