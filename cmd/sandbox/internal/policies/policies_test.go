package policies

import (
	"net/netip"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
	"sigs.k8s.io/yaml"
)

// The policies are based on the examples in the Kubernetes documentation (kubernetes.io, "Network Policies").
func TestAllowsConnection(t *testing.T) {
	const example = `
metadata: {name: example, namespace: default}
spec:
  podSelector: {matchLabels: {role: db}}
  policyTypes: [Ingress, Egress]
  ingress:
  - from:
    - ipBlock: {cidr: 172.17.0.0/16, except: [172.17.1.0/24]}
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: myproject}}
    - podSelector: {matchLabels: {role: frontend}}
    ports: [{protocol: TCP, port: 6379}]
  egress:
  - to: [{ipBlock: {cidr: 10.0.0.0/24}}]
    ports: [{port: 5978}, {port: 32000, endPort: 32768}, {port: web}]
`
	const both = `
metadata: {name: both, namespace: default}
spec:
  podSelector: {}
  policyTypes: [Ingress]
  ingress:
  - from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: alice}}, podSelector: {matchLabels: {role: client}}}]
`
	db, otherPod := Endpoint{Namespace: "default", PodLabels: map[string]string{"role": "db"}},
		Endpoint{Namespace: "default", PodLabels: map[string]string{"role": "other"}}
	ipEndpoint := func(address string) Endpoint { return Endpoint{Address: netip.MustParseAddr(address)} }
	pod := func(namespace, role string) Endpoint {
		return Endpoint{Namespace: namespace, PodLabels: map[string]string{"role": role}}
	}
	redis := TargetPort{"TCP", 6379, ""}
	const in, out = networkingv1.PolicyTypeIngress, networkingv1.PolicyTypeEgress
	for name, c := range map[string]struct {
		pod, peer Endpoint
		direction networkingv1.PolicyType
		port      TargetPort
		allowed   bool
	}{
		"from the IP block":                 {db, ipEndpoint("172.17.2.1"), in, redis, true},
		"from an excepted range":            {db, ipEndpoint("172.17.1.1"), in, redis, false},
		"from a namespace":                  {db, pod("myproject", "any"), in, redis, true},
		"from another namespace":            {db, pod("theirs", "frontend"), in, redis, false},
		"from a pod in the same namespace":  {db, pod("default", "frontend"), in, redis, true},
		"another protocol":                  {db, pod("default", "frontend"), in, TargetPort{"UDP", 6379, ""}, false},
		"another port":                      {db, pod("default", "frontend"), in, TargetPort{"TCP", 6380, ""}, false},
		"to a port":                         {db, ipEndpoint("10.0.0.9"), out, TargetPort{"TCP", 5978, ""}, true},
		"to a port in a range":              {db, ipEndpoint("10.0.0.9"), out, TargetPort{"TCP", 32768, ""}, true},
		"beyond the range":                  {db, ipEndpoint("10.0.0.9"), out, TargetPort{"TCP", 32769, ""}, false},
		"to a named port":                   {db, ipEndpoint("10.0.0.9"), out, TargetPort{"TCP", 80, "web"}, true},
		"to another destination":            {db, ipEndpoint("10.0.1.9"), out, TargetPort{"TCP", 5978, ""}, false},
		"from a pod that no policy selects": {otherPod, ipEndpoint("10.0.1.9"), out, redis, true},
		"by the other policy":               {otherPod, pod("alice", "client"), in, redis, true},
		"partial match of the other policy": {otherPod, pod("alice", "server"), in, redis, false},
		"policies are additive":             {db, pod("alice", "client"), in, TargetPort{"TCP", 1, ""}, true},
		"another namespace has no policies": {pod("free", "db"), ipEndpoint("10.0.1.9"), in, redis, true},
	} {
		var policies []*networkingv1.NetworkPolicy
		for _, text := range []string{example, both} {
			p := &networkingv1.NetworkPolicy{}
			if err := yaml.UnmarshalStrict([]byte(text), p); err != nil {
				t.Fatal(err)
			}
			policies = append(policies, p)
		}
		if AllowsConnection(policies, c.pod, c.peer, c.direction, c.port) != c.allowed {
			t.Errorf("%s: want admitted = %t", name, c.allowed)
		}
	}
}
