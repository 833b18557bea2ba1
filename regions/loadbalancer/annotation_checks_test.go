package loadbalancer

import (
	"fmt"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions/load"
)

func TestAnnotationChecks(t *testing.T) {
	t.Parallel()
	const certain, possible, valid = "certain", "possible", ""
	for _, c := range [][3]string{
		{"metallb", "metallb.io/loadBalancerIPs: 10.9.0.1, metallb.io/allow-shared-ip: db", certain},
		{"none", "lbipam.cilium.io/ips: 10.9.0.1", certain},
		{"azure", azure + "load-balancer-ipv4: '10.9.0.{pod}'", certain},
		{"azure", azure + "load-balancer-internal: 'True'", certain},
		{"aws", aws + "name: 'db-{cluster}'", certain},
		{"aws", aws + "name: '{pod}.{cluster}'", certain},
		{"aws", aws + "name: 'internal-{pod}'", certain},
		{"aws", aws + "name: 'a-name-with-24-character-{cluster}-{pod}'", certain},
		{"aws", aws + "name: '{region}-{pod}'", certain},
		{"aws", aws + "scheme: Internal", certain},
		{"aws", aws + "proxy-protocol: '*'", certain},
		{"aws", awsTargetAttributes + ": 'preserve_client_ip.enabled=false, proxy_protocol_v2.enabled=true'", certain},
		{"aws", awsTargetAttributes + ": deregistration_delay.timeout_seconds=5", certain},
		{"aws", aws + "ssl-cert: arn", certain},
		{"aws", aws + "ssl-cert: arn, " + aws + "ssl-ports: tcp-2380", certain},
		{"gcp", gkeGlobalAccess + ": 'false'", certain},
		{"gcp", gkeGlobalAccess + ": 'True'", certain},
		{"gcp", gkeAddresses + ": 'DB_{pod}'", certain},

		{"aws", aws + "attributes: deletion_protection.enabled=false", possible},
		{"gcp", "example.com/team: '{region}'", possible},
		{"none", gke + "load-balancer-type: Internal", possible},
		{"metallb", aws + "proxy-protocol: '*'", possible},

		{"aws", aws + "name: 'a-name-with-23-characte-{cluster}-{pod}'", valid},
		{"aws", aws + "name: '{pod}'", valid},
		{"aws", awsTargetAttributes + ": 'stickiness.enabled=true,preserve_client_ip.enabled=false'", valid},
		{"aws", awsTargetAttributes + ": proxy_protocol_v2.enabled=false, " + aws + "nlb-target-type: ip", valid},
		{"aws", aws + "ssl-cert: arn, " + aws + "ssl-ports: '2381'", valid},
		{"gcp", gke + "load-balancer-type: internal, " + gkeAddresses + `: '{pod}', cloud.google.com/neg: '{"ingress": false}'`, valid},
		{"azure", azure + "load-balancer-internal-subnet: db", valid},
		{"metallb", "metallb.io/address-pool: db", valid},
	} {
		topology, problems := load.Parse(fmt.Appendf(nil, `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: etcd
  image: etcd:v3.7.3
  tls: {mode: disabled}
  storage: {size: 10Gi, className: fast}
  resources: {requests: {cpu: 1, memory: 1Gi}}
  dns: {zone: db.example.com, authorities: ["127.0.0.1:5399"]}
  network: {mode: loadBalancer, loadBalancer: {preset: %s, annotations: {%s}}}
  regions: [{name: a, clusters: [{name: one, replicas: 2, zones: [a]}]}, {name: b, clusters: [{name: two, replicas: 1, zones: [b]}]}]
`, c[0], c[1]), "topology.yaml")
		assert.Assert(t, len(problems.Errors()) == 0, "%v", problems)
		got, found := valid, CheckAnnotations(topology, Desired(topology))
		if slices.ContainsFunc(found, func(f Finding) bool { return f.Certain }) {
			got = certain
		} else if len(found) > 0 {
			got = possible
		}
		assert.Check(t, got == c[2], "%v: %v", c, found)
	}
}
