package serve

import (
	"hash/maphash"
	"net/netip"
	"sync/atomic"
	"time"
)

// Limits bounds the resources that clients can use. Zero selects the default, and a negative count disables the limit.
type Limits struct {
	// QueriesPerSecond is the sustained UDP query rate per client (IPv4 address or IPv6 /56), and Burst the bucket size. Above the limit,
	// half of the queries are dropped, which prevents amplification, and half get an empty reply with TC, so that real clients retry over
	// TCP. Loopback is not limited.
	QueriesPerSecond int // default 5,000
	Burst            int // default twice QueriesPerSecond
	// Connections limits open TCP connections in total, and ConnectionsPerClient per client except loopback. Further ones are closed.
	Connections          int           // default 1,000
	ConnectionsPerClient int           // default 100
	Idle                 time.Duration // TCP idle timeout (RFC 7766 §6.2.3); default 10 s
	// Transfers limits concurrent zone transfers. Further requests get SERVFAIL, and the secondary retries.
	Transfers int // default 16
}

const (
	defaultQueries     = 5000
	defaultConnections = 1000
	defaultPerClient   = 100
	defaultIdle        = 10 * time.Second
	defaultTransfers   = 16
	unlimited          = 1 << 30
)

func (l Limits) filled() Limits {
	l.QueriesPerSecond = orDefault(l.QueriesPerSecond, defaultQueries)
	l.Burst = orDefault(l.Burst, 2*l.QueriesPerSecond)
	l.Connections = orDefault(l.Connections, defaultConnections)
	l.ConnectionsPerClient = orDefault(l.ConnectionsPerClient, defaultPerClient)
	l.Transfers = orDefault(l.Transfers, defaultTransfers)
	if l.Idle <= 0 {
		l.Idle = defaultIdle
	}
	return l
}

func orDefault(value, standard int) int {
	switch {
	case value < 0:
		return unlimited
	case value == 0:
		return standard
	}
	return value
}

// clientBits is the typical IPv6 assignment to one end site (RFC 6177).
const clientBits = 56

// client identifies a client by its IPv4 address or IPv6 prefix.
func client(address netip.Addr) netip.Addr {
	address = canonicalAddr(address)
	if address.Is4() {
		return address
	}
	prefix, err := address.Prefix(clientBits)
	if err != nil {
		return address
	}
	return prefix.Addr()
}

// clients counts open connections. It is not safe for concurrent use.
type clients map[netip.Addr]int

// enter counts a new connection, or returns false if the client has reached the limit. Loopback is exempt.
func (c clients) enter(from netip.Addr, most int) bool {
	of := client(from)
	if c[of] >= most && !from.IsLoopback() {
		return false
	}
	c[of]++
	return true
}

func (c clients) leave(from netip.Addr) {
	of := client(from)
	if c[of]--; c[of] == 0 {
		delete(c, of)
	}
}

// limiter is a lock-free, fixed-size table of token buckets. Clients that collide under a randomly seeded hash share a bucket.
type limiter struct {
	seed    maphash.Seed
	rate    uint64 // milli-tokens per millisecond, which equals tokens per second
	burst   uint64 // milli-tokens
	buckets []atomic.Uint64
}

const (
	buckets    = 1 << 16 // 8 bytes each, 512 KiB in total
	milli      = 1000
	tokenBits  = 32 // low bits: milli-tokens spent; high bits: timestamp in milliseconds
	maxSeconds = 1 << tokenBits / milli
	// clockSkew is how far one listener's clock may lag another's. A larger step back means a long-idle or unused bucket, because
	// timestamps wrap every 49 days.
	clockSkew = 1000
)

// newLimiter returns nil, which allows all queries, if there is no limit.
func newLimiter(l Limits) *limiter {
	if l.QueriesPerSecond >= unlimited || l.Burst >= maxSeconds {
		return nil
	}
	return &limiter{
		seed: maphash.MakeSeed(), rate: uint64(l.QueriesPerSecond), burst: uint64(l.Burst) * milli, //nolint:gosec // both are positive
		buckets: make([]atomic.Uint64, buckets),
	}
}

// take takes a token from the client's bucket, or returns false if it is empty. now is in milliseconds since any epoch.
func (l *limiter) take(address netip.Addr, now uint32) bool {
	if l == nil || address.IsLoopback() {
		return true
	}
	bytes := client(address).As16()
	bucket := &l.buckets[maphash.Bytes(l.seed, bytes[:])%buckets]
	for {
		old := bucket.Load()
		spent, read, elapsed := old&(1<<tokenBits-1), now, now-uint32(old>>tokenBits) //nolint:gosec // halves of a word
		// Another listener's clock is ahead. Do not refill for the same interval twice.
		if behind := -elapsed; behind != 0 && behind <= clockSkew {
			read, elapsed = uint32(old>>tokenBits), 0 //nolint:gosec // half of a word
		}
		spent -= min(spent, uint64(elapsed)*l.rate)
		allowed := spent+milli <= l.burst
		if allowed {
			spent += milli
		}
		if bucket.CompareAndSwap(old, uint64(read)<<tokenBits|spent) {
			return allowed
		}
	}
}
