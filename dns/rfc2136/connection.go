package rfc2136

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	mdns "github.com/miekg/dns"
)

// pipelinedConn is a TCP connection with many queries in flight and responses in any order (RFC 7766 §6.2.1.1).
type pipelinedConn struct {
	conn    net.Conn
	timeout time.Duration

	writeMu sync.Mutex

	mu        sync.Mutex
	pending   map[uint16]chan []byte
	idleTimer *time.Timer // runs while requests are pending; each response resets it
	err       error       // why the connection was closed
	closed    chan struct{}
}

// newPipelinedConn takes ownership of conn. Servers may process requests sequentially, so the timeout applies to the time without any
// response, not to each request.
func newPipelinedConn(conn net.Conn, timeout time.Duration) *pipelinedConn {
	c := &pipelinedConn{conn: conn, timeout: timeout, pending: map[uint16]chan []byte{}, closed: make(chan struct{})}
	c.idleTimer = time.AfterFunc(timeout, func() { c.closeWithError(fmt.Errorf("no response within %v", timeout)) })
	c.idleTimer.Stop()
	go c.readLoop()
	return c
}

func (c *pipelinedConn) readLoop() {
	stream := bufio.NewReaderSize(withQuickAck(c.conn), 1<<16)
	for {
		wire, err := readTCPFrame(stream)
		if err == nil {
			err = c.dispatchResponse(wire)
		}
		if err != nil {
			c.closeWithError(err)
			return
		}
	}
}

// dnsHeaderLen is the minimum message size in bytes (RFC 1035 §4.1.1).
const dnsHeaderLen = 12

func (c *pipelinedConn) dispatchResponse(wire []byte) error {
	if len(wire) < dnsHeaderLen {
		return errors.New("malformed response: the message is too short")
	}
	id := binary.BigEndian.Uint16(wire)
	c.mu.Lock()
	defer c.mu.Unlock()
	answer, ok := c.pending[id]
	if !ok {
		return errors.New("received a response that matches no pending query")
	}
	delete(c.pending, id)
	if c.idleTimer.Stop(); len(c.pending) > 0 {
		c.idleTimer.Reset(c.timeout)
	}
	answer <- wire // buffered, so it never blocks
	return nil
}

// closeWithError closes the connection and fails pending requests with the cause.
func (c *pipelinedConn) closeWithError(cause error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.err = cause
		c.idleTimer.Stop()
		_ = c.conn.Close() // no writes are pending
		close(c.closed)
	}
}

// reserveMessageID returns an unused ID and the channel for its response.
func (c *pipelinedConn) reserveMessageID() (uint16, chan []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for {
		id := mdns.Id()
		if _, taken := c.pending[id]; !taken {
			if len(c.pending) == 0 && c.err == nil {
				c.idleTimer.Reset(c.timeout)
			}
			answer := make(chan []byte, 1)
			c.pending[id] = answer
			return id, answer
		}
	}
}

func (c *pipelinedConn) writeFrames(framed []byte) error {
	c.writeMu.Lock()
	defer c.writeMu.Unlock()
	if err := c.conn.SetWriteDeadline(time.Now().Add(c.timeout)); err != nil {
		return err
	}
	_, err := c.conn.Write(framed)
	return err
}

// awaitResponse closes the connection if the context is done first, because a late response would have no receiver.
func (c *pipelinedConn) awaitResponse(ctx context.Context, answer chan []byte) ([]byte, error) {
	select {
	case wire := <-answer:
		return wire, nil
	case <-c.closed:
	case <-ctx.Done():
		c.closeWithError(context.Cause(ctx))
	}
	select {
	case wire := <-answer: // it arrived before the connection closed
		return wire, nil
	default:
		return nil, c.err
	}
}

// appendTCPFrame appends a length-prefixed message (RFC 1035 §4.2.2).
func appendTCPFrame(framed, wire []byte) []byte {
	framed = binary.BigEndian.AppendUint16(framed, uint16(len(wire)))
	return append(framed, wire...)
}

func readTCPFrame(r io.Reader) ([]byte, error) {
	var length [2]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		if errors.Is(err, io.EOF) {
			return nil, errors.New("the server closed the connection")
		}
		return nil, err
	}
	wire := make([]byte, binary.BigEndian.Uint16(length[:]))
	if _, err := io.ReadFull(r, wire); err != nil {
		return nil, fmt.Errorf("the connection closed in the middle of a message: %w", err)
	}
	return wire, nil
}
