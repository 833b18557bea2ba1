package session

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"quorate.dev/quorate/cmd/internal/drillprobe"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/drill/writeaudit"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// DrillMeasurement holds the probes of a drill and, after the run, their results.
type DrillMeasurement struct {
	Probes []drillprobe.Probe
	// Auditor checks for lost writes. It is nil if the drill does not write to the database.
	Auditor *writeaudit.Auditor
	Run     string
	// HeldLock is set once the run has acquired the lock.
	HeldLock bool
	// NotMeasured names the endpoints that the probes bypass.
	NotMeasured []string
	drill.Measurements

	endpoints []endpointProbe
}

// DrillDatabase returns what a drill needs to query the deployment's database.
func (w *Clusters) DrillDatabase() drillprobe.Database {
	return drillprobe.Database{
		Topology: w.Topology, Profile: w.Profile, Exec: PodsPort{w}.Exec, SecretEnvVars: secretEnvVars(w.Topology), Progress: w.Narration,
		AdvertisedHost: func(ctx context.Context, id regions.ReplicaID) string { return w.currentAdvertisedHost(ctx, id) },
	}
}

// startProbes probes until the returned function is called. It wraps newListener to see the run's events first. It does nothing if d is
// nil.
func (d *DrillMeasurement) startProbes(ctx context.Context, plan *planner.Plan,
	newListener *func(banner string) RunListener,
) (finish func()) {
	if d == nil {
		return func() {}
	}
	probeCtx, stop := context.WithCancel(context.WithoutCancel(ctx))
	recorder := &drillTimeRecorder{plan: plan, locked: make(chan struct{})}
	probers := make([]*drill.Prober, len(d.Probes))
	var group sync.WaitGroup
	d.Accounts = make([]drill.ProbeReport, len(d.endpoints))
	d.startEndpointProbes(probeCtx, &group, d.Accounts)
	for i, p := range d.Probes {
		probers[i] = &drill.Prober{Interval: p.Interval, Timeout: p.Timeout, Probe: p.Check}
		group.Go(func() { probers[i].Run(probeCtx) })
	}
	if d.Auditor != nil {
		group.Go(func() { d.Writes = d.Auditor.Run(probeCtx, recorder.locked) })
	}
	newInner := *newListener
	*newListener = func(banner string) RunListener {
		recorder.RunListener = newInner(banner)
		return recorder
	}
	return func() {
		stop()
		group.Wait()
		for i, p := range d.Probes {
			d.Accounts = append(d.Accounts, drill.NewProbeReport(p.Name, p.From, p.Interval, probers[i].Samples()))
		}
		d.Run, d.Times, d.HeldLock = recorder.run, recorder.times, recorder.started
	}
}

// checkTestWrite returns an error until the database acknowledges a test write. It returns nil if the run makes no test writes.
func (d *DrillMeasurement) checkTestWrite() error {
	if d == nil || d.Auditor == nil {
		return nil
	}
	return d.Auditor.CheckAcknowledged()
}

// drillTimeRecorder records the timestamps of a drill and forwards all events.
type drillTimeRecorder struct {
	RunListener
	plan    *planner.Plan
	run     string
	times   drill.Timeline
	locked  chan struct{} // closed once the run holds the lock
	started bool
}

// Event records when the fault was injected, when it was removed, and when recovery finished. Events arrive sequentially.
func (t *drillTimeRecorder) Event(e rollout.Event) {
	starts := e.Type == rollout.EventStepStart
	if starts && !t.started { // the lock is acquired before the first step
		t.started = true
		close(t.locked)
	}
	switch {
	case e.Type == rollout.EventRunStart:
		t.run, t.times.Begun = e.Run, e.Time
	case e.Type == rollout.EventFault: // the last one counts: a network partition may take two attempts
		t.times.Struck = e.Time
	case starts && t.stepTraits(e).RestoresReplicas:
		t.times.Reverted = e.Time
	case e.Type == rollout.EventStepDone && t.stepTraits(e).LeavesReady:
		t.times.AllRecovered = e.Time
	}
	t.RunListener.Event(e)
}

func (t *drillTimeRecorder) stepTraits(e rollout.Event) planner.Traits {
	i := slices.IndexFunc(t.plan.Steps, func(s planner.Step) bool { return s.ID == e.Step })
	if i < 0 {
		return planner.Traits{}
	}
	return t.plan.Steps[i].Traits()
}

// RecordDrill writes a drill to every cluster's state ConfigMap. A failed write only prints a note, since other clusters have a copy.
func (w *Clusters) RecordDrill(ctx context.Context, d regions.DrillRecord, n regions.DrillNote) {
	for _, cluster := range w.ClusterNames() {
		err := stateConfigMapPort{w}.Update(ctx, cluster, func(r *regions.StateConfigMap) error {
			r.Drills, r.DrillNotes = regions.AppendDrill(r.Drills, d), regions.AppendDrillNote(r.DrillNotes, n)
			return nil
		})
		if err != nil {
			fmt.Fprintf(w.Narration, "note: could not record this drill in %s: %v\n", cluster, err)
		}
	}
}
