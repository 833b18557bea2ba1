package delayline

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
	"quorate.dev/quorate/cmd/sandbox/internal/namespaces"
)

const (
	// reloadSocket is an abstract socket, so it exists only in the network namespace of the delay line (unix(7)).
	reloadSocket = "@delay-line"
	reloadedText = "reloaded"

	socketBufferBytes = 32 << 20
	maxFrameBytes     = 128 << 10
	// niceness keeps busy databases from adding their scheduling delay to the latency.
	niceness = -10
)

// Serve resends the frames that arrive on an interface, each when it is due, until ctx is done. It calls load at the start and for each
// Reload. The process must lead its own process group, and needs CAP_NET_RAW and CAP_NET_ADMIN.
func Serve(ctx context.Context, interfaceName string, load func() ([]hosts.LinkDirection, error), log *slog.Logger) error {
	if err := unix.Setpriority(unix.PRIO_PGRP, 0, niceness); err != nil { // PRIO_PROCESS would apply to one thread
		log.Warn("latency may vary under load", "error", err)
	}
	socket, err := openPacketSocket(interfaceName)
	if err != nil {
		return fmt.Errorf("open a packet socket on %s: %w", interfaceName, err)
	}
	group, ctx := errgroup.WithContext(ctx)
	context.AfterFunc(ctx, func() { _ = socket.Close() })
	l := &line{queues: map[[2]string]*queue{}, send: func(frame []byte) {
		if _, err := socket.Write(frame); err != nil {
			log.Warn("dropped a frame", "error", err)
		}
	}}
	group.Go(func() error { return l.serveReloads(ctx, load) })
	group.Go(func() error {
		for buffer := make([]byte, maxFrameBytes); ; {
			size, err := socket.Read(buffer)
			if err != nil {
				return fmt.Errorf("receive a frame: %w", err)
			}
			l.receive(buffer[:size])
		}
	})
	return group.Wait()
}

// openPacketSocket returns a socket that reads and writes whole frames (packet(7)).
func openPacketSocket(interfaceName string) (*os.File, error) {
	device, err := net.InterfaceByName(interfaceName)
	if err != nil {
		return nil, err
	}
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	allProtocols := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_ALL))
	err = errors.Join(
		unix.SetsockoptInt(fd, unix.SOL_PACKET, unix.PACKET_VNET_HDR, 1),
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, socketBufferBytes),
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, socketBufferBytes),
		unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: allProtocols, Ifindex: device.Index}),
	)
	if err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), interfaceName), nil
}

// serveReloads loads the links at the start, and again for each connection.
func (l *line) serveReloads(ctx context.Context, load func() ([]hosts.LinkDirection, error)) error {
	reload := func() error {
		directions, err := load()
		if err == nil {
			l.configure(ctx, directions)
		}
		return err
	}
	if err := reload(); err != nil {
		return err
	}
	listener, err := net.Listen("unix", reloadSocket)
	if err != nil {
		return fmt.Errorf("listen for reloads: %w", err)
	}
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	for {
		conn, err := listener.Accept()
		if err != nil {
			return fmt.Errorf("listen for reloads: %w", err)
		}
		reply := reloadedText
		if err := reload(); err != nil {
			reply = err.Error()
		}
		fmt.Fprint(conn, reply)
		_ = conn.Close()
	}
}

// Reload makes the delay line in the network namespace of process pid load the links again. They are in effect when it returns nil.
func Reload(ctx context.Context, pid int) error {
	conn, err := namespaces.DialInNamespace(ctx, pid, "unix", reloadSocket)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	reply, err := io.ReadAll(conn)
	if err == nil && string(reply) != reloadedText {
		return fmt.Errorf("the reload failed: %q", reply)
	}
	return err
}
