package session

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"quorate.dev/quorate/cmd/internal/drills"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// Drilled holds the probes of a drill and, after the run, their results.
type Drilled struct {
	Probes []drills.Probe
	// Audited is the replica through which the drill writes to the database, or nil if it does not write.
	Audited *regions.ReplicaID
	Run     string
	drill.Finding
}

// Database returns what a drill needs to query the deployment's database.
func (w *Clusters) Database() drills.Database {
	return drills.Database{
		Topology: w.Topology, Profile: w.Profile, Exec: PodsPort{w}.Exec, Secrets: secretVariables(w.Topology), Narration: w.Narration,
		HostNow: func(ctx context.Context, id regions.ReplicaID) string { return w.hostNow(ctx, id) },
	}
}

// during probes until the returned function is called. It wraps newListener to see the run's events first. It does nothing if d is nil.
func (d *Drilled) during(ctx context.Context, w *Clusters, plan *planner.Plan, begins *func(lines string) Audience) (end func()) {
	if d == nil {
		return func() {}
	}
	asking, stop := context.WithCancel(context.WithoutCancel(ctx))
	told := &timed{plan: plan, locked: make(chan struct{})}
	probers := make([]*drill.Prober, len(d.Probes))
	var group sync.WaitGroup
	for i, p := range d.Probes {
		probers[i] = &drill.Prober{Interval: p.Interval, Timeout: p.Timeout, Ask: p.Ask}
		group.Go(func() { probers[i].Run(asking) })
	}
	if d.Audited != nil {
		group.Go(func() {
			d.Writes = w.Database().Audit(asking, *d.Audited, told.locked)
		})
	}
	audience := *begins
	*begins = func(lines string) Audience {
		told.Audience = audience(lines)
		return told
	}
	return func() {
		stop()
		group.Wait()
		for i, p := range d.Probes {
			d.Accounts = append(d.Accounts, drill.NewAccount(p.Name, p.From, p.Interval, probers[i].Samples()))
		}
		d.Run, d.Times = told.run, told.at
	}
}

// timed records the timestamps of a drill and forwards all events.
type timed struct {
	Audience
	plan   *planner.Plan
	run    string
	at     drill.Times
	locked chan struct{} // closed once the run holds the lock
	begun  bool
}

// Event records when the fault was injected, when it was removed, and when recovery finished. Events arrive sequentially.
func (t *timed) Event(e rollout.Event) {
	starts := e.Type == rollout.EventStepStart
	if starts && !t.begun { // the lock is acquired before the first step
		t.begun = true
		close(t.locked)
	}
	switch {
	case e.Type == rollout.EventRunStart:
		t.run, t.at.Begun = e.Run, e.Time
	case e.Type == rollout.EventFault: // the last one counts: a network partition may take two attempts
		t.at.Struck = e.Time
	case starts && t.step(e).BringsBack:
		t.at.Ended = e.Time
	case e.Type == rollout.EventStepDone && t.step(e).Whole:
		t.at.Whole = e.Time
	}
	t.Audience.Event(e)
}

func (t *timed) step(e rollout.Event) planner.Traits {
	i := slices.IndexFunc(t.plan.Steps, func(s planner.Step) bool { return s.ID == e.Step })
	if i < 0 {
		return planner.Traits{}
	}
	return t.plan.Steps[i].Traits()
}

// KeepDrill writes a drill to every cluster's state ConfigMap. A failed write only prints a note, since other clusters have a copy.
func (w *Clusters) KeepDrill(ctx context.Context, d regions.DrillRecord, n regions.DrillNote) {
	for _, cluster := range w.Names() {
		err := recordsPort{w}.Update(ctx, cluster, func(r *regions.Record) error {
			r.Drills, r.DrillNotes = regions.WithDrill(r.Drills, d), regions.WithDrillNote(r.DrillNotes, n)
			return nil
		})
		if err != nil {
			fmt.Fprintf(w.Narration, "note: could not record this drill in %s: %v\n", cluster, err)
		}
	}
}
