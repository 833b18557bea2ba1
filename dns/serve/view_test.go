package serve_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions"
)

func TestViewReportsChangesWithoutListener(t *testing.T) {
	use1, euw1 := newFakeCluster(t, "use1"), newFakeCluster(t, "euw1")
	euw1.down.Store(true)
	use1.addEndpoints(t, "slice", newSliceEndpoint("bank-0", "a", "10.1.0.4"))
	server, err := serve.New(t.Context(), serve.Config{
		Topology: bankTopology(), Sources: []serve.Source{use1.asSource(), euw1.asSource()}, Now: time.Now,
		Slots: []regions.ReplicaID{replicaID("use1", 0)},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer runInBackground(t, server)()
	waitForView := func(description string, ok func(serve.View) bool) serve.View {
		t.Helper()
		deadline := time.After(20 * time.Second)
		for {
			view, replaced := server.View()
			if ok(view) {
				return view
			}
			select {
			case <-replaced:
			case <-deadline:
				t.Fatalf("%s was not seen: unread %v, %d records", description, view.Unread, len(view.Records))
			}
		}
	}
	view := waitForView("the first cluster", func(v serve.View) bool { return slices.Equal(v.Unread, []string{"euw1"}) })
	if len(view.Names) == 0 || view.Complete() || fmt.Sprint(view.Endpoints[0].IPs) != "[10.1.0.4]" || len(view.Records) != 4 {
		t.Errorf("got %+v", view)
	}
	changed := server.Changed()
	euw1.down.Store(false)
	waitForView("the second cluster", serve.View.Complete)
	<-changed
	use1.addEndpoints(t, "slice-1", newSliceEndpoint("bank-1", "b", "10.1.0.5"))
	waitForView("a pod", func(v serve.View) bool { return len(v.Endpoints) == 2 && v.Serial != view.Serial })
	if err := server.SetSeeds([]regions.ReplicaID{replicaID("use1", 1)}); err != nil {
		t.Fatal(err)
	}
	if view, _ := server.View(); !slices.Equal(view.Slots, []regions.ReplicaID{replicaID("use1", 1)}) {
		t.Errorf("slots are %v", view.Slots)
	}
}
