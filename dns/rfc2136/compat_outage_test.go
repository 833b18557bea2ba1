package rfc2136_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/rfc2136"
)

func outageCases() []compatCase {
	return []compatCase{
		{name: "restarted mid-run", test: func(c *compatTest) { testRestartDuringApply(c, (*compatTest).restartServer) }},
		{name: "killed mid-run", test: func(c *compatTest) { testRestartDuringApply(c, (*compatTest).killAndRestartServer) }},
		{name: "down", test: testServerDown},
	}
}

func (c *compatTest) restartServer() { c.TestServer.Restart(c.T) }

func (c *compatTest) killAndRestartServer() {
	c.TestServer.Kill9(c.T)
	c.TestServer.Start(c.T)
}

// testRestartDuringApply restarts the server during a large Apply. Reported successes must be in the zone, and planning again must
// complete the rest.
func testRestartDuringApply(c *compatTest, restart func(*compatTest)) {
	var sets []dns.ChangeSet
	for i := range 800 {
		sets = append(sets, createAddress(fmt.Sprintf("bank-%d.use1", i), fmt.Sprintf("10.1.%d.%d", i/250, i%250)))
	}
	midApply := make(chan struct{})
	dialer := &countingDialer{notifyAtWrite: 2, notify: func() { close(midApply) }}
	p := c.newPublisher(func(cfg *rfc2136.Config) { cfg.Dial = dialer.dial })
	failed, written := map[string]error{}, make(chan error, 1)
	go func() {
		results, err := p.Apply(c.Context(), compatZone, sets)
		for _, r := range results {
			if r.Err != nil {
				failed[r.Name] = r.Err
			}
		}
		written <- err
	}()
	<-midApply
	restart(c)
	select {
	case err := <-written:
		if err != nil {
			c.Fatalf("Apply: %v", err)
		}
	case <-time.After(30 * time.Second):
		c.Fatal("Apply did not end within 30 s of the server's return")
	}
	if dialer.dials.Load() < 2 {
		c.Error("the connection was not interrupted during the call")
	}
	if len(failed) > 0 {
		c.note("%d names unknown, then planned anew", len(failed))
	}
	c.assertResultsMatchZone(sets, failed)
	c.assertConverges(p, recordSetsAfter(sets...))
}

// countingDialer counts dials and writes, and calls notify at a given write.
type countingDialer struct {
	dials, writes atomic.Int32
	notifyAtWrite int32
	notify        func()
}

func (n *countingDialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	n.dials.Add(1)
	conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &countingConn{Conn: conn, dialer: n}, nil
}

type countingConn struct {
	net.Conn
	dialer *countingDialer
}

func (c *countingConn) Write(b []byte) (int, error) {
	if c.dialer.writes.Add(1) == c.dialer.notifyAtWrite {
		c.dialer.notify()
	}
	return c.Conn.Write(b)
}

// assertResultsMatchZone checks that successful changes are in the zone, and that failures name the server and are not conflicts.
func (c *compatTest) assertResultsMatchZone(sets []dns.ChangeSet, failed map[string]error) {
	c.Helper()
	stored := c.transferWithDig()
	for _, s := range sets {
		err := failed[s.Name]
		_, conflict := errors.AsType[*dns.ConflictError](err)
		switch exists := stored[s.Name+" A"] != nil; {
		case err == nil && !exists:
			c.Errorf("%s was reported as applied, but does not exist", s.Name)
		case conflict:
			c.Errorf("%s: conflict with the publisher's own update: %v", s.Name, err)
		case err != nil && !strings.Contains(err.Error(), c.Address):
			c.Errorf("%s: the error does not name the server: %v", s.Name, err)
		}
	}
}

// assertConverges reads, plans and applies once, like the next run would.
func (c *compatTest) assertConverges(p *rfc2136.Publisher, want []dns.RecordSet) {
	c.Helper()
	stored := slices.DeleteFunc(c.mustReadZone(p).Sets, func(s dns.RecordSet) bool { return s.Name == compatZone })
	c.mustApply(p, dns.ChangeSets(dns.Diff(want, stored))...)
	c.assertZoneRecords(want...)
}

func testServerDown(c *compatTest) {
	p := c.newPublisher(func(cfg *rfc2136.Config) { cfg.Timeout = time.Second })
	c.mustApply(p, createBank0Records())
	c.TestServer.Stop(c.T)
	start := time.Now()
	_, readErr := p.Read(c.Context(), compatZone, nil)
	_, applyErr := p.Apply(c.Context(), compatZone, []dns.ChangeSet{createAddress("bank-1.use1", "10.0.0.2")})
	for what, err := range map[string]error{"Read": readErr, "Apply": applyErr} {
		if err == nil || !strings.Contains(err.Error(), c.Address) {
			c.Errorf("%s of a server that is down: %v", what, err)
		}
	}
	if took := time.Since(start); took > 10*time.Second {
		c.Errorf("reporting the failure took %v", took)
	}
	ctx, cancel := context.WithTimeout(c.Context(), 200*time.Millisecond)
	defer cancel()
	start = time.Now()
	if _, err := p.Apply(ctx, compatZone, []dns.ChangeSet{createBank0Records()}); err == nil || time.Since(start) > time.Second {
		c.Errorf("with 200 ms left, it took %v: %v", time.Since(start), err)
	}
	c.TestServer.Start(c.T)
	c.mustApply(p, createAddress("bank-1.use1", "10.0.0.2"))
	c.assertZoneRecords(recordSetsAfter(createBank0Records(), createAddress("bank-1.use1", "10.0.0.2"))...)
}
