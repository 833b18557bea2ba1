package serve_test

import (
	"bytes"
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions"
)

type shelf struct {
	mu     sync.Mutex
	data   []byte
	writes int
}

func (s *shelf) Load(context.Context) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.data, nil
}

func (s *shelf) Update(_ context.Context, edit func([]byte) ([]byte, error)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	data, err := edit(s.data)
	if data != nil {
		s.data = data
		s.writes++
	}
	return err
}

// beside returns the configuration of a server without a local State.
func beside(shared serve.Shared, clusters ...*cluster) serve.Config {
	config := serve.Config{Topology: bank(), Shared: shared}
	for _, c := range clusters {
		config.Sources = append(config.Sources, c.source())
	}
	return config
}

// reads returns a condition that holds once the server is serving and count clusters have synced.
func reads(count int) func(*serve.Server) bool {
	return func(s *serve.Server) bool {
		synced := 0
		for _, status := range s.Status() {
			if status.Synced {
				synced++
			}
		}
		return synced == count && s.Settled()
	}
}

func sharedByTwo(t *testing.T) *shelf {
	t.Helper()
	shared := &shelf{}
	use1, euw1 := bothClusters(t)
	runFor(t, beside(shared, use1, euw1), complete)
	if shared.writes != 1 {
		t.Fatalf("a stopped server wrote %d times", shared.writes)
	}
	return shared
}

// A server without local state serves an unreachable cluster from the shared state, and preserves those records when it writes its own.
func TestColdStartInANewPlace(t *testing.T) {
	shared := sharedByTwo(t)
	use1, euw1 := newCluster(t, "use1"), newCluster(t, "euw1")
	euw1.down.Store(true)
	use1.put(t, "slice", slicePod("bank-0", "c", "10.1.0.9"))
	for range 2 {
		server := runFor(t, beside(shared, use1, euw1), reads(1))
		for name, want := range map[string]string{"bank-0.euw1.": "IN A 10.2.0.4", "bank-0.use1.": "IN A 10.1.0.9"} {
			if got := answerTo(server, name); !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %s", name, got, want)
			}
		}
	}
	if shared.writes != 2 {
		t.Errorf("%d writes, want one per change", shared.writes)
	}
}

// The server starts before anything is shared, and must not erase what another server shares later.
func TestSharedByWhoKnowsLess(t *testing.T) {
	knows, shared := sharedByTwo(t), &shelf{}
	use1, euw1 := newCluster(t, "use1"), newCluster(t, "euw1")
	euw1.down.Store(true)
	runFor(t, beside(shared, use1, euw1), func(s *serve.Server) bool {
		if !reads(1)(s) {
			return false
		}
		shared.mu.Lock()
		defer shared.mu.Unlock()
		shared.data = knows.data // written concurrently by another server
		return true
	})
	server := runFor(t, beside(shared, euw1), reads(0))
	if got := answerTo(server, "bank-0.euw1."); !strings.Contains(got, "10.2.0.4") {
		t.Errorf("got %s", got)
	}
}

func TestNewerStateCounts(t *testing.T) {
	older, newer := sharedByTwo(t), &shelf{}
	use1, euw1 := newCluster(t, "use1"), newCluster(t, "euw1")
	euw1.put(t, "slice", slicePod("bank-0", "d", "10.2.0.9"))
	runFor(t, beside(newer, use1, euw1), complete)
	euw1.down.Store(true)
	for name, states := range map[string][2][]byte{"its own": {newer.data, older.data}, "the shared one": {older.data, newer.data}} {
		config := beside(&shelf{data: states[1]}, euw1)
		config.State = &memory{data: states[0]}
		server := runFor(t, config, reads(0))
		if got := answerTo(server, "bank-0.euw1."); !strings.Contains(got, "10.2.0.9") {
			t.Errorf("%s is newer: got %s", name, got)
		}
	}
}

// A corrupt state, or that of a renamed zone, is logged and replaced. A newer format is left untouched.
func TestSharedThatIsNotTaken(t *testing.T) {
	good := sharedByTwo(t).data
	renamed := bank()
	renamed.Spec.DNS.Zone = "other.example"
	var said strings.Builder
	for _, test := range []struct {
		name     string
		data     []byte
		topology *regions.Topology
		stays    bool
	}{
		{"a flipped bit", bytes.Replace(good, []byte("10.2.0.4"), []byte("10.2.0.5"), 1), bank(), false},
		{"another zone", good, renamed, false},
		{"a later format", bytes.Replace(good, []byte(`"1.2"`), []byte(`"2.0"`), 1), bank(), true},
	} {
		t.Run(test.name, func(t *testing.T) {
			log, shared := &sharedLog{}, &shelf{data: test.data}
			config := beside(shared, newCluster(t, "use1"))
			config.Topology, config.Log, config.State = test.topology, log.logger(), &memory{}
			runFor(t, config, reads(1))
			if !log.says("level=WARN") || log.says("level=ERROR") {
				t.Errorf("log: %s", log)
			}
			said.WriteString(test.name + ":\n" + log.lines("WARN"))
			if (shared.writes == 0) != test.stays {
				t.Errorf("%d writes", shared.writes)
			}
			if config.State.(*memory).data == nil {
				t.Error("the local state was not saved")
			}
		})
	}
	golden.Assert(t, said.String(), "log-shared-not-taken.golden")
}

// An unchanged state is still rewritten occasionally, because old records expire.
func TestSharedGrowsNoOlder(t *testing.T) {
	shared := sharedByTwo(t)
	use1, euw1 := bothClusters(t)
	for _, test := range []struct {
		later  time.Duration
		writes int
	}{{0, 1}, {time.Minute, 1}, {2 * time.Hour, 2}, {2*time.Hour + time.Minute, 2}} {
		config := beside(shared, use1, euw1)
		config.Now = func() time.Time { return time.Now().Add(test.later) }
		if runFor(t, config, complete); shared.writes != test.writes {
			t.Errorf("%s later: %d writes, want %d", test.later, shared.writes, test.writes)
		}
	}
}
