package session

import (
	"cmp"
	"context"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// Look loads the deployment and observes every cluster. The overlays are built concurrently, and only the diff waits for them. A build
// error cancels the observation and takes precedence over other errors.
func (s *Session) Look(ctx context.Context, compare bool, wishes ...func(*Clusters)) (*Clusters, []planner.Observation, error) {
	read, err := s.Declare(ctx)
	if err != nil {
		return nil, nil, err
	}
	d, err := s.rendered(read)
	if err != nil {
		return nil, nil, err
	}
	defer s.collecting(len(read.Topology.OrderedClusters()))()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	built := make(chan struct{})
	var buildErr error
	build := func() {
		defer close(built)
		if buildErr = d.build(); buildErr != nil {
			cancel()
		}
	}
	if len(read.Topology.OrderedClusters()) > fewClusters {
		build() // with many clusters, peak memory matters more than latency
	} else {
		go build()
	}
	waits := func(w *Clusters) { w.built = func() bool { <-built; return buildErr == nil } }
	w, observed, err := s.LookAt(ctx, d, compare, append([]func(*Clusters){waits}, wishes...)...)
	<-built
	if buildErr != nil {
		return nil, nil, buildErr
	}
	return w, observed, err
}

// fewClusters is the number of clusters above which observation is tuned to save memory.
const fewClusters = 10

// collecting sets the GC percentage until the returned function is called, unless GOGC is set. With few clusters, the default spends a
// quarter of the CPU time on GC, so the heap may triple; a larger heap is slower again, because new pages are expensive in virtual
// machines. With many clusters, it collects earlier than the default to save memory.
func (s *Session) collecting(clusters int) (end func()) {
	const rarely, often = 200, 50
	if s.Env("GOGC") != "" {
		return func() {}
	}
	percent := rarely
	if clusters > fewClusters {
		percent = often
	}
	before := debug.SetGCPercent(percent)
	return func() { debug.SetGCPercent(before) }
}

// LookAt creates the clients of a deployment and observes every cluster.
func (s *Session) LookAt(
	ctx context.Context, d *Deployment, compare bool, wishes ...func(*Clusters),
) (*Clusters, []planner.Observation, error) {
	w, err := s.connect(d)
	if err != nil {
		return nil, nil, err
	}
	SeeLeavers(w)
	for _, wish := range wishes {
		wish(w)
	}
	if compare && w.NoEndpoints != nil {
		return nil, nil, failure.Advise(failure.Invalid(w.NoEndpoints), NameEndpoints)
	}
	observed, err := w.Observe(ctx, compare)
	if err == nil && compare {
		s.recallFormer(ctx, w, observed)
	}
	return w, observed, err
}

// Changes signals changes in any cluster. Signals are coalesced until they are received.
func (w *Clusters) Changes(ctx context.Context) <-chan struct{} {
	out := make(chan struct{}, 1)
	for _, name := range w.Names() {
		c, scope := w.at(name)
		go func() {
			for range c.Watch(ctx, scope) {
				select {
				case out <- struct{}{}:
				default: // a signal is already pending
				}
			}
		}()
	}
	return out
}

// Observe reads all clusters in parallel. If compare is set, it also diffs them against the overlays and runs the queries that a plan
// needs. Unreachable clusters are part of the result, with the reason, and cause no error.
func (w *Clusters) Observe(ctx context.Context, compare bool) ([]planner.Observation, error) {
	if compare && !w.Given.ReadOnly {
		w.ReadSecrets() // the plan may be applied
	}
	out, err := w.observeAll(ctx, compare)
	if err != nil || !compare {
		return out, err
	}
	if out, err = w.outlast(ctx, out); err != nil {
		return nil, err
	}
	w.askCA(ctx, out)
	if planner.MarkTrust(planner.Staying(w.Input(out))) {
		return w.Observe(ctx, compare) // the pod templates include the number of CA changes, which is known only now
	}
	out = w.askMoves(ctx, out)
	w.queryForPlan(ctx, out)
	w.askOwnSecrets(ctx, out)
	w.readConfigMaps(ctx, out)
	w.askBackup(ctx, out)
	w.AskStorage(ctx, out)
	if w.Given.Prechecks = nil; planner.NeedsPrecheck(w.Input(out)) {
		w.runPrechecks(ctx, out, planner.Build)
	}
	return out, nil
}

// observeAll includes the clusters that are being removed.
func (w *Clusters) observeAll(ctx context.Context, compare bool) ([]planner.Observation, error) {
	out, err := w.observeLeavers(ctx, w.observeEach(ctx, regions.ClusterNames(regions.Staying(w.Topology)), compare))
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if err != nil {
		return nil, err
	}
	return planner.Heard(w.Topology, w.Given.Without, out), nil
}

// observeEach observes the named clusters in parallel.
func (w *Clusters) observeEach(ctx context.Context, names []string, compare bool) []planner.Observation {
	out := make([]planner.Observation, len(names))
	answered := make([]atomic.Bool, len(names))
	defer (&notices{out: w.Narration}).once(func() string { return looksAt(names, answered) })()
	var group sync.WaitGroup
	for i, name := range names {
		group.Go(func() {
			out[i] = w.ObserveOne(ctx, name, compare)
			answered[i].Store(true)
		})
	}
	group.Wait()
	return out
}

// looksAt returns "" if all clusters have responded.
func looksAt(names []string, answered []atomic.Bool) string {
	var left []string
	for i, name := range names {
		if !answered[i].Load() {
			left = append(left, name)
		}
	}
	if len(left) == 0 {
		return ""
	}
	return "waiting for a response from " + strings.Join(left, ", ")
}

// overlay returns nil if the overlays cannot be built.
func (w *Clusters) overlay(cluster string) []map[string]any {
	if w.built != nil && !w.built() {
		return nil
	}
	return w.Desired[cluster]
}

func (w *Clusters) asksVoters(cluster string, compare bool) bool {
	return (compare || w.countsVoters) && !w.Given.ReadOnly && !regions.Leaves(w.Topology, cluster)
}

// ObserveOne observes one cluster.
func (w *Clusters) ObserveOne(ctx context.Context, name string, compare bool) planner.Observation {
	if w.Patience > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, w.Patience)
		defer cancel()
	}
	cluster := w.ByName[name]
	o := planner.Observation{Cluster: name}
	var observeErr, compareErr error
	var group sync.WaitGroup
	scope := w.Scopes[name]
	scope.AskZoneCopy = (compare || w.Surveys) && !w.Given.ReadOnly && w.Topology.Spec.Locality.Zone == "podLabel"
	if compare {
		scope.Wanted = func() []map[string]any { return w.overlay(name) }
	}
	group.Go(func() {
		o.State, observeErr = cluster.Observe(ctx, scope)
		if observeErr == nil && w.asksVoters(name, compare) {
			w.askReplication(ctx, o.State)
		}
	})
	if compare {
		compare := cluster.Compare
		if w.Given.ReadOnly {
			compare = cluster.CompareReadOnly
		}
		group.Go(func() {
			if wanted := w.overlay(name); wanted != nil {
				o.Objects, compareErr = compare(ctx, w.Scopes[name], wanted)
			}
		})
	}
	group.Wait()
	if err := cmp.Or(observeErr, compareErr); err != nil {
		o.Unreachable = kube.Unnamed(err).Error()
	}
	if why := cmp.Or(w.leavers.disowns(o), o.Unreachable); why != "" {
		return planner.Observation{
			Cluster: name, Unreachable: why,
			State: regions.ClusterState{Cluster: name, Region: w.Scopes[name].Region, Namespace: w.Scopes[name].Namespace},
		}
	}
	if o.State.Lease != nil {
		cluster.SightLease(w.Scopes[name].Namespace, regions.RecordName(w.Topology.Metadata.Name), *o.State.Lease, w.Now())
	}
	return o
}
