//go:build linux

package network

import (
	"errors"

	"github.com/vishvananda/netlink/nl"
)

// maxDumpRetries is ample even while other sandboxes are starting or stopping.
const maxDumpRetries = 100

// RetryInterruptedDump repeats a netlink dump while concurrent changes interrupt it (NLM_F_DUMP_INTR). An interrupted dump may omit
// entries that did not change.
func RetryInterruptedDump[T any](list func() ([]T, error)) ([]T, error) {
	for range maxDumpRetries {
		if found, err := list(); !errors.Is(err, nl.ErrDumpInterrupted) {
			return found, err
		}
	}
	return list()
}
