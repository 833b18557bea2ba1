package regions

import (
	"maps"
	"slices"
	"strings"
)

// StateQuorum is the set of clusters whose state ConfigMaps vote on the recorded state (docs/decisions/lock-and-state.md). A value is
// accepted or rejected by majority. Without a majority either way it is uncertain: nothing acts on it, and the user must repeat the
// command.
type StateQuorum struct{ clusters []string }

// minRegionsForRegionVotes is the number of regions from which each region has one vote. With fewer, each cluster has one.
const minRegionsForRegionVotes = 3

// NewStateQuorum returns the topology's voting clusters, without those that the user has temporarily excluded. With three or more regions
// they are the lock's voters.
func NewStateQuorum(t *Topology, excluded []string) StateQuorum {
	t = WithoutClusters(WithoutRemovedClusters(t), t.ReadOnlyClusters())
	clusters := DeclaredLockVoters(t)
	if len(t.Spec.Regions) < minRegionsForRegionVotes {
		clusters = nil
		for _, c := range t.OrderedClusters() {
			clusters = append(clusters, c.Name)
		}
		slices.Sort(clusters)
	}
	return StateQuorum{slices.DeleteFunc(clusters, func(c string) bool { return slices.Contains(excluded, c) })}
}

// IsMajority reports whether these clusters are a majority of the voters.
func (v StateQuorum) IsMajority(clusters []string) bool {
	return isMajority(v.clusters, func(cluster string) bool { return slices.Contains(clusters, cluster) })
}

// voteCount is the result of one vote.
type voteCount struct {
	clustersByValue map[string][]string // sorted
	voters          int                 // including unreachable ones
}

// countVotes groups the voters by the value that get returns. A reachable cluster without a state ConfigMap is not counted as a voter.
func (v StateQuorum) countVotes(states []ClusterState, get func(*StateConfigMap) string) voteCount {
	out := voteCount{clustersByValue: map[string][]string{}, voters: len(v.clusters)}
	for i := range states {
		s := &states[i]
		switch {
		case !slices.Contains(v.clusters, s.Cluster):
		case !s.Stored.Exists:
			out.voters--
		default:
			key := get(&s.Stored)
			out.clustersByValue[key] = append(out.clustersByValue[key], s.Cluster)
		}
	}
	for _, clusters := range out.clustersByValue {
		slices.Sort(clusters)
	}
	return out
}

func (c voteCount) majorityValue() (string, bool) {
	for key, clusters := range c.clustersByValue {
		if 2*len(clusters) > c.voters {
			return key, true
		}
	}
	return "", false
}

// describeSplit describes which clusters recorded a value, and which did not.
func (c voteCount) describeSplit(key string) string {
	var others []string
	for other, clusters := range c.clustersByValue {
		if other != key {
			others = append(others, clusters...)
		}
	}
	slices.Sort(others)
	text := "it is recorded in " + strings.Join(c.clustersByValue[key], ", ")
	if len(others) > 0 {
		text += ", but not in " + strings.Join(others, ", ")
	}
	return text
}

// MajorityView returns the states with the majority's approvals and evacuations, and the effective pause, in every state ConfigMap. One
// cluster is enough for a pause.
func (v StateQuorum) MajorityView(states []ClusterState) []ClusterState {
	out := slices.Clone(states)
	pause, approved, evacuations := v.resolvePause(states), v.majorityApprovals(states), v.resolveEvacuations(states)
	for i := range out {
		out[i].Stored.Control = RunControl{Pause: pause, Approved: approved}
		out[i].Stored.Evacuations = evacuations
	}
	return out
}

// resolvePause returns the active pause, or the last resume. A resume needs a majority.
func (v StateQuorum) resolvePause(states []ClusterState) *Pause {
	ends := map[string]*Pause{}
	resumes := v.countVotes(states, func(r *StateConfigMap) string {
		p := r.Control.Pause
		if p == nil || p.On {
			return ""
		}
		ends[p.voteKey()] = p
		return p.voteKey()
	})
	key, hasMajority := resumes.majorityValue()
	end := ends[key]
	var on *Pause
	for _, s := range states {
		p := s.Stored.Control.Pause
		if p != nil && p.On && (!hasMajority || end == nil || p.At.After(end.At)) && (on == nil || p.At.After(on.At)) {
			on = p
		}
	}
	if on == nil {
		return end
	}
	for _, key := range slices.Sorted(maps.Keys(ends)) {
		if later := ends[key]; later.At.After(on.At) && on.Over == "" {
			still := *on
			still.Over = strings.Join(resumes.clustersByValue[key], ", ")
			return &still
		}
	}
	return on
}

// majorityApprovals returns the run that a majority has approved, by region.
func (v StateQuorum) majorityApprovals(states []ClusterState) map[string]string {
	var out map[string]string
	for _, s := range states {
		for region := range s.Stored.Control.Approved {
			run, hasMajority := v.countVotes(states, func(r *StateConfigMap) string { return r.Control.Approved[region] }).majorityValue()
			if !hasMajority || run == "" {
				continue
			}
			if out == nil {
				out = map[string]string{}
			}
			out[region] = run
		}
	}
	return out
}

// resolveEvacuations returns each cluster's evacuation by majority. An uncertain one has Unconfirmed set and counts as active, so that
// nothing is changed in that cluster.
func (v StateQuorum) resolveEvacuations(states []ClusterState) map[string]Evacuation {
	var out map[string]Evacuation
	for _, s := range states {
		for cluster := range s.Stored.Evacuations {
			if _, counted := out[cluster]; counted {
				continue
			}
			if out == nil {
				out = map[string]Evacuation{}
			}
			out[cluster] = v.resolveEvacuation(cluster, states)
		}
	}
	return out
}

func (v StateQuorum) resolveEvacuation(cluster string, states []ClusterState) Evacuation {
	byKey := map[string]Evacuation{}
	votes := v.countVotes(states, func(r *StateConfigMap) string {
		e := r.Evacuations[cluster]
		byKey[e.voteKey()] = e
		return e.voteKey()
	})
	if key, hasMajority := votes.majorityValue(); hasMajority && key != "" {
		return byKey[key]
	} else if hasMajority {
		return disputedEvacuation(votes, byKey, false)
	}
	return disputedEvacuation(votes, byKey, true)
}

// disputedEvacuation returns the newest evacuation that lacks a majority, with Unconfirmed set.
func disputedEvacuation(votes voteCount, byKey map[string]Evacuation, on bool) Evacuation {
	var newest Evacuation
	key := ""
	for _, other := range slices.Sorted(maps.Keys(votes.clustersByValue)) {
		if other != "" && (key == "" || byKey[other].At.After(newest.At)) {
			key, newest = other, byKey[other]
		}
	}
	if key == "" {
		return byKey[""]
	}
	newest.On = on
	if newest.Unconfirmed == "" {
		newest.Unconfirmed = votes.describeSplit(key)
	}
	return newest
}
