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
	w      *Clusters
	active *sync.Map // activeFault by cluster
}

// activeFault is an injected fault with its start time, by the local clock.
type activeFault struct {
	kube.Fault
	started time.Time
}

// faultTTL is how long a fault lasts unless quorate renews it: three renewal intervals.
const faultTTL = time.Minute

func (p faultsPort) baseFault(cluster string) (*kube.Cluster, kube.Fault) {
	scope := p.w.Scopes[cluster]
	return p.w.ByName[cluster], kube.Fault{
		Deployment: scope.Deployment, Namespace: scope.Namespace, StatefulSets: scope.Pools, Image: p.w.Topology.Spec.Image,
		Duration: faultTTL,
	}
}

func (p faultsPort) Begin(ctx context.Context, cluster string, fault planner.Fault, replicas []regions.ReplicaID) error {
	c, f := p.baseFault(cluster)
	f.Stay = fault == planner.FaultStop
	for _, id := range replicas {
		f.Pods = append(f.Pods, id.Pod())
	}
	p.active.LoadOrStore(cluster, activeFault{f, p.w.Now()}) // a restart may be part of a longer fault
	return c.BeginFault(ctx, f)
}

func (p faultsPort) Cut(ctx context.Context, cluster string, fault planner.Fault, blockedCIDRs []string) error {
	c, f := p.clusterWideFault(cluster)
	p.active.Store(cluster, activeFault{f, p.w.Now()})
	return c.IsolatePods(ctx, f, isolationForFault(fault, blockedCIDRs))
}

// clusterWideFault returns a lasting fault that affects all replicas of a cluster.
func (p faultsPort) clusterWideFault(cluster string) (*kube.Cluster, kube.Fault) {
	c, f := p.baseFault(cluster)
	f.Stay = true
	declared, _ := p.w.Topology.ClusterByName(cluster)
	for _, pool := range p.w.Topology.Pools(declared) {
		for ordinal := range pool.Replicas {
			f.Pods = append(f.Pods, regions.ReplicaID{Cluster: cluster, Pool: pool.Name, Ordinal: ordinal}.Pod())
		}
	}
	return c, f
}

func isolationForFault(fault planner.Fault, blockedCIDRs []string) kube.Isolation {
	switch fault {
	case planner.FaultDNS:
		return kube.Isolation{Names: true}
	case planner.FaultAPI:
		return kube.Isolation{API: true}
	default:
		return kube.Isolation{Ranges: blockedCIDRs}
	}
}

// PrepareDrill adds the NetworkPolicies that would defeat the drill's network partition.
func (w *Clusters) PrepareDrill(ctx context.Context, d planner.Drill, observed []planner.Observation) (planner.Drill, error) {
	var err error
	d.Openings, err = w.findNetworkPolicyLeaks(ctx, d, observed)
	return d, err
}

// findNetworkPolicyLeaks finds the NetworkPolicies in reachable clusters that would allow traffic across a drill's network partition.
func (w *Clusters) findNetworkPolicyLeaks(ctx context.Context, d planner.Drill,
	observed []planner.Observation,
) (map[string]planner.AllowingPolicies, error) {
	if !d.Fault.IsNetworkPartition() {
		return nil, nil
	}
	out, affected := map[string]planner.AllowingPolicies{}, planner.ClustersOfReplicas(d.Replicas)
	for i := range observed {
		cluster := observed[i].Cluster
		if observed[i].Unreachable != "" || d.Fault != planner.FaultIsolate && !slices.Contains(affected, cluster) {
			continue
		}
		c, f := (faultsPort{w, &sync.Map{}}).clusterWideFault(cluster)
		outward, inward, err := c.PoliciesBypassingIsolation(ctx, f, isolationForFault(d.Fault, planner.BlockedPodCIDRs(w.Topology,
			affected, cluster)))
		if err != nil {
			return nil, err
		}
		out[cluster] = planner.AllowingPolicies{Out: outward, In: inward}
	}
	return out, nil
}

func (p faultsPort) Renew(ctx context.Context, cluster string) error {
	stored, known := p.active.Load(cluster)
	if !known {
		return nil // the fault is about to start
	}
	f := stored.(activeFault)
	c, _ := p.baseFault(cluster)
	return c.RenewFault(ctx, f.Fault, p.w.Now().Sub(f.started))
}

func (p faultsPort) Revert(ctx context.Context, cluster string) error {
	c, f := p.baseFault(cluster)
	return c.EndFault(ctx, f)
}

// RevertDrillFaults removes all injected faults, in all clusters in parallel, and returns the errors by cluster. A dry run only returns
// the drill's leftover objects by cluster.
func (w *Clusters) RevertDrillFaults(ctx context.Context, dryRun bool) (leftovers map[string][]string, failed map[string]error) {
	leftovers, failed = map[string][]string{}, map[string]error{}
	var mu sync.Mutex
	var group sync.WaitGroup
	for _, name := range w.ClusterNames() {
		group.Go(func() {
			var objects []string
			var err error
			if c, f := (faultsPort{w: w}).baseFault(name); dryRun {
				objects, err = c.RemainingFaultObjects(ctx, f)
			} else {
				err = c.EndFault(ctx, f)
			}
			if err == nil && w.Topology.Spec.Endpoints != nil {
				var policies []string
				if policies, err = w.ByName[name].DeleteProbePolicies(ctx, w.Scopes[name], dryRun); dryRun {
					objects = append(objects, policies...)
				}
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed[name] = err
			} else if len(objects) > 0 {
				leftovers[name] = objects
			}
		})
	}
	group.Wait()
	return leftovers, failed
}
