package session

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/timers"
)

func TestPacerLimitsClustersButDoesNotWaitForSlowOnes(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		clusters   int
		each, want time.Duration
	}{
		"within the limit": {clustersPerCore, time.Second, time.Second},
		"above the limit":  {clustersPerCore + 1, time.Second, 2 * time.Second},
		"unreachable":      {2 * clustersPerCore, time.Minute, time.Minute + maxSlotDuration},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				pacer, start := newClusterPacer(1), time.Now()
				var group sync.WaitGroup
				for range test.clusters {
					group.Go(func() { pacer.run(func() { timers.Sleep(t.Context(), test.each) }) })
				}
				group.Wait()
				assert.Equal(t, time.Since(start), test.want)
			})
		})
	}
}
