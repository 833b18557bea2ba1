package clock

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

var testStartTime = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// runWithBothClocks runs a test with the system clock, in a synctest bubble, and with a virtual clock.
func runWithBothClocks(t *testing.T, test func(t *testing.T, c *Clock)) {
	t.Run("machine", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(t, nil) })
	})
	t.Run("virtual", func(t *testing.T) {
		c := NewVirtual(testStartTime)
		c.Run(func() { test(t, c) })
		if left := len(c.virtual.blocked); left > 0 {
			t.Errorf("%d goroutines leaked", left)
		}
	})
}

func TestWaitReturnsOnTimeoutSignalOrCancel(t *testing.T) {
	runWithBothClocks(t, func(t *testing.T, c *Clock) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		signal := make(chan struct{})
		startedAt := c.Now()
		if !c.Wait(ctx, signal, time.Minute) || c.Since(startedAt) != time.Minute {
			t.Errorf("waited %s, want one minute", c.Since(startedAt))
		}
		c.After(time.Second, func() { close(signal) })
		if !c.Wait(ctx, signal, time.Hour) || c.Since(startedAt) != 61*time.Second {
			t.Errorf("the signal came after %s", c.Since(startedAt))
		}
		c.After(time.Second, cancel)
		if c.Wait(ctx, nil, Forever) || c.Since(startedAt) != 62*time.Second {
			t.Errorf("the context ended after %s", c.Since(startedAt))
		}
	})
}

func TestContextDeadlines(t *testing.T) {
	runWithBothClocks(t, func(t *testing.T, c *Clock) {
		startedAt := c.Now()
		outer, cancelOuter := c.WithTimeout(t.Context(), time.Minute)
		defer cancelOuter()
		inner, cancelInner := c.WithTimeout(outer, time.Hour)
		defer cancelInner()
		if at, ok := outer.Deadline(); !ok || at.Sub(startedAt) != time.Minute {
			t.Errorf("the deadline is %s", at)
		}
		c.Wait(inner, nil, Forever)
		if c.Since(startedAt) != time.Minute || !errors.Is(outer.Err(), context.DeadlineExceeded) ||
			!errors.Is(inner.Err(), context.DeadlineExceeded) {
			t.Errorf("after %s: %v, %v", c.Since(startedAt), outer.Err(), inner.Err())
		}
		ended, end := c.WithTimeout(t.Context(), time.Minute)
		end()
		if !errors.Is(ended.Err(), context.Canceled) {
			t.Errorf("a cancelled context returned %v", ended.Err())
		}
	})
}

func TestGroupReturnsFirstError(t *testing.T) {
	runWithBothClocks(t, func(t *testing.T, c *Clock) {
		startedAt := c.Now()
		group, ctx := c.GroupWithContext(t.Context())
		group.SetLimit(10)
		first := errors.New("first")
		group.Go(func() error { c.Wait(ctx, nil, time.Hour); return errors.New("later") })
		group.Go(func() error { c.Wait(ctx, nil, time.Second); return first })
		if err := group.Wait(); !errors.Is(err, first) || c.Since(startedAt) != time.Second {
			t.Errorf("%v after %s", err, c.Since(startedAt))
		}
		if err := c.Group().Wait(); err != nil {
			t.Errorf("an empty group returned %v", err)
		}
	})
}

func TestReceiveUntilChannelCloses(t *testing.T) {
	runWithBothClocks(t, func(t *testing.T, c *Clock) {
		values := make(chan int, 1)
		c.Go(func() {
			for i := range 3 {
				c.Wait(t.Context(), nil, time.Second)
				values <- i
			}
			close(values)
		})
		var got []int
		for {
			value, ok := Receive(c, values)
			if !ok {
				break
			}
			got = append(got, value)
		}
		if !slices.Equal(got, []int{0, 1, 2}) {
			t.Errorf("received %v", got)
		}
	})
}

func TestVirtualSchedulingIsDeterministic(t *testing.T) {
	order := func() string {
		var events []string
		c := NewVirtual(testStartTime)
		c.Run(func() {
			group := c.Group()
			for i := range 20 {
				group.Go(func() error {
					for range 3 {
						c.Wait(context.Background(), nil, time.Duration(i%3)*time.Second)
						events = append(events, fmt.Sprint(i))
					}
					return nil
				})
			}
			_ = group.Wait()
		})
		return fmt.Sprint(events)
	}
	first := order()
	for range 20 {
		if again := order(); again != first {
			t.Fatalf("order differs between runs: %s and %s", first, again)
		}
	}
}

func TestVirtualDeadlockPanics(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("a deadlocked wait returned")
		}
	}()
	c := NewVirtual(testStartTime)
	c.Run(func() { c.Wait(context.Background(), make(chan struct{}), Forever) })
}
