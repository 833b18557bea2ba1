package stub

import (
	"errors"
	"fmt"
	"strings"
)

// planResolverRule prints the commands that make Route 53 Resolver forward the zone to its DNS servers (docs.aws.amazon.com, Route 53
// API Reference, "CreateResolverRule"). The cluster does not show whether the rule exists.
func (in Input) planResolverRule() Edit {
	rule := "quorate-" + in.Entry.Deployment
	edit := Edit{Object: "Route 53 Resolver", Key: "rule " + rule, State: Unseen}
	if _, hasAddOn := in.Main.Data[CorefileKey]; hasAddOn && in.Around.EKSAutoMode {
		edit.Notes = append(edit.Notes, "EKS Auto Mode nodes do not read "+in.Main.Object+". If the cluster also has other nodes, add "+
			"their stub entry with --flavour eks (or --flavour corefile for a self-managed CoreDNS)")
	}
	if in.Remove {
		edit.Existed = true
		edit.Notes = append(edit.Notes, "remove rule "+rule+": aws route53resolver disassociate-resolver-rule --resolver-rule-id RULE_ID "+
			"--vpc-id VPC_ID, then aws route53resolver delete-resolver-rule --resolver-rule-id RULE_ID")
		return edit
	}
	if len(in.Entry.Domains) != 1 || len(in.Entry.Domains[0].To) == 0 {
		edit.refuse(Unseen, errors.New("--chain does not work here, because Route 53 Resolver cannot rewrite names: forward the zone to "+
			"a DNS server with --to"))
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
		"For an in-cluster DNS server, pass the address of an internal load balancer with --to")
	edit.After = fmt.Sprintf("aws route53resolver create-resolver-rule --name %[1]s --creator-request-id %[1]s-$(date +%%s) \\\n"+
		"    --rule-type FORWARD --domain-name %[2]s --resolver-endpoint-id OUTBOUND_ENDPOINT_ID \\\n"+
		"    --target-ips %[3]s\n"+
		"aws route53resolver associate-resolver-rule --resolver-rule-id RULE_ID --vpc-id VPC_ID\n",
		rule, bare(in.Entry.Zone), strings.Join(targets, " "))
	return edit
}
