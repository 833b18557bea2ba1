package view

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const customBaseTopologyYAML = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: generic
  base: ./base
  dns: {zone: bank.example.com}
  regions:
    - {name: east, clusters: [{name: use1, replicas: 1}]}
    - {name: west, clusters: [{name: usw1, replicas: 1}]}
`

// This happens when a database is adopted in two clusters.
func TestStatusReportsDuplicateAdvertisedHosts(t *testing.T) {
	t.Parallel()
	topology, problems := load.Parse([]byte(customBaseTopologyYAML), "topology.yaml")
	if errs := problems.Errors(); len(errs) > 0 {
		t.Fatal(errs)
	}
	observe := func(cluster, host string) planner.Observation {
		template := map[string]any{"spec": map[string]any{"containers": []any{map[string]any{
			"name": "db", "command": []any{"cockroach", "start", "--advertise-host=" + host},
		}}}}
		return planner.Observation{Cluster: cluster, State: regions.ClusterState{
			Cluster: cluster,
			StatefulSets: []regions.StatefulSetState{{
				Name: "bank", Replicas: 1, Revisions: []regions.Revision{{Name: "r", Template: template}},
			}},
			Pods: []regions.PodState{{ID: regions.ReplicaID{Cluster: cluster, Pool: "bank"}, Revision: "r", Phase: "Running", Ready: true}},
		}}
	}
	for _, test := range []struct {
		hosts [2]string
		names int
	}{{[2]string{"bank-0.bank", "bank-0.bank"}, 1}, {[2]string{"east.nodes", "west.nodes"}, 0}} {
		s := NewStatus(topology, []planner.Observation{observe("use1", test.hosts[0]), observe("usw1", test.hosts[1])}, time.Unix(0, 0))
		if len(s.SharedNames) != test.names {
			t.Errorf("%v: shared names are %v", test.hosts, s.SharedNames)
		}
		var out bytes.Buffer
		s.WriteText(&out, Style{})
		if mentions := strings.Count(out.String(), test.hosts[0]); mentions != test.names {
			t.Errorf("%v: the text has the name %d times:\n%s", test.hosts, mentions, &out)
		}
	}
}
