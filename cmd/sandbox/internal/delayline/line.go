// Package delayline adds latency and a bandwidth limit to Ethernet frames in user space, because many kernels are built without netem.
// Start with Serve.
package delayline

import (
	"bytes"
	"context"
	"encoding/binary"
	"net/netip"
	"sync"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
)

const (
	// virtioHeaderSize is the size of the virtio_net_hdr before each frame. It lets a GSO frame of up to 64 KiB pass unsegmented.
	virtioHeaderSize   = 10
	ethernetHeaderSize = 14

	// maxQueuedFrames limits the memory of one direction.
	maxQueuedFrames = 1 << 14
	// minBufferTime is the smallest buffer in front of a bandwidth limit. Otherwise the buffer is one round trip, which TCP needs to keep
	// a link busy.
	minBufferTime = 100 * time.Millisecond
)

// line has one FIFO queue for each direction of a link.
type line struct {
	send func(frame []byte)

	mu     sync.Mutex
	queues map[[2]string]*queue // by sender and receiver
}

type queue struct {
	hosts.LinkDirection
	frames    chan queuedFrame
	busyUntil time.Time // when the last frame will have been transmitted at the link's bandwidth
}

type queuedFrame struct {
	data []byte
	due  time.Time
}

// configure replaces the links' settings. Queued frames keep their order and their delivery time. The queue of a removed link stays,
// without limits, for the frames that are still redirected here. All queues run until ctx is done.
func (l *line) configure(ctx context.Context, directions []hosts.LinkDirection) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, q := range l.queues {
		q.Delay, q.Bandwidth = 0, 0
	}
	for _, direction := range directions {
		key := [2]string{direction.From, direction.To}
		if l.queues[key] == nil {
			l.queues[key] = &queue{frames: make(chan queuedFrame, maxQueuedFrames)}
			go l.deliverFrames(ctx, l.queues[key].frames)
		}
		l.queues[key].LinkDirection = direction
	}
}

// receive copies a frame to the queue of its link. It ignores a frame that belongs to no link, such as a broadcast.
func (l *line) receive(frame []byte) {
	source, destination := parseAddresses(frame)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, q := range l.queues {
		for _, flow := range q.Flows {
			if flow.Source.Contains(source) && flow.Destination.Contains(destination) {
				q.enqueue(frame, time.Now())
				return
			}
		}
	}
}

// enqueue drops the frame if the buffer is full, as a router would.
func (q *queue) enqueue(frame []byte, now time.Time) {
	sent := now
	if q.Bandwidth > 0 {
		backlog := max(q.busyUntil.Sub(now), 0)
		if backlog > max(2*q.Delay, minBufferTime) {
			return
		}
		bits := 8 * (len(frame) - virtioHeaderSize)
		sent = now.Add(backlog + time.Duration(bits)*time.Second/time.Duration(q.Bandwidth))
	}
	select {
	case q.frames <- queuedFrame{bytes.Clone(frame), sent.Add(q.Delay)}:
		q.busyUntil = sent
	default:
	}
}

func (l *line) deliverFrames(ctx context.Context, frames <-chan queuedFrame) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		var frame queuedFrame
		select {
		case <-ctx.Done():
			return
		case frame = <-frames:
		}
		timer.Reset(time.Until(frame.due))
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
			l.send(frame.data)
		}
	}
}

// parseAddresses returns zero addresses unless the frame contains an IP packet (RFC 791, section 3.1; RFC 8200, section 3).
func parseAddresses(frame []byte) (source, destination netip.Addr) {
	const start, etherTypeIPv4, etherTypeIPv6 = virtioHeaderSize + ethernetHeaderSize, 0x0800, 0x86dd
	if len(frame) < start {
		return source, destination
	}
	switch etherType, packet := binary.BigEndian.Uint16(frame[start-2:]), frame[start:]; {
	case etherType == etherTypeIPv4 && len(packet) >= 20:
		return netip.AddrFrom4([4]byte(packet[12:])), netip.AddrFrom4([4]byte(packet[16:]))
	case etherType == etherTypeIPv6 && len(packet) >= 40:
		return netip.AddrFrom16([16]byte(packet[8:])), netip.AddrFrom16([16]byte(packet[24:]))
	}
	return source, destination
}
