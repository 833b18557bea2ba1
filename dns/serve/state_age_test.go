package serve_test

import (
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/dns/serve"
)

// A state dated in the future has an unknown age, so it is rejected. Small clock steps are tolerated.
func TestRejectsExpiredOrFutureDatedState(t *testing.T) {
	_, data := stateFileWithBothClusters(t)
	for description, test := range map[string]struct {
		behind time.Duration // how far the reader's clock is behind the writer's
		want   string
	}{
		"a small step":  {time.Minute, "NOERROR; aa; answer"},
		"a time zone":   {14 * time.Hour, "NOERROR; aa; answer"},
		"days":          {2 * 24 * time.Hour, "SERVFAIL"},
		"years":         {10 * 365 * 24 * time.Hour, "SERVFAIL"},
		"ahead, a week": {-8 * 24 * time.Hour, "SERVFAIL"},
	} {
		t.Run(description, func(t *testing.T) {
			log := &capturedLog{}
			use1 := newFakeCluster(t, "use1")
			server, err := serve.New(t.Context(), serve.Config{
				Topology: bankTopology(), Sources: []serve.Source{use1.asSource()}, State: &memoryState{data: data}, Log: log.logger(),
				Now: func() time.Time { return time.Now().Add(-test.behind) },
			})
			if err != nil {
				t.Fatal(err)
			}
			if got := summarizeAnswer(server, "bank-0.use1."); !strings.HasPrefix(got, test.want) {
				t.Errorf("got %s, want %s", got, test.want)
			}
			if rejected := log.contains("cluster use1"); rejected != (test.want == "SERVFAIL") {
				t.Errorf("left out: %t\n%s", rejected, log.uniqueLinesAtLevel("ERROR"))
			}
		})
	}
}

// An unreachable cluster's records are served indefinitely, also across restarts if the state was saved within the last week.
func TestRecordsSurviveLongClusterOutage(t *testing.T) {
	for description, config := range map[string]serve.Config{
		"its own state":  {State: &memoryState{}},
		"the shared one": {Shared: &fakeSharedState{}},
	} {
		t.Run(description, func(t *testing.T) {
			use1, euw1 := newFakeClusterPair(t)
			config.Topology, config.Sources = bankTopology(), []serve.Source{use1.asSource(), euw1.asSource()}
			reachable := 2
			for _, day := range []time.Duration{0, 6, 12} {
				config.Now = func() time.Time { return time.Now().Add(day * 24 * time.Hour) }
				server := runServerUntil(t, config, isServingWithSyncedClusters(reachable))
				reachable = 1
				euw1.down.Store(true)
				if got := summarizeAnswer(server, "bank-0.euw1."); !strings.Contains(got, "10.2.0.4") {
					t.Errorf("after %d days: %s", day, got)
				}
			}
		})
	}
}
