//go:build !linux

package serve

import "syscall"

// sharesPorts is false, so a single socket receives all queries.
const sharesPorts = false

func shared(string, string, syscall.RawConn) error { return nil }
