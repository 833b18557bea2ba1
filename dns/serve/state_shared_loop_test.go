package serve

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/regions"
)

// failingSharedState is a SharedState whose updates return errs in order.
type failingSharedState struct {
	errs    []error
	updates int
}

func (f *failingSharedState) Load(context.Context) ([]byte, error) { return nil, nil }

func (f *failingSharedState) Update(context.Context, func([]byte) ([]byte, error)) error {
	f.updates++
	return f.errs[f.updates-1]
}

// sharedStateUpdateHook is a SharedState that is called on each update.
type sharedStateUpdateHook func()

func (sharedStateUpdateHook) Load(context.Context) ([]byte, error) { return nil, nil }

func (f sharedStateUpdateHook) Update(context.Context, func([]byte) ([]byte, error)) error {
	f()
	return nil
}

// Continuous changes must still be written regularly, because an old pod IP may be reused before a new server starts from the shared
// state.
func TestSharedStateWritesAreDebounced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := newRestoredServer(t, &stateWithSaveHook{})
		start := time.Now()
		var shared []time.Duration
		server.shared = sharedStateUpdateHook(func() { shared = append(shared, time.Since(start)) })
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { defer close(done); server.shareStateLoop(ctx) }()
		time.Sleep(time.Second)
		for ordinal := range 10 {
			if err := server.SetSeeds([]regions.ReplicaID{{Cluster: "use1", Pool: "bank", Ordinal: ordinal % 2}}); err != nil {
				t.Error(err)
			}
			time.Sleep(3 * time.Second)
		}
		time.Sleep(shareDebounce)
		synctest.Wait()
		if want := []time.Duration{11 * time.Second, 23 * time.Second, 35 * time.Second}; !slices.Equal(shared, want) {
			t.Errorf("changes from the first second on, every three seconds for half a minute, were shared after %v, want %v", shared, want)
		}
		cancel()
		<-done
	})
}

func TestConsecutiveShareFailuresAreLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := newRestoredServer(t, &stateWithSaveHook{})
		forbidden := errors.New("forbidden")
		log, shared := &bytes.Buffer{}, &failingSharedState{errs: []error{forbidden, forbidden, nil, forbidden, forbidden}}
		server.log, server.shared = slog.New(slog.NewTextHandler(log, nil)), shared
		ctx, cancel := context.WithTimeout(t.Context(), 5*shareInterval-time.Second)
		defer cancel()
		server.shareStateLoop(ctx)
		if got := strings.Count(log.String(), "forbidden"); shared.updates != 5 || got != 2 {
			t.Errorf("%d updates, failure logged %d times", shared.updates, got)
		}
	})
}
