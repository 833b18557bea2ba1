package fleet

import (
	"context"
	"maps"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// withLeavers adds the clusters that are being removed to an observed input, as a session does.
func withLeavers(f *Fleet, in planner.Input) planner.Input {
	leavers := regions.Leavers(in.Topology, planner.States(in.Observed))
	in.Topology = regions.Widened(in.Topology, leavers)
	if len(leavers) > 0 {
		f.want(in.Topology)
	}
	for _, l := range leavers {
		o := f.clusters[l.Cluster.Name].observation(nil)
		if why := l.Disowns(o.State); o.Unreachable == "" && why != "" {
			o = planner.Observation{Cluster: o.Cluster, Unreachable: why}
		}
		in.Observed = append(in.Observed, o)
	}
	return in
}

// staying returns the clusters that the topology file lists, sorted.
func staying(f *Fleet) []string {
	if len(regions.LeavingClusters(f.topology)) == 0 {
		return f.names()
	}
	return slices.DeleteFunc(slices.Clone(f.names()), func(name string) bool { return regions.Leaves(f.topology, name) })
}

type withdrawalPort struct{ *run }

// EndAuthority changes nothing, because the simulator has one CA for all clusters.
func (p withdrawalPort) EndAuthority(ctx context.Context, cluster string) ([]string, error) {
	return nil, p.write(ctx, p.clusters[cluster], "end-authority", func() error {
		p.permitted(cluster, "end the authority")
		return nil
	})
}

// EndLeases deletes the Lease, including its record of the lock quorum.
func (p withdrawalPort) EndLeases(ctx context.Context, cluster, _ string) ([]string, error) {
	c := p.clusters[cluster]
	return nil, p.write(ctx, c, "end-lease", func() error {
		p.permitted(cluster, "end the Lease")
		if e := p.electorate(); slices.Contains(slices.Concat(e.Voters, e.Former), cluster) {
			p.violation("the Lease in %s was deleted while that cluster was in the lock quorum", cluster)
		}
		if len(c.sets)+len(c.pods) > 0 {
			p.violation("the Lease in %s was deleted while replicas could still run in that cluster", cluster)
		}
		c.lease, c.term, p.away[cluster] = lease{}, regions.Term{}, true
		p.ballots++
		return nil
	})
}

// EndAccess revokes the token that the removed cluster has for this one.
func (p withdrawalPort) EndAccess(ctx context.Context, cluster, leaver string) ([]string, error) {
	return nil, p.write(ctx, p.clusters[cluster], "end-access", func() error {
		p.permitted(cluster, "end the access of "+leaver)
		server := &p.clusters[leaver].nameServer
		server.tokens = maps.Clone(server.tokens)
		delete(server.tokens, cluster)
		return nil
	})
}

func onRecord(t *regions.Topology) string {
	text, _ := regions.Canonical(regions.Staying(t)) // a parsed topology always marshals
	return string(text)
}
