package matrix

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

func twoRegionTopology() *regions.Topology {
	return &regions.Topology{
		Metadata: regions.Metadata{Name: "join"}, // pod names then look like seed names
		Spec: regions.Spec{
			DNS: regions.DNS{Zone: "db.example.com"},
			Regions: []regions.Region{
				{Name: "east", Clusters: []regions.Cluster{{Name: "e1", Replicas: 2}, {Name: "e2", Replicas: 1}}},
				{Name: "west", Clusters: []regions.Cluster{{Name: "w1", Replicas: 1}}},
			},
		},
	}
}

func podEndpoint(cluster string, ordinal int, ips ...string) dns.Endpoint {
	return dns.Endpoint{
		Replica: regions.ReplicaID{Cluster: cluster, Pool: "join", Ordinal: ordinal}, PodUID: cluster + fmt.Sprint(ordinal), IPs: ips,
	}
}

func desiredRecords(unread []string, pods ...dns.Endpoint) dns.DesiredZone {
	t := twoRegionTopology()
	seeds := []regions.ReplicaID{{Cluster: "e1", Pool: "join"}, {Cluster: "w1", Pool: "join"}}
	return dns.NewDesiredZone(t, seeds, pods, unread, dns.Port{Name: "sql", Number: 26257})
}

func (q Question) summaryLine() string {
	return fmt.Sprintf("%s %s [%s] %s", q.Kind, q.Name, q.column, strings.Join(q.want, " "))
}

func TestBuildQuestions(t *testing.T) {
	t.Parallel()
	all := []dns.Endpoint{
		podEndpoint("e1", 0, "10.1.0.1", "fd00::1"), podEndpoint("e1", 1, "10.1.0.2"), podEndpoint("e2", 0, "10.2.0.1"),
		podEndpoint("w1", 0, "10.3.0.1"),
	}
	tests := []struct {
		name      string
		unread    []string
		pods      []dns.Endpoint
		reverse   []string
		has, lack []string // substrings of questions
		podless   []string
	}{
		{
			name: "everything", pods: all, reverse: []string{"1.10.in-addr.arpa"},
			has: []string{
				"address join-0.e1.db.example.com. [e1] 10.1.0.1 fd00::1",
				"address e1.db.example.com. [e1] 10.1.0.1 10.1.0.2 fd00::1",
				"address east.db.example.com. [regions] 10.1.0.1 10.1.0.2 10.2.0.1 fd00::1",
				"address join-0.db.example.com. [seeds] 10.1.0.1 fd00::1",
				"SRV _sql._tcp.west.db.example.com. [SRV] 0 100 26257 join-0.w1.db.example.com.",
				"PTR 1.0.1.10.in-addr.arpa. [PTR] join-0.e1.db.example.com.",
			},
			lack: []string{"PTR 1.0.3.10"},
		},
		{
			name: "a cluster was not read", unread: []string{"e2"}, pods: slices.Concat(all[:2], all[3:]),
			has:  []string{"address e1.db.example.com.", "SRV _sql._tcp.west.db.example.com.", "address west.db.example.com."},
			lack: []string{"e2.db.example.com", "address east.", "SRV _sql._tcp.east.", "SRV _sql._tcp.db.example.com."},
		},
		{
			name: "a pod is away", pods: slices.Concat(all[:1], all[2:]),
			has:  []string{"address e1.db.example.com. [e1] 10.1.0.1 fd00::1"},
			lack: []string{"join-1.e1"}, podless: []string{"join-1.e1.db.example.com."},
		},
		{name: "nothing is there", podless: []string{
			"e1.db.example.com.", "e2.db.example.com.", "east.db.example.com.", "join-0.db.example.com.", "join-0.e1.db.example.com.",
			"join-0.e2.db.example.com.", "join-0.w1.db.example.com.", "join-1.db.example.com.", "join-1.e1.db.example.com.",
			"w1.db.example.com.", "west.db.example.com.",
		}},
		{
			name: "an undeclared pod keeps its record until it is deleted", pods: append(slices.Clone(all), podEndpoint("w1", 7,
				"10.3.0.8")),
			has: []string{"address join-7.w1.db.example.com. [w1] 10.3.0.8"},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			ask, podless := buildQuestions(twoRegionTopology(), desiredRecords(tt.unread, tt.pods...), tt.reverse)
			var texts []string
			for _, q := range ask {
				texts = append(texts, q.summaryLine())
			}
			found := func(part string) bool {
				return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, part) })
			}
			for _, part := range tt.has {
				if !found(part) {
					t.Errorf("no query for %q in\n%s", part, strings.Join(texts, "\n"))
				}
			}
			for _, part := range tt.lack {
				if found(part) {
					t.Errorf("unexpected query for %q:\n%s", part, strings.Join(texts, "\n"))
				}
			}
			if !slices.Equal(podless, tt.podless) {
				t.Errorf("away: %v, want %v", podless, tt.podless)
			}
		})
	}
}

// fakeVantagePoint returns a vantage point that answers correctly unless override returns true.
func fakeVantagePoint(kind, label string, parallel int, override func(q Question) ([]string, error, bool)) VantagePoint {
	return VantagePoint{Kind: kind, Label: label, Parallel: parallel, Query: func(_ context.Context, q Question) ([]string, error) {
		if got, err, overridden := override(q); overridden {
			return got, err
		}
		return q.want, nil
	}}
}

func mustRunLookups(t *testing.T, timeout time.Duration, vantages ...VantagePoint) LookupReport {
	t.Helper()
	wanted := desiredRecords(nil, podEndpoint("e1", 0, "10.1.0.1"), podEndpoint("e1", 1, "10.1.0.2"), podEndpoint("e2", 0, "10.2.0.1"),
		podEndpoint("w1", 0, "10.3.0.1"))
	m := New(twoRegionTopology(), func() dns.DesiredZone { return wanted }, []string{"10.in-addr.arpa"}, vantages)
	if err := m.RunLookups(t.Context(), time.Now, timeout); err != nil {
		t.Fatal(err)
	}
	return m.Document()
}

func TestMatrixReportsLookupResults(t *testing.T) {
	t.Parallel()
	right := func(Question) ([]string, error, bool) { return nil, nil, false }
	lost := func(Question) ([]string, error, bool) {
		return nil, WrapQueryFailed(errors.Join(errors.New("refused"), errors.New("again"))), true
	}
	t.Run("all right", func(t *testing.T) {
		doc := mustRunLookups(t, 0, fakeVantagePoint(FromDNSServer, "a", 4, right))
		if doc.HasFailures() || len(doc.Holes) != 0 || !slices.Equal(doc.Columns, []string{
			"e1", "e2", "w1", "regions", "seeds", "SRV",
			"PTR",
		}) {
			t.Errorf("%+v", doc)
		}
		want := map[string]Cell{
			"e1": {Correct: 3, Queried: 3}, "e2": {Correct: 2, Queried: 2}, "w1": {Correct: 2, Queried: 2},
			"regions": {Correct: 2, Queried: 2},
			"seeds":   {Correct: 2, Queried: 2}, "SRV": {Correct: 3, Queried: 3}, "PTR": {Correct: 4, Queried: 4},
		}
		if got := doc.Rows[0].Cells; !maps.Equal(got, want) {
			t.Errorf("%+v", got)
		}
	})
	t.Run("an unreachable server is reported in one line", func(t *testing.T) {
		doc := mustRunLookups(t, 0, fakeVantagePoint(FromDNSServer, "a", 4, right), fakeVantagePoint(FromDNSServer, "b", 4, lost))
		if !doc.HasFailures() || len(doc.Holes) != 0 || doc.Rows[0].Problem != "" ||
			doc.Rows[1].Problem != ErrQueryFailed.Error()+": refused again" {
			t.Errorf("%+v", doc)
		}
	})
	t.Run("a single lost answer is a gap", func(t *testing.T) {
		doc := mustRunLookups(t, 0, fakeVantagePoint(FromResolver, "a", 4, func(q Question) ([]string, error, bool) {
			return nil, WrapQueryFailed(errors.New("timeout")), q.Name == "e2.db.example.com."
		}))
		if len(doc.Holes) != 1 || doc.Holes[0].Name != "e2.db.example.com." || doc.Rows[0].Problem != "" ||
			doc.Rows[0].Cells["e2"] != (Cell{Correct: 1, Queried: 2}) {
			t.Errorf("%+v", doc)
		}
	})
	t.Run("a server that fails midway is one line, and its wrong answer is reported", func(t *testing.T) {
		var n atomic.Int32
		doc := mustRunLookups(t, 0, fakeVantagePoint(FromDNSServer, "a", 1, func(q Question) ([]string, error, bool) {
			switch n.Add(1) {
			case 1:
				return []string{"192.0.2.1"}, nil, true
			case 2:
				return nil, nil, false
			}
			return lost(q)
		}))
		if doc.Rows[0].Problem != ErrQueryFailed.Error()+": refused again" || len(doc.Holes) != 1 ||
			!slices.Equal(doc.Holes[0].Got, []string{"192.0.2.1"}) || n.Load() != 3 {
			t.Errorf("%d questions; %+v", n.Load(), doc)
		}
	})
	t.Run("a wrong SRV record, where only those are wrong", func(t *testing.T) {
		doc := mustRunLookups(t, 0, fakeVantagePoint(FromDNSServer, "a", 4, func(q Question) ([]string, error, bool) {
			return nil, nil, q.Kind == KindSRV
		}))
		if len(doc.Holes) != 3 || doc.Holes[0].Type != "SRV" || doc.Rows[0].Cells["SRV"] != (Cell{Queried: 3}) {
			t.Errorf("%+v", doc)
		}
	})
	t.Run("a server that skips other record types has no gaps", func(t *testing.T) {
		v := fakeVantagePoint(FromReplica, "r", 4, right)
		v.Applies = func(q Question) bool { return q.Kind == KindAddress }
		doc := mustRunLookups(t, 0, v)
		if _, there := doc.Rows[0].Cells["SRV"]; there || doc.HasFailures() {
			t.Errorf("%+v", doc)
		}
	})
	t.Run("only wrong answers are retried", func(t *testing.T) {
		var n, total atomic.Int32
		doc := mustRunLookups(t, time.Minute, fakeVantagePoint(FromResolver, "a", 4, func(q Question) ([]string, error, bool) {
			total.Add(1)
			return nil, nil, q.Name == "e2.db.example.com." && n.Add(1) == 1
		}))
		if doc.HasFailures() || n.Load() != 2 || total.Load() != 19 {
			t.Errorf("%d and %d questions; %+v", n.Load(), total.Load(), doc)
		}
	})
}

func TestMatrixRetriesWhenPodIPChanges(t *testing.T) {
	t.Parallel()
	for _, timeout := range []time.Duration{0, time.Minute} {
		var moved atomic.Bool
		wanted := func() dns.DesiredZone {
			if moved.Load() {
				return desiredRecords(nil, podEndpoint("w1", 0, "10.3.0.9"))
			}
			return desiredRecords(nil, podEndpoint("w1", 0, "10.3.0.1"))
		}
		m := New(twoRegionTopology(), wanted, nil, []VantagePoint{
			{Kind: FromDNSServer, Label: "a", Parallel: 1, Query: func(_ context.Context, q Question) ([]string, error) {
				moved.Store(true)
				if q.Kind == KindAddress {
					return []string{"10.3.0.9"}, nil
				}
				return q.want, nil
			}},
		})
		if err := m.RunLookups(t.Context(), time.Now, timeout); err != nil {
			t.Fatal(err)
		}
		if doc := m.Document(); doc.HasFailures() || doc.Rows[0].Cells["w1"] != (Cell{Correct: 2, Queried: 2}) {
			t.Errorf("patience %s: %+v", timeout, doc)
		}
	}
}

func TestDescribeWait(t *testing.T) {
	m := &Matrix{vantagePoints: []VantagePoint{{Label: "authority 10.0.0.53:53"}, {Label: "inside use1"}}, Names: make([]Question, 21)}
	golden.Assert(t, m.DescribeWait(0)+"\n"+m.DescribeWait(30*time.Second)+"\n", "awaits.golden")
}

func TestParallelDefaultsToOne(t *testing.T) {
	t.Parallel()
	for _, parallel := range []int{0, -1} {
		doc := mustRunLookups(t, 0, fakeVantagePoint(FromDNSServer, "a", parallel, func(Question) ([]string, error, bool) {
			return nil,
				nil, false
		}))
		if doc.HasFailures() || !doc.HasResults() {
			t.Errorf("Parallel %d: %+v", parallel, doc)
		}
	}
}
