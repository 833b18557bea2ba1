package regions

import (
	"maps"
	"slices"
	"strings"
)

// Votes is the set of clusters whose state ConfigMaps vote on the recorded state (decision 28). A value is accepted or rejected by
// majority. Without a majority either way it is uncertain: nothing acts on it, and the user must repeat the command.
type Votes struct{ clusters []string }

// fewRegions is the number of regions from which each region has one vote. With fewer, each cluster has one.
const fewRegions = 3

// VotesOf returns the topology's voting clusters, without those that the user has temporarily excluded. With three or more regions they
// are the lock's voters.
func VotesOf(t *Topology, without []string) Votes {
	t = Staying(t)
	clusters := Voters(t)
	if len(t.Spec.Regions) < fewRegions {
		clusters = nil
		for _, c := range t.OrderedClusters() {
			clusters = append(clusters, c.Name)
		}
		slices.Sort(clusters)
	}
	return Votes{slices.DeleteFunc(clusters, func(c string) bool { return slices.Contains(without, c) })}
}

// Most reports whether these clusters are a majority of the voters.
func (v Votes) Most(clusters []string) bool {
	return majority(v.clusters, func(cluster string) bool { return slices.Contains(clusters, cluster) })
}

// count is the result of one vote.
type count struct {
	by     map[string][]string // sorted
	voters int                 // including unreachable ones
}

// of groups the voters by the value that get returns. A reachable cluster without a state ConfigMap is not counted as a voter.
func (v Votes) of(states []ClusterState, say func(*Record) string) count {
	out := count{by: map[string][]string{}, voters: len(v.clusters)}
	for i := range states {
		s := &states[i]
		switch {
		case !slices.Contains(v.clusters, s.Cluster):
		case !s.Record.Exists:
			out.voters--
		default:
			word := say(&s.Record)
			out.by[word] = append(out.by[word], s.Cluster)
		}
	}
	for _, clusters := range out.by {
		slices.Sort(clusters)
	}
	return out
}

func (c count) most() (string, bool) {
	for word, clusters := range c.by {
		if 2*len(clusters) > c.voters {
			return word, true
		}
	}
	return "", false
}

// told describes which clusters recorded a value, and which did not.
func (c count) told(word string) string {
	var others []string
	for other, clusters := range c.by {
		if other != word {
			others = append(others, clusters...)
		}
	}
	slices.Sort(others)
	text := "it is recorded in " + strings.Join(c.by[word], ", ")
	if len(others) > 0 {
		text += ", but not in " + strings.Join(others, ", ")
	}
	return text
}

// Hear returns the states with the majority's approvals and evacuations, and the effective pause, in every state ConfigMap. One cluster
// is enough for a pause.
func (v Votes) Hear(states []ClusterState) []ClusterState {
	out := slices.Clone(states)
	pause, approved, evacuations := v.pause(states), v.approved(states), v.evacuations(states)
	for i := range out {
		out[i].Record.Control = Control{Pause: pause, Approved: approved}
		out[i].Record.Evacuations = evacuations
	}
	return out
}

// pause returns the active pause, or the last resume. A resume needs a majority.
func (v Votes) pause(states []ClusterState) *Pause {
	ends := map[string]*Pause{}
	resumes := v.of(states, func(r *Record) string {
		p := r.Control.Pause
		if p == nil || p.On {
			return ""
		}
		ends[p.word()] = p
		return p.word()
	})
	word, heard := resumes.most()
	end := ends[word]
	var on *Pause
	for _, s := range states {
		p := s.Record.Control.Pause
		if p != nil && p.On && (!heard || end == nil || p.At.After(end.At)) && (on == nil || p.At.After(on.At)) {
			on = p
		}
	}
	if on == nil {
		return end
	}
	for _, word := range slices.Sorted(maps.Keys(ends)) {
		if later := ends[word]; later.At.After(on.At) && on.Over == "" {
			still := *on
			still.Over = strings.Join(resumes.by[word], ", ")
			return &still
		}
	}
	return on
}

// approved returns the run that a majority has approved, by region.
func (v Votes) approved(states []ClusterState) map[string]string {
	var out map[string]string
	for _, s := range states {
		for region := range s.Record.Control.Approved {
			run, heard := v.of(states, func(r *Record) string { return r.Control.Approved[region] }).most()
			if !heard || run == "" {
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

// evacuations returns each cluster's evacuation by majority. An uncertain one has Doubt set and counts as active, so that nothing is
// changed in that cluster.
func (v Votes) evacuations(states []ClusterState) map[string]Evacuation {
	var out map[string]Evacuation
	for _, s := range states {
		for cluster := range s.Record.Evacuations {
			if _, counted := out[cluster]; counted {
				continue
			}
			if out == nil {
				out = map[string]Evacuation{}
			}
			out[cluster] = v.evacuation(cluster, states)
		}
	}
	return out
}

func (v Votes) evacuation(cluster string, states []ClusterState) Evacuation {
	words := map[string]Evacuation{}
	said := v.of(states, func(r *Record) string {
		e := r.Evacuations[cluster]
		words[e.word()] = e
		return e.word()
	})
	if word, heard := said.most(); heard && word != "" {
		return words[word]
	} else if heard {
		return doubted(said, words, false)
	}
	return doubted(said, words, true)
}

// doubted returns the newest evacuation that lacks a majority, with Doubt set.
func doubted(said count, words map[string]Evacuation, on bool) Evacuation {
	var newest Evacuation
	word := ""
	for _, other := range slices.Sorted(maps.Keys(said.by)) {
		if other != "" && (word == "" || words[other].At.After(newest.At)) {
			word, newest = other, words[other]
		}
	}
	if word == "" {
		return words[""]
	}
	newest.On = on
	if newest.Doubt == "" {
		newest.Doubt = said.told(word)
	}
	return newest
}
