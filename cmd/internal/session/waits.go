package session

import (
	"context"
	"fmt"
	"io"
	"strings"
	gosync "sync"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/matrix"
	"quorate.dev/quorate/dns/sync"
	"quorate.dev/quorate/planner"
)

// quiet is how long a wait may last before quorate says what it waits for.
const quiet = 2 * time.Second

// patient is a provider that says what it waits for, once for each call that takes long.
type patient struct {
	dns.Provider
	server string
	say    *notices
}

// Patiently makes targets say on out which name server they wait for, and for which of its zones.
func Patiently(targets []sync.Target, out io.Writer) {
	say := &notices{out: out}
	for i, t := range targets {
		targets[i].Provider = patient{t.Provider, t.Server, say}
	}
}

// Read reads the zone.
func (p patient) Read(ctx context.Context, zone string, names []string) (dns.Snapshot, error) {
	defer p.say.after(fmt.Sprintf("waiting for DNS server %s to respond for DNS zone %s", p.server, zone))()
	return p.Provider.Read(ctx, zone, names)
}

// Apply applies change sets.
func (p patient) Apply(ctx context.Context, zone string, sets []dns.ChangeSet) ([]dns.Result, error) {
	names := "1 record set"
	if len(sets) != 1 {
		names = fmt.Sprintf("%d record sets", len(sets))
	}
	defer p.say.after(fmt.Sprintf("waiting for DNS server %s to update %s in DNS zone %s", p.server, names, zone))()
	return p.Provider.Apply(ctx, zone, sets)
}

// notices are lines that are written whole, one after the other.
type notices struct {
	mu   gosync.Mutex
	out  io.Writer
	last string // the last line that change wrote
}

// after writes a line after a while, unless the wait that it is about has ended: the returned function says that. Nothing
// is written once that function has returned.
func (n *notices) after(line string) (ended func()) { return n.once(func() string { return line }) }

// once is like after, but makes the line only when it is due; an empty one is not written.
func (n *notices) once(line func() string) (ended func()) {
	said := make(chan struct{})
	timer := time.AfterFunc(quiet, func() {
		defer close(said)
		n.mu.Lock()
		defer n.mu.Unlock()
		if text := line(); text != "" {
			fmt.Fprintln(n.out, text)
		}
	})
	return func() {
		if !timer.Stop() {
			<-said
		}
	}
}

// AskAll asks everybody in the matrix for every name, and says on out whom it waits for.
func AskAll(ctx context.Context, m *matrix.Matrix, out io.Writer, now Clock, patience time.Duration) error {
	defer (&notices{out: out}).after(m.Awaits(patience))()
	return m.Ask(ctx, now, patience)
}

// change writes a line, unless it was the last one.
func (n *notices) change(line string) {
	if line != n.last {
		n.last = line
		n.say(line)
	}
}

// say writes a line at once.
func (n *notices) say(line string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	fmt.Fprintln(n.out, line)
}

// outwaits is how long a command waits, before it makes a plan, for something that passes by itself: Kubernetes takes some
// seconds to empty a namespace.
const outwaits = planner.GoesWithin

// Settled looks at the clusters for a plan, once everything that passes by itself has passed (Outwait).
func (s *Session) Settled(ctx context.Context, w *Clusters) ([]planner.Observation, error) {
	observed, err := w.Observe(ctx, true)
	if err != nil {
		return nil, err
	}
	return s.Outwait(ctx, w, observed)
}

// Outwait looks at the clusters again and again while a plan is refused for something that passes by itself, such as a
// namespace that is being deleted. It returns what it saw last.
func (s *Session) Outwait(ctx context.Context, w *Clusters, observed []planner.Observation) ([]planner.Observation, error) {
	return outwait(ctx, w, observed, planner.Passing, func() ([]planner.Observation, error) {
		fresh, err := w.Observe(ctx, true)
		if err == nil {
			s.recallFormer(ctx, w, fresh)
		}
		return fresh, err
	})
}

// OutwaitDestroy is Outwait for the plan of a destroy, which compares nothing with the overlays.
func (w *Clusters) OutwaitDestroy(ctx context.Context, observed []planner.Observation) ([]planner.Observation, error) {
	return outwait(ctx, w, observed, planner.BeforeDestroy, func() ([]planner.Observation, error) { return w.Observe(ctx, false) })
}

// outwait looks again while passing names something to wait for.
func outwait(
	ctx context.Context, w *Clusters, observed []planner.Observation, passing func(planner.Input) []string,
	look func() ([]planner.Observation, error),
) ([]planner.Observation, error) {
	said := &notices{out: w.Narration}
	for until := w.Now().Add(outwaits); w.Now().Before(until); {
		awaited := strings.Join(passing(w.Input(observed)), "; ")
		if awaited == "" {
			break
		}
		said.change(fmt.Sprintf("waiting up to %s until %s", outwaits, awaited))
		if !passes(ctx, time.Second) {
			return nil, context.Cause(ctx)
		}
		var err error
		if observed, err = look(); err != nil {
			return nil, err
		}
	}
	return observed, nil
}

// outlast looks at the clusters again and again while objects of the overlays are being deleted, unless the caller has little patience.
// It returns what it saw last.
func (w *Clusters) outlast(ctx context.Context, observed []planner.Observation) ([]planner.Observation, error) {
	if w.Patience > 0 {
		return observed, nil
	}
	return outwait(ctx, w, observed, planner.Fleeting, func() ([]planner.Observation, error) { return w.observeAll(ctx, true) })
}

// passes tells whether the time passes before ctx is done.
func passes(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
