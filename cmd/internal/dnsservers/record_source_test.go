package dnsservers

import (
	"io"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube/kubefake"
)

// The DNS records of an unreachable cluster remain until a run removes that cluster.
func TestRecordsOfRemovedUnreachableClusterAreDeleted(t *testing.T) {
	topology := &regions.Topology{Metadata: regions.Metadata{Name: "bank"}, Spec: regions.Spec{
		DNS: regions.DNS{Zone: "bank.db.example.com"},
		Regions: []regions.Region{{Name: "us", Clusters: []regions.Cluster{
			{Name: "use1", Namespace: "bank", Replicas: 1}, {Name: "usw1", Namespace: "bank", IsBeingRemoved: true},
		}}},
	}}
	server, err := serve.New(t.Context(), serve.Config{Topology: topology, Now: time.Now, Sources: []serve.Source{
		{Cluster: "use1", Namespace: "bank", Client: kubefake.NewClientset(), Services: map[string]string{"bank": "bank"}},
	}})
	assert.NilError(t, err)
	f := RecordSource{
		Zone: DeploymentDNS{Topology: topology, Progress: io.Discard}, Server: server,
		SeedsKnown: func() (<-chan struct{}, error) { return nil, nil },
	}
	stop, err := f.Zone.StartAndSync(t.Context(), server)
	assert.NilError(t, err)
	defer func() { assert.NilError(t, stop()) }()

	wanted, _, err := f.DesiredRecords(nil)
	assert.NilError(t, err)
	assert.DeepEqual(t, wanted.Unread, []string{"usw1"})
	f.RemovedClusters, f.Retired = []string{"usw1"}, []regions.ReplicaID{{Cluster: "usw1", Pool: "bank"}}
	wanted, _, err = f.DesiredRecords(nil)
	assert.NilError(t, err)
	assert.Equal(t, len(wanted.Unread), 0)
	assert.DeepEqual(t, wanted.Leaving, f.RemovedClusters)
	assert.DeepEqual(t, wanted.Retired, f.Retired)
}
