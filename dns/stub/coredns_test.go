package stub

import (
	"context"
	"fmt"
	"net/netip"
	"os/exec"
	"strings"
	"testing"
	"time"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/regions"
)

// After a reload, CoreDNS forwards the zone without triggering the loop plugin. Removing the entry restores the Corefile.
func TestDelegationInCoreDNS(t *testing.T) {
	t.Parallel()
	coreDNSPathOrSkip(t)
	server := startAuthoritativeServer(t, "example.com.")
	p := newTestCoreDNS(t, "use1", 1, startAuthoritativeServer(t, "nothing.test.").String())
	before := p.readCorefile()
	p.startProcess()
	p.awaitAnswer("bank-0.use1.bank.db.example.com.", mdns.TypeA, "REFUSED")
	e, err := DelegationEntry(bankTopology(), []netip.AddrPort{server})
	if err != nil {
		t.Fatal(err)
	}
	p.applyEntry(e, false)
	p.awaitAnswer("bank-0.use1.bank.db.example.com.", mdns.TypeA, "NOERROR 192.0.2.7")
	p.awaitAnswer("none.use1.bank.db.example.com.", mdns.TypeA, "NXDOMAIN")
	p.awaitAnswer("bank-1.bank.db.svc.cluster.local.", mdns.TypeA, "NOERROR 10.1.0.2")
	if edit := mustPlan(t, corefileInput(p.readCorefile(), e)); edit.State != Present {
		t.Errorf("%+v", edit)
	}
	p.applyEntry(e, true)
	p.awaitAnswer("bank-1.use1.bank.db.example.com.", mdns.TypeA, "REFUSED")
	if p.readCorefile() != before {
		t.Errorf("the Corefile is not as it was:\n%s", p.readCorefile())
	}
	if strings.Contains(p.log.String(), "[FATAL]") || !strings.Contains(p.log.String(), "Reloading complete") {
		t.Errorf("it said:\n%s", p.log)
	}
}

// Three clusters that all use cluster.local resolve each other's replicas and seeds.
func TestForwardingChainInCoreDNS(t *testing.T) {
	t.Parallel()
	coreDNSPathOrSkip(t)
	upstream := startAuthoritativeServer(t, "nothing.test.")
	in := bankChainInput()
	in.Topology.Spec.Regions[2].Clusters = in.Topology.Spec.Regions[2].Clusters[:1]
	in.Servers = map[string][]netip.AddrPort{}
	var clusters []*testCoreDNS
	for i, name := range []string{"use1", "usw1", "euw1"} {
		p := newTestCoreDNS(t, name, i+1, upstream.String())
		clusters = append(clusters, p)
		in.Servers[name] = []netip.AddrPort{p.addrPort()}
	}
	for _, p := range clusters {
		e, err := ForwardingChainEntry(in, p.name)
		if err != nil {
			t.Fatal(err)
		}
		p.applyEntry(e, false)
		p.startProcess()
	}
	for _, p := range clusters {
		for i, other := range clusters {
			first, second := fmt.Sprintf("10.%d.0.1", i+1), fmt.Sprintf("10.%d.0.2", i+1)
			for range 2 { // the second answer is cached
				if m := p.awaitAnswer("bank-0."+other.name+".bank.db.example.com.", mdns.TypeA, "NOERROR "+first); m != nil &&
					!m.Authoritative {
					t.Errorf("%s: %s is answered without authority", p.name, other.name)
				}
			}
			p.awaitAnswer("BANK-1."+other.name+".bank.db.example.com.", mdns.TypeA, "NOERROR "+second)
			p.awaitAnswer(other.name+".bank.db.example.com.", mdns.TypeA, "NOERROR "+first+" "+second)
			p.awaitAnswer("bank-0."+other.name+".bank.db.example.com.", mdns.TypeAAAA, "NOERROR")
			p.awaitAnswer("none."+other.name+".bank.db.example.com.", mdns.TypeA, "NXDOMAIN")
			p.awaitAnswer("bank-7."+other.name+".bank.db.example.com.", mdns.TypeA, "NXDOMAIN")
		}
		p.awaitAnswer("us-east1.bank.db.example.com.", mdns.TypeA, "NOERROR 10.1.0.1 10.1.0.2")
		for i, want := range []string{"10.1.0.1", "10.2.0.1", "10.3.0.1", "10.1.0.2"} {
			p.awaitAnswer(fmt.Sprintf("join-%d.bank.db.example.com.", i), mdns.TypeA, "NOERROR "+want)
		}
		p.awaitAnswer("x.join-0.bank.db.example.com.", mdns.TypeA, "NXDOMAIN")
		p.awaitAnswer("bank-0.bank.db.svc.cluster.local.", mdns.TypeA, "NOERROR")
		if strings.Contains(p.log.String(), "[FATAL]") {
			t.Errorf("%s said:\n%s", p.name, p.log)
		}
	}
}

// The loop plugin checks only the root zone, so neither it nor quorate detects a loop across two clusters. max_concurrent limits the
// damage.
func TestForwardingLoopsAreBounded(t *testing.T) {
	t.Parallel()
	coreDNSPathOrSkip(t)
	upstream := startAuthoritativeServer(t, "nothing.test.")
	one, other := newTestCoreDNS(t, "use1", 1, upstream.String()), newTestCoreDNS(t, "usw1", 2, upstream.String())
	point := func(from, to *testCoreDNS) {
		e, err := DelegationEntry(&regions.Topology{
			Metadata: regions.Metadata{Name: "bank"}, Spec: regions.Spec{DNS: regions.DNS{Zone: "bank.db.example.com"}},
		}, []netip.AddrPort{to.addrPort()})
		if err != nil {
			t.Fatal(err)
		}
		from.applyEntry(e, false)
	}
	point(one, other)
	point(other, one)
	one.startProcess()
	other.startProcess()
	bounded := func() bool {
		return strings.Contains(one.log.String()+other.log.String(), "concurrent queries exceeded maximum")
	}
	for deadline := time.Now().Add(20 * time.Second); !bounded() && time.Now().Before(deadline); {
		if _, got := one.query("bank-0.use1.bank.db.example.com.", mdns.TypeA); strings.Contains(got, "NOERROR") {
			t.Fatalf("an answer came out of a loop: %s", got)
		}
	}
	if !bounded() {
		t.Error("looping queries are not limited")
	}
}

// CoreDNS does not start with the configuration that Plan refuses.
func TestCoreDNSRejectsDuplicateZone(t *testing.T) {
	t.Parallel()
	p := newTestCoreDNS(t, "use1", 1, "127.0.0.1:1")
	e := mustDelegationEntry(t, "127.0.0.2")
	foreign := p.readCorefile() + "bank.db.example.com:" + p.address[len("127.0.0.1:"):] + " {\n    bind 127.0.0.1\n    whoami\n}\n"
	if edit := mustPlan(t, corefileInput(foreign, e)); edit.State != Foreign {
		t.Fatalf("%+v", edit)
	}
	p.writeCorefile(mustPlan(t, corefileInput(p.readCorefile(), e)).After + strings.TrimPrefix(foreign, p.readCorefile()))
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	out, err := exec.CommandContext(ctx, coreDNSPathOrSkip(t), "-conf", p.file).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "already defined") {
		t.Errorf("%v\n%s", err, out)
	}
}
