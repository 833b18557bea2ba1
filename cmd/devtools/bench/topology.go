package main

import (
	"fmt"
	"strings"
)

// topologyParams holds the values that differ between the benchmarks' topologies.
type topologyParams struct {
	name, image string
	survive     string
	rollout     string // additional spec.rollout fields
	regions     []string
}

// renderYAML returns the topology of a CockroachDB deployment.
func (s topologyParams) renderYAML() string {
	var b strings.Builder
	fmt.Fprintf(&b, `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: %s}
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:%s
  storage: {size: 1Gi, className: standard}
  resources: {requests: {cpu: 100m, memory: 64Mi}, limits: {cpu: 100m, memory: 64Mi}}
  survive: %s
  tls: {mode: disabled}
  dns: {zone: %s.db.example.com, publish: [serve: {listen: "127.0.0.1:5300"}]}
  rollout: {timeout: 2m%s}
  regions:
%s`, s.name, s.image, s.survive, s.name, s.rollout, strings.Join(s.regions, ""))
	return b.String()
}

// threeClusterTopology spans the sandbox's clusters.
func threeClusterTopology(name, image, rollout string) topologyParams {
	s := topologyParams{name: name, image: image, survive: "{failure: region, voters: 5}", rollout: rollout}
	for _, c := range sandboxClusters {
		s.regions = append(s.regions, fmt.Sprintf("  - name: %s\n    clusters: [{name: %s, replicas: 3, zones: [%s-a, %s-b, %s-c]}]\n",
			c.region, c.name, c.region, c.region, c.region))
	}
	return s
}

// manyClusterTopology has n clusters. namespace maps a cluster's index to its namespace.
func manyClusterTopology(name string, n int, namespace func(int) string) topologyParams {
	s := topologyParams{name: name, image: "v25.4.1", survive: "{failure: none}"}
	for i := range n {
		s.regions = append(s.regions, fmt.Sprintf("  - name: region-%d\n    clusters: [{name: c%d, namespace: %s, replicas: 3, zones: "+
			"[zone-%d-a, zone-%d-b, zone-%d-c]}]\n",
			i, i, namespace(i), i, i, i))
	}
	return s
}
