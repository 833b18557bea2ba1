package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	gosync "sync"
	"time"

	"quorate.dev/quorate/cmd/internal/nameservers"
	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/planner"
)

// Recognised gives a long-running process outside the clusters access to those whose identity is verified. A cluster that was unreachable
// at startup is added once it responds and matches its recorded UID. Without this check, a wrong context would go unnoticed where
// clusters share a CA.
type Recognised struct {
	w       *Clusters
	awaited map[string]*awaited // the clusters that were unreachable at startup

	mu    gosync.Mutex // guards verified and the values of pending
	known []planner.Observation
}

// awaited is a cluster that was unreachable at startup.
type awaited struct {
	why        error         // why it is not watched; nil once it is verified
	silent     bool          // at the last attempt
	answers    time.Time     // zero while it is unreachable
	recognised chan struct{} // closed once it is verified
}

// standingPatience is how long a long-running process waits for a cluster before starting without it. The process serves and publishes no
// DNS records until then, and a partitioned cluster may drop all packets.
const standingPatience = 5 * time.Second

// Recognise observes the clusters for a long-running process, and fails if a context points to the wrong cluster. Unreachable clusters
// can be verified later.
func (w *Clusters) Recognise(ctx context.Context) ([]planner.Observation, *Recognised, error) {
	w.Patience = standingPatience
	SeeLeavers(w) // members keep their DNS records until they are removed
	observed, err := w.Observe(ctx, false)
	w.leavers.sought = false
	if err != nil {
		return nil, nil, err
	}
	observed = w.withoutEmpty(observed) // a rebuilt cluster must not stop a DNS server
	if err := w.WrongClusters(observed); err != nil {
		return nil, nil, err
	}
	w.Patience = 0 // later observations block nothing
	return observed, w.recognise(observed), nil
}

// recognise expects observations that have passed the identity check.
func (w *Clusters) recognise(observed []planner.Observation) *Recognised {
	r := &Recognised{w: w, awaited: map[string]*awaited{}}
	for _, o := range observed {
		if o.Unreachable == "" {
			r.known = append(r.known, o)
			continue
		}
		r.awaited[o.Cluster] = &awaited{why: errors.New(o.Unreachable), silent: true, recognised: make(chan struct{})}
	}
	return r
}

// Way returns a connector that succeeds once the cluster is verified.
func (r *Recognised) Way(name string) nameservers.Way {
	return func() (nameservers.NameSource, <-chan struct{}, error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if a := r.awaited[name]; a != nil && a.why != nil {
			return nil, a.recognised, a.why
		}
		return r.w.ByName[name], nil, nil
	}
}

// Only makes a DNS server watch only verified clusters.
func (r *Recognised) Only(c *serve.Config) {
	for i, s := range c.Sources {
		c.Sources[i].Client, c.Sources[i].Connector = nil, r.Way(s.Cluster)
	}
}

// Follow polls each cluster that was unreachable until it is verified.
func (r *Recognised) Follow(ctx context.Context) {
	var group gosync.WaitGroup
	for name := range r.awaited {
		group.Go(func() { r.await(ctx, name) })
	}
	group.Wait()
}

func (r *Recognised) await(ctx context.Context, name string) {
	told := ""
	for passes(ctx, awaitedAgain) {
		o := r.w.ObserveOne(ctx, name, false)
		err := r.judge(o)
		if err == nil {
			return
		}
		if o.Unreachable != "" {
			continue
		}
		if err.Error() != told {
			told = err.Error()
			r.w.Log.Warn("cluster is reachable again, but quorate cannot resume watching it yet and will retry", "cluster", name,
				"error", err)
		}
		r.hearAgain(ctx)
	}
}

// silentTimeout limits requests to a cluster that may be unreachable.
const silentTimeout = 3 * time.Second

const awaitedAgain = 2 * time.Second

// recordPatience is how long a cluster that returns without a state ConfigMap waits for another cluster to provide one.
const recordPatience = standingPatience + awaitedAgain

// judge marks a cluster as verified, or returns why it is not. A cluster that contradicts the verified ones is rejected. If no state
// ConfigMap has been read, it allows a grace period for an unreachable cluster that may have one. No cluster has one if quorate did not
// apply the overlays.
func (r *Recognised) judge(o planner.Observation) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	a := r.awaited[o.Cluster]
	a.silent = o.Unreachable != ""
	if a.silent {
		a.why, a.answers = errors.New(o.Unreachable), time.Time{}
		return a.why
	}
	if a.answers.IsZero() {
		a.answers = r.w.Now()
	}
	known := append(slices.Clone(r.known), o)
	if a.why = r.w.WrongClusters(known); a.why != nil {
		return a.why
	}
	if evacuated := known[len(known)-1].Unreachable; evacuated != "" {
		a.why = errors.New(evacuated)
		return a.why
	}
	if err := nameservers.SeedsKnown(known, r.silence()); err != nil && r.w.Now().Sub(a.answers) < recordPatience {
		a.why = fmt.Errorf("waiting up to %s to verify this cluster's UID against another cluster's state ConfigMap. If none can be "+
			"read in that time, the cluster is accepted unverified. Cause: %w", recordPatience, err)
		return a.why
	}
	r.known = known
	close(a.recognised)
	return nil
}

// silence names the clusters that are still unreachable. The caller must hold mu.
func (r *Recognised) silence() error {
	var silent []planner.Observation
	for name, a := range r.awaited {
		if a.silent {
			silent = append(silent, planner.Observation{Cluster: name, Unreachable: a.why.Error()})
		}
	}
	slices.SortFunc(silent, func(a, b planner.Observation) int { return strings.Compare(a.Cluster, b.Cluster) })
	return Silence(silent)
}

// hearAgain re-reads the state of the verified clusters, a majority of which must record that the user confirmed a rebuilt cluster.
func (r *Recognised) hearAgain(ctx context.Context) {
	r.mu.Lock()
	known := slices.Clone(r.known)
	r.mu.Unlock()
	var group gosync.WaitGroup
	for _, o := range known {
		if cluster := r.w.ByName[o.Cluster]; o.State.Record.Exists && cluster != nil {
			group.Go(func() { r.hearOne(ctx, o.Cluster, cluster) })
		}
	}
	group.Wait()
}

func (r *Recognised) hearOne(ctx context.Context, name string, cluster nameservers.NameSource) {
	ctx, cancel := context.WithTimeout(ctx, silentTimeout)
	defer cancel()
	record, err := cluster.ReadRecord(ctx, r.w.Scopes[name].Namespace, r.w.Topology.Metadata.Name)
	if err != nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if at := slices.IndexFunc(r.known, func(k planner.Observation) bool { return k.Cluster == name }); at >= 0 {
		r.known = slices.Clone(r.known)
		r.known[at].State.Record = record
	}
}
