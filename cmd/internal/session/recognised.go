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

// Recognised gives a long-running process outside the clusters access to them: at once to those that it saw when it began,
// to the others as soon as they answer and are the ones on record. Without that check, a wrong context would be believed
// where clusters share a certificate authority.
type Recognised struct {
	w       *Clusters
	awaited map[string]*awaited // the clusters that were silent

	mu    gosync.Mutex          // guards what follows, and each of awaited
	known []planner.Observation // of the clusters that are recognised
}

// awaited is a cluster that was silent when the process began.
type awaited struct {
	why        error         // why it is not watched; nil: it is recognised
	silent     bool          // it did not answer when it was last asked
	answers    time.Time     // since when it has answered without a record that tells whether it is the right one; zero: it has not
	recognised chan struct{} // closed once it is recognised
}

// standingPatience is how long a long-running process waits for a cluster before it begins without it. Until then it
// answers no questions and writes no names, and a cluster that is cut off may swallow every packet.
const standingPatience = 5 * time.Second

// Recognise looks at the clusters for a long-running process, and fails if one of them is a wrong one. Silent clusters are
// followed as well, once they answer and are recognised.
func (w *Clusters) Recognise(ctx context.Context) ([]planner.Observation, *Recognised, error) {
	w.Patience = standingPatience
	SeeLeavers(w) // members keep their names until they have left
	observed, err := w.Observe(ctx, false)
	w.leavers.sought = false
	if err != nil {
		return nil, nil, err
	}
	observed = w.withoutEmpty(observed) // a rebuilt cluster does not stop a name server from working
	if err := w.WrongClusters(observed); err != nil {
		return nil, nil, err
	}
	w.Patience = 0 // from now on nobody waits for them
	return observed, w.recognise(observed), nil
}

// recognise begins with the clusters that were observed, none of which is a wrong one.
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

// Way returns the way into a cluster, which is open once the cluster is recognised.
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

// Only makes a server watch no clusters but recognised ones.
func (r *Recognised) Only(c *serve.Config) {
	for i, s := range c.Sources {
		c.Sources[i].Client, c.Sources[i].Connector = nil, r.Way(s.Cluster)
	}
}

// Follow looks at the clusters that were silent, each again and again until it is recognised.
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

// silentTimeout is how long a cluster that may have fallen silent has to answer.
const silentTimeout = 3 * time.Second

// awaitedAgain is how soon a cluster that is not recognised is looked at again.
const awaitedAgain = 2 * time.Second

// recordPatience is how long a cluster that comes back without a record waits for another one to answer with one: the time
// that clusters have at the beginning, and the pause before each is asked again.
const recordPatience = standingPatience + awaitedAgain

// judge returns why a cluster is not recognised; nil if it is from now on. As at the beginning, a cluster that contradicts
// the recognised ones is not part of the deployment. As long as no record was read, another silent cluster may have it, and
// gets time to answer too. If quorate did not apply the overlays, no cluster has one.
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

// silence returns the error of the clusters that have not answered yet. The caller must have locked mu.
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

// hearAgain reads the records of the recognised clusters again: as soon as an operator has said that a cluster was rebuilt,
// they say so too. Most of them must.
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
