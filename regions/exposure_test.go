package regions

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// sight is a small deployment's observed states, with the ground truth for each replica. The ground truth is recorded during generation,
// independently of this package's logic.
type sight struct {
	topology *Topology
	states   []ClusterState
	truth    []truth
}

type truth struct {
	member Member
	exists bool
	serves bool
	asked  bool // its StatefulSet includes it
}

// drawSight generates up to three single-cluster regions: complete, partly installed, scaled manually, with leftover PVCs or pods,
// emptied, or unreachable.
func drawSight(rng *rand.Rand) sight {
	t := &Topology{Metadata: Metadata{Name: "db"}}
	t.Spec.Profile, t.Spec.Survive.Model, t.Spec.Survive.Voters = "cockroachdb", ModelRanges, 1+rng.IntN(5)
	t.Spec.Survive.Failure = []Failure{FailureNone, FailureNode, FailureZone, FailureRegion}[rng.IntN(4)]
	if rng.IntN(2) == 0 {
		t.Spec.Profile, t.Spec.Survive.Model = "etcd", ModelQuorumGroup
	}
	record := Record{Exists: true, Clusters: map[string]string{}, Database: DatabaseRecord{Installed: "run"}}
	for i := range 1 + rng.IntN(3) {
		c := Cluster{
			Name: fmt.Sprint("c", i), Replicas: 1 + rng.IntN(2), Zones: []string{fmt.Sprint("r", i, "-a"), fmt.Sprint("r", i, "-b")},
		}
		t.Spec.Regions = append(t.Spec.Regions, Region{Name: fmt.Sprint("r", i), Clusters: []Cluster{c}})
		record.Clusters[c.Name] = "uid"
	}
	out := sight{topology: t}
	silent, emptied := rng.IntN(6), rng.IntN(8) // a cluster index, or out of range for none
	for i, region := range t.Spec.Regions {
		c := region.Clusters[0]
		switch {
		case i == silent:
			out.lose(region)
		case i == emptied:
			out.states = append(out.states, ClusterState{Cluster: c.Name})
			others := len(t.Spec.Regions) - 1
			if others > 1 || others == 1 && silent >= len(t.Spec.Regions) || t.DeclaresMembers() {
				out.lose(region) // known from another cluster's state ConfigMap, or from the static member list
			}
		default:
			state := ClusterState{Cluster: c.Name, Record: record}
			out.draw(rng, region, &state)
			out.states = append(out.states, state)
		}
	}
	return out
}

// lose adds every declared replica of a region as a member that is down.
func (s *sight) lose(region Region) {
	c := region.Clusters[0]
	for ordinal := range c.Replicas {
		s.truth = append(s.truth, truth{exists: true, member: Member{
			ID: ReplicaID{Cluster: c.Name, Pool: "db", Ordinal: ordinal}, Region: region.Name, Zone: c.Zones[ordinal%2],
		}})
	}
}

// draw gives a cluster a StatefulSet of random size, and random pods and PVCs.
func (s *sight) draw(rng *rand.Rand, region Region, state *ClusterState) {
	c, replicas := region.Clusters[0], rng.IntN(4)
	state.StatefulSets = []StatefulSetState{{Name: "db", Replicas: replicas}}
	for ordinal := range 3 {
		id := ReplicaID{Cluster: c.Name, Pool: "db", Ordinal: ordinal}
		is := truth{member: Member{ID: id, Region: region.Name, Zone: c.Zones[ordinal%2]}, asked: ordinal < replicas}
		is.exists = is.asked || s.topology.DeclaresMembers() && ordinal < c.Replicas
		if rng.IntN(4) == 0 {
			state.Claims = append(state.Claims, ClaimState{Name: fmt.Sprint("data-db-", ordinal)})
			is.exists = true
		}
		if is.asked && rng.IntN(4) > 0 || rng.IntN(5) == 0 {
			pod := PodState{
				ID: id, Phase: "Running", Ready: rng.IntN(4) > 0, Terminating: rng.IntN(9) == 0, Node: fmt.Sprint("n", rng.IntN(3)),
				Zone: c.Zones[rng.IntN(2)],
			}
			is.exists, is.serves = true, pod.Ready && !pod.Terminating
			is.member.Node, is.member.Zone = pod.Node, pod.Zone
			state.Pods = append(state.Pods, pod)
		}
		s.truth = append(s.truth, is)
	}
}

// layout returns the true members, and those that are down, including alsoDown.
func (s *sight) layout(unasked Unasked, also []ReplicaID) (l Layout, down set) {
	survive := s.topology.Spec.Survive
	l = Layout{Model: survive.Model, Voters: survive.Voters, Promise: survive.Failure}
	for _, is := range s.truth {
		gone := unasked == UnaskedLeave && !is.asked
		if !is.exists || gone && survive.Model == ModelRanges {
			continue
		}
		if !is.serves || gone || slices.Contains(also, is.member.ID) {
			down |= 1 << len(l.Members)
		}
		l.Members = append(l.Members, is.member)
	}
	return l, down
}

func TestExposureIsWhatEnumerationSays(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for n := range 10_000 {
		s := drawSight(rng)
		var also []ReplicaID
		for _, is := range s.truth {
			if rng.IntN(5) == 0 {
				also = append(also, is.member.ID)
			}
		}
		for _, unasked := range []Unasked{UnaskedStay, UnaskedLeave} {
			l, down := s.layout(unasked, also)
			b, got := newBrute(l), MembersNow(s.topology, s.states, unasked).Exposure(also...)
			if want := b.slack(down); got.Slack != want {
				t.Fatalf("case %d, unasked %d: quorum margin %d, but a placement has %d\n%+v\nwithout %v", n, unasked, got.Slack, want,
					s, also)
			}
			for _, f := range Failures() {
				if want := b.survives(f, down); got.Survives[f] != want {
					t.Fatalf("case %d, unasked %d: survives %s: %v, but enumeration says %v\n%+v\nwithout %v", n, unasked, f,
						got.Survives[f], want, s, also)
				}
			}
		}
	}
}
