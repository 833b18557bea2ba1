package dns_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/dns"
)

func TestOnlyItsOwnNameLeadsToAReadReplica(t *testing.T) {
	t.Parallel()
	topology := bankTopology()
	topology.Spec.Profile, topology.Spec.Regions[0].Clusters[0].ReadReplicas = "postgres", 1
	reader := podEndpoint("use1", 0, "reader", "10.9.0.1")
	reader.Replica.Pool = topology.ReadPool()
	others, own := []dns.RecordSet{}, []string{}
	for _, set := range dns.Desired(topology, bankSeeds(), append(allPods(), reader), sqlPort) {
		if set.Name == dns.ReplicaName(topology, reader.Replica) {
			own = append(own, set.Values...)
		} else {
			others = append(others, set)
		}
	}
	assert.DeepEqual(t, own, []string{"10.9.0.1"})
	assert.DeepEqual(t, others, dns.Desired(topology, bankSeeds(), allPods(), sqlPort))
}
