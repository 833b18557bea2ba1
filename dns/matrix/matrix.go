// Package matrix asks many places for many names at once, and tells who answers which of them rightly.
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

// Document tells who answers which names rightly.
type Document struct {
	Deployment string `json:"deployment"`
	Zone       string `json:"zone"`
	// whose names: clusters, then regions and seeds, and SRV and PTR where there are such records
	Columns []string          `json:"columns"`
	Rows    []Row             `json:"rows"`
	Holes   []Hole            `json:"holes"`
	Away    []string          `json:"away,omitempty"`   // names whose pods are away, which were not asked for
	Unread  map[string]string `json:"unread,omitempty"` // clusters that do not answer, and why: their names were not asked for
}

// Row is what was told at one place.
type Row struct {
	From    string          `json:"from"`
	Kind    string          `json:"kind"` // authority, resolver, replica
	Cells   map[string]Cell `json:"cells"`
	Problem string          `json:"problem,omitempty"` // why it could not be asked
}

// Cell counts names.
type Cell struct {
	Right int `json:"right"`
	Asked int `json:"asked"`
}

// Hole is an answer that is not what it should be.
type Hole struct {
	From   string   `json:"from"`
	Name   string   `json:"name"`
	Type   string   `json:"type"` // address (A and AAAA), SRV or PTR
	Wanted []string `json:"wanted"`
	Got    []string `json:"got"`
	Why    string   `json:"why,omitempty"` // why there was no answer
	Dead   bool     `json:"-"`             // nothing could be asked there
}

// Wrong tells whether anything was answered wrongly, or could not be asked.
func (d Document) Wrong() bool {
	return len(d.Holes) > 0 || slices.ContainsFunc(d.Rows, func(r Row) bool { return r.Problem != "" })
}

// Asked tells whether anything was.
func (d Document) Asked() bool {
	return slices.ContainsFunc(d.Rows, func(r Row) bool { return len(r.Cells) > 0 })
}

// Matrix is what every vantage says of every name.
type Matrix struct {
	doc   Document
	asked []Vantage
	Names []Question
	// wants are the names as the clusters call for them now, and those that are away.
	wants     func() (ask []Question, away []string)
	addresses bool // alone

	mu     gosync.Mutex
	holes  map[[2]int]Hole // by vantage and name
	voices []voice         // by vantage
}

// voice is whether a vantage gives answers at all.
type voice struct {
	ever   bool   // it answered something, in any round
	silent int    // questions of this round without an answer, since the last one that had any
	first  int    // the first of those names, by its place
	why    string // it had no answer
}

// New has these vantages asked for what the clusters call for.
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

// renew takes up what the clusters call for now, and tells whether it is something else than before: then everything is to be asked anew.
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

// Unread notes the clusters that do not answer, and why: nobody is asked for their names.
func (m *Matrix) Unread(clusters map[string]string) { m.doc.Unread = clusters }

// AddressesAlone drops the questions for other records.
func (m *Matrix) AddressesAlone() {
	m.addresses = true
	m.renew()
}

// askAgain is how long nothing is asked for between two rounds.
const askAgain = time.Second

// Ask asks everybody for everything that they are asked for, and for what is not right again until the wait is over. Pods that move
// meanwhile change what is right: no wait is needed for that, once.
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

// everything is every question that there is any sense in.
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
			_ = group.Wait() // what became of each is noted
		})
	}
	vantages.Wait()
}

// askOne asks one vantage for one name, unless all of the last questions there, as many as are asked at once, had no answer.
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

// miss notes a question without an answer; of several, what is told is of the first name.
func (o *voice) miss(n int, why string) {
	if o.silent == 0 || n < o.first {
		o.first, o.why = n, why
	}
	o.silent++
}

// gone tells that a vantage does not answer any more in this round; the caller holds mu.
func (m *Matrix) gone(v int) bool { return m.voices[v].silent >= max(1, m.asked[v].Parallel) }

// cannot is why nothing can be asked at a vantage; empty where it answers.
func (m *Matrix) cannot(v int) string {
	if m.gone(v) || !m.voices[v].ever && m.voices[v].silent > 0 {
		return m.voices[v].why
	}
	return ""
}

// inLine is an error as part of a line.
func inLine(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }

// Document is what is printed of it.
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
			case !hole.Dead || row.Problem == "": // what could not be asked at all is told of the row
				doc.Holes = append(doc.Holes, hole)
			}
			row.Cells[q.column] = cell
		}
		doc.Rows = append(doc.Rows, row)
	}
	return doc
}

// Awaits says what asking everybody waits for.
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
