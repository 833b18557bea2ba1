package regions

import (
	"maps"
	"slices"
	"strings"
)

// Votes are the clusters that vote on what is true (decision 28). What most of them say is true, and what most of them do not
// say is not. If there is no majority for either, nobody knows: then nothing is done because of it, and a person has to say it
// again.
type Votes struct{ clusters []string }

// fewRegions is the number of regions from which on each region has a vote. With fewer, each cluster has one.
const fewRegions = 3

// VotesOf returns the clusters that have a vote by the topology. They are the same as for the lock, without those that people
// gave up for a while.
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

// Most reports whether these clusters are the majority of those that have a vote.
func (v Votes) Most(clusters []string) bool {
	return majority(v.clusters, func(cluster string) bool { return slices.Contains(clusters, cluster) })
}

// count has the answer of each cluster to one question, as a word of any kind.
type count struct {
	by     map[string][]string // word → the clusters that say it, sorted
	voters int                 // including those that did not answer
}

// of asks the clusters that have a vote. A cluster that answers but has no record cannot say anything about the past.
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

// most returns the word that most voters say; false if there is none.
func (c count) most() (string, bool) {
	for word, clusters := range c.by {
		if 2*len(clusters) > c.voters {
			return word, true
		}
	}
	return "", false
}

// told says which clusters say a word, and which do not.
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

// Hear returns the states with what people have said, as far as it counts: every record gets what most clusters say. For a
// pause, one cluster is enough.
func (v Votes) Hear(states []ClusterState) []ClusterState {
	out := slices.Clone(states)
	pause, approved, evacuations := v.pause(states), v.approved(states), v.evacuations(states)
	for i := range out {
		out[i].Record.Control = Control{Pause: pause, Approved: approved}
		out[i].Record.Evacuations = evacuations
	}
	return out
}

// pause returns the pause that applies, or the word that ended the last one. Most clusters must have heard that it ended.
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

// approved returns the regions in which most clusters let the same run go on.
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

// evacuations returns those that most clusters know of. Those that are uncertain are included with a Doubt: they count too, so
// that nothing is changed there.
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

// doubted returns the newest word that too few clusters say, with who says it.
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
