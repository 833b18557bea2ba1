// Package matrix resolves a deployment's DNS names from several vantage points in parallel, and reports which answers are correct. Start
// with New and Matrix.RunLookups.
package matrix

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	gosync "sync"
	"time"

	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/timers"
	"quorate.dev/quorate/regions"
)

// LookupReport is the result of all lookups, by vantage point and group of names.
type LookupReport struct {
	Deployment string `json:"deployment"`
	Zone       string `json:"zone"`
	// groups of names: clusters, regions, seeds, and SRV and PTR if present
	Columns []string          `json:"columns"`
	Rows    []Row             `json:"rows"`
	Holes   []FailedLookup    `json:"holes"`
	Away    []string          `json:"away,omitempty"`   // names skipped because they have no pod
	Unread  map[string]string `json:"unread,omitempty"` // unreachable cluster → reason; its names are skipped
}

// Row holds the results from one vantage point.
type Row struct {
	From    string          `json:"from"`
	Kind    string          `json:"kind"` // authority, resolver or replica
	Cells   map[string]Cell `json:"cells"`
	Problem string          `json:"problem,omitempty"` // why it could not be queried
}

// Cell counts the correct and total lookups for one row and column.
type Cell struct {
	Correct int `json:"right"`
	Queried int `json:"asked"`
}

// FailedLookup is a lookup that returned a wrong answer or none.
type FailedLookup struct {
	From   string   `json:"from"`
	Name   string   `json:"name"`
	Type   string   `json:"type"` // address (A and AAAA), SRV or PTR
	Wanted []string `json:"wanted"`
	Got    []string `json:"got"`
	Why    string   `json:"why,omitempty"` // the lookup error
	Dead   bool     `json:"-"`             // no response was received
}

// HasFailures reports whether any lookup failed or any vantage point was unreachable.
func (d LookupReport) HasFailures() bool {
	return len(d.Holes) > 0 || slices.ContainsFunc(d.Rows, func(r Row) bool { return r.Problem != "" })
}

// HasResults reports whether any name was looked up.
func (d LookupReport) HasResults() bool {
	return slices.ContainsFunc(d.Rows, func(r Row) bool { return len(r.Cells) > 0 })
}

// Matrix tracks the lookup of every name from every vantage point.
type Matrix struct {
	doc           LookupReport
	vantagePoints []VantagePoint
	Names         []Question
	// desiredQuestions returns the current questions, and the names that have no pod.
	desiredQuestions func() (ask []Question, podless []string)
	addressesOnly    bool

	mu           gosync.Mutex
	failures     map[[2]int]FailedLookup // by index of vantage point and name
	reachability []vantageReachability   // by vantage point
}

// vantageReachability tracks whether a vantage point responds at all.
type vantageReachability struct {
	everResponded   bool   // in any round
	unanswered      int    // consecutive queries without a response in this round
	firstUnanswered int    // the lowest name index among them
	reason          string // the error of that query
}

// New returns a Matrix that checks the desired records from the given vantage points.
func New(t *regions.Topology, wanted func() dns.DesiredZone, reverseZones []string, points []VantagePoint) *Matrix {
	m := &Matrix{
		vantagePoints: points, reachability: make([]vantageReachability, len(points)),
		doc:              LookupReport{Deployment: t.Metadata.Name, Zone: t.Spec.DNS.Zone},
		desiredQuestions: func() ([]Question, []string) { return buildQuestions(t, wanted(), reverseZones) },
	}
	for _, c := range t.OrderedClusters() {
		m.doc.Columns = append(m.doc.Columns, c.Name)
	}
	m.doc.Columns = append(m.doc.Columns, columnRegions, columnSeeds)
	m.refreshQuestions()
	return m
}

// refreshQuestions recomputes the questions. If they changed, it discards all results and returns true.
func (m *Matrix) refreshQuestions() bool {
	names, podless := m.desiredQuestions()
	if m.addressesOnly {
		names = slices.DeleteFunc(names, func(q Question) bool { return q.Kind != KindAddress })
	}
	if m.failures != nil && reflect.DeepEqual(names, m.Names) {
		return false
	}
	m.Names, m.doc.Away, m.failures = names, podless, map[[2]int]FailedLookup{}
	return true
}

// SetUnreachableClusters records the clusters whose names are skipped, with the reason for each.
func (m *Matrix) SetUnreachableClusters(clusters map[string]string) { m.doc.Unread = clusters }

// SetClusterViews makes a vantage point with a Viewer expect the records that seenFrom returns for that cluster. They differ from the
// shared records if the deployment has load balancers.
func (m *Matrix) SetClusterViews(t *regions.Topology, seenFrom func(cluster string) dns.DesiredZone) {
	shared := m.desiredQuestions
	m.desiredQuestions = func() ([]Question, []string) {
		questions, podless := shared()
		for _, c := range t.OrderedClusters() {
			inView, _ := buildQuestions(t, seenFrom(c.Name), nil)
			addViewAnswers(questions, c.Name, inView)
		}
		return questions, podless
	}
	m.refreshQuestions()
}

// RestrictToAddresses drops all questions except those for A and AAAA records.
func (m *Matrix) RestrictToAddresses() {
	m.addressesOnly = true
	m.refreshQuestions()
}

const retryInterval = time.Second

// RunLookups runs all lookups and retries the failed ones until the timeout expires. If the desired records change meanwhile, it repeats
// all lookups; it does so once even with a zero timeout.
func (m *Matrix) RunLookups(ctx context.Context, now func() time.Time, timeout time.Duration) error {
	deadline := now().Add(timeout)
	pending := m.allLookups()
	for mayRetry := true; ; {
		m.runLookupRound(ctx, pending)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		waiting := now().Before(deadline)
		if len(m.failures) == 0 || !waiting && !mayRetry {
			return nil
		}
		if mayRetry = waiting; waiting {
			timers.Sleep(ctx, retryInterval)
		}
		pending = map[[2]int]bool{}
		for key := range m.failures {
			pending[key] = true
		}
		if m.refreshQuestions() {
			pending = m.allLookups()
		} else if !waiting {
			return nil
		}
	}
}

// allLookups maps each pair of vantage point and name to whether the lookup applies.
func (m *Matrix) allLookups() map[[2]int]bool {
	out := map[[2]int]bool{}
	for v := range m.vantagePoints {
		for n, q := range m.Names {
			out[[2]int{v, n}] = m.vantagePoints[v].supportsQuestion(q)
		}
	}
	return out
}

func (m *Matrix) runLookupRound(ctx context.Context, pending map[[2]int]bool) {
	for v := range m.reachability {
		m.reachability[v] = vantageReachability{everResponded: m.reachability[v].everResponded}
	}
	var vantages gosync.WaitGroup
	for v := range m.vantagePoints {
		vantages.Go(func() {
			var group errgroup.Group
			group.SetLimit(max(1, m.vantagePoints[v].Parallel))
			for n := range m.Names {
				if pending[[2]int{v, n}] {
					group.Go(func() error { m.runLookup(ctx, v, n); return nil })
				}
			}
			_ = group.Wait() // runLookup records the errors
		})
	}
	vantages.Wait()
}

// runLookup looks up name n from vantage point v and records the result. It skips the query if v is unreachable.
func (m *Matrix) runLookup(ctx context.Context, v, n int) {
	q := m.Names[n].seenFrom(m.vantagePoints[v].Viewer)
	failure := FailedLookup{From: m.vantagePoints[v].Label, Name: q.Name, Type: q.Kind, Wanted: q.want}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.isUnreachable(v) {
		failure.Dead, failure.Why = true, m.reachability[v].reason
		m.failures[[2]int{v, n}] = failure
		return
	}
	m.mu.Unlock()
	got, err := m.vantagePoints[v].Query(ctx, q)
	m.mu.Lock()
	if failure.Dead = errors.Is(err, ErrQueryFailed); failure.Dead {
		m.reachability[v].recordNoResponse(n, singleLineError(err))
	} else {
		m.reachability[v].everResponded, m.reachability[v].unanswered = true, 0
	}
	switch {
	case err != nil:
		failure.Why = singleLineError(err)
	case q.accepts(got):
		delete(m.failures, [2]int{v, n})
		return
	default:
		failure.Got = got
	}
	m.failures[[2]int{v, n}] = failure
}

// recordNoResponse counts a query without a response, and keeps the reason of the lowest name index.
func (o *vantageReachability) recordNoResponse(n int, reason string) {
	if o.unanswered == 0 || n < o.firstUnanswered {
		o.firstUnanswered, o.reason = n, reason
	}
	o.unanswered++
}

// isUnreachable reports whether the last Parallel queries of this round all got no response. The caller holds mu.
func (m *Matrix) isUnreachable(v int) bool {
	return m.reachability[v].unanswered >= max(1, m.vantagePoints[v].Parallel)
}

// unreachableReason returns why a vantage point cannot be queried, or "" if it responds.
func (m *Matrix) unreachableReason(v int) string {
	if m.isUnreachable(v) || !m.reachability[v].everResponded && m.reachability[v].unanswered > 0 {
		return m.reachability[v].reason
	}
	return ""
}

func singleLineError(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }

// Document returns the results.
func (m *Matrix) Document() LookupReport {
	doc := m.doc
	for _, column := range []string{columnSRV, columnPTR} {
		if slices.ContainsFunc(m.Names, func(q Question) bool { return q.column == column }) {
			doc.Columns = append(slices.Clip(doc.Columns), column)
		}
	}
	for v, point := range m.vantagePoints {
		row := Row{From: point.Label, Kind: point.Kind, Problem: m.unreachableReason(v), Cells: map[string]Cell{}}
		for n, q := range m.Names {
			if !point.supportsQuestion(q) {
				continue
			}
			cell := row.Cells[q.column]
			cell.Queried++
			failure, failed := m.failures[[2]int{v, n}]
			switch {
			case !failed:
				cell.Correct++
			case !failure.Dead || row.Problem == "": // an unreachable vantage point is reported once, in its row
				doc.Holes = append(doc.Holes, failure)
			}
			row.Cells[q.column] = cell
		}
		doc.Rows = append(doc.Rows, row)
	}
	return doc
}

// DescribeWait returns a progress message for RunLookups.
func (m *Matrix) DescribeWait(timeout time.Duration) string {
	labels := lists.Map(m.vantagePoints, func(v VantagePoint) string { return v.Label })
	text := fmt.Sprintf("waiting for lookups of %d DNS names via %s", len(m.Names), strings.Join(labels, ", "))
	if timeout > 0 {
		text += fmt.Sprintf("; incorrect results are retried for up to %s", timeout)
	}
	return text
}
