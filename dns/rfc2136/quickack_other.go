//go:build !linux

package rfc2136

import (
	"io"
	"net"
)

// withQuickAck returns conn unchanged, because TCP_QUICKACK is specific to Linux.
func withQuickAck(conn net.Conn) io.Reader { return conn }
