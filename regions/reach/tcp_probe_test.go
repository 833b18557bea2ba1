package reach

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

func freePort(t *testing.T) int {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	return l.Addr().(*net.TCPAddr).Port
}

// refusingAddress returns the local end of a connection, where nothing can start listening during the test.
func refusingAddress(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn.LocalAddr().String()
}

func TestRoundTripToListener(t *testing.T) {
	t.Parallel()
	port := freePort(t)
	ctx, cancel := context.WithCancel(t.Context())
	open, done := make(chan struct{}), make(chan error, 1)
	go func() { done <- Listen(ctx, []int{port}, func() { close(open) }) }()
	select {
	case <-open:
	case err := <-done:
		t.Fatal(err)
	}
	address := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
	trip, err := RoundTrip(t.Context(), address, 3, time.Hour, time.Now)
	if err != nil || trip <= 0 {
		t.Errorf("%v, %v", trip, err)
	}
	if err := Listen(t.Context(), []int{port}, func() {
		t.Error("it listens on a port that is taken")
	}); !errors.Is(err, syscall.EADDRINUSE) || !strings.Contains(err.Error(), strconv.Itoa(port)) {
		t.Errorf("a port that is taken: %v", err)
	}
	cancel()
	if err := <-done; err != nil {
		t.Errorf("after the end: %v", err)
	}
	if _, err := RoundTrip(t.Context(), refusingAddress(t), 2, time.Hour, time.Now); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a closed port: %v", err)
	}
}

func TestRoundTripReturnsFastestAttempt(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	at := time.Unix(0, 0)
	steps := []time.Duration{0, 30, 0, 10, 0, 20} // before and after each attempt
	now := func() time.Time {
		at = at.Add(steps[0] * time.Millisecond)
		steps = steps[1:]
		return at
	}
	if trip, err := RoundTrip(t.Context(), l.Addr().String(), 3, time.Hour, now); trip != 10*time.Millisecond {
		t.Errorf("%v, %v", trip, err)
	}
}
