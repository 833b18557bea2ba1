//go:build linux

package network

import (
	"errors"
	"testing"

	"github.com/vishvananda/netlink/nl"
)

// An interrupted dump is retried; any other error is returned immediately.
func TestRetryInterruptedDump(t *testing.T) {
	t.Parallel()
	reads := 0
	found, err := RetryInterruptedDump(func() ([]int, error) {
		if reads++; reads < 5 {
			return []int{1}, nl.ErrDumpInterrupted
		}
		return []int{1, 2}, nil
	})
	if err != nil || len(found) != 2 {
		t.Errorf("found %v after %d reads: %v", found, reads, err)
	}
	other := errors.New("no rights")
	reads = 0
	if _, err := RetryInterruptedDump(func() ([]int, error) { reads++; return nil, other }); !errors.Is(err, other) || reads != 1 {
		t.Errorf("%v after %d reads", err, reads)
	}
	if _, err := RetryInterruptedDump(func() ([]int, error) { return nil, nl.ErrDumpInterrupted }); !errors.Is(err, nl.ErrDumpInterrupted) {
		t.Errorf("a list that keeps changing returns %v", err)
	}
}
