package regions

import (
	"strings"
	"testing"
)

// parseEtcdTopology parses a static five-member topology across three regions, with the given spec fields.
func parseEtcdTopology(spec string) (*Topology, Problems) {
	return Parse([]byte(`apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: kv}
spec:
  profile: etcd
  membership: static
  dns: {zone: kv.example.com}
`+spec+`
  regions:
    - {name: r1, clusters: [{name: a, replicas: 2, zones: [r1-a, r1-b]}]}
    - {name: r2, clusters: [{name: b, replicas: 2, zones: [r2-a, r2-b]}]}
    - {name: r3, clusters: [{name: c, replicas: 1, zones: [r3-a]}]}
`), "kv.yaml")
}

const validEtcdSpec = `  image: example.com/etcd:v3.6.16
  storage: {size: 10Gi, className: fast}
  resources: {requests: {cpu: "1", memory: 2Gi}}
  tls: {mode: disabled}`

func TestEtcdTopologyValidation(t *testing.T) {
	top, problems := parseEtcdTopology(validEtcdSpec)
	if errs := problems.Errors(); len(errs) > 0 {
		t.Fatal(errs)
	}
	s := top.Spec.Survive
	if s.Model != ModelQuorumGroup || s.Voters != 5 || s.Failure != FailureRegion || s.WhileUpdating != FailureZone ||
		!top.HasStaticMembership() {
		t.Errorf("survive is %+v", s)
	}
	for spec, want := range map[string]string{
		"":                                  "missing-image",
		"  image: example.com/etcd:v3.6.16": "missing-storage-size",
		validEtcdSpec + "\n  base: ./base":  "not-for-profile",
		validEtcdSpec + "\n  container: db": "not-for-profile",
		validEtcdSpec + "\n  survive: {model: ranges}":                                       "model-mismatch",
		validEtcdSpec + "\n  survive: {voters: 3}":                                           "voters-mismatch",
		validEtcdSpec + "\n  survive: {failure: region, whileUpdating: region}":              "update-promise-not-kept",
		strings.Replace(validEtcdSpec, "  image: example.com/etcd:v3.6.16", "  image: A", 1): "invalid-image",
	} {
		_, problems := parseEtcdTopology(spec)
		found := false
		for _, p := range problems.Errors() {
			found = found || p.Code == want && p.Hint != ""
		}
		if !found {
			t.Errorf("%q gives %v, want %s", spec, problems, want)
		}
	}
}

// A member can be ready before there is a quorum.
func TestStaticClusterHasDataOnceMajorityIsUp(t *testing.T) {
	top, _ := parseEtcdTopology(validEtcdSpec)
	up := func(cluster string, n int) ClusterState {
		state := ClusterState{Cluster: cluster}
		for i := range n {
			state.Pods = append(state.Pods, PodState{
				ID: ReplicaID{Cluster: cluster, Pool: "kv", Ordinal: i}, Phase: "Running", Ready: true,
			})
		}
		return state
	}
	tests := map[string]struct {
		states []ClusterState
		want   bool
	}{
		"nothing":                 {nil, false},
		"two of five":             {[]ClusterState{up("a", 2)}, false},
		"three of five":           {[]ClusterState{up("a", 2), up("b", 1)}, true},
		"no replica, ID recorded": {[]ClusterState{{Cluster: "a", Stored: StateConfigMap{Database: DatabaseRecord{ClusterID: "1"}}}}, true},
		"no replica, installed":   {[]ClusterState{{Cluster: "a", Stored: StateConfigMap{Database: DatabaseRecord{Installed: "r"}}}}, true},
	}
	for name, test := range tests {
		if got := DatabaseHasData(top, test.states); got != test.want {
			t.Errorf("%s: %v", name, got)
		}
	}
	if !DatabaseHasData(&Topology{}, []ClusterState{up("a", 1)}) {
		t.Error("a replica that serves of any other database is not enough")
	}
}

// Every declared replica of a static cluster is a member, created or not. In other databases only created replicas are.
func TestLiveLayoutOfStaticCluster(t *testing.T) {
	top, _ := parseEtcdTopology(validEtcdSpec)
	states := []ClusterState{
		{Cluster: "a", StatefulSets: []StatefulSetState{{Name: "kv", Replicas: 2}}},
		{Cluster: "b", StatefulSets: []StatefulSetState{{Name: "kv", Replicas: 1}}},
		{Cluster: "c", StatefulSets: []StatefulSetState{{Name: "kv"}}},
	}
	layout := LiveLayout(top, states)
	if n := len(layout.Members); n != 5 {
		t.Errorf("%d members: %v", n, layout.Members)
	}
	down := map[ReplicaID]bool{{Cluster: "b", Pool: "kv", Ordinal: 1}: true, {Cluster: "c", Pool: "kv"}: true}
	if e := layout.FaultTolerance(down); e.QuorumMargin != 0 || !e.HasQuorum() {
		t.Errorf("with two of five never created: %s", e)
	}
	top.Spec.Profile = "generic"
	if n := len(LiveLayout(top, states).Members); n != 3 {
		t.Errorf("%d members of another database", n)
	}
}
