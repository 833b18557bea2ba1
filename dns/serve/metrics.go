package serve

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	mdns "github.com/miekg/dns"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
)

// SetDrift sets the metric for how many record sets in an external DNS zone differ from the desired state. It stays 0 unless the caller
// publishes this server's records elsewhere.
func (s *Server) SetDrift(sets int) { s.drift.Store(int64(sets)) }

// Metrics returns a handler that serves Prometheus metrics. Counters are summed at scrape time, so queries need no lock.
func (s *Server) Metrics() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", string(expfmt.NewFormat(expfmt.TypeTextPlain)))
		for _, family := range s.families() {
			if _, err := expfmt.MetricFamilyToText(w, family); err != nil {
				s.log.Debug("failed to send metrics", "error", err)
				return
			}
		}
	})
}

// families returns all metrics, sorted by name.
func (s *Server) families() []*dto.MetricFamily {
	view, _ := s.View()
	out := slices.Concat(s.queryFamilies(), s.clusterFamilies(), s.transferFamilies(), []*dto.MetricFamily{
		gauge("quorate_dns_zone_serial", "SOA serial number of the DNS zone.", sample(float64(view.Serial))),
		gauge("quorate_dns_zone_record_sets", "Number of record sets served for the deployment.", sample(float64(len(view.Records)))),
		gauge("quorate_dns_zone_names", "Number of DNS names defined by the topology.", sample(float64(len(view.Names)))),
		gauge("quorate_dns_drift_record_sets", "Number of record sets in an external DNS zone that differ from the desired state.",
			sample(float64(s.drift.Load()))), gauge("quorate_dns_tcp_connections", "Number of open TCP connections.",
			sample(float64(s.connections()))),
	})
	if saved := s.saved.Load(); saved != 0 {
		out = append(out, gauge("quorate_dns_state_saved_timestamp_seconds", "Unix time at which the server last saved its state.",
			sample(float64(saved))))
	}
	// Omit empty families, such as NOTIFY counts without secondaries.
	out = slices.DeleteFunc(out, func(f *dto.MetricFamily) bool { return len(f.Metric) == 0 })
	slices.SortFunc(out, func(a, b *dto.MetricFamily) int { return strings.Compare(a.GetName(), b.GetName()) })
	return out
}

// queryFamilies returns the answered and dropped queries of all listeners.
func (s *Server) queryFamilies() []*dto.MetricFamily {
	s.mu.Lock()
	readers := slices.Clone(s.counters)
	s.mu.Unlock()
	total := new(counters)
	for _, c := range readers {
		total.add(c)
	}
	queries := counter("quorate_dns_queries_total", "Total number of DNS queries answered.")
	for transport, types := range [...]string{UDP: "udp", TCP: "tcp"} {
		for t := range total.queries[transport] {
			for r := range total.queries[transport][t] {
				if n := total.queries[transport][t][r].Load(); n > 0 {
					queries.Metric = append(queries.Metric, sample(float64(n), "transport", types, "type",
						label(mdns.TypeToString, countedTypes[:], t), "rcode", label(mdns.RcodeToString, countedRcodes[:], r)))
				}
			}
		}
	}
	drops := counter("quorate_dns_dropped_total", "Total number of queries and connections not served normally because they exceeded a "+
		"limit or were not valid queries.")
	for why := range dropReasons {
		drops.Metric = append(drops.Metric, sample(float64(total.drops[why].Load()), "reason", dropReason(why).String()))
	}
	return []*dto.MetricFamily{queries, drops}
}

// label returns the name of counted[i], or "other" for the overflow index.
func label[K comparable](names map[K]string, counted []K, i int) string {
	if i == len(counted) {
		return "other"
	}
	return names[counted[i]]
}

// clusterFamilies returns the sync status of each cluster.
func (s *Server) clusterFamilies() []*dto.MetricFamily {
	synced := gauge("quorate_dns_cluster_synced", "1 if this process has synced the cluster's EndpointSlices, 0 if its DNS records come "+
		"from saved state or are unknown.")
	watched := gauge("quorate_dns_cluster_watched", "1 if the cluster is currently being watched, 0 if it is unreachable.")
	contact := gauge("quorate_dns_cluster_last_contact_timestamp_seconds",
		"Unix time of the last contact with the cluster's API server. Taken from saved state until the first sync.")
	age := gauge("quorate_dns_cluster_last_contact_age_seconds", "Seconds since the last contact with the cluster's API server.")
	pods := gauge("quorate_dns_cluster_pods", "Last known number of pods in the cluster that have an IP address.")
	for _, c := range s.Status() {
		add := func(f *dto.MetricFamily, v float64) { f.Metric = append(f.Metric, sample(v, "cluster", c.Cluster)) }
		add(synced, truth(c.Synced))
		add(watched, truth(c.Synced && c.Err == nil))
		add(pods, float64(c.Pods))
		if at := c.lastKnown(); !at.IsZero() {
			add(contact, float64(at.UnixMilli())/float64(time.Second/time.Millisecond))
			add(age, max(0, s.now().Sub(at).Seconds()))
		}
	}
	return []*dto.MetricFamily{synced, watched, contact, age, pods}
}

func truth(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// transferFamilies returns the counts of zone transfers and NOTIFY messages.
func (s *Server) transferFamilies() []*dto.MetricFamily {
	c := s.transfers.counters
	transfers := counter("quorate_dns_transfers_total", "Total number of zone transfers to secondary DNS servers.",
		sample(float64(c.full.Load()), "kind", "full"), sample(float64(c.incremental.Load()), "kind", "incremental"),
		sample(float64(c.refused.Load()), "kind", "refused"))
	notifies := counter("quorate_dns_notifies_total", "Total number of NOTIFY messages sent to secondary DNS servers.")
	for _, n := range s.notifiers {
		notifies.Metric = append(notifies.Metric,
			sample(float64(n.acknowledged.Load()), "secondary", n.target.Address, "result", "acknowledged"),
			sample(float64(n.failed.Load()), "secondary", n.target.Address, "result", "failed"))
	}
	return []*dto.MetricFamily{transfers, notifies}
}

func (s *Server) connections() (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.listeners {
		if tcp, ok := l.(*streams); ok {
			n += tcp.count()
		}
	}
	return n
}

func (s *streams) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.open)
}

func counter(name, help string, samples ...*dto.Metric) *dto.MetricFamily {
	return &dto.MetricFamily{Name: &name, Help: &help, Type: dto.MetricType_COUNTER.Enum(), Metric: samples}
}

func gauge(name, help string, samples ...*dto.Metric) *dto.MetricFamily {
	return &dto.MetricFamily{Name: &name, Help: &help, Type: dto.MetricType_GAUGE.Enum(), Metric: samples}
}

// sample returns a sample. labels alternates names and values.
func sample(value float64, labels ...string) *dto.Metric {
	m := &dto.Metric{Counter: &dto.Counter{Value: &value}, Gauge: &dto.Gauge{Value: &value}}
	for pair := range slices.Chunk(labels, 2) {
		m.Label = append(m.Label, &dto.LabelPair{Name: &pair[0], Value: &pair[1]})
	}
	return m
}

// counters counts the queries of one listener.
type counters struct {
	queries [2][len(countedTypes) + 1][len(countedRcodes) + 1]atomic.Uint64
	drops   [dropReasons]atomic.Uint64
	_       [64]byte // padding against false sharing
}

// countedTypes have their own label value. The rest are counted as "other".
var countedTypes = [...]uint16{ //nolint:gochecknoglobals // constant
	mdns.TypeA, mdns.TypeAAAA, mdns.TypeSRV, mdns.TypeNS, mdns.TypeSOA, mdns.TypeTXT, mdns.TypePTR, mdns.TypeANY, mdns.TypeAXFR,
	mdns.TypeIXFR,
}

var countedRcodes = [...]int{ //nolint:gochecknoglobals // constant
	mdns.RcodeSuccess, mdns.RcodeNameError, mdns.RcodeServerFailure, mdns.RcodeRefused,
	mdns.RcodeFormatError, mdns.RcodeNotImplemented, mdns.RcodeNotAuth, mdns.RcodeBadVers,
}

// dropReason is why a query was not answered normally.
type dropReason int

const (
	droppedOverLimit   dropReason = iota // not answered
	truncatedOverLimit                   // empty reply with TC
	droppedMalformed                     // not a valid query
	refusedConnections                   // TCP connection closed
	dropReasons        = iota
)

func (r dropReason) String() string {
	return [...]string{"limit", "limit_truncated", "malformed", "connections"}[r]
}

func (c *counters) answered(transport Transport, qtype uint16, rcode int) {
	t, r := slices.Index(countedTypes[:], qtype), slices.Index(countedRcodes[:], rcode)
	if t < 0 {
		t = len(countedTypes)
	}
	if r < 0 {
		r = len(countedRcodes)
	}
	c.queries[transport][t][r].Add(1)
}

func (c *counters) dropped(why dropReason) { c.drops[why].Add(1) }

func (c *counters) add(other *counters) {
	for transport := range other.queries {
		for t := range other.queries[transport] {
			for r := range other.queries[transport][t] {
				c.queries[transport][t][r].Add(other.queries[transport][t][r].Load())
			}
		}
	}
	for why := range other.drops {
		c.drops[why].Add(other.drops[why].Load())
	}
}
