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
	"quorate.dev/quorate/regions"
)

// Document is the result of all lookups, by vantage point and group of names.
type Document struct {
	Deployment string `json:"deployment"`
	Zone       string `json:"zone"`
	// groups of names: clusters, regions, seeds, and SRV and PTR if present
	Columns []string          `json:"columns"`
	Rows    []Row             `json:"rows"`
	Holes   []Hole            `json:"holes"`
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
	Right int `json:"right"`
	Asked int `json:"asked"`
}

// Hole is a lookup that returned a wrong answer or none.
type Hole struct {
	From   string   `json:"from"`
	Name   string   `json:"name"`
	Type   string   `json:"type"` // address (A and AAAA), SRV or PTR
	Wanted []string `json:"wanted"`
	Got    []string `json:"got"`
	Why    string   `json:"why,omitempty"` // the lookup error
	Dead   bool     `json:"-"`             // no response was received
}

// Wrong reports whether any lookup failed or any vantage point was unreachable.
func (d Document) Wrong() bool {
	return len(d.Holes) > 0 || slices.ContainsFunc(d.Rows, func(r Row) bool { return r.Problem != "" })
}

// Asked reports whether any name was looked up.
func (d Document) Asked() bool {
	return slices.ContainsFunc(d.Rows, func(r Row) bool { return len(r.Cells) > 0 })
}

// Matrix tracks the lookup of every name from every vantage point.
type Matrix struct {
	doc   Document
	asked []Vantage
	Names []Question
	// wants returns the current questions, and the names that have no pod.
	wants     func() (ask []Question, away []string)
	addresses bool

	mu     gosync.Mutex
	holes  map[[2]int]Hole // by index of vantage point and name
	voices []voice         // by vantage point
}

// voice tracks whether a vantage point responds at all.
type voice struct {
	ever   bool   // in any round
	silent int    // consecutive queries without a response in this round
	first  int    // the lowest name index among them
	why    string // the error of that query
}

// New returns a Matrix that checks the desired records from the given vantage points.
func New(t *regions.Topology, wanted func() dns.Wanted, reverseZones []string, asked []Vantage) *Matrix {
	m := &Matrix{
		asked: asked, voices: make([]voice, len(asked)),
		doc:   Document{Deployment: t.Metadata.Name, Zone: t.Spec.DNS.Zone},
		wants: func() ([]Question, []string) { return questions(t, wanted(), reverseZones) },
	}
	for _, c := range t.OrderedClusters() {
		m.doc.Columns = append(m.doc.Columns, c.Name)
	}
	m.doc.Columns = append(m.doc.Columns, columnRegions, columnSeeds)
	m.renew()
	return m
}

// renew recomputes the questions. If they changed, it discards all results and returns true.
func (m *Matrix) renew() bool {
	names, away := m.wants()
	if m.addresses {
		names = slices.DeleteFunc(names, func(q Question) bool { return q.Kind != ForAddresses })
	}
	if m.holes != nil && reflect.DeepEqual(names, m.Names) {
		return false
	}
	m.Names, m.doc.Away, m.holes = names, away, map[[2]int]Hole{}
	return true
}

// Unread records the clusters whose names are skipped, with the reason for each.
func (m *Matrix) Unread(clusters map[string]string) { m.doc.Unread = clusters }

// AddressesAlone drops all questions except those for A and AAAA records.
func (m *Matrix) AddressesAlone() {
	m.addresses = true
	m.renew()
}

const askAgain = time.Second

// Ask runs all lookups and retries the failed ones until the timeout expires. If the desired records change meanwhile, it repeats all
// lookups; it does so once even with a zero timeout.
func (m *Matrix) Ask(ctx context.Context, now func() time.Time, patience time.Duration) error {
	until := now().Add(patience)
	pending := m.everything()
	for again := true; ; {
		m.round(ctx, pending)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		waiting := now().Before(until)
		if len(m.holes) == 0 || !waiting && !again {
			return nil
		}
		if again = waiting; waiting {
			select {
			case <-time.After(askAgain):
			case <-ctx.Done():
			}
		}
		pending = map[[2]int]bool{}
		for at := range m.holes {
			pending[at] = true
		}
		if m.renew() {
			pending = m.everything()
		} else if !waiting {
			return nil
		}
	}
}

// everything maps each pair of vantage point and name to whether the lookup applies.
func (m *Matrix) everything() map[[2]int]bool {
	out := map[[2]int]bool{}
	for v := range m.asked {
		for n, q := range m.Names {
			out[[2]int{v, n}] = m.asked[v].answersFor(q)
		}
	}
	return out
}

func (m *Matrix) round(ctx context.Context, pending map[[2]int]bool) {
	for v := range m.voices {
		m.voices[v] = voice{ever: m.voices[v].ever}
	}
	var vantages gosync.WaitGroup
	for v := range m.asked {
		vantages.Go(func() {
			var group errgroup.Group
			group.SetLimit(max(1, m.asked[v].Parallel))
			for n := range m.Names {
				if pending[[2]int{v, n}] {
					group.Go(func() error { m.askOne(ctx, v, n); return nil })
				}
			}
			_ = group.Wait() // runLookup records the errors
		})
	}
	vantages.Wait()
}

// askOne looks up name n from vantage point v and records the result. It skips the query if v is unreachable.
func (m *Matrix) askOne(ctx context.Context, v, n int) {
	q := m.Names[n]
	hole := Hole{From: m.asked[v].Label, Name: q.Name, Type: q.Kind, Wanted: q.want}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.gone(v) {
		hole.Dead, hole.Why = true, m.voices[v].why
		m.holes[[2]int{v, n}] = hole
		return
	}
	m.mu.Unlock()
	got, err := m.asked[v].Ask(ctx, q)
	m.mu.Lock()
	if hole.Dead = errors.Is(err, ErrCannotAsk); hole.Dead {
		m.voices[v].miss(n, inLine(err))
	} else {
		m.voices[v].ever, m.voices[v].silent = true, 0
	}
	switch {
	case err != nil:
		hole.Why = inLine(err)
	case dns.AnsweredRightly(got, q.want):
		delete(m.holes, [2]int{v, n})
		return
	default:
		hole.Got = got
	}
	m.holes[[2]int{v, n}] = hole
}

// miss counts a query without a response, and keeps the reason of the lowest name index.
func (o *voice) miss(n int, why string) {
	if o.silent == 0 || n < o.first {
		o.first, o.why = n, why
	}
	o.silent++
}

// gone reports whether the last Parallel queries of this round all got no response. The caller holds mu.
func (m *Matrix) gone(v int) bool { return m.voices[v].silent >= max(1, m.asked[v].Parallel) }

// cannot returns why a vantage point cannot be queried, or "" if it responds.
func (m *Matrix) cannot(v int) string {
	if m.gone(v) || !m.voices[v].ever && m.voices[v].silent > 0 {
		return m.voices[v].why
	}
	return ""
}

func inLine(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }

// Document returns the results.
func (m *Matrix) Document() Document {
	doc := m.doc
	for _, more := range []string{columnServices, columnReverse} {
		if slices.ContainsFunc(m.Names, func(q Question) bool { return q.column == more }) {
			doc.Columns = append(slices.Clip(doc.Columns), more)
		}
	}
	for v, vantage := range m.asked {
		row := Row{From: vantage.Label, Kind: vantage.Kind, Problem: m.cannot(v), Cells: map[string]Cell{}}
		for n, q := range m.Names {
			if !vantage.answersFor(q) {
				continue
			}
			cell := row.Cells[q.column]
			cell.Asked++
			hole, wrong := m.holes[[2]int{v, n}]
			switch {
			case !wrong:
				cell.Right++
			case !hole.Dead || row.Problem == "": // an unreachable vantage point is reported once, in its row
				doc.Holes = append(doc.Holes, hole)
			}
			row.Cells[q.column] = cell
		}
		doc.Rows = append(doc.Rows, row)
	}
	return doc
}

// Awaits returns a progress message for RunLookups.
func (m *Matrix) Awaits(patience time.Duration) string {
	labels := make([]string, len(m.asked))
	for i, v := range m.asked {
		labels[i] = v.Label
	}
	text := fmt.Sprintf("waiting for lookups of %d DNS names via %s", len(m.Names), strings.Join(labels, ", "))
	if patience > 0 {
		text += fmt.Sprintf("; incorrect results are retried for up to %s", patience)
	}
	return text
}
