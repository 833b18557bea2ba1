package leadership

import (
	"fmt"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions/load"
)

func TestExpectedCommitLatencies(t *testing.T) {
	t.Parallel()
	const topology = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  image: example.com/db:v3.6.16
  storage: {size: 10Gi, className: standard}
  resources: {requests: {cpu: "1", memory: 1Gi}}
  dns: {zone: db.example.com}
  %s
  regions:
    - {name: a, clusters: [{name: a1, replicas: %d, zones: [x, y, z]}]}
    - {name: b, clusters: [{name: b1, replicas: 1, zones: [x]}]}
    - {name: c, clusters: [{name: c1, replicas: 1, zones: [x]}]}
`
	const withStandbys = "profile: postgres\n  sidecars: {etcd: {image: example.com/etcd:v3.6.16}}"
	roundTrips := map[[2]string]time.Duration{}
	for pair, roundTrip := range map[[2]string]time.Duration{{"a1", "b1"}: 20, {"a1", "c1"}: 80, {"b1", "c1"}: 100} {
		roundTrips[pair], roundTrips[[2]string{pair[1], pair[0]}] = roundTrip*time.Microsecond, roundTrip*time.Microsecond
	}
	expect := func(fields string, replicas int, want ...CommitLatency) {
		t.Helper()
		parsed, problems := load.Parse(fmt.Appendf(nil, topology, fields, replicas), "topology.yaml")
		assert.Assert(t, parsed != nil, problems)
		assert.DeepEqual(t, ExpectedCommitLatencies(parsed, roundTrips), want)
	}
	expect(withStandbys, 1, CommitLatency{"a", 20, "b1"}, CommitLatency{"b", 20, "a1"}, CommitLatency{"c", 80, "a1"})
	expect(withStandbys+"\n  synchronousStandbys: 2", 1,
		CommitLatency{"a", 80, "c1"}, CommitLatency{"b", 100, "c1"}, CommitLatency{"c", 100, "b1"})
	expect("profile: etcd\n  survive: {failure: none}", 3,
		CommitLatency{"a", 0, "a1"}, CommitLatency{"b", 20, "a1"}, CommitLatency{"c", 80, "a1"})
	expect("profile: cockroachdb\n  survive: {failure: none}", 1)
	delete(roundTrips, [2]string{"a1", "c1"})
	expect(withStandbys, 1, CommitLatency{"b", 20, "a1"}, CommitLatency{"c", 80, "a1"})
}
