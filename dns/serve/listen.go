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

// freePortAttempts bounds the search for a port that is free for both UDP and TCP.
const freePortAttempts = 32

// shutdownGracePeriod is how long in-flight replies may take during shutdown.
const shutdownGracePeriod = 2 * time.Second

// dnsListener serves queries on one socket.
type dnsListener interface {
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
	packets, stream, err := bindListenAddress(ctx, address)
	if err != nil {
		return "", err
	}
	for _, conn := range packets {
		s.listeners = append(s.listeners, newUDPListener(s.newResponder(), s.limiter, s.transfers, s.now, conn))
	}
	s.listeners = append(s.listeners, newTCPListener(s.newResponder(), s.limits, s.transfers, stream))
	s.boundAddresses = append(s.boundAddresses, ipFromNetAddr(stream.Addr()))
	return stream.Addr().String(), nil
}

// newResponder returns a responder with its own counters. The caller holds mu.
func (s *Server) newResponder() responder {
	c := new(queryCounters)
	s.counters = append(s.counters, c)
	return responder{zone: s.zone, keys: s.keys, counters: c, log: s.log}
}

func bindListenAddress(ctx context.Context, address string) ([]*net.UDPConn, net.Listener, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, nil, fmt.Errorf("DNS server: invalid listen address %q; use host:port, such as 127.0.0.1:5353: %w", address, err)
	}
	attempts := 1
	if port == "0" {
		attempts = freePortAttempts
	}
	for range attempts {
		packets, stream, bindErr := bindTCPAndUDP(ctx, host, port)
		if bindErr == nil {
			return packets, stream, nil
		}
		err = bindErr
	}
	return nil, nil, fmt.Errorf("DNS server: cannot listen on %s: %w", address, err)
}

func bindTCPAndUDP(ctx context.Context, host, port string) ([]*net.UDPConn, net.Listener, error) {
	var config net.ListenConfig
	stream, err := config.Listen(ctx, "tcp", net.JoinHostPort(host, port))
	if err != nil {
		return nil, nil, err
	}
	if tcp, ok := stream.Addr().(*net.TCPAddr); ok {
		port = strconv.Itoa(tcp.Port)
	}
	packets, err := bindUDPSockets(ctx, net.JoinHostPort(host, port))
	if err != nil {
		return nil, nil, errors.Join(err, stream.Close())
	}
	return packets, stream, nil
}

// bindUDPSockets binds one socket per CPU if SO_REUSEPORT is supported, and otherwise a single socket.
func bindUDPSockets(ctx context.Context, address string) ([]*net.UDPConn, error) {
	config := net.ListenConfig{Control: setReusePort}
	count := 1
	if supportsReusePort {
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
	listeners, err := s.markRunning()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if s.state != nil {
		s.saveState(context.WithoutCancel(ctx)) // persist the initial serial, so that a restart cannot reuse it
	}
	var background sync.WaitGroup
	background.Go(func() { s.rebuildLoop(ctx) })
	for _, w := range s.watchers {
		background.Go(func() { w.run(ctx) })
	}
	s.waitForRestoredClusters(ctx)
	for _, n := range s.notifiers {
		background.Go(func() { n.run(ctx) })
	}
	if s.state != nil {
		background.Go(func() { s.saveStateLoop(ctx) })
	}
	if s.shared != nil {
		background.Go(func() { s.shareStateLoop(ctx) })
	}
	failed := make(chan error, len(listeners))
	for _, l := range listeners {
		go func() { failed <- l.serve() }()
	}
	exited := 0
	select {
	case <-ctx.Done():
		err = nil
	case err = <-failed:
		exited++
	}
	cancel()
	release, stopErr := stopListeners(ctx, listeners)
	defer release()
	for ; exited < len(listeners); exited++ {
		err = cmp.Or(err, <-failed)
	}
	background.Wait()
	return cmp.Or(err, stopErr)
}

func (s *Server) markRunning() ([]dnsListener, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running {
		return nil, errors.New("DNS server: already started; a server can only be started once")
	}
	s.running = true
	return s.listeners, nil
}

// stopListeners stops the listeners within shutdownGracePeriod. It ignores the cancellation of ctx.
func stopListeners(ctx context.Context, listeners []dnsListener) (context.CancelFunc, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownGracePeriod)
	var problems *multierror.Error
	for _, l := range listeners {
		if err := l.stop(ctx); err != nil {
			problems = multierror.Append(problems, fmt.Errorf("DNS server: stopping %s: %w", l, err))
		}
	}
	return cancel, problems.ErrorOrNil()
}
