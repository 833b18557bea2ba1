package rfc2136_test

import (
	"context"
	"io"
	"net"
	"time"

	"quorate.dev/quorate/dns/rfc2136"
)

// useInMemoryConn connects the publisher through a pipe, so that tests can use virtual time.
func (p *fakePrimary) useInMemoryConn(c *rfc2136.Config) {
	c.Dial = func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		arrived := make(chan []byte, 1000) // unlike a network, a pipe has no buffer
		go func() {
			defer close(arrived)
			for wire, err := readFrame(server); err == nil; wire, err = readFrame(server) {
				arrived <- wire
			}
		}()
		go p.serveConn(server, func() ([]byte, error) {
			if wire, ok := <-arrived; ok {
				return wire, nil
			}
			return nil, io.EOF
		})
		return tcpLikePipe{client}, nil
	}
}

// tcpLikePipe accepts deadlines after the peer has closed, as TCP does and net.Pipe does not.
type tcpLikePipe struct{ net.Conn }

func (c tcpLikePipe) SetReadDeadline(t time.Time) error {
	_ = c.Conn.SetReadDeadline(t)
	return nil
}

func (c tcpLikePipe) SetWriteDeadline(t time.Time) error {
	_ = c.Conn.SetWriteDeadline(t)
	return nil
}
