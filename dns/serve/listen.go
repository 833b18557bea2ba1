package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/go-multierror"
)

// portAttempts bounds the search for a port that is free for both UDP and TCP.
const portAttempts = 32

// stopGrace is how long in-flight replies may take during shutdown.
const stopGrace = 2 * time.Second

// listener serves queries on one socket.
type listener interface {
	// serve answers queries until stop is called or the socket fails.
	serve() error
	// stop makes serve return. In-flight replies may take until ctx is done.
	stop(ctx context.Context) error
	String() string
}

// Listen binds host:port for UDP and TCP, and returns the bound address. Port 0 selects one free port for both. It can be called several
// times, but only before Run.
func (s *Server) Listen(ctx context.Context, address string) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running {
		return "", fmt.Errorf("DNS server: cannot listen on %s: the server is already running", address)
	}
	packets, stream, err := bind(ctx, address)
	if err != nil {
		return "", err
	}
	for _, conn := range packets {
		s.listeners = append(s.listeners, newPacketReader(s.answerer(), s.limiter, s.transfers, s.now, conn))
	}
	s.listeners = append(s.listeners, newStreams(s.answerer(), s.limits, s.transfers, stream))
	s.bound = append(s.bound, addressOf(stream.Addr()))
	return stream.Addr().String(), nil
}

// answerer returns a responder with its own counters. The caller holds mu.
func (s *Server) answerer() answerer {
	c := new(counters)
	s.counters = append(s.counters, c)
	return answerer{zone: s.zone, keys: s.keys, counters: c, log: s.log}
}

func bind(ctx context.Context, address string) ([]*net.UDPConn, net.Listener, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, nil, fmt.Errorf("DNS server: invalid listen address %q; use host:port, such as 127.0.0.1:5353: %w", address, err)
	}
	attempts := 1
	if port == "0" {
		attempts = portAttempts
	}
	for range attempts {
		packets, stream, bindErr := bindBoth(ctx, host, port)
		if bindErr == nil {
			return packets, stream, nil
		}
		err = bindErr
	}
	return nil, nil, fmt.Errorf("DNS server: cannot listen on %s: %w", address, err)
}

func bindBoth(ctx context.Context, host, port string) ([]*net.UDPConn, net.Listener, error) {
	var config net.ListenConfig
	stream, err := config.Listen(ctx, "tcp", net.JoinHostPort(host, port))
	if err != nil {
		return nil, nil, err
	}
	if tcp, ok := stream.Addr().(*net.TCPAddr); ok {
		port = strconv.Itoa(tcp.Port)
	}
	packets, err := bindPackets(ctx, net.JoinHostPort(host, port))
	if err != nil {
		return nil, nil, errors.Join(err, stream.Close())
	}
	return packets, stream, nil
}

// bindPackets binds one socket per CPU if SO_REUSEPORT is supported, and otherwise a single socket.
func bindPackets(ctx context.Context, address string) ([]*net.UDPConn, error) {
	config := net.ListenConfig{Control: shared}
	count := 1
	if sharesPorts {
		count = runtime.GOMAXPROCS(0)
	}
	var out []*net.UDPConn
	for range count {
		conn, err := config.ListenPacket(ctx, "udp", address)
		if err != nil {
			for _, bound := range out {
				_ = bound.Close()
			}
			return nil, err
		}
		out = append(out, conn.(*net.UDPConn)) // always true for "udp"
	}
	return out, nil
}

// Run watches the clusters and answers queries until ctx is done, then returns nil. It returns an error as soon as a listener fails. It
// can only be called once.
func (s *Server) Run(ctx context.Context) error {
	listeners, err := s.start()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if s.state != nil {
		s.save(context.WithoutCancel(ctx)) // persist the initial serial, so that a restart cannot reuse it
	}
	var watching sync.WaitGroup
	watching.Go(func() { s.follow(ctx) })
	for _, w := range s.watchers {
		watching.Go(func() { w.run(ctx) })
	}
	s.settle(ctx)
	for _, n := range s.notifiers {
		watching.Go(func() { n.run(ctx) })
	}
	if s.state != nil {
		watching.Go(func() { s.keep(ctx) })
	}
	if s.shared != nil {
		watching.Go(func() { s.share(ctx) })
	}
	failed := make(chan error, len(listeners))
	for _, l := range listeners {
		go func() { failed <- l.serve() }()
	}
	ended := 0
	select {
	case <-ctx.Done():
		err = nil
	case err = <-failed:
		ended++
	}
	cancel()
	release, stopErr := stop(ctx, listeners)
	defer release()
	for ; ended < len(listeners); ended++ {
		err = cmp.Or(err, <-failed)
	}
	watching.Wait()
	return cmp.Or(err, stopErr)
}

func (s *Server) start() ([]listener, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running {
		return nil, errors.New("DNS server: already started; a server can only be started once")
	}
	s.running = true
	return s.listeners, nil
}

// stop stops the listeners within shutdownGracePeriod. It ignores the cancellation of ctx.
func stop(ctx context.Context, listeners []listener) (context.CancelFunc, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopGrace)
	var problems *multierror.Error
	for _, l := range listeners {
		if err := l.stop(ctx); err != nil {
			problems = multierror.Append(problems, fmt.Errorf("DNS server: stopping %s: %w", l, err))
		}
	}
	return cancel, problems.ErrorOrNil()
}
