package session

import (
	"context"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

type faultsPort struct {
	w     *Clusters
	begun *sync.Map // activeFault by cluster
}

// begunFault is an injected fault with its start time, by the local clock.
type begunFault struct {
	kube.Fault
	at time.Time
}

// faultOutlives is how long a fault lasts unless quorate renews it: three renewal intervals.
const faultOutlives = time.Minute

func (p faultsPort) in(cluster string) (*kube.Cluster, kube.Fault) {
	scope := p.w.Scopes[cluster]
	return p.w.ByName[cluster], kube.Fault{
		Deployment: scope.Deployment, Namespace: scope.Namespace, Sets: scope.Pools, Image: p.w.Topology.Spec.Image, Lasts: faultOutlives,
	}
}

func (p faultsPort) Begin(ctx context.Context, cluster string, fault planner.Fault, replicas []regions.ReplicaID) error {
	c, f := p.in(cluster)
	f.Stay = fault == planner.FaultStop
	for _, id := range replicas {
		f.Pods = append(f.Pods, id.Pod())
	}
	p.begun.LoadOrStore(cluster, begunFault{f, p.w.Now()}) // a restart may be part of a longer fault
	return c.BeginFault(ctx, f)
}

func (p faultsPort) Cut(ctx context.Context, cluster string, fault planner.Fault, beyond []string) error {
	c, f := p.whole(cluster)
	p.begun.Store(cluster, begunFault{f, p.w.Now()})
	return c.IsolateFault(ctx, f, isolation(fault, beyond))
}

// whole returns a lasting fault that affects all replicas of a cluster.
func (p faultsPort) whole(cluster string) (*kube.Cluster, kube.Fault) {
	c, f := p.in(cluster)
	f.Stay = true
	declared, _ := p.w.Topology.ClusterByName(cluster)
	for _, pool := range p.w.Topology.Pools(declared) {
		for ordinal := range pool.Replicas {
			f.Pods = append(f.Pods, regions.ReplicaID{Cluster: cluster, Pool: pool.Name, Ordinal: ordinal}.Pod())
		}
	}
	return c, f
}

func isolation(fault planner.Fault, beyond []string) kube.Isolation {
	switch fault {
	case planner.FaultNames:
		return kube.Isolation{Names: true}
	case planner.FaultAPI:
		return kube.Isolation{API: true}
	default:
		return kube.Isolation{Ranges: beyond}
	}
}

// PrepareDrill gathers a drill's preconditions: the latest backup, the free space on the remaining volumes, and the traffic that
// NetworkPolicies allow.
func (w *Clusters) PrepareDrill(ctx context.Context, d planner.Drill, observed []planner.Observation) (planner.Drill, error) {
	w.askBackupForDrill(ctx, observed)
	if d.TakesAway() {
		w.AskRoom(ctx, observed)
	}
	var err error
	d.Openings, err = w.openings(ctx, d, observed)
	return d, err
}

// openings finds the NetworkPolicies in reachable clusters that would allow traffic across a drill's network partition.
func (w *Clusters) openings(ctx context.Context, d planner.Drill, observed []planner.Observation) (map[string]planner.Opening, error) {
	if !d.Fault.Cuts() {
		return nil, nil
	}
	out, struck := map[string]planner.Opening{}, planner.ClustersWith(d.Replicas)
	for i := range observed {
		cluster := observed[i].Cluster
		if observed[i].Unreachable != "" || d.Fault != planner.FaultIsolate && !slices.Contains(struck, cluster) {
			continue
		}
		c, f := (faultsPort{w, &sync.Map{}}).whole(cluster)
		outward, inward, err := c.Openings(ctx, f, isolation(d.Fault, planner.Beyond(w.Topology, struck, cluster)))
		if err != nil {
			return nil, err
		}
		out[cluster] = planner.Opening{Out: outward, In: inward}
	}
	return out, nil
}

func (p faultsPort) Renew(ctx context.Context, cluster string) error {
	begun, known := p.begun.Load(cluster)
	if !known {
		return nil // the fault is about to start
	}
	f := begun.(begunFault)
	c, _ := p.in(cluster)
	return c.RenewFault(ctx, f.Fault, p.w.Now().Sub(f.at))
}

func (p faultsPort) End(ctx context.Context, cluster string) error {
	c, f := p.in(cluster)
	return c.EndFault(ctx, f)
}

// Revert removes all injected faults, in all clusters in parallel, and returns the errors by cluster. A dry run only returns the drill's
// leftover objects by cluster.
func (w *Clusters) Revert(ctx context.Context, dry bool) (left map[string][]string, failed map[string]error) {
	left, failed = map[string][]string{}, map[string]error{}
	var mu sync.Mutex
	var group sync.WaitGroup
	for _, name := range w.Names() {
		group.Go(func() {
			var objects []string
			var err error
			if c, f := (faultsPort{w: w}).in(name); dry {
				objects, err = c.FaultLeft(ctx, f)
			} else {
				err = c.EndFault(ctx, f)
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed[name] = err
			} else if len(objects) > 0 {
				left[name] = objects
			}
		})
	}
	group.Wait()
	return left, failed
}
