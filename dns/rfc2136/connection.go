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

// connection is a TCP connection with many queries in flight and responses in any order (RFC 7766 §6.2.1.1).
type connection struct {
	conn    net.Conn
	timeout time.Duration

	writing sync.Mutex

	mu      sync.Mutex
	waiting map[uint16]chan []byte
	silence *time.Timer // runs while requests are pending; each response resets it
	err     error       // why the connection was closed
	ended   chan struct{}
}

// newConnection takes ownership of conn. Servers may process requests sequentially, so the timeout applies to the time without any
// response, not to each request.
func newConnection(conn net.Conn, timeout time.Duration) *connection {
	c := &connection{conn: conn, timeout: timeout, waiting: map[uint16]chan []byte{}, ended: make(chan struct{})}
	c.silence = time.AfterFunc(timeout, func() { c.end(fmt.Errorf("no response within %v", timeout)) })
	c.silence.Stop()
	go c.read()
	return c
}

func (c *connection) read() {
	stream := bufio.NewReaderSize(promptly(c.conn), 1<<16)
	for {
		wire, err := readMessage(stream)
		if err == nil {
			err = c.hand(wire)
		}
		if err != nil {
			c.end(err)
			return
		}
	}
}

// headerLen is the minimum message size in bytes (RFC 1035 §4.1.1).
const headerLen = 12

func (c *connection) hand(wire []byte) error {
	if len(wire) < headerLen {
		return errors.New("malformed response: the message is too short")
	}
	id := binary.BigEndian.Uint16(wire)
	c.mu.Lock()
	defer c.mu.Unlock()
	answer, ok := c.waiting[id]
	if !ok {
		return errors.New("received a response that matches no pending query")
	}
	delete(c.waiting, id)
	if c.silence.Stop(); len(c.waiting) > 0 {
		c.silence.Reset(c.timeout)
	}
	answer <- wire // buffered, so it never blocks
	return nil
}

// end closes the connection and fails pending requests with the cause.
func (c *connection) end(why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.err = why
		c.silence.Stop()
		_ = c.conn.Close() // no writes are pending
		close(c.ended)
	}
}

// reserve returns an unused ID and the channel for its response.
func (c *connection) reserve() (uint16, chan []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for {
		id := mdns.Id()
		if _, taken := c.waiting[id]; !taken {
			if len(c.waiting) == 0 && c.err == nil {
				c.silence.Reset(c.timeout)
			}
			answer := make(chan []byte, 1)
			c.waiting[id] = answer
			return id, answer
		}
	}
}

func (c *connection) write(framed []byte) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	if err := c.conn.SetWriteDeadline(time.Now().Add(c.timeout)); err != nil {
		return err
	}
	_, err := c.conn.Write(framed)
	return err
}

// wait closes the connection if the context is done first, because a late response would have no receiver.
func (c *connection) wait(ctx context.Context, answer chan []byte) ([]byte, error) {
	select {
	case wire := <-answer:
		return wire, nil
	case <-c.ended:
	case <-ctx.Done():
		c.end(context.Cause(ctx))
	}
	select {
	case wire := <-answer: // it arrived before the connection closed
		return wire, nil
	default:
		return nil, c.err
	}
}

// frame appends a length-prefixed message (RFC 1035 §4.2.2).
func frame(framed, wire []byte) []byte {
	framed = binary.BigEndian.AppendUint16(framed, uint16(len(wire)))
	return append(framed, wire...)
}

func readMessage(r io.Reader) ([]byte, error) {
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
