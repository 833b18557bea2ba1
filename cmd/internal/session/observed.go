package session

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// LoadAndObserve loads the deployment and observes every cluster. The overlays are built concurrently, and only the diff waits for them.
// A build error cancels the observation and takes precedence over other errors.
func (s *Session) LoadAndObserve(ctx context.Context, compare bool, options ...func(*Clusters)) (*Clusters, []planner.Observation, error) {
	defer s.setGCPercent(gcPercentSmallHeap)()
	parsed, err := s.ReadTopology(ctx)
	if err != nil {
		return nil, nil, err
	}
	if parsed.isRecorded {
		d, err := recordedDeployment(parsed)
		if err != nil {
			return nil, nil, err
		}
		return s.ConnectAndObserve(ctx, d, compare, options...)
	}
	d, err := s.renderOverlays(parsed)
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	built := make(chan struct{})
	var buildErr error
	build := func() {
		defer close(built)
		if buildErr = d.buildOverlays(); buildErr != nil {
			cancel()
		}
	}
	if len(parsed.Topology.OrderedClusters()) > manyClustersThreshold {
		build() // with many clusters, peak memory matters more than latency
		defer s.setGCPercent(gcPercentLargeHeap)()
	} else {
		go build()
	}
	awaitBuild := func(w *Clusters) { w.waitForBuild = func() bool { <-built; return buildErr == nil } }
	w, observed, err := s.ConnectAndObserve(ctx, d, compare, append([]func(*Clusters){awaitBuild}, options...)...)
	<-built
	if buildErr != nil {
		return nil, nil, buildErr
	}
	return w, observed, err
}

// manyClustersThreshold is the number of clusters above which observation is tuned to save memory.
const manyClustersThreshold = 10

// While the heap is small, Go's default spends a quarter of the CPU time on garbage collection. A higher percentage is slower again,
// because new pages are expensive in virtual machines. The heap is large only once many clusters are being read.
const (
	gcPercentSmallHeap = 300
	gcPercentLargeHeap = 80
)

// setGCPercent applies until the returned function is called, unless GOGC is set.
func (s *Session) setGCPercent(percent int) (restore func()) {
	if s.Env("GOGC") != "" {
		return func() {}
	}
	before := debug.SetGCPercent(percent)
	return func() { debug.SetGCPercent(before) }
}

// ConnectAndObserve creates the clients of a deployment and observes every cluster.
func (s *Session) ConnectAndObserve(
	ctx context.Context, d *Deployment, compare bool, options ...func(*Clusters),
) (*Clusters, []planner.Observation, error) {
	w, err := s.createClusterClients(d)
	if err != nil {
		return nil, nil, err
	}
	IncludeRemovedClusters(w)
	for _, option := range options {
		option(w)
	}
	if compare && w.EndpointsErr != nil {
		return nil, nil, failure.WithHint(failure.InvalidInput(w.EndpointsErr), HintSetAPIServers)
	}
	observed, err := w.Observe(ctx, compare)
	if err == nil && compare {
		s.recoverPreviousTemplates(ctx, w, observed)
	}
	return w, observed, err
}

// WatchChanges signals changes in any cluster. Signals are coalesced until they are received.
func (w *Clusters) WatchChanges(ctx context.Context) <-chan struct{} {
	out := make(chan struct{}, 1)
	for _, name := range w.ClusterNames() {
		c, scope := w.clientAndScope(name)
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

// observeAsRendered is Observe for the topology as it is.
func (w *Clusters) observeAsRendered(ctx context.Context, compare bool) ([]planner.Observation, error) {
	if compare && !w.PartialInput.ReadOnly {
		w.EnableSecretReads() // the plan may be applied
	}
	if compare {
		w.comparesOverlays = true
		w.forgetEvidence()
	} else {
		w.stragglers.reset()
		w.sizePrefetches.Clear()
	}
	out, err := w.observeAllClusters(ctx, compare)
	w.useLiveOverlays(planner.ReachableStates(out))
	if err != nil || !compare {
		return out, err
	}
	if in := w.PartialInput; in.ChangesTombstones() || len(in.ListedTombstones()) > 0 {
		w.observeClustersToCleanUp(ctx)
		return out, context.Cause(ctx) // the plan does not apply the topology, so it needs no other queries
	}
	if out, err = w.waitForTerminatingObjects(ctx, out); err != nil {
		return nil, err
	}
	w.discoverCAIfNeeded(ctx, out)
	if planner.SetTrustAnnotation(planner.WithoutRemovedClusters(w.PlanInput(out))) {
		return w.observeAsRendered(ctx, compare) // the pod templates include the number of CA changes, which is known only now
	}
	w.checkUserProvidedSecrets(ctx, out)
	w.keepEvidence(w.collector().ForApply(ctx, w.PlanInput(out)), out)
	return out, nil
}

// observeAllClusters includes the clusters that are being removed.
func (w *Clusters) observeAllClusters(ctx context.Context, compare bool) ([]planner.Observation, error) {
	out, err := w.observeRemovedClusters(ctx, w.observeListedClusters(ctx, compare))
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if err != nil {
		return nil, err
	}
	return planner.MajorityView(w.Topology, w.PartialInput.ExcludedRegions, out), nil
}

// observeClusters observes the named clusters in parallel. onResponse, if set, is called after each response, one call at a time.
func (w *Clusters) observeClusters(ctx context.Context, names []string, compare bool,
	onResponse func(done []planner.Observation, pending []string),
) []planner.Observation {
	out := make([]planner.Observation, len(names))
	responded := make([]atomic.Bool, len(names))
	defer (&noticePrinter{out: w.Narration}).printFuncIfSlow(func() string { return describePendingClusters(names, responded) })()
	var group sync.WaitGroup
	var mu sync.Mutex
	done, pending, pacer := make([]planner.Observation, 0, len(names)), names, newClusterPacer(runtime.GOMAXPROCS(0))
	for i, name := range names {
		group.Go(func() {
			if observe := func() { out[i] = w.ObserveCluster(ctx, name, compare) }; compare {
				pacer.run(observe)
			} else {
				observe() // a status sends few requests, and must notice an unreachable cluster soon
			}
			responded[i].Store(true)
			mu.Lock()
			defer mu.Unlock()
			if done, pending = append(done, out[i]), lists.Difference(pending, []string{name}); onResponse != nil {
				onResponse(done, pending)
			}
		})
	}
	group.Wait()
	return out
}

// describePendingClusters returns "" if all clusters have responded.
func describePendingClusters(names []string, responded []atomic.Bool) string {
	var pending []string
	for i, name := range names {
		if !responded[i].Load() {
			pending = append(pending, name)
		}
	}
	if len(pending) == 0 {
		return ""
	}
	return "waiting for a response from " + strings.Join(pending, ", ")
}

// waitForDesiredObjects returns nil if the overlays cannot be built.
func (w *Clusters) waitForDesiredObjects(cluster string) []map[string]any {
	if w.waitForBuild != nil && !w.waitForBuild() {
		return nil
	}
	return w.Desired[cluster]
}

func (w *Clusters) shouldQueryVoters(cluster string, compare bool) bool {
	return (compare || w.alwaysQueryVoters) && !w.PartialInput.ReadOnly && !regions.IsClusterBeingRemoved(w.Topology, cluster)
}

// ObserveCluster observes one cluster.
func (w *Clusters) ObserveCluster(ctx context.Context, name string, compare bool) planner.Observation {
	timeout := w.Timeout
	if retry, was := w.wasUnreachable[name]; retry {
		timeout = lostClusterTimeout
	} else if was {
		return planner.Observation{
			Cluster: name, Unreachable: "it was unreachable when the run started", State: regions.ClusterState{Cluster: name},
		}
	}
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	return w.observeAndCompare(ctx, name, compare)
}

func (w *Clusters) observeAndCompare(ctx context.Context, name string, compare bool) planner.Observation {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cluster := w.ByName[name]
	o := planner.Observation{Cluster: name}
	var observeErr, compareErr error
	var group sync.WaitGroup
	scope := w.Scopes[name]
	scope.AskZoneCopy = (compare || w.RunOptionalChecks) && !w.PartialInput.ReadOnly && w.Topology.Spec.Locality.Zone == "podLabel"
	if compare {
		scope.Desired = func() []map[string]any { return w.waitForDesiredObjects(name) }
	}
	group.Go(func() {
		if o.State, observeErr = w.readClusterState(ctx, cluster, scope); observeErr != nil {
			if errors.Is(observeErr, lateClusterError{}) {
				cancel() // the comparison would wait for its own timeout
			}
			return
		}
		if w.profileGuard.observe(name, o.State.Stored); w.shouldQueryVoters(name, compare) {
			w.prefetchDatabaseSizes(ctx, o.State, compare)
			w.queryReplicationRules(ctx, o.State)
		}
		observeErr = w.observeHostNetwork(ctx, &o.State, compare)
	})
	if compare {
		group.Go(func() {
			if desired := w.waitForDesiredObjects(name); desired != nil {
				o.Objects, compareErr = w.compareOverlay(ctx, name, desired)
			}
		})
	}
	group.Wait()
	if err := cmp.Or(observeErr, compareErr); err != nil {
		o.Unreachable = kube.WithoutClusterName(err).Error()
	}
	if why := cmp.Or(w.removedClusters.describeIdentityProblem(o), o.Unreachable); why != "" {
		return planner.Observation{
			Cluster: name, Unreachable: why,
			State: regions.ClusterState{Cluster: name, Region: w.Scopes[name].Region, Namespace: w.Scopes[name].Namespace},
		}
	}
	if o.State.Lease != nil {
		cluster.ObserveLease(w.Scopes[name].Namespace, regions.StateConfigMapName(w.Topology.Metadata.Name), *o.State.Lease, w.Now())
	}
	return o
}

func (w *Clusters) compareOverlay(ctx context.Context, name string, desired []map[string]any) ([]regions.ObjectState, error) {
	cluster, scope := w.ByName[name], w.Scopes[name]
	switch {
	case w.PartialInput.ReadOnly:
		return cluster.CompareReadOnly(ctx, scope, desired)
	case w.PartialInput.ExpectsSync:
		return cluster.CompareAssumingSync(ctx, scope, desired)
	}
	return cluster.Compare(ctx, scope, desired)
}

// readClusterState reads a cluster, unless a status stops waiting for it.
func (w *Clusters) readClusterState(ctx context.Context, cluster *kube.Cluster, scope kube.Scope) (regions.ClusterState, error) {
	result := make(chan regions.ClusterState, 1)
	err := w.stragglers.readCluster(ctx, cluster.Name(), func(ctx context.Context) error {
		state, err := cluster.Observe(ctx, scope)
		result <- state
		return err
	})
	if err != nil {
		return regions.ClusterState{Cluster: cluster.Name(), Region: scope.Region}, err
	}
	return <-result, nil
}
