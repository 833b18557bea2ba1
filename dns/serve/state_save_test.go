package serve

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/kubernetes"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

// stateWithSaveHook is a State that calls hook during each Save, with the number of that call.
type stateWithSaveHook struct {
	data  []byte
	saves int
	hook  func(save int)
}

func (h *stateWithSaveHook) Load(context.Context) ([]byte, error) { return h.data, nil }

func (h *stateWithSaveHook) Save(_ context.Context, data []byte) error {
	h.saves++
	h.data = data
	if h.hook != nil {
		h.hook(h.saves)
	}
	return nil
}

func (h *stateWithSaveHook) savedSeeds(t *testing.T) []savedSeed {
	t.Helper()
	known, err := decodeSavedState(h.data)
	if err != nil {
		t.Fatal(err)
	}
	return known.Seeds
}

// newRestoredServer returns a server, not yet running, with one cluster restored from state.
func newRestoredServer(t *testing.T, state *stateWithSaveHook) (*Server, *regions.Topology) {
	t.Helper()
	topology := &regions.Topology{Metadata: regions.Metadata{Name: "bank"}}
	topology.Spec.DNS.Zone = testZone
	topology.Spec.Regions = []regions.Region{{
		Name: "us-east1", Clusters: []regions.Cluster{{Name: "use1", Namespace: "bank", Replicas: 3}},
	}}
	services := map[string]string{"bank": "bank"}
	data, err := savedState{
		Deployment: "bank", Zone: dns.Canonical(testZone), Clusters: []savedCluster{{
			Name: "use1", Region: "us-east1", Namespace: "bank", Services: services, Known: time.Now(),
		}},
	}.encodeWithChecksum()
	if err != nil {
		t.Fatal(err)
	}
	state.data = data
	return newServerFromState(t, state, topology), topology
}

func newServerFromState(t *testing.T, state State, topology *regions.Topology) *Server {
	t.Helper()
	services := map[string]string{"bank": "bank"}
	server, err := New(t.Context(), Config{
		Topology: topology, Now: time.Now, State: state, Log: slog.New(slog.NewTextHandler(NewTestLogWriter(t), nil)),
		Sources: []Source{{Cluster: "use1", Namespace: "bank", Services: services, Client: new(kubernetes.Clientset)}},
	})
	if err != nil {
		t.Fatal(err)
	}
	return server
}

// If the state is lost, secondaries ignore changes for as long as the serial was ahead of the clock. Only a crash loop may increase that
// lead.
func TestRestartsDoNotPushSerialAheadOfClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		state := &stateWithSaveHook{}
		server, topology := newRestoredServer(t, state)
		for range 50 {
			server.saveState(t.Context())
			time.Sleep(5*time.Minute + time.Second)
			server = newServerFromState(t, state, topology)
		}
		if ahead := int64(server.zone.Serial()) - time.Now().Unix(); ahead > 0 {
			t.Errorf("after 50 restarts the serial is %s ahead of the clock", time.Duration(ahead)*time.Second)
		}
	})
}

// The state is saved even if ctx is done before the loop starts.
func TestStateIsSavedOnShutdown(t *testing.T) {
	state := &stateWithSaveHook{}
	server, _ := newRestoredServer(t, state)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if server.saveStateLoop(ctx); state.saves != 1 {
		t.Errorf("saved %d times, want once", state.saves)
	}
}

func TestChangesBeforeOrDuringSaveAreSavedPromptly(t *testing.T) {
	seedAt := func(ordinal int) []regions.ReplicaID {
		return []regions.ReplicaID{{Cluster: "use1", Pool: "bank", Ordinal: ordinal}}
	}
	for description, test := range map[string]struct{ before, during bool }{
		"before the first look": {before: true}, "while it is written": {during: true}, "both": {true, true},
	} {
		t.Run(description, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				state := &stateWithSaveHook{}
				server, _ := newRestoredServer(t, state)
				set := func(ordinal int) {
					if err := server.SetSeeds(seedAt(ordinal)); err != nil {
						t.Error(err)
					}
				}
				want := 1
				if test.during {
					want = 2
					state.hook = func(save int) {
						if save == 1 {
							set(2)
						}
					}
				}
				if test.before {
					set(1)
				}
				ctx, cancel := context.WithCancel(t.Context())
				done := make(chan struct{})
				go func() { defer close(done); server.saveStateLoop(ctx) }()
				synctest.Wait()
				if !test.before {
					set(1)
				}
				time.Sleep(5 * saveDebounce)
				synctest.Wait()
				if got := state.savedSeeds(t); !slices.Equal(got, []savedSeed{{"use1", "bank", want}}) {
					t.Errorf("after %s the saved seeds are %v, want those of ordinal %d; %d saves", 5*saveDebounce, got, want, state.saves)
				}
				if state.saves > 2 {
					t.Errorf("the state was saved %d times", state.saves)
				}
				cancel()
				<-done
			})
		})
	}
}

// The state ConfigMap is re-read often and rarely changes, and rebuilding a large zone takes a second.
func TestSettingUnchangedSeedsDoesNotAllocate(t *testing.T) {
	server, _ := newRestoredServer(t, &stateWithSaveHook{})
	seeds := []regions.ReplicaID{{Cluster: "use1", Pool: "bank", Ordinal: 1}}
	if allocations := testing.AllocsPerRun(10, func() { // the warm-up run sets the seeds and is not counted
		if err := server.SetSeeds(seeds); err != nil {
			t.Error(err)
		}
	}); allocations > 0 {
		t.Errorf("%.0f allocations", allocations)
	}
}
