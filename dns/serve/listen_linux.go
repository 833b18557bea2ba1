package serve

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// supportsReusePort is true because Linux balances datagrams across sockets bound to the same port.
const supportsReusePort = true

// setReusePort sets SO_REUSEPORT. A second server cannot join the port by accident, because the TCP socket is bound first and exclusively.
func setReusePort(_, _ string, conn syscall.RawConn) error {
	var err error
	outer := conn.Control(func(fd uintptr) {
		err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1)
	}) //nolint:gosec // a descriptor is small
	return errors.Join(outer, err)
}
