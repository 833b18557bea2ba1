package stub

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns/dnstest"
	nameservers "quorate.dev/quorate/dns/dnstest/servers"
)

func coreDNSPathOrSkip(t *testing.T) string {
	t.Helper()
	path := os.Getenv("QUORATE_COREDNS")
	if path == "" {
		t.Skip("set QUORATE_COREDNS to a CoreDNS binary, such as that of `bin/sandbox build --containers --print-path`")
	}
	return path
}

// testCoreDNS is a real CoreDNS that simulates the DNS of a cluster with the domain cluster.local.
type testCoreDNS struct {
	t       *testing.T
	name    string
	address string // 127.0.0.1:port
	file    string // path of the Corefile
	log     *dnstest.Log
}

// clusterZoneFile has the records that the kubernetes plugin would serve for two replicas.
const clusterZoneFile = `$ORIGIN cluster.local.
@ 5 IN SOA ns.dns hostmaster 1 7200 1800 86400 5
@ 5 IN NS ns.dns
ns.dns 5 IN A 10.0.0.1
bank-0.bank.db.svc 5 IN A 10.%[1]d.0.1
bank-1.bank.db.svc 5 IN A 10.%[1]d.0.2
bank.db.svc 5 IN A 10.%[1]d.0.1
bank.db.svc 5 IN A 10.%[1]d.0.2
`

// freePort returns a port that is currently free for UDP and TCP.
func freePort(t *testing.T) string {
	t.Helper()
	_, port, err := net.SplitHostPort(nameservers.FreeAddress(t))
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// newTestCoreDNS writes a Corefile with kubeadm's plugins. A zone file replaces the kubernetes plugin, which needs an API server. Other
// queries go to upstream.
func newTestCoreDNS(t *testing.T, name string, number int, upstream string) *testCoreDNS {
	t.Helper()
	dir := t.TempDir()
	p := &testCoreDNS{t: t, name: name, address: "127.0.0.1:" + freePort(t), file: filepath.Join(dir, "Corefile"), log: &dnstest.Log{}}
	zone := filepath.Join(dir, "cluster.local")
	if err := os.WriteFile(zone, fmt.Appendf(nil, clusterZoneFile, number), 0o600); err != nil {
		t.Fatal(err)
	}
	text := strings.NewReplacer(
		".:53 {", ".:"+p.address[len("127.0.0.1:"):]+" {\n    bind 127.0.0.1",
		"health {", "health 127.0.0.1:"+freePort(t)+" {", "    ready\n", "    ready 127.0.0.1:"+freePort(t)+"\n",
		"prometheus :9153", "prometheus 127.0.0.1:"+freePort(t),
		"lameduck 5s", "lameduck 0s", "forward . /etc/resolv.conf", "forward . "+upstream, "    reload\n", "    reload 2s 1s\n",
	).Replace(kubeadmCorefile)
	text = regexp.MustCompile(`(?s)kubernetes cluster.local .*?\n    }`).ReplaceAllString(text, "file "+zone+" cluster.local")
	p.writeCorefile(text)
	return p
}

func (p *testCoreDNS) writeCorefile(text string) {
	p.t.Helper()
	if err := os.WriteFile(p.file, []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
}

func (p *testCoreDNS) readCorefile() string {
	p.t.Helper()
	data, err := os.ReadFile(p.file)
	if err != nil {
		p.t.Fatal(err)
	}
	return string(data)
}

// startProcess runs CoreDNS until the test ends.
func (p *testCoreDNS) startProcess() {
	p.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	cmd := exec.CommandContext(ctx, coreDNSPathOrSkip(p.t), "-conf", p.file)
	cmd.Stdout, cmd.Stderr = p.log, p.log
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() {
		cancel()
		_ = cmd.Wait() // it was killed
		if p.t.Failed() {
			p.t.Logf("%s:\n%s\n%s", p.name, p.readCorefile(), p.log)
		}
	})
	if p.awaitAnswer("bank-0.bank.db.svc.cluster.local.", mdns.TypeA, "NOERROR"); p.t.Failed() {
		p.t.FailNow()
	}
}

func (p *testCoreDNS) query(name string, kind uint16) (*mdns.Msg, string) {
	m := new(mdns.Msg)
	m.SetQuestion(mdns.Fqdn(name), kind)
	client := &mdns.Client{Timeout: 2 * time.Second}
	in, _, err := client.Exchange(m, p.address)
	if err != nil {
		return nil, err.Error()
	}
	out := []string{mdns.RcodeToString[in.Rcode]}
	for _, rr := range in.Answer {
		if a, ok := rr.(*mdns.A); ok && strings.EqualFold(a.Hdr.Name, mdns.Fqdn(name)) {
			out = append(out, a.A.String())
		} else {
			out = append(out, rr.String())
		}
	}
	slices.Sort(out[1:])
	return in, strings.Join(out, " ")
}

// awaitAnswer polls, because CoreDNS starts and reloads asynchronously.
func (p *testCoreDNS) awaitAnswer(name string, kind uint16, want string) *mdns.Msg {
	p.t.Helper()
	var got string
	var m *mdns.Msg
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		if m, got = p.query(name, kind); got == want || want == "NOERROR" && strings.HasPrefix(got, "NOERROR ") {
			return m
		}
	}
	p.t.Errorf("%s answers %s with %q, want %q", p.name, name, got, want)
	return nil
}

func (p *testCoreDNS) addrPort() netip.AddrPort { return netip.MustParseAddrPort(p.address) }

// applyEntry adds or removes the entry in the Corefile.
func (p *testCoreDNS) applyEntry(e Entry, remove bool) Edit {
	p.t.Helper()
	in := corefileInput(p.readCorefile(), e)
	in.Remove, in.Own = remove, []netip.AddrPort{p.addrPort()}
	edit := mustPlan(p.t, in)
	if edit.Refusal != nil || !edit.HasChanges() {
		p.t.Fatalf("%s: %v %+v", p.name, edit.Refusal, edit)
	}
	p.writeCorefile(edit.After)
	return edit
}

// startAuthoritativeServer serves one zone and refuses other queries.
func startAuthoritativeServer(t *testing.T, zone string) netip.AddrPort {
	t.Helper()
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &mdns.Server{PacketConn: conn, Handler: mdns.HandlerFunc(func(w mdns.ResponseWriter, r *mdns.Msg) {
		m := new(mdns.Msg)
		m.SetReply(r)
		q := r.Question[0]
		switch {
		case !strings.HasSuffix(strings.ToLower(q.Name), zone):
			m.Rcode = mdns.RcodeRefused
		case q.Qtype == mdns.TypeA && strings.HasPrefix(q.Name, "bank-0."):
			rr, err := mdns.NewRR(q.Name + " 10 IN A 192.0.2.7")
			if err == nil {
				m.Answer = append(m.Answer, rr)
			}
			m.Authoritative = true
		default:
			m.Authoritative, m.Rcode = true, mdns.RcodeNameError
		}
		_ = w.WriteMsg(m) // a lost answer fails the test
	})}
	done := make(chan error, 1)
	go func() { done <- server.ActivateAndServe() }()
	t.Cleanup(func() {
		_ = server.Shutdown() // it may already have failed
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return netip.MustParseAddrPort(conn.LocalAddr().String())
}
