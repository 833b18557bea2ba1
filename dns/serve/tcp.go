package serve

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"
)

// streamBuffer is the size of a connection's read and write buffers. Longer messages are allocated separately.
const streamBuffer = 4 << 10

// streams serves DNS over TCP (RFC 7766). Pipelined queries are answered in order.
type streams struct {
	answerer
	limits    Limits
	transfers *transfers
	listener  net.Listener

	mu      sync.Mutex
	open    map[net.Conn]netip.Addr // connection → client address
	clients clients
	ending  bool
	group   sync.WaitGroup
}

func newStreams(a answerer, l Limits, t *transfers, listener net.Listener) *streams {
	return &streams{answerer: a, limits: l, transfers: t, listener: listener, open: map[net.Conn]netip.Addr{}, clients: clients{}}
}

func (s *streams) String() string { return "tcp " + s.listener.Addr().String() }

// acceptPause is the wait after a failed Accept, usually caused by a lack of file descriptors.
const acceptPause = 50 * time.Millisecond

// serve accepts connections until stop is called.
func (s *streams) serve() error {
	defer s.group.Wait()
	for {
		conn, err := s.listener.Accept()
		switch {
		case err == nil:
			s.begin(conn)
		case errors.Is(err, net.ErrClosed) && s.isEnding():
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("DNS server: listener %s stopped: %w", s, err)
		default:
			s.log.Warn("failed to accept connection", "socket", s, "error", err)
			<-time.After(acceptPause)
		}
	}
}

// begin serves a connection in a new goroutine, or closes it if it exceeds a limit.
func (s *streams) begin(conn net.Conn) {
	from := addressOf(conn.RemoteAddr())
	s.mu.Lock()
	refused := s.ending || len(s.open) >= s.limits.Connections || !s.clients.enter(from, s.limits.ConnectionsPerClient)
	if !refused {
		s.open[conn] = from
	}
	s.mu.Unlock()
	if refused {
		s.counters.dropped(refusedConnections)
		_ = conn.Close()
		return
	}
	s.group.Go(func() {
		defer s.end(conn)
		c := &stream{streams: s, answerer: s.answerer, conn: conn, from: from}
		if err := c.serve(); err != nil {
			s.log.Debug("connection closed", "from", conn.RemoteAddr(), "error", err)
		}
	})
}

func (s *streams) end(conn net.Conn) {
	_ = conn.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clients.leave(s.open[conn])
	delete(s.open, conn)
}

func (s *streams) isEnding() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ending
}

// stop closes idle connections immediately, and those that are still writing when ctx is done.
func (s *streams) stop(ctx context.Context) error {
	s.mu.Lock()
	s.ending = true
	for conn := range s.open {
		_ = conn.SetReadDeadline(time.Unix(1, 0))
	}
	s.mu.Unlock()
	err := s.listener.Close()
	context.AfterFunc(ctx, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		for conn := range s.open {
			_ = conn.Close()
		}
	})
	return err
}

type stream struct {
	answerer
	*streams
	conn  net.Conn
	from  netip.Addr
	query []byte
	out   []byte
}

// serve answers queries until the connection closes, idles out or sends an invalid message. Replies to pipelined queries are batched, and
// always flushed before a blocking read or a return.
func (c *stream) serve() error {
	writer := bufio.NewWriterSize(c.conn, streamBuffer)
	reader := bufio.NewReaderSize(flushedFirst{c.conn, writer}, streamBuffer)
	for {
		query, err := c.read(reader)
		if err == nil {
			err = c.answer(writer, query)
		}
		if err != nil {
			flushErr := writer.Flush()
			if errors.Is(err, io.EOF) {
				return flushErr
			}
			return err
		}
	}
}

// flushedFirst flushes pending replies before each read, because the client may be waiting for them.
type flushedFirst struct {
	io.Reader
	written *bufio.Writer
}

// Read flushes, then reads.
func (f flushedFirst) Read(p []byte) (int, error) {
	if err := f.written.Flush(); err != nil {
		return 0, err
	}
	return f.Reader.Read(p)
}

// read reads the next query within the idle timeout.
func (c *stream) read(reader *bufio.Reader) ([]byte, error) {
	if c.isEnding() {
		return nil, io.EOF
	}
	now := time.Now()
	if err := errors.Join(c.conn.SetReadDeadline(now.Add(c.limits.Idle)), c.conn.SetWriteDeadline(now.Add(c.limits.Idle))); err != nil {
		return nil, err
	}
	var length [2]byte
	if _, err := io.ReadFull(reader, length[:]); err != nil {
		return nil, err
	}
	size := int(binary.BigEndian.Uint16(length[:]))
	if size < headerSize {
		c.streams.counters.dropped(droppedMalformed)
		return nil, fmt.Errorf("invalid DNS message length: %d bytes", size)
	}
	if size > streamBuffer {
		query := make([]byte, size)
		_, err := io.ReadFull(reader, query)
		return query, err
	}
	if c.query == nil {
		c.query = make([]byte, streamBuffer)
	}
	_, err := io.ReadFull(reader, c.query[:size])
	return c.query[:size], err
}

// answer writes a reply or a zone transfer. It returns an error, which closes the connection, if the message is not a query.
func (c *stream) answer(writer *bufio.Writer, wire []byte) error {
	if isTransfer(wire) {
		if query, ok := c.answerer.read(wire); ok {
			allowed := pace{began: time.Now(), idle: c.limits.Idle}
			return c.transfers.answer(&c.answerer, query, c.from, func(message []byte) error {
				if err := c.conn.SetWriteDeadline(allowed.until(time.Now(), len(message))); err != nil {
					return err
				}
				return writeMessage(writer, message)
			})
		}
	}
	c.out = c.reply(c.out[:0], wire, TCP)
	if len(c.out) == 0 {
		return errors.New("the message is not a DNS query")
	}
	return writeMessage(writer, c.out)
}

// writeMessage writes a message with its length prefix (RFC 1035 §4.2.2).
func writeMessage(w *bufio.Writer, message []byte) error {
	var length [2]byte
	binary.BigEndian.PutUint16(length[:], uint16(len(message))) //nolint:gosec // no message is longer
	if _, err := w.Write(length[:]); err != nil {
		return err
	}
	_, err := w.Write(message)
	return err
}
