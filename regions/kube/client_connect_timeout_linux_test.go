package kube

import (
	"errors"
	"net"
	"strconv"
	"syscall"
	"testing"
	"time"

	"k8s.io/client-go/rest"
)

// The connect timeout applies long before the request timeout.
func TestConnectTimeoutWhenPacketsAreDropped(t *testing.T) {
	opts := Options{RequestTimeout: time.Hour, ConnectTimeout: 50 * time.Millisecond}.withDefaults()
	c := newCluster(&rest.Config{Host: "http://" + newBlackholeAddress(t)}, "eu", opts)
	if err := c.initClients(); err != nil {
		t.Fatal(err)
	}
	var unreachable *Unreachable
	if _, err := c.ReadSystemConfigMap(t.Context(), "coredns"); !errors.As(err, &unreachable) {
		t.Errorf("%v, want an unreachable error", err)
	}
}

// newBlackholeAddress returns a loopback address whose accept queue is full, so that the kernel drops SYNs.
func newBlackholeAddress(t *testing.T) string {
	t.Helper()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Close(fd) })
	if err := errors.Join(syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}), syscall.Listen(fd, 0)); err != nil {
		t.Fatal(err)
	}
	name, err := syscall.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	address := net.JoinHostPort("127.0.0.1", strconv.Itoa(name.(*syscall.SockaddrInet4).Port))
	for { // fill the accept queue
		waiting, err := net.DialTimeout("tcp", address, 100*time.Millisecond)
		if err != nil {
			return address
		}
		t.Cleanup(func() { _ = waiting.Close() })
	}
}
