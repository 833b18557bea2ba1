// Package reach tests TCP connectivity and latency from inside pods, so that preflight sees the same network as the database.
// ListenWithNonce is the server side, and RoundTrip and Identify are the client side; start with those.
package reach

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"
)

// listen calls serve for each connection, concurrently, and then closes the connection.
func listen(ctx context.Context, ports []int, listening func(), serve func(net.Conn)) error {
	var listeners []net.Listener
	defer func() {
		for _, l := range listeners {
			_ = l.Close() // no data is in flight
		}
	}()
	for _, port := range ports {
		var config net.ListenConfig
		l, err := config.Listen(ctx, "tcp", net.JoinHostPort("", strconv.Itoa(port)))
		if err != nil {
			return fmt.Errorf("listen on port %d: %w", port, err)
		}
		listeners = append(listeners, l)
	}
	listening()
	stop := context.AfterFunc(ctx, func() {
		for _, l := range listeners {
			_ = l.Close() // unblocks Accept
		}
	})
	defer stop()
	errs := make([]error, len(listeners))
	var group sync.WaitGroup
	for i, l := range listeners {
		group.Go(func() { errs[i] = accept(ctx, l, serve) })
	}
	group.Wait()
	return errors.Join(errs...)
}

func accept(ctx context.Context, l net.Listener, serve func(net.Conn)) error {
	var group sync.WaitGroup
	defer group.Wait()
	for {
		conn, err := l.Accept()
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return fmt.Errorf("accept a connection on %s: %w", l.Addr(), err)
		}
		group.Go(func() {
			serve(conn)
			_ = conn.Close() // the client reports a missing reply
		})
	}
}

// RoundTrip opens several TCP connections in sequence and returns the fastest handshake, which is one round trip (RFC 9293 section 3.5)
// with the least queueing. address must be ip:port, or the DNS lookup would be timed too. If all attempts fail, it returns the last
// error.
func RoundTrip(ctx context.Context, address string, attempts int, timeout time.Duration, now func() time.Time) (time.Duration, error) {
	var trips []time.Duration
	var last error
	for range attempts {
		trip, err := timeHandshake(ctx, address, timeout, now)
		if err != nil {
			last = err
			if ctx.Err() != nil {
				break
			}
			continue
		}
		trips = append(trips, trip)
	}
	if len(trips) == 0 {
		return 0, last
	}
	return slices.Min(trips), nil
}

func timeHandshake(ctx context.Context, address string, timeout time.Duration, now func() time.Time) (time.Duration, error) {
	dialer := net.Dialer{Timeout: timeout}
	before := now()
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return 0, err
	}
	trip := now().Sub(before)
	return trip, conn.Close()
}
