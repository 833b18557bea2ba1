//go:build !linux

package rfc2136

import (
	"io"
	"net"
)

// promptly returns conn unchanged, because TCP_QUICKACK is specific to Linux.
func promptly(conn net.Conn) io.Reader { return conn }
