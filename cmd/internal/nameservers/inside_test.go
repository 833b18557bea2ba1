package nameservers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	mdns "github.com/miekg/dns"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

const insideZone = "bank.example.com"

// pods simulates DNS server pods, each at the end of a pipe.
type pods struct {
	t  *testing.T
	mu sync.Mutex
	// handlers is keyed by cluster and pod. A nil handler never responds.
	handlers map[string]map[string]mdns.HandlerFunc
	errs     map[string]error // pod list errors, by cluster
	lists    int
}

func (p *pods) ReadyNameServers(_ context.Context, cluster string) ([]kube.NameServerPod, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lists++
	var out []kube.NameServerPod
	for name := range p.handlers[cluster] {
		out = append(out, kube.NameServerPod{Name: name})
	}
	slices.SortFunc(out, func(a, b kube.NameServerPod) int { return strings.Compare(a.Name, b.Name) })
	return out, p.errs[cluster]
}

func (p *pods) DialNameServer(_ context.Context, cluster string, pod kube.NameServerPod) (net.Conn, error) {
	p.mu.Lock()
	handler, exists := p.handlers[cluster][pod.Name]
	p.mu.Unlock()
	if !exists {
		return nil, errors.New("pod not found")
	}
	near, far := net.Pipe()
	go serveOne(far, handler)
	return near, nil
}

func serveOne(stream net.Conn, handler mdns.HandlerFunc) {
	conn := &mdns.Conn{Conn: stream}
	defer conn.Close() //nolint:errcheck // the other end is gone
	for {
		query, err := conn.ReadMsg()
		if err != nil {
			return
		}
		if handler != nil {
			handler(replyTo{conn}, query)
		}
	}
}

type replyTo struct{ *mdns.Conn }

func (r replyTo) Hijack()             {}
func (r replyTo) TsigStatus() error   { return nil }
func (r replyTo) TsigTimersOnly(bool) {}

// gives serves the given addresses and the SOA record, and returns SERVFAIL for names in unread clusters.
func gives(addresses map[string]string, unread ...string) mdns.HandlerFunc {
	return func(w mdns.ResponseWriter, q *mdns.Msg) {
		reply := new(mdns.Msg).SetReply(q)
		reply.Authoritative = true
		name := q.Question[0].Name
		switch {
		case slices.ContainsFunc(unread, func(c string) bool { return strings.HasSuffix(name, c+"."+insideZone+".") }):
			reply.Authoritative, reply.Rcode = false, mdns.RcodeServerFailure
		case q.Question[0].Qtype == mdns.TypeSOA:
			rr, _ := mdns.NewRR(name + " 5 SOA ns1." + name + " h." + name + " 1 2 3 4 5")
			reply.Answer = append(reply.Answer, rr)
		case q.Question[0].Qtype == mdns.TypeA && addresses[name] != "":
			reply.Answer = append(reply.Answer, &mdns.A{
				Hdr: mdns.RR_Header{Name: name, Rrtype: mdns.TypeA, Class: mdns.ClassINET, Ttl: 5},
				A:   netip.MustParseAddr(addresses[name]).AsSlice(),
			})
		case addresses[name] == "":
			reply.Rcode = mdns.RcodeNameError
		}
		_ = w.WriteMsg(reply)
	}
}

func newPods(t *testing.T) *pods {
	right := gives(map[string]string{"bank-0.use1.bank.example.com.": "10.1.0.4"})
	return &pods{t: t, errs: map[string]error{}, handlers: map[string]map[string]mdns.HandlerFunc{
		"use1": {"a": right, "b": right}, "eu1": {"a": right, "b": right},
	}}
}

func (p *pods) nameServer(now func() time.Time) Client {
	topology := &regions.Topology{}
	topology.Spec.DNS.Zone = insideZone
	return Client{inside: newInside(topology, []string{"use1", "eu1"}, p, now)}
}

func TestLookupInside(t *testing.T) {
	const name = "bank-0.use1.bank.example.com."
	unreachable := &kube.Unreachable{Cluster: "eu1", Attempt: "list pods", Err: errors.New("connection refused")}
	var said strings.Builder
	for _, c := range []struct {
		name   string
		change func(*pods)
		agree  bool
	}{
		{"all agree", func(*pods) {}, true},
		{"one cluster is unreachable", func(p *pods) { p.errs["eu1"] = unreachable }, true},
		{"none answers", func(p *pods) {
			p.errs["eu1"], p.errs["use1"] = unreachable, &kube.Unreachable{
				Cluster: "use1", Attempt: "list pods", Err: errors.New("connection refused"),
			}
		}, false},
		{"a cluster refuses", func(p *pods) {
			p.errs["eu1"] = &kube.Forbidden{Cluster: "eu1", Attempt: "list pods", Err: errors.New("no")}
		}, false},
		{"no replica is ready", func(p *pods) { p.handlers["eu1"] = nil }, false},
		{"one differs", func(p *pods) { p.handlers["eu1"]["b"] = gives(map[string]string{name: "10.1.0.9"}) }, false},
		{"one knows nothing", func(p *pods) { p.handlers["use1"]["a"] = gives(nil) }, false},
		{"one has not read the others", func(p *pods) { p.handlers["eu1"]["a"] = gives(nil, "use1") }, false},
	} {
		p := newPods(t)
		c.change(p)
		got, err := p.nameServer(time.Now).Lookup(t.Context(), name)
		if c.agree != (err == nil) || c.agree && !slices.Equal(got, []string{"10.1.0.4"}) {
			t.Errorf("%s: got %v, %v", c.name, got, err)
		}
		if err != nil {
			fmt.Fprintf(&said, "%s: %v\n", c.name, err)
		}
	}
	golden.Assert(t, said.String(), "errors-lookup-inside.golden")
}

func TestLookupInsideSilentPod(t *testing.T) {
	p := newPods(t)
	p.handlers["eu1"]["b"] = nil
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err := p.nameServer(time.Now).Lookup(ctx, "bank-0.use1.bank.example.com.")
	if err == nil || !strings.Contains(err.Error(), "eu1/b") {
		t.Errorf("error %v", err)
	}
}

// The pods are listed once per second, and again after a failure.
func TestLookupInsideLooksAnew(t *testing.T) {
	p := newPods(t)
	now := time.Unix(1e9, 0)
	a := p.nameServer(func() time.Time { return now })
	look := func() error {
		_, err := a.Lookup(t.Context(), "bank-0.use1.bank.example.com.")
		return err
	}
	for range 5 {
		if err := look(); err != nil {
			t.Fatal(err)
		}
	}
	if p.lists != 2 {
		t.Errorf("%d list requests to two clusters in quick succession", p.lists)
	}
	now = now.Add(podsFresh)
	if err := look(); err != nil || p.lists != 4 {
		t.Errorf("%d lists a second later, %v", p.lists, err)
	}
	right := p.handlers["eu1"]["a"]
	p.handlers["eu1"] = map[string]mdns.HandlerFunc{"c": right} // the cached pods were replaced
	if err := look(); err == nil {
		t.Error("a deleted pod was queried")
	}
	if err := look(); err != nil {
		t.Errorf("pods are not listed again after a failure: %v", err)
	}
}

func TestLookupBoth(t *testing.T) {
	all := []Answer{{"10.0.0.53:53", []string{"10.1.0.4"}}, {"the name server use1/a", []string{"10.1.0.4"}}}
	if got, err := agreed(all); err != nil || !slices.Equal(got, []string{"10.1.0.4"}) {
		t.Errorf("got %v, %v", got, err)
	}
	all[1].addresses = nil
	_, err := agreed(all)
	for _, fact := range []string{all[0].server, "10.1.0.4", all[1].server} {
		if err == nil || !strings.Contains(err.Error(), fact) {
			t.Errorf("the error does not mention %s: %v", fact, err)
		}
	}
	if _, err := agreed(nil); err == nil {
		t.Error("agreement is reported although no server was queried")
	}
}

func TestAnswersInside(t *testing.T) {
	var said strings.Builder
	for _, c := range []struct {
		name   string
		change func(*pods)
		stands bool
	}{
		{"server is ready", func(*pods) {}, true},
		{"other clusters are unreachable", func(p *pods) { p.errs["use1"] = errors.New("none of its business") }, true},
		{"it has not read use1", func(p *pods) { p.handlers["eu1"]["b"] = gives(nil, "use1") }, false},
		{"no replica is ready", func(p *pods) { p.handlers["eu1"] = nil }, false},
		{"it is of another zone", func(p *pods) { p.handlers["eu1"]["a"] = refusing }, false},
		{"both replicas are told", func(p *pods) { p.handlers["eu1"]["a"], p.handlers["eu1"]["b"] = refusing, refusing }, false},
	} {
		p := newPods(t)
		c.change(p)
		err := p.nameServer(time.Now).Answers(t.Context(), "eu1")
		if (err == nil) != c.stands {
			t.Errorf("%s: %v", c.name, err)
		}
		if err != nil {
			fmt.Fprintf(&said, "%s: %v\n", c.name, err)
		}
	}
	golden.Assert(t, said.String(), "errors-answers-inside.golden")
	if err := (Client{}).Answers(t.Context(), "eu1"); err == nil {
		t.Error("a nonexistent DNS server responds")
	}
}

func refusing(w mdns.ResponseWriter, q *mdns.Msg) {
	reply := new(mdns.Msg).SetReply(q)
	reply.Rcode = mdns.RcodeRefused
	_ = w.WriteMsg(reply)
}
