package rfc2136

import (
	"io"
	"net"
	"syscall"
)

// withQuickAck returns a reader that disables delayed ACKs. A server that uses Nagle's algorithm, such as BIND 9.18, holds back a second
// small response until the first is acknowledged, which can take 40 ms (RFC 896, RFC 1122 §4.2.3.2).
func withQuickAck(conn net.Conn) io.Reader {
	if tcp, ok := conn.(syscall.Conn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			return &quickAckReader{conn: conn, raw: raw}
		}
	}
	return conn
}

type quickAckReader struct {
	conn net.Conn
	raw  syscall.RawConn
}

// Read sets TCP_QUICKACK every time, because the option is not permanent (tcp(7)).
func (r *quickAckReader) Read(b []byte) (int, error) {
	_ = r.raw.Control(func(fd uintptr) { // a failure only affects latency
		_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_QUICKACK, 1)
	})
	return r.conn.Read(b)
}
