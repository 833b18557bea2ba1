package stub

import (
	"errors"
	"fmt"
	"strings"
)

// planRoute53ResolverRule prints the commands that make Route 53 Resolver forward the zone to its DNS servers (docs.aws.amazon.com, Route
// 53 API Reference, "CreateResolverRule"). The cluster does not show whether the rule exists.
func (in Input) planRoute53ResolverRule() Edit {
	rule := "quorate-" + in.Entry.Deployment
	edit := Edit{Object: "Route 53 Resolver", Key: "rule " + rule, State: Unobservable}
	if _, hasAddOn := in.Main.Data[CorefileKey]; hasAddOn && in.Around.EKSAutoMode {
		edit.Notes = append(edit.Notes, "EKS Auto Mode nodes do not read "+in.Main.Object+". Any other nodes in the cluster need a "+
			"separate stub entry. To print it, run `quorate dns stub --flavour eks` (or `--flavour corefile` if CoreDNS is self-managed)")
	}
	if in.Remove {
		edit.Existed = true
		edit.Notes = append(edit.Notes, "to remove rule "+rule+", first run `aws route53resolver disassociate-resolver-rule "+
			"--resolver-rule-id RULE_ID --vpc-id VPC_ID`. Then run `aws route53resolver delete-resolver-rule --resolver-rule-id RULE_ID`")
		return edit
	}
	if len(in.Entry.Domains) != 1 || len(in.Entry.Domains[0].To) == 0 {
		edit.addRefusal(Unobservable, errors.New("--chain is not supported with Route 53 Resolver, which cannot rewrite names. Use "+
			"`quorate dns stub --to ADDRESS` to forward the zone to a DNS server"))
		return edit
	}
	var targets []string
	for _, to := range in.Entry.Domains[0].To {
		field := "Ip"
		if to.Addr().Is6() {
			field = "Ipv6"
		}
		targets = append(targets, fmt.Sprintf("%s=%s,Port=%d", field, to.Addr(), to.Port()))
	}
	edit.Exists = true
	edit.Notes = append(edit.Notes, "Route 53 Resolver sends queries from an outbound endpoint in the VPC and cannot reach a ClusterIP. "+
		"If the DNS server runs in a cluster, expose it with an internal load balancer. Then pass that address to `quorate dns stub --to`")
	edit.After = fmt.Sprintf("aws route53resolver create-resolver-rule --name %[1]s --creator-request-id %[1]s-$(date +%%s) \\\n"+
		"    --rule-type FORWARD --domain-name %[2]s --resolver-endpoint-id OUTBOUND_ENDPOINT_ID \\\n"+
		"    --target-ips %[3]s\n"+
		"aws route53resolver associate-resolver-rule --resolver-rule-id RULE_ID --vpc-id VPC_ID\n",
		rule, trimTrailingDot(in.Entry.Zone), strings.Join(targets, " "))
	return edit
}
