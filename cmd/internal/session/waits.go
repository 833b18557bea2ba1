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

const quiet = 2 * time.Second

// patient is a DNS provider that prints one notice for each slow call.
type patient struct {
	dns.Provider
	server string
	say    *notices
}

// Patiently makes the targets print which DNS server and DNS zone they are waiting for.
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

// notices serialises progress lines from concurrent goroutines.
type notices struct {
	mu   gosync.Mutex
	out  io.Writer
	last string // the last line of printIfChanged
}

// after prints a line after waitNoticeDelay unless cancel is called first. Nothing is printed after cancel returns.
func (n *notices) after(line string) (ended func()) { return n.once(func() string { return line }) }

// once is like printIfSlow, but computes the line when it is due, and skips an empty one.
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

// AskAll resolves every name from every location in the matrix, and prints a notice if that is slow.
func AskAll(ctx context.Context, m *matrix.Matrix, out io.Writer, now Clock, patience time.Duration) error {
	defer (&notices{out: out}).after(m.Awaits(patience))()
	return m.Ask(ctx, now, patience)
}

func (n *notices) change(line string) {
	if line != n.last {
		n.last = line
		n.say(line)
	}
}

func (n *notices) say(line string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	fmt.Fprintln(n.out, line)
}

// outwaits limits the wait for transient conditions before planning, such as a namespace that is being deleted.
const outwaits = planner.GoesWithin

// Settled observes the clusters for a plan and then calls WaitUntilSettled.
func (s *Session) Settled(ctx context.Context, w *Clusters) ([]planner.Observation, error) {
	observed, err := w.Observe(ctx, true)
	if err != nil {
		return nil, err
	}
	return s.Outwait(ctx, w, observed)
}

// Outwait re-reads the clusters while a transient condition, such as a terminating namespace, blocks the plan. It returns the last
// observation.
func (s *Session) Outwait(ctx context.Context, w *Clusters, observed []planner.Observation) ([]planner.Observation, error) {
	return outwait(ctx, w, observed, planner.Passing, func() ([]planner.Observation, error) {
		fresh, err := w.Observe(ctx, true)
		if err == nil {
			s.recallFormer(ctx, w, fresh)
		}
		return fresh, err
	})
}

// OutwaitDestroy is WaitUntilSettled for a destroy, which does not diff the overlays.
func (w *Clusters) OutwaitDestroy(ctx context.Context, observed []planner.Observation) ([]planner.Observation, error) {
	return outwait(ctx, w, observed, planner.BeforeDestroy, func() ([]planner.Observation, error) { return w.Observe(ctx, false) })
}

// outwait re-reads the clusters until no condition is pending or settleTimeout expires.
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

// outlast re-reads the clusters while objects of the overlays are being deleted. It does not wait if a Timeout is set.
func (w *Clusters) outlast(ctx context.Context, observed []planner.Observation) ([]planner.Observation, error) {
	if w.Patience > 0 {
		return observed, nil
	}
	return outwait(ctx, w, observed, planner.Fleeting, func() ([]planner.Observation, error) { return w.observeAll(ctx, true) })
}

// passes reports whether the full duration elapsed.
func passes(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
