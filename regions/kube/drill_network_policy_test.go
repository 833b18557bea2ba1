package kube

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

func TestFindBypassingPolicies(t *testing.T) {
	t.Parallel()
	pods := []corev1.Pod{{
		ObjectMeta: metav1.ObjectMeta{Name: "bank-0", Labels: map[string]string{"app": "bank"}},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Ports: []corev1.ContainerPort{{ContainerPort: 26257}}}}},
	}}
	otherRegion := blockedTraffic{ranges: []string{"10.2.0.0/16"}, ports: containerPorts(pods)}
	api := blockedTraffic{ports: []int32{443, 6443}}
	api.addAddresses("10.96.0.1", "192.0.2.7", "2001:db8::7")
	for name, test := range map[string]struct {
		policy          string
		blocked         blockedTraffic
		egress, ingress bool
	}{
		"everything":    {`{podSelector: {}, egress: [{}], ingress: [{}]}`, otherRegion, true, true},
		"nothing":       {`{podSelector: {}, policyTypes: [Ingress, Egress]}`, otherRegion, false, false},
		"of other pods": {`{podSelector: {matchLabels: {app: shop}}, egress: [{}]}`, otherRegion, false, false},
		"the other side's addresses": {
			`{podSelector: {matchLabels: {app: bank}}, ingress: [{from: [{ipBlock: {cidr: 10.2.0.0/16}}], ports: [{port: 26257}]}]}`,
			otherRegion, false, true,
		},
		"part of them": {`{podSelector: {}, egress: [{to: [{ipBlock: {cidr: 10.2.3.0/24}}]}]}`, otherRegion, true, false},
		"all but these": {
			`{podSelector: {}, egress: [{to: [{ipBlock: {cidr: 10.0.0.0/8, except: [10.2.0.0/15]}}]}]}`, otherRegion, false, false,
		},
		"all but some of these": {
			`{podSelector: {}, egress: [{to: [{ipBlock: {cidr: 10.0.0.0/8, except: [10.2.3.0/24]}}]}]}`, otherRegion, true, false,
		},
		"another port":       {`{podSelector: {}, egress: [{ports: [{port: 53, protocol: UDP}]}]}`, otherRegion, false, false},
		"a range of ports":   {`{podSelector: {}, egress: [{ports: [{port: 20000, endPort: 30000}]}]}`, otherRegion, true, false},
		"a port by its name": {`{podSelector: {}, ingress: [{ports: [{port: grpc}]}]}`, otherRegion, false, true},
		"pods of the same cluster": {
			`{podSelector: {}, egress: [{to: [{podSelector: {}}, {namespaceSelector: {}}]}]}`, otherRegion, false, false,
		},
		"the cluster's DNS": {
			`{podSelector: {}, egress: [{to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}}], ports: [{port: 53, protocol: UDP}]}]}`, blockedDNSTraffic(), true, false,
		},
		"pods of another namespace": {
			`{podSelector: {}, egress: [{to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}}]}]}`,
			blockedDNSTraffic(),
			false, false,
		},
		"the node-local DNS cache": {
			`{podSelector: {}, egress: [{to: [{ipBlock: {cidr: 169.254.20.10/32}}], ports: [{port: 53, protocol: UDP}]}]}`,
			blockedDNSTraffic(),
			true, false,
		},
		"the API server": {
			`{podSelector: {}, egress: [{to: [{ipBlock: {cidr: 192.0.2.0/24}}], ports: [{port: 6443}]}]}`, api, true, false,
		},
		"its address of the other family": {`{podSelector: {}, egress: [{to: [{ipBlock: {cidr: "2001:db8::/64"}}]}]}`, api, true, false},
		"the port of the API server, alone": {
			`{podSelector: {}, egress: [{to: [{ipBlock: {cidr: 198.51.100.0/24}}], ports: [{port: 443}]}]}`, api, false, false,
		},
	} {
		policy := networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Name: "theirs"}}
		if err := yaml.UnmarshalStrict([]byte(test.policy), &policy.Spec); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		egress, ingress := findBypassingPolicies([]networkingv1.NetworkPolicy{policy}, pods, test.blocked)
		if slices.Contains(egress, "theirs") != test.egress || slices.Contains(ingress, "theirs") != test.ingress {
			t.Errorf("%s: out %v, in %v", name, egress, ingress)
		}
	}
}

// Every port except the DNS ports is in exactly one range per protocol. The pods' ports are also listed individually.
func TestAllowedPortsExcludeOnlyDNS(t *testing.T) {
	t.Parallel()
	rules := blockedDNSTraffic().allowedPorts([]int32{53, 26257})
	for _, protocol := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP} {
		for port := int32(1); port <= 65535; port++ {
			n := 0
			for _, r := range rules {
				if *r.Protocol == protocol && r.Port.IntVal <= port && (port == r.Port.IntVal || r.EndPort != nil && port <= *r.EndPort) {
					n++
				}
			}
			want := 1
			switch port {
			case 53, 1053, 5353:
				want = 0
			case 26257:
				want = 2
			}
			if n != want {
				t.Fatalf("%s port %d is in %d ranges, want %d", protocol, port, n, want)
			}
		}
	}
}
