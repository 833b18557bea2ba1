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

// Metrics returns a handler that serves Prometheus metrics. Counters are summed at scrape time, so queries need no lock.
func (s *Server) Metrics() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", string(expfmt.NewFormat(expfmt.TypeTextPlain)))
		for _, family := range s.metricFamilies() {
			if _, err := expfmt.MetricFamilyToText(w, family); err != nil {
				s.log.Debug("failed to send metrics", "error", err)
				return
			}
		}
	})
}

// metricFamilies returns all metrics, sorted by name.
func (s *Server) metricFamilies() []*dto.MetricFamily {
	view, _ := s.View()
	out := slices.Concat(s.queryMetrics(), s.clusterMetrics(), s.transferMetrics(), []*dto.MetricFamily{
		newGaugeFamily("quorate_dns_zone_serial", "SOA serial number of the DNS zone.", newSample(float64(view.Serial))),
		newGaugeFamily("quorate_dns_zone_record_sets", "Number of record sets served for the deployment.",
			newSample(float64(len(view.Records)))),
		newGaugeFamily("quorate_dns_zone_names", "Number of DNS names defined by the topology.", newSample(float64(len(view.Names)))),
		newGaugeFamily("quorate_dns_drift_record_sets", "Number of record sets in an external DNS zone that differ from the desired state.",
			newSample(0)), newGaugeFamily("quorate_dns_tcp_connections", "Number of open TCP connections.",
			newSample(float64(s.tcpConnectionCount()))),
	})
	if saved := s.lastSavedUnix.Load(); saved != 0 {
		out = append(out, newGaugeFamily("quorate_dns_state_saved_timestamp_seconds", "Unix time at which the server last saved its state.",
			newSample(float64(saved))))
	}
	// Omit empty families, such as NOTIFY counts without secondaries.
	out = slices.DeleteFunc(out, func(f *dto.MetricFamily) bool { return len(f.Metric) == 0 })
	slices.SortFunc(out, func(a, b *dto.MetricFamily) int { return strings.Compare(a.GetName(), b.GetName()) })
	return out
}

// queryMetrics returns the answered and dropped queries of all listeners.
func (s *Server) queryMetrics() []*dto.MetricFamily {
	s.mu.Lock()
	perListener := slices.Clone(s.counters)
	s.mu.Unlock()
	total := new(queryCounters)
	for _, c := range perListener {
		total.addCounters(c)
	}
	queries := newCounterFamily("quorate_dns_queries_total", "Total number of DNS queries answered.")
	for transport, protocol := range [...]string{UDP: "udp", TCP: "tcp"} {
		for t := range total.queries[transport] {
			for r := range total.queries[transport][t] {
				if n := total.queries[transport][t][r].Load(); n > 0 {
					queries.Metric = append(queries.Metric, newSample(float64(n), "transport", protocol, "type",
						labelValue(mdns.TypeToString, countedTypes[:], t), "rcode", labelValue(mdns.RcodeToString, countedRcodes[:], r)))
				}
			}
		}
	}
	drops := newCounterFamily("quorate_dns_dropped_total", "Total number of queries and connections not served normally because they "+
		"exceeded a "+
		"limit or were not valid queries.")
	for reason := range dropReasonCount {
		drops.Metric = append(drops.Metric, newSample(float64(total.drops[reason].Load()), "reason", dropReason(reason).String()))
	}
	return []*dto.MetricFamily{queries, drops}
}

// labelValue returns the name of counted[i], or "other" for the overflow index.
func labelValue[K comparable](names map[K]string, counted []K, i int) string {
	if i == len(counted) {
		return "other"
	}
	return names[counted[i]]
}

// clusterMetrics returns the sync status of each cluster.
func (s *Server) clusterMetrics() []*dto.MetricFamily {
	synced := newGaugeFamily("quorate_dns_cluster_synced", "1 if this process has synced the cluster's EndpointSlices, 0 if its DNS "+
		"records come "+
		"from saved state or are unknown.")
	watched := newGaugeFamily("quorate_dns_cluster_watched", "1 if the cluster is currently being watched, 0 if it is unreachable.")
	contact := newGaugeFamily("quorate_dns_cluster_last_contact_timestamp_seconds",
		"Unix time of the last contact with the cluster's API server. Taken from saved state until the first sync.")
	age := newGaugeFamily("quorate_dns_cluster_last_contact_age_seconds", "Seconds since the last contact with the cluster's API server.")
	pods := newGaugeFamily("quorate_dns_cluster_pods", "Last known number of pods in the cluster that have an IP address.")
	for _, c := range s.Status() {
		add := func(f *dto.MetricFamily, v float64) { // a scraper may set its own cluster label
			f.Metric = append(f.Metric, newSample(v, "cluster", c.Cluster, "quorate_cluster", c.Cluster))
		}
		add(synced, boolToFloat(c.Synced))
		add(watched, boolToFloat(c.Synced && c.Err == nil))
		add(pods, float64(c.Pods))
		if at := c.lastContactOrRestored(); !at.IsZero() {
			add(contact, float64(at.UnixMilli())/float64(time.Second/time.Millisecond))
			add(age, max(0, s.now().Sub(at).Seconds()))
		}
	}
	return []*dto.MetricFamily{synced, watched, contact, age, pods}
}

func boolToFloat(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// transferMetrics returns the counts of zone transfers and NOTIFY messages.
func (s *Server) transferMetrics() []*dto.MetricFamily {
	c := s.transfers.counters
	transfers := newCounterFamily("quorate_dns_transfers_total", "Total number of zone transfers to secondary DNS servers.",
		newSample(float64(c.full.Load()), "kind", "full"), newSample(float64(c.incremental.Load()), "kind", "incremental"),
		newSample(float64(c.refused.Load()), "kind", "refused"))
	notifies := newCounterFamily("quorate_dns_notifies_total", "Total number of NOTIFY messages sent to secondary DNS servers.")
	for _, n := range s.notifiers {
		notifies.Metric = append(notifies.Metric,
			newSample(float64(n.acknowledged.Load()), "secondary", n.target.Address, "result", "acknowledged"),
			newSample(float64(n.failed.Load()), "secondary", n.target.Address, "result", "failed"))
	}
	return []*dto.MetricFamily{transfers, notifies}
}

func (s *Server) tcpConnectionCount() (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.listeners {
		if tcp, ok := l.(*tcpListener); ok {
			n += tcp.connectionCount()
		}
	}
	return n
}

func (s *tcpListener) connectionCount() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.open)
}

func newCounterFamily(name, help string, samples ...*dto.Metric) *dto.MetricFamily {
	return &dto.MetricFamily{Name: &name, Help: &help, Type: dto.MetricType_COUNTER.Enum(), Metric: samples}
}

func newGaugeFamily(name, help string, samples ...*dto.Metric) *dto.MetricFamily {
	return &dto.MetricFamily{Name: &name, Help: &help, Type: dto.MetricType_GAUGE.Enum(), Metric: samples}
}

// newSample returns a sample. labels alternates names and values.
func newSample(value float64, labels ...string) *dto.Metric {
	m := &dto.Metric{Counter: &dto.Counter{Value: &value}, Gauge: &dto.Gauge{Value: &value}}
	for pair := range slices.Chunk(labels, 2) {
		m.Label = append(m.Label, &dto.LabelPair{Name: &pair[0], Value: &pair[1]})
	}
	return m
}

// queryCounters counts the queries of one listener.
type queryCounters struct {
	queries [2][len(countedTypes) + 1][len(countedRcodes) + 1]atomic.Uint64
	drops   [dropReasonCount]atomic.Uint64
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
	droppedRateLimit       dropReason = iota // not answered
	truncatedRateLimit                       // empty reply with TC
	droppedMalformed                         // not a valid query
	droppedConnectionLimit                   // TCP connection closed
	dropReasonCount        = iota
)

func (r dropReason) String() string {
	return [...]string{"limit", "limit_truncated", "malformed", "connections"}[r]
}

func (c *queryCounters) countAnswer(transport Transport, qtype uint16, rcode int) {
	t, r := slices.Index(countedTypes[:], qtype), slices.Index(countedRcodes[:], rcode)
	if t < 0 {
		t = len(countedTypes)
	}
	if r < 0 {
		r = len(countedRcodes)
	}
	c.queries[transport][t][r].Add(1)
}

func (c *queryCounters) countDrop(reason dropReason) { c.drops[reason].Add(1) }

func (c *queryCounters) addCounters(other *queryCounters) {
	for transport := range other.queries {
		for t := range other.queries[transport] {
			for r := range other.queries[transport][t] {
				c.queries[transport][t][r].Add(other.queries[transport][t][r].Load())
			}
		}
	}
	for reason := range other.drops {
		c.drops[reason].Add(other.drops[reason].Load())
	}
}
