//go:build linux

package network

import (
	"errors"

	"github.com/vishvananda/netlink/nl"
)

// rereads is ample even while other sandboxes are starting or stopping.
const rereads = 100

// Whole repeats a netlink dump while concurrent changes interrupt it (NLM_F_DUMP_INTR). An interrupted dump may omit entries that did not
// change.
func Whole[T any](list func() ([]T, error)) ([]T, error) {
	for range rereads {
		if found, err := list(); !errors.Is(err, nl.ErrDumpInterrupted) {
			return found, err
		}
	}
	return list()
}
