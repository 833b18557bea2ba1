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
	coreDNS(t)
	server := authority(t, "example.com.")
	p := play(t, "use1", 1, authority(t, "nothing.test.").String())
	before := p.read()
	p.start()
	p.answers("bank-0.use1.bank.db.example.com.", mdns.TypeA, "REFUSED")
	e, err := Delegation(bank(), []netip.AddrPort{server})
	if err != nil {
		t.Fatal(err)
	}
	p.edit(e, false)
	p.answers("bank-0.use1.bank.db.example.com.", mdns.TypeA, "NOERROR 192.0.2.7")
	p.answers("none.use1.bank.db.example.com.", mdns.TypeA, "NXDOMAIN")
	p.answers("bank-1.bank.db.svc.cluster.local.", mdns.TypeA, "NOERROR 10.1.0.2")
	if edit := planned(t, corefileInput(p.read(), e)); edit.State != Present {
		t.Errorf("%+v", edit)
	}
	p.edit(e, true)
	p.answers("bank-1.use1.bank.db.example.com.", mdns.TypeA, "REFUSED")
	if p.read() != before {
		t.Errorf("the Corefile is not as it was:\n%s", p.read())
	}
	if strings.Contains(p.said.String(), "[FATAL]") || !strings.Contains(p.said.String(), "Reloading complete") {
		t.Errorf("it said:\n%s", p.said)
	}
}

// Three clusters that all use cluster.local resolve each other's replicas and seeds.
func TestChainInCoreDNS(t *testing.T) {
	t.Parallel()
	coreDNS(t)
	upstream := authority(t, "nothing.test.")
	in := chainInput()
	in.Topology.Spec.Regions[2].Clusters = in.Topology.Spec.Regions[2].Clusters[:1]
	in.Servers = map[string][]netip.AddrPort{}
	var clusters []*played
	for i, name := range []string{"use1", "usw1", "euw1"} {
		p := play(t, name, i+1, upstream.String())
		clusters = append(clusters, p)
		in.Servers[name] = []netip.AddrPort{p.server()}
	}
	for _, p := range clusters {
		e, err := Chain(in, p.name)
		if err != nil {
			t.Fatal(err)
		}
		p.edit(e, false)
		p.start()
	}
	for _, p := range clusters {
		for i, other := range clusters {
			first, second := fmt.Sprintf("10.%d.0.1", i+1), fmt.Sprintf("10.%d.0.2", i+1)
			for range 2 { // the second answer is cached
				if m := p.answers("bank-0."+other.name+".bank.db.example.com.", mdns.TypeA, "NOERROR "+first); m != nil &&
					!m.Authoritative {
					t.Errorf("%s: %s is answered without authority", p.name, other.name)
				}
			}
			p.answers("BANK-1."+other.name+".bank.db.example.com.", mdns.TypeA, "NOERROR "+second)
			p.answers(other.name+".bank.db.example.com.", mdns.TypeA, "NOERROR "+first+" "+second)
			p.answers("bank-0."+other.name+".bank.db.example.com.", mdns.TypeAAAA, "NOERROR")
			p.answers("none."+other.name+".bank.db.example.com.", mdns.TypeA, "NXDOMAIN")
			p.answers("bank-7."+other.name+".bank.db.example.com.", mdns.TypeA, "NXDOMAIN")
		}
		p.answers("us-east1.bank.db.example.com.", mdns.TypeA, "NOERROR 10.1.0.1 10.1.0.2")
		for i, want := range []string{"10.1.0.1", "10.2.0.1", "10.3.0.1", "10.1.0.2"} {
			p.answers(fmt.Sprintf("join-%d.bank.db.example.com.", i), mdns.TypeA, "NOERROR "+want)
		}
		p.answers("x.join-0.bank.db.example.com.", mdns.TypeA, "NXDOMAIN")
		p.answers("bank-0.bank.db.svc.cluster.local.", mdns.TypeA, "NOERROR")
		if strings.Contains(p.said.String(), "[FATAL]") {
			t.Errorf("%s said:\n%s", p.name, p.said)
		}
	}
}

// The loop plugin checks only the root zone, so neither it nor quorate detects a loop across two clusters. max_concurrent limits the
// damage.
func TestLoopsAreBounded(t *testing.T) {
	t.Parallel()
	coreDNS(t)
	upstream := authority(t, "nothing.test.")
	one, other := play(t, "use1", 1, upstream.String()), play(t, "usw1", 2, upstream.String())
	point := func(from, to *played) {
		e, err := Delegation(&regions.Topology{
			Metadata: regions.Metadata{Name: "bank"}, Spec: regions.Spec{DNS: regions.DNS{Zone: "bank.db.example.com"}},
		}, []netip.AddrPort{to.server()})
		if err != nil {
			t.Fatal(err)
		}
		from.edit(e, false)
	}
	point(one, other)
	point(other, one)
	one.start()
	other.start()
	bounded := func() bool {
		return strings.Contains(one.said.String()+other.said.String(), "concurrent queries exceeded maximum")
	}
	for deadline := time.Now().Add(20 * time.Second); !bounded() && time.Now().Before(deadline); {
		if _, got := one.ask("bank-0.use1.bank.db.example.com.", mdns.TypeA); strings.Contains(got, "NOERROR") {
			t.Fatalf("an answer came out of a loop: %s", got)
		}
	}
	if !bounded() {
		t.Error("looping queries are not limited")
	}
}

// CoreDNS does not start with the configuration that Plan refuses.
func TestConflictIsReal(t *testing.T) {
	t.Parallel()
	p := play(t, "use1", 1, "127.0.0.1:1")
	e := delegation(t, "127.0.0.2")
	foreign := p.read() + "bank.db.example.com:" + p.address[len("127.0.0.1:"):] + " {\n    bind 127.0.0.1\n    whoami\n}\n"
	if edit := planned(t, corefileInput(foreign, e)); edit.State != Foreign {
		t.Fatalf("%+v", edit)
	}
	p.write(planned(t, corefileInput(p.read(), e)).After + strings.TrimPrefix(foreign, p.read()))
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	out, err := exec.CommandContext(ctx, coreDNS(t), "-conf", p.file).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "already defined") {
		t.Errorf("%v\n%s", err, out)
	}
}
