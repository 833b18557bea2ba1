package simulator

import (
	"context"
	"maps"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// observeRemovedClusters adds the clusters that are being removed to an observed input, as a session does.
func observeRemovedClusters(f *Simulator, in planner.Input) planner.Input {
	return observeOtherClusters(f, in, regions.ClustersToRemove(in.Topology, planner.ReachableStates(in.Observed), load.ParseRecorded))
}

// observeOtherClusters adds clusters that the input's topology lacks, as clusters that are being removed.
func observeOtherClusters(f *Simulator, in planner.Input, removed []regions.RemovedCluster) planner.Input {
	in.Topology = regions.WithRemovedClusters(in.Topology, removed)
	if len(removed) > 0 {
		f.setTopology(in.Topology)
	}
	for _, l := range removed {
		o := f.clusters[l.Cluster.Name].observeForPlan(nil)
		if reason := l.OwnershipProblem(o.State); o.Unreachable == "" && reason != "" {
			o = planner.Observation{Cluster: o.Cluster, Unreachable: reason}
		}
		in.Observed = append(in.Observed, o)
	}
	return in
}

// observeClustersToCleanUp separates the tombstoned clusters from an observed input, and reads those to clean up, as a session does.
func observeClustersToCleanUp(f *Simulator, in planner.Input) planner.Input {
	in = planner.SeparateTombstonedClusters(observeRemovedClusters(f, in))
	f.setTopology(in.Topology)
	for i, c := range in.Tombstoned {
		if !slices.Contains(in.CleanUp, c.Name) {
			continue
		}
		o, own := f.clusters[c.Name].observeForPlan(nil), in
		own.Topology = regions.WithRemovedClusters(in.Topology, []regions.RemovedCluster{c.AsRemovedCluster(o.State.Stored,
			load.ParseRecorded)})
		in.Tombstoned[i].Observed = o
		in.Tombstoned[i].Reports = f.databaseClient(own).ReplicaReports(context.Background(), in.Profile, []regions.ClusterState{o.State})
	}
	return in
}

// remainingClusters returns the clusters that the topology file lists, sorted.
func remainingClusters(f *Simulator) []string {
	if len(regions.ClustersBeingRemoved(f.topology)) == 0 {
		return f.clusterNames()
	}
	return slices.DeleteFunc(slices.Clone(f.clusterNames()), func(name string) bool {
		return regions.IsClusterBeingRemoved(f.topology,
			name)
	})
}

type clusterRemovalPort struct{ *simulatedRun }

// DeleteDNSServer changes nothing, because the simulator has one CA for all clusters.
func (p clusterRemovalPort) DeleteDNSServer(ctx context.Context, cluster string) ([]string, error) {
	return nil, p.sendWrite(ctx, p.sim.clusters[cluster], "end-authority", func() error {
		p.checkLockAndIntent(cluster, "end the authority")
		return nil
	})
}

// EndLeases deletes the Lease, including its record of the lock quorum.
func (p clusterRemovalPort) EndLeases(ctx context.Context, cluster, _ string) ([]string, error) {
	c := p.sim.clusters[cluster]
	return nil, p.sendWrite(ctx, c, "end-lease", func() error {
		p.checkLockAndIntent(cluster, "end the Lease")
		if e := p.sim.actualLockQuorum(); slices.Contains(slices.Concat(e.Voters, e.PreviousVoters), cluster) {
			p.sim.reportViolation("the Lease in %s was deleted while that cluster was in the lock quorum", cluster)
		}
		if len(c.statefulSets)+len(c.pods) > 0 {
			p.sim.reportViolation("the Lease in %s was deleted while replicas could still run in that cluster", cluster)
		}
		c.lease, c.term, p.skippedClusters[cluster] = fakeLease{}, regions.Term{}, true
		p.sim.lockChanges++
		return nil
	})
}

// EndAccess revokes the token that the removed cluster has for this one.
func (p clusterRemovalPort) EndAccess(ctx context.Context, cluster, removed string) ([]string, error) {
	return nil, p.sendWrite(ctx, p.sim.clusters[cluster], "end-access", func() error {
		p.checkLockAndIntent(cluster, "end the access of "+removed)
		server := &p.sim.clusters[removed].dnsServer
		server.tokens = maps.Clone(server.tokens)
		delete(server.tokens, cluster)
		return nil
	})
}

func recordedTopologyText(t *regions.Topology) string {
	text, _ := load.CanonicalYAML(regions.WithoutRemovedClusters(t)) // a parsed topology always marshals
	return string(text)
}
