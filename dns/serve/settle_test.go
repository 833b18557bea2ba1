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
func TestClustersAreAskedFirst(t *testing.T) {
	_, data := keptState(t) // bank-0.use1 at 10.1.0.4
	use1, euw1 := newCluster(t, "use1"), newCluster(t, "euw1")
	euw1.down.Store(true)
	use1.put(t, "slice", slicePod("bank-0", "c", "10.1.0.9"))
	read := make(chan struct{})
	use1.client.PrependReactor("list", "endpointslices", func(clienttesting.Action) (bool, runtime.Object, error) {
		<-read
		return false, nil, nil
	})
	use1.cuttable()
	told := newSecondary(t, nil, 0)
	server, address := start(t, serve.Config{
		Topology: bank(), Sources: []serve.Source{use1.source(), euw1.source()}, State: &memory{data: data},
		Transfers: serve.Transfers{NotifyTo: []serve.NotifyTarget{{Address: told.address}}},
	})
	time.AfterFunc(100*time.Millisecond, func() { close(read) }) // a server that did not wait would have answered by then
	answer, err := query.Client{}.LookupAddresses(t.Context(), address, "bank-0.use1."+origin)
	if err != nil || len(answer.Addresses) != 1 || answer.Addresses[0].String() != "10.1.0.9" {
		t.Errorf("the first answer is %v, %v", answer, err)
	}
	if serial := told.next(t); serial != server.Zone().Serial() || !server.Settled() {
		t.Errorf("the secondary was notified of %d, %d is served; settled: %t", serial, server.Zone().Serial(), server.Settled())
	}
	eventually(t, address, "bank-0.euw1."+origin, "NOERROR[10.2.0.4]")
}

// Each server starts from the state that its predecessor had saved when it sent its first NOTIFY.
func TestTwoKillsInARow(t *testing.T) {
	_, data := keptState(t)
	last := uint32(0)
	for range 3 {
		use1, euw1 := newCluster(t, "use1"), newCluster(t, "euw1")
		use1.down.Store(true)
		euw1.down.Store(true)
		told := newSecondary(t, nil, 0)
		state := &memory{data: data}
		start(t, serve.Config{
			Topology: bank(), Sources: []serve.Source{use1.source(), euw1.source()}, State: state,
			Transfers: serve.Transfers{NotifyTo: []serve.NotifyTarget{{Address: told.address}}},
		})
		serial := told.next(t)
		data = state.left()
		if int32(serial-last) <= 0 && last != 0 { //nolint:gosec // serial arithmetic
			t.Errorf("serial %d follows %d", serial, last)
		}
		last = serial
	}
}
