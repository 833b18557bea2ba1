package regions

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"quorate.dev/quorate/internal/sampling"
)

// randomDeployment is a small deployment's observed states, with the ground truth for each replica. The ground truth is recorded during
// generation, independently of this package's logic.
type randomDeployment struct {
	topology *Topology
	states   []ClusterState
	replicas []replicaGroundTruth
}

type replicaGroundTruth struct {
	member   Member
	isMember bool
	up       bool
	desired  bool // its StatefulSet includes it
}

// newRandomDeployment generates up to three single-cluster regions: complete, partly installed, scaled manually, with leftover PVCs or
// pods, emptied, or unreachable.
func newRandomDeployment(rng *rand.Rand) randomDeployment {
	t := &Topology{Metadata: Metadata{Name: "db"}}
	t.Spec.Profile, t.Spec.Survive.Model, t.Spec.Survive.Voters = "cockroachdb", ModelRanges, 1+rng.IntN(5)
	t.Spec.Survive.Failure = []Failure{FailureNone, FailureNode, FailureZone, FailureRegion}[rng.IntN(4)]
	if rng.IntN(2) == 0 {
		t.Spec.Profile, t.Spec.Survive.Model = "etcd", ModelQuorumGroup
	}
	record := StateConfigMap{Exists: true, Clusters: map[string]string{}, Database: DatabaseRecord{Installed: "run"}}
	for i := range 1 + rng.IntN(3) {
		c := Cluster{
			Name: fmt.Sprint("c", i), Replicas: 1 + rng.IntN(2), Zones: []string{fmt.Sprint("r", i, "-a"), fmt.Sprint("r", i, "-b")},
		}
		t.Spec.Regions = append(t.Spec.Regions, Region{Name: fmt.Sprint("r", i), Clusters: []Cluster{c}})
		record.Clusters[c.Name] = "uid"
	}
	out := randomDeployment{topology: t}
	unreachable, emptied := rng.IntN(6), rng.IntN(8) // a cluster index, or out of range for none
	for i, region := range t.Spec.Regions {
		c := region.Clusters[0]
		switch {
		case i == unreachable:
			out.markRegionDown(region)
		case i == emptied:
			out.states = append(out.states, ClusterState{Cluster: c.Name})
			others := len(t.Spec.Regions) - 1
			if others > 1 || others == 1 && unreachable >= len(t.Spec.Regions) || t.HasStaticMembership() {
				out.markRegionDown(region) // known from another cluster's state ConfigMap, or from the static member list
			}
		default:
			state := ClusterState{Cluster: c.Name, Stored: record}
			out.populateCluster(rng, region, &state)
			out.states = append(out.states, state)
		}
	}
	return out
}

// markRegionDown adds every declared replica of a region as a member that is down.
func (s *randomDeployment) markRegionDown(region Region) {
	c := region.Clusters[0]
	for ordinal := range c.Replicas {
		s.replicas = append(s.replicas, replicaGroundTruth{isMember: true, member: Member{
			ID: ReplicaID{Cluster: c.Name, Pool: "db", Ordinal: ordinal}, Region: region.Name, Zone: c.Zones[ordinal%2],
		}})
	}
}

// populateCluster gives a cluster a StatefulSet of random size, and random pods and PVCs.
func (s *randomDeployment) populateCluster(rng *rand.Rand, region Region, state *ClusterState) {
	c, replicas := region.Clusters[0], rng.IntN(4)
	state.StatefulSets = []StatefulSetState{{Name: "db", Replicas: replicas}}
	for ordinal := range 3 {
		id := ReplicaID{Cluster: c.Name, Pool: "db", Ordinal: ordinal}
		replica := replicaGroundTruth{member: Member{ID: id, Region: region.Name, Zone: c.Zones[ordinal%2]}, desired: ordinal < replicas}
		replica.isMember = replica.desired || s.topology.HasStaticMembership() && ordinal < c.Replicas
		if rng.IntN(4) == 0 {
			state.PVCs = append(state.PVCs, PVCState{Name: fmt.Sprint("data-db-", ordinal)})
			replica.isMember = true
		}
		if replica.desired && rng.IntN(4) > 0 || rng.IntN(5) == 0 {
			pod := PodState{
				ID: id, Phase: "Running", Ready: rng.IntN(4) > 0, Terminating: rng.IntN(9) == 0, Node: fmt.Sprint("n", rng.IntN(3)),
				Zone: c.Zones[rng.IntN(2)],
			}
			replica.isMember, replica.up = true, pod.Ready && !pod.Terminating
			replica.member.Node, replica.member.Zone = pod.Node, pod.Zone
			state.Pods = append(state.Pods, pod)
		}
		s.replicas = append(s.replicas, replica)
	}
}

// expectedLayout returns the true members, and those that are down, including alsoDown.
func (s *randomDeployment) expectedLayout(surplus SurplusReplicaPolicy, alsoDown []ReplicaID) (l Layout, down memberSet) {
	survive := s.topology.Spec.Survive
	l = Layout{Model: survive.Model, Voters: survive.Voters, Goal: survive.Failure}
	for _, replica := range s.replicas {
		gone := surplus == SurplusCountsAsGone && !replica.desired
		if !replica.isMember || gone && survive.Model == ModelRanges {
			continue
		}
		if !replica.up || gone || slices.Contains(alsoDown, replica.member.ID) {
			down |= 1 << len(l.Members)
		}
		l.Members = append(l.Members, replica.member)
	}
	return l, down
}

func TestObservedFaultToleranceMatchesBruteForce(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for n := range sampling.Size(t, 2_000, 10_000) {
		s := newRandomDeployment(rng)
		var alsoDown []ReplicaID
		for _, replica := range s.replicas {
			if rng.IntN(5) == 0 {
				alsoDown = append(alsoDown, replica.member.ID)
			}
		}
		for _, surplus := range []SurplusReplicaPolicy{SurplusCountsAsMember, SurplusCountsAsGone} {
			l, down := s.expectedLayout(surplus, alsoDown)
			b, got := newBruteForceOracle(l), ObservedMembership(s.topology, s.states, surplus).FaultTolerance(alsoDown...)
			system := b
			if n := len(l.Members); l.Model == ModelRanges && n > 0 {
				l.Voters, l.Goal = []int{1, 1, 3, 3, 5}[min(n, 5)-1], FailureRegion
				system = newBruteForceOracle(l)
			}
			if want := min(b.quorumMargin(down), system.quorumMargin(down)); got.QuorumMargin != want {
				t.Fatalf("case %d, unasked %d: quorum margin %d, but a placement has %d\n%+v\nwithout %v", n, surplus, got.QuorumMargin,
					want,
					s, alsoDown)
			}
			for _, f := range FailureKinds() {
				if want := b.toleratesFailure(f, down) && system.toleratesFailure(f, down); got.Survives[f] != want {
					t.Fatalf("case %d, unasked %d: survives %s: %v, but enumeration says %v\n%+v\nwithout %v", n, surplus, f,
						got.Survives[f], want, s, alsoDown)
				}
			}
		}
	}
}
