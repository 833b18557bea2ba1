package regions

import (
	"cmp"
	"slices"
)

// Term is what a cluster's Lease says in addition to which run has it: which clusters decide about that, and the number of the run.
type Term struct {
	// Epoch grows with every run, so that an older one that wakes up late can be distinguished from the present one. 0: not recorded.
	Epoch      int        `json:"epoch,omitempty"`
	Electorate Electorate `json:"electorate,omitzero"`
}

// EpochAnnotation marks a StatefulSet as belonging to a run.
const EpochAnnotation = "quorate.dev/epoch"

// Electorate has the clusters whose Leases decide who may run: the run that has most of them. Any two majorities have a cluster
// in common, so two runs can never have one at the same time, and a region may be silent.
//
// It changes in two moves, as in Raft (Ongaro and Ousterhout 2014, §6). The first names both the new voters and the former
// ones, and from then on a run needs a majority of both. Once a majority of both knows that, the second move names only the new
// ones.
type Electorate struct {
	Epoch   int      `json:"epoch,omitempty"`   // of the run that set it; 0: not set by a run
	Version int      `json:"version,omitempty"` // grows with each move of that run
	Voters  []string `json:"voters,omitempty"`  // sorted
	Former  []string `json:"former,omitempty"`  // the previous voters, while it changes
}

// Voters returns the clusters that should have a vote according to the topology, sorted: the first cluster of each region, so
// that a lost region costs only one vote. A cluster that leaves has none.
func Voters(t *Topology) []string {
	return Staying(t).firstClusterPerRegion(func(string) bool { return true })
}

// firstClusterPerRegion returns the first matching cluster of each region, sorted.
func (t *Topology) firstClusterPerRegion(counts func(cluster string) bool) []string {
	var out []string
	for _, region := range t.Spec.Regions {
		if i := slices.IndexFunc(region.Clusters, func(c Cluster) bool { return counts(c.Name) }); i >= 0 {
			out = append(out, region.Clusters[i].Name)
		}
	}
	slices.Sort(out)
	return out
}

// TermNow returns what is known about former runs. It reads both the Leases and the records, since a Lease may have been deleted.
func TermNow(t *Topology, states []ClusterState) Term {
	var epochs []int
	for _, s := range states {
		there := []int{s.Record.Epoch}
		if s.Lease != nil && s.Lease.Term != nil {
			there = append(there, s.Lease.Term.Epoch)
		}
		for _, set := range s.StatefulSets {
			there = append(there, set.Epoch)
		}
		epochs = append(epochs, slices.Max(slices.DeleteFunc(append(there, 0), func(n int) bool { return n > lastEpoch })))
	}
	return Term{Epoch: LatestEpoch(epochs), Electorate: ElectorateNow(t, states)}
}

// ElectorateNow returns the newest electorate in any Lease, even if it may be wrong: StandingNow decides which one counts. If
// no Lease has any, no run has set one yet, and it is made from the recorded clusters: one of each region in which the
// deployment is known to be. Without a record the topology decides.
func ElectorateNow(t *Topology, states []ClusterState) Electorate {
	newest := Electorate{}
	for _, s := range states {
		if s.Lease != nil && s.Lease.Term != nil {
			newest = newest.Newest(s.Lease.Term.Electorate)
		}
	}
	if newest.Epoch > 0 {
		return newest
	}
	recorded := map[string]bool{}
	for _, s := range states {
		for cluster := range s.Record.Clusters {
			recorded[cluster] = true
		}
	}
	return Electorate{Voters: t.firstClusterPerRegion(func(cluster string) bool { return len(recorded) == 0 || recorded[cluster] })}
}

// Newest returns the one of two electorates that counts. Runs that died may have left several, each in a few clusters: then
// that of the latest run counts.
func (e Electorate) Newest(other Electorate) Electorate {
	if cmp.Or(cmp.Compare(other.Epoch, e.Epoch), cmp.Compare(other.Version, e.Version)) > 0 {
		return other
	}
	return e
}

// Named returns the same electorate, set again by the run with this epoch. Until most clusters have it from the present run, an
// older one may still reappear.
func (e Electorate) Named(epoch int) Electorate {
	e.Epoch, e.Version = epoch, 1
	return e
}

// Carries reports whether the clusters for which has returns true are a majority of the voters, and while the electorate
// changes also a majority of the former voters.
func (e Electorate) Carries(has func(cluster string) bool) bool {
	return majority(e.Voters, has) && (len(e.Former) == 0 || majority(e.Former, has))
}

// Needed returns how many of the voters a run needs.
func (e Electorate) Needed() int { return len(e.Voters)/2 + 1 }

func majority(voters []string, has func(string) bool) bool {
	n := 0
	for _, cluster := range voters {
		if has(cluster) {
			n++
		}
	}
	return n > len(voters)/2
}

// Without returns the electorate without clusters that people have given up for a while, so that the others decide alone.
func (e Electorate) Without(clusters []string) Electorate {
	gone := func(cluster string) bool { return slices.Contains(clusters, cluster) }
	e.Voters = slices.DeleteFunc(slices.Clone(e.Voters), gone)
	e.Former = slices.DeleteFunc(slices.Clone(e.Former), gone)
	return e
}

// Toward returns the next move towards other voters. done reports whether none is needed.
func (e Electorate) Toward(voters []string) (next Electorate, done bool) {
	switch {
	case len(e.Former) > 0:
		return Electorate{Epoch: e.Epoch, Version: e.Version + 1, Voters: e.Voters}, false // a change that was begun is completed first
	case slices.Equal(e.Voters, voters):
		return e, true
	}
	return Electorate{Epoch: e.Epoch, Version: e.Version + 1, Voters: voters, Former: e.Voters}, false
}
