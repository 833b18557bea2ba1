package serve_test

import (
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"quorate.dev/quorate/dns/query"
	"quorate.dev/quorate/dns/serve"
)

// A server with saved state sends no answer or NOTIFY until the reachable clusters have synced. It does not wait for unreachable ones.
func TestStartupSyncsReachableClustersBeforeServing(t *testing.T) {
	_, data := stateFileWithBothClusters(t) // bank-0.use1 at 10.1.0.4
	use1, euw1 := newFakeCluster(t, "use1"), newFakeCluster(t, "euw1")
	euw1.down.Store(true)
	use1.addEndpoints(t, "slice", newSliceEndpoint("bank-0", "c", "10.1.0.9"))
	releaseList := make(chan struct{})
	use1.client.PrependReactor("list", "endpointslices", func(clienttesting.Action) (bool, runtime.Object, error) {
		<-releaseList
		return false, nil, nil
	})
	use1.useManualWatchEvents()
	target := startFakeSecondary(t, nil, 0)
	server, address := startServer(t, serve.Config{
		Topology: bankTopology(), Sources: []serve.Source{use1.asSource(), euw1.asSource()}, State: &memoryState{data: data},
		Transfers: serve.Transfers{NotifyTo: []serve.NotifyTarget{{Address: target.address}}},
	})
	time.AfterFunc(100*time.Millisecond, func() { close(releaseList) }) // a server that did not wait would have answered by then
	answer, err := query.Client{}.LookupAddresses(t.Context(), address, "bank-0.use1."+zoneOrigin)
	if err != nil || len(answer.Addresses) != 1 || answer.Addresses[0].String() != "10.1.0.9" {
		t.Errorf("the first answer is %v, %v", answer, err)
	}
	if serial := target.nextNotifiedSerial(t); serial != server.Zone().Serial() || !server.IsServing() {
		t.Errorf("the secondary was notified of %d, %d is served; settled: %t", serial, server.Zone().Serial(), server.IsServing())
	}
	assertEventuallyResolves(t, address, "bank-0.euw1."+zoneOrigin, "NOERROR[10.2.0.4]")
}

// Each server starts from the state that its predecessor had saved when it sent its first NOTIFY.
func TestSerialIncreasesAcrossRepeatedCrashes(t *testing.T) {
	_, data := stateFileWithBothClusters(t)
	last := uint32(0)
	for range 3 {
		use1, euw1 := newFakeCluster(t, "use1"), newFakeCluster(t, "euw1")
		use1.down.Store(true)
		euw1.down.Store(true)
		target := startFakeSecondary(t, nil, 0)
		state := &memoryState{data: data}
		startServer(t, serve.Config{
			Topology: bankTopology(), Sources: []serve.Source{use1.asSource(), euw1.asSource()}, State: state,
			Transfers: serve.Transfers{NotifyTo: []serve.NotifyTarget{{Address: target.address}}},
		})
		serial := target.nextNotifiedSerial(t)
		data = state.savedData()
		if int32(serial-last) <= 0 && last != 0 { //nolint:gosec // serial arithmetic
			t.Errorf("serial %d follows %d", serial, last)
		}
		last = serial
	}
}
