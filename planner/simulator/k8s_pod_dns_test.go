package simulator

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

// The address of a pod that has just started must not reach the DNS server after the pod's deletion.
func TestPodDNSUpdatesArriveInOrder(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		for ordinal := 10; ordinal < 30; ordinal++ {
			p := &fakePod{id: replicaIn("east", ordinal), ip: "192.0.2.1"}
			f.mutateLocked(func() {
				p.fakeStatefulSet = f.clusters["east"].statefulSets["bank"]
				p.publishDNSRecord()
				p.deleted = true
				p.publishDNSRecord()
			})
			time.Sleep(f.opts.dnsLag + time.Second)
			f.readLocked(func() { assert.Check(f.t, f.database.dnsRecords[p.dnsName()] == "", p.id) })
		}
	})
}
