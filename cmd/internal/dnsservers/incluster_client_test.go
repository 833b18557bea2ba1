package dnsservers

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
	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

const testDNSZone = "bank.example.com"

// fakeDNSPods simulates DNS server pods, each at the end of a pipe.
type fakeDNSPods struct {
	t  *testing.T
	mu sync.Mutex
	// handlers is keyed by cluster and pod. A nil handler never responds.
	handlers  map[string]map[string]mdns.HandlerFunc
	errs      map[string]error // pod list errors, by cluster
	listCalls int
}

func (p *fakeDNSPods) ListReadyDNSPods(_ context.Context, cluster string) ([]kube.DNSServerPod, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.listCalls++
	var out []kube.DNSServerPod
	for name := range p.handlers[cluster] {
		out = append(out, kube.DNSServerPod{Name: name})
	}
	slices.SortFunc(out, func(a, b kube.DNSServerPod) int { return strings.Compare(a.Name, b.Name) })
	return out, p.errs[cluster]
}

func (p *fakeDNSPods) HasDNSServer(_ context.Context, cluster string) (bool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, installed := p.handlers[cluster]
	return installed, nil
}

func (p *fakeDNSPods) DialDNSPod(_ context.Context, cluster string, pod kube.DNSServerPod) (net.Conn, error) {
	p.mu.Lock()
	handler, exists := p.handlers[cluster][pod.Name]
	p.mu.Unlock()
	if !exists {
		return nil, errors.New("pod not found")
	}
	near, far := net.Pipe()
	go serveDNSOnStream(far, handler)
	return near, nil
}

func serveDNSOnStream(stream net.Conn, handler mdns.HandlerFunc) {
	conn := &mdns.Conn{Conn: stream}
	defer conn.Close() //nolint:errcheck // the peer has disconnected
	for {
		query, err := conn.ReadMsg()
		if err != nil {
			return
		}
		if handler != nil {
			handler(streamResponseWriter{conn}, query)
		}
	}
}

type streamResponseWriter struct{ *mdns.Conn }

func (r streamResponseWriter) Hijack()             {}
func (r streamResponseWriter) TsigStatus() error   { return nil }
func (r streamResponseWriter) TsigTimersOnly(bool) {}

// newAuthoritativeHandler serves the given addresses and the SOA record, and returns SERVFAIL for names in unread clusters.
func newAuthoritativeHandler(addresses map[string]string, unread ...string) mdns.HandlerFunc {
	return func(w mdns.ResponseWriter, q *mdns.Msg) {
		reply := new(mdns.Msg).SetReply(q)
		reply.Authoritative = true
		name := q.Question[0].Name
		switch {
		case slices.ContainsFunc(unread, func(c string) bool { return strings.HasSuffix(name, c+"."+testDNSZone+".") }):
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

func newFakeDNSPods(t *testing.T) *fakeDNSPods {
	correct := newAuthoritativeHandler(map[string]string{"bank-0.use1.bank.example.com.": "10.1.0.4"})
	return &fakeDNSPods{t: t, errs: map[string]error{}, handlers: map[string]map[string]mdns.HandlerFunc{
		"use1": {"a": correct, "b": correct}, "eu1": {"a": correct, "b": correct},
	}}
}

func (p *fakeDNSPods) newClient(now func() time.Time) Client {
	topology := &regions.Topology{}
	topology.Spec.DNS.Zone = testDNSZone
	return Client{inCluster: newInClusterClient(topology, []string{"use1", "eu1"}, p, now)}
}

func TestInClusterLookup(t *testing.T) {
	const name = "bank-0.use1.bank.example.com."
	unreachable := &kube.Unreachable{Cluster: "eu1", Attempt: "list pods", Err: errors.New("connection refused")}
	var output strings.Builder
	for _, c := range []struct {
		name   string
		change func(*fakeDNSPods)
		agree  bool
	}{
		{"all agree", func(*fakeDNSPods) {}, true},
		{"one cluster is unreachable", func(p *fakeDNSPods) { p.errs["eu1"] = unreachable }, true},
		{"none answers", func(p *fakeDNSPods) {
			p.errs["eu1"], p.errs["use1"] = unreachable, &kube.Unreachable{
				Cluster: "use1", Attempt: "list pods", Err: errors.New("connection refused"),
			}
		}, false},
		{"a cluster refuses", func(p *fakeDNSPods) {
			p.errs["eu1"] = &kube.Forbidden{Cluster: "eu1", Attempt: "list pods", Err: errors.New("no")}
		}, false},
		{"no replica is ready", func(p *fakeDNSPods) { p.handlers["eu1"] = nil }, false},
		{"one differs", func(p *fakeDNSPods) {
			p.handlers["eu1"]["b"] = newAuthoritativeHandler(map[string]string{name: "10.1.0.9"})
		}, false},
		{"one knows nothing", func(p *fakeDNSPods) { p.handlers["use1"]["a"] = newAuthoritativeHandler(nil) }, false},
		{"one has not read the others", func(p *fakeDNSPods) { p.handlers["eu1"]["a"] = newAuthoritativeHandler(nil, "use1") }, false},
	} {
		p := newFakeDNSPods(t)
		c.change(p)
		got, err := p.newClient(time.Now).Lookup(t.Context(), name)
		if c.agree != (err == nil) || c.agree && !slices.Equal(got, []string{"10.1.0.4"}) {
			t.Errorf("%s: got %v, %v", c.name, got, err)
		}
		if err != nil {
			fmt.Fprintf(&output, "%s: %v\n", c.name, err)
		}
	}
	golden.Assert(t, output.String(), "errors-lookup-inside.golden")
}

// A lost region's members are removed before the replacement region has a DNS server.
func TestInClusterLookupSkipsClusterThatIsNotInstalled(t *testing.T) {
	const name = "bank-0.use1.bank.example.com."
	p := newFakeDNSPods(t)
	delete(p.handlers, "eu1")
	if got, err := p.newClient(time.Now).Lookup(t.Context(), name); err != nil || len(got) != 1 {
		t.Errorf("got %v, %v", got, err)
	}
	delete(p.handlers, "use1")
	if _, err := p.newClient(time.Now).Lookup(t.Context(), name); err == nil {
		t.Error("the lookup succeeded without any DNS server")
	}
}

func TestInClusterLookupTimesOutOnUnresponsivePod(t *testing.T) {
	p := newFakeDNSPods(t)
	p.handlers["eu1"]["b"] = nil
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err := p.newClient(time.Now).Lookup(ctx, "bank-0.use1.bank.example.com.")
	if err == nil || !strings.Contains(err.Error(), "eu1/b") {
		t.Errorf("error %v", err)
	}
}

// The pods are listed once per second, and again after a failure.
func TestInClusterLookupRefreshesPodList(t *testing.T) {
	p := newFakeDNSPods(t)
	now := time.Unix(1e9, 0)
	a := p.newClient(func() time.Time { return now })
	lookup := func() error {
		_, err := a.Lookup(t.Context(), "bank-0.use1.bank.example.com.")
		return err
	}
	for range 5 {
		if err := lookup(); err != nil {
			t.Fatal(err)
		}
	}
	if p.listCalls != 2 {
		t.Errorf("%d list requests to two clusters in quick succession", p.listCalls)
	}
	now = now.Add(podListCacheTTL)
	if err := lookup(); err != nil || p.listCalls != 4 {
		t.Errorf("%d lists a second later, %v", p.listCalls, err)
	}
	correct := p.handlers["eu1"]["a"]
	p.handlers["eu1"] = map[string]mdns.HandlerFunc{"c": correct} // the cached pods were replaced
	if err := lookup(); err == nil {
		t.Error("a deleted pod was queried")
	}
	if err := lookup(); err != nil {
		t.Errorf("pods are not listed again after a failure: %v", err)
	}
}

func TestExternalAndInClusterServersMustAgree(t *testing.T) {
	all := []ServerAnswer{{"10.0.0.53:53", []string{"10.1.0.4"}, ""}, {"the name server use1/a", []string{"10.1.0.4"}, "use1"}}
	if got, err := unanimousAddresses(all); err != nil || !slices.Equal(got, []string{"10.1.0.4"}) {
		t.Errorf("got %v, %v", got, err)
	}
	all[1].addresses = nil
	_, err := unanimousAddresses(all)
	for _, fact := range []string{all[0].server, "10.1.0.4", all[1].server} {
		if err == nil || !strings.Contains(err.Error(), fact) {
			t.Errorf("the error does not mention %s: %v", fact, err)
		}
	}
	if _, err := unanimousAddresses(nil); err == nil {
		t.Error("agreement is reported although no server was queried")
	}
}

func TestInClusterServerSyncCheck(t *testing.T) {
	var output strings.Builder
	for _, c := range []struct {
		name   string
		change func(*fakeDNSPods)
		synced bool
	}{
		{"server is ready", func(*fakeDNSPods) {}, true},
		{"other clusters are unreachable", func(p *fakeDNSPods) { p.errs["use1"] = errors.New("none of its business") }, true},
		{"it has not read use1", func(p *fakeDNSPods) { p.handlers["eu1"]["b"] = newAuthoritativeHandler(nil, "use1") }, false},
		{"no replica is ready", func(p *fakeDNSPods) { p.handlers["eu1"] = nil }, false},
		{"it is of another zone", func(p *fakeDNSPods) { p.handlers["eu1"]["a"] = respondRefused }, false},
		{"both replicas are told", func(p *fakeDNSPods) {
			p.handlers["eu1"]["a"], p.handlers["eu1"]["b"] = respondRefused,
				respondRefused
		}, false},
	} {
		p := newFakeDNSPods(t)
		c.change(p)
		err := p.newClient(time.Now).CheckServers(t.Context(), "eu1")
		if (err == nil) != c.synced {
			t.Errorf("%s: %v", c.name, err)
		}
		if err != nil {
			fmt.Fprintf(&output, "%s: %v\n", c.name, err)
		}
	}
	golden.Assert(t, output.String(), "errors-answers-inside.golden")
	if err := (Client{}).CheckServers(t.Context(), "eu1"); err == nil {
		t.Error("a nonexistent DNS server responds")
	}
}

func respondRefused(w mdns.ResponseWriter, q *mdns.Msg) {
	reply := new(mdns.Msg).SetReply(q)
	reply.Rcode = mdns.RcodeRefused
	_ = w.WriteMsg(reply)
}

func TestLookupByViewer(t *testing.T) {
	const name = "bank-0.use1.bank.example.com."
	pods := newFakeDNSPods(t)
	balancer := newAuthoritativeHandler(map[string]string{name: "10.9.0.1"})
	pods.handlers["eu1"]["a"] = balancer
	if got, err := pods.newClient(time.Now).LookupByViewer(t.Context(), name); err == nil {
		t.Errorf("the pods of one cluster disagree, but the result is %v", got)
	}
	pods.handlers["eu1"]["b"] = balancer
	got, err := pods.newClient(time.Now).LookupByViewer(t.Context(), name)
	assert.NilError(t, err)
	assert.DeepEqual(t, got, map[string][]string{"use1": {"10.1.0.4"}, "eu1": {"10.9.0.1"}})
}

func TestMergeOverlappingAnswers(t *testing.T) {
	first := ServerAnswer{addresses: []string{"10.9.0.1", "10.9.0.2"}}
	got, err := mergeOverlappingAnswers([]ServerAnswer{first, {addresses: []string{"10.9.0.2", "10.9.0.3"}}})
	assert.NilError(t, err)
	assert.DeepEqual(t, got, []string{"10.9.0.1", "10.9.0.2", "10.9.0.3"})
	_, err = mergeOverlappingAnswers([]ServerAnswer{first, {}})
	assert.Assert(t, err != nil, "one server has no record")
}
