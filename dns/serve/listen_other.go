//go:build !linux

package serve

import "syscall"

// supportsReusePort is false, so a single socket receives all queries.
const supportsReusePort = false

func setReusePort(string, string, syscall.RawConn) error { return nil }
