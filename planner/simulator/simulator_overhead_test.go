package simulator

import (
	"runtime"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
)

// One process may run thousands of rehearsals.
func TestRehearsalsLeakNoGoroutines(t *testing.T) {
	before := runtime.NumGoroutine()
	rehearsals := sampling.Size(t, 10, 100)
	for range rehearsals {
		applyAllAndCollectEvents(t, New(cockroachTopology(imageV1).buildTopology(t), testAssumptions), cockroachTopology(imageV1))
	}
	for deadline := time.Now().Add(10 * time.Second); runtime.NumGoroutine() > before; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%d goroutines before, %d after %d rehearsals", before, runtime.NumGoroutine(), rehearsals)
		}
	}
}

func TestLongSoaksEmitNoExtraEvents(t *testing.T) {
	t.Parallel()
	events := func(soak string) int {
		first, second := cockroachTopology(imageV1), cockroachTopology(imageV2)
		second.soak = soak
		f := New(first.buildTopology(t), testAssumptions)
		applyAllAndCollectEvents(t, f, first)
		return len(applyAllAndCollectEvents(t, f, second))
	}
	if short, long := events("1m"), events("24h"); long > short {
		t.Errorf("%d events with soaks of a minute, %d with soaks of a day", short, long)
	}
}
