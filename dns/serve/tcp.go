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

// tcpBufferSize is the size of a connection's read and write buffers. Longer messages are allocated separately.
const tcpBufferSize = 4 << 10

// tcpListener serves DNS over TCP (RFC 7766). Pipelined queries are answered in order.
type tcpListener struct {
	responder
	limits    Limits
	transfers *transferHandler
	listener  net.Listener

	mu       sync.Mutex
	open     map[net.Conn]netip.Addr // connection → client address
	clients  connectionsByClient
	stopping bool
	group    sync.WaitGroup
}

func newTCPListener(a responder, l Limits, t *transferHandler, listener net.Listener) *tcpListener {
	return &tcpListener{
		responder: a, limits: l, transfers: t, listener: listener, open: map[net.Conn]netip.Addr{},
		clients: connectionsByClient{},
	}
}

func (s *tcpListener) String() string { return "tcp " + s.listener.Addr().String() }

// acceptRetryDelay is the wait after a failed Accept, usually caused by a lack of file descriptors.
const acceptRetryDelay = 50 * time.Millisecond

// serve accepts connections until stop is called.
func (s *tcpListener) serve() error {
	defer s.group.Wait()
	for {
		conn, err := s.listener.Accept()
		switch {
		case err == nil:
			s.startConnection(conn)
		case errors.Is(err, net.ErrClosed) && s.isStopping():
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("DNS server: listener %s stopped: %w", s, err)
		default:
			s.log.Warn("failed to accept connection", "socket", s, "error", err)
			<-time.After(acceptRetryDelay)
		}
	}
}

// startConnection serves a connection in a new goroutine, or closes it if it exceeds a limit.
func (s *tcpListener) startConnection(conn net.Conn) {
	from := ipFromNetAddr(conn.RemoteAddr())
	s.mu.Lock()
	refused := s.stopping || len(s.open) >= s.limits.Connections || !s.clients.tryAcquire(from, s.limits.ConnectionsPerClient)
	if !refused {
		s.open[conn] = from
	}
	s.mu.Unlock()
	if refused {
		s.counters.countDrop(droppedConnectionLimit)
		_ = conn.Close()
		return
	}
	s.group.Go(func() {
		defer s.closeConnection(conn)
		c := &tcpConnection{tcpListener: s, responder: s.responder, conn: conn, from: from}
		if err := c.serve(); err != nil {
			s.log.Debug("connection closed", "from", conn.RemoteAddr(), "error", err)
		}
	})
}

func (s *tcpListener) closeConnection(conn net.Conn) {
	_ = conn.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clients.release(s.open[conn])
	delete(s.open, conn)
}

func (s *tcpListener) isStopping() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stopping
}

// stop closes idle connections immediately, and those that are still writing when ctx is done.
func (s *tcpListener) stop(ctx context.Context) error {
	s.mu.Lock()
	s.stopping = true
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

type tcpConnection struct {
	responder
	*tcpListener
	conn  net.Conn
	from  netip.Addr
	query []byte
	out   []byte
}

// serve answers queries until the connection closes, idles out or sends an invalid message. Replies to pipelined queries are batched, and
// always flushed before a blocking read or a return.
func (c *tcpConnection) serve() error {
	writer := bufio.NewWriterSize(c.conn, tcpBufferSize)
	reader := bufio.NewReaderSize(flushingReader{c.conn, writer}, tcpBufferSize)
	for {
		query, err := c.readQuery(reader)
		if err == nil {
			err = c.writeResponse(writer, query)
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

// flushingReader flushes pending replies before each read, because the client may be waiting for them.
type flushingReader struct {
	io.Reader
	writer *bufio.Writer
}

// Read flushes, then reads.
func (f flushingReader) Read(p []byte) (int, error) {
	if err := f.writer.Flush(); err != nil {
		return 0, err
	}
	return f.Reader.Read(p)
}

// readQuery reads the next query within the idle timeout.
func (c *tcpConnection) readQuery(reader *bufio.Reader) ([]byte, error) {
	if c.isStopping() {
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
	if size < messageHeaderSize {
		c.tcpListener.counters.countDrop(droppedMalformed)
		return nil, fmt.Errorf("invalid DNS message length: %d bytes", size)
	}
	if size > tcpBufferSize {
		query := make([]byte, size)
		_, err := io.ReadFull(reader, query)
		return query, err
	}
	if c.query == nil {
		c.query = make([]byte, tcpBufferSize)
	}
	_, err := io.ReadFull(reader, c.query[:size])
	return c.query[:size], err
}

// writeResponse writes a reply or a zone transfer. It returns an error, which closes the connection, if the message is not a query.
func (c *tcpConnection) writeResponse(writer *bufio.Writer, wire []byte) error {
	if isTransferQuery(wire) {
		if query, ok := c.responder.parseQuery(wire); ok {
			deadlines := transferDeadline{start: time.Now(), idle: c.limits.Idle}
			return c.transfers.serveTransfer(&c.responder, query, c.from, func(message []byte) error {
				if err := c.conn.SetWriteDeadline(deadlines.nextWriteDeadline(time.Now(), len(message))); err != nil {
					return err
				}
				return writeFramedMessage(writer, message)
			})
		}
	}
	c.out = c.appendReply(c.out[:0], wire, TCP)
	if len(c.out) == 0 {
		return errors.New("the message is not a DNS query")
	}
	return writeFramedMessage(writer, c.out)
}

// writeFramedMessage writes a message with its length prefix (RFC 1035 §4.2.2).
func writeFramedMessage(w *bufio.Writer, message []byte) error {
	var length [2]byte
	binary.BigEndian.PutUint16(length[:], uint16(len(message))) //nolint:gosec // DNS messages are at most 65535 bytes
	if _, err := w.Write(length[:]); err != nil {
		return err
	}
	_, err := w.Write(message)
	return err
}
