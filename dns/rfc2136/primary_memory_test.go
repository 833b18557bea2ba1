package rfc2136_test

import (
	"context"
	"io"
	"net"
	"time"

	"quorate.dev/quorate/dns/rfc2136"
)

// inMemory connects the publisher through a pipe, so that tests can use virtual time.
func (p *primary) inMemory(c *rfc2136.Config) {
	c.Dial = func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		arrived := make(chan []byte, 1000) // unlike a network, a pipe has no buffer
		go func() {
			defer close(arrived)
			for wire, err := readFrame(far); err == nil; wire, err = readFrame(far) {
				arrived <- wire
			}
		}()
		go p.serve(far, func() ([]byte, error) {
			if wire, ok := <-arrived; ok {
				return wire, nil
			}
			return nil, io.EOF
		})
		return asTCP{near}, nil
	}
}

// asTCP accepts deadlines after the peer has closed, as TCP does and net.Pipe does not.
type asTCP struct{ net.Conn }

func (c asTCP) SetReadDeadline(t time.Time) error {
	_ = c.Conn.SetReadDeadline(t)
	return nil
}

func (c asTCP) SetWriteDeadline(t time.Time) error {
	_ = c.Conn.SetWriteDeadline(t)
	return nil
}
