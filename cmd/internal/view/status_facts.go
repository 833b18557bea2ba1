package view

import (
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// judge sets State and Sentence. Call it last, because it depends on all other fields.
func (s *Status) judge() {
	facts := s.facts()
	s.State, s.tone = condition.Of(facts)
	if facts.Run != nil {
		s.work = facts.Run.Work
	}
	if s.still && facts.Run != nil {
		facts.Run.Ready = nil // the estimated time remaining changes on its own
	}
	summary, next := condition.Say(facts)
	s.summary, s.next = s.withFile(summary), s.withFile(next)
	s.Sentence = strings.TrimSpace(s.summary + " " + s.next)
}

// facts must cover every problem that the page shows, so that the summary never reports a healthy deployment above one.
func (s *Status) facts() condition.Facts {
	f := condition.Facts{
		Now: s.Time, Wrong: s.Wrong, Answering: len(s.states), Nothing: s.nothingThere(), HasData: regions.HoldsData(s.topology, s.states),
		NoWorkloads: !s.silent() && !slices.ContainsFunc(s.states, func(state regions.ClusterState) bool {
			return len(state.StatefulSets)+len(state.Pods) > 0
		}),
		Promise: s.Promise, WhileUpdating: s.WhileUpdating, MayFail: s.Exposure, Certain: s.certain, Rule: weakestRule(s.Replication),
		WayBack: s.WayOut != nil, Lost: s.goes(), NotLookedAt: s.notAsked(), Replace: roster{s}.replace(), List: roster{s}.list(),
	}
	for _, c := range s.Clusters {
		s.addCluster(&f, c)
	}
	if s.Pause != nil {
		f.Paused = regions.InLine(s.Pause.By) + " paused all runs at " + condition.When(s.Pause.At, s.Time)
	}
	if s.Upgrade != nil {
		f.Open = strings.TrimSuffix(s.Upgrade.line(), ".")
	}
	if line := s.Certificates.line(s.Time); s.Certificates.urgent(s.Time) {
		f.Ended = line
	} else {
		f.Ending = line
	}
	if restorable := s.Restorable(); len(restorable) > 0 {
		f.Restorations = planner.BringBack(restorable)
	}
	if c := s.Corruption; c != nil {
		f.Corrupt = &condition.Advice{What: c.Summary(), Next: c.Advice()}
	}
	f.Volumes = shelf{s}.facts()
	f.NoSpace, f.Filling = gauge{s}.facts()
	f.Run, f.Left = s.runs(f)
	f.Other = s.other(f)
	return f
}

func (s *Status) addCluster(f *condition.Facts, c ClusterStatus) {
	have, wanted := 0, s.wantedIn(c.Name)
	for _, p := range c.Pools {
		have += p.Replicas
		for _, m := range p.Members {
			if m.Unwanted && m.passing() {
				have--
			}
		}
	}
	switch e := c.Evacuation; {
	case e != nil && e.Doubt == "":
		if last := len(f.Evacuated) - 1; last < 0 || f.Evacuated[last].Region != c.Region {
			f.Evacuated = append(f.Evacuated, condition.Evacuated{Region: c.Region, Since: e.At})
		}
		f.Evacuated[len(f.Evacuated)-1].Left += s.podsIn(c.Name)
		return
	case !c.Reachable:
		f.Silent = append(f.Silent, condition.Silent{Cluster: c.Name, Context: s.contextOf(c.Name), Replicas: wanted})
	case have < wanted:
		f.Missing = append(f.Missing, condition.Missing{Cluster: c.Name, Have: have, Wanted: wanted})
	}
	f.Wanted += max(have, wanted)
	for _, p := range c.Pools {
		for _, m := range p.Members {
			s.addReplica(f, m)
		}
	}
}

func (s *Status) addReplica(f *condition.Facts, m ReplicaStatus) {
	if m.passing() && (m.Unwanted || !m.Ready) {
		return
	}
	if !m.Updated && m.Revision != "" {
		f.Outdated++
	}
	if m.Ready {
		f.Ready++
		return
	}
	down := condition.Down{Replica: m.ID.String(), Why: brief(m.Trouble)}
	if pod := s.pod(m.ID); pod != nil {
		down.Since, down.Hangs = pod.DownSince, pod.Running() && !pod.Ready
	}
	down.Look = s.look(m.ID, down.Hangs)
	f.Down = append(f.Down, down)
}

// look returns the command that shows why a replica is down: its logs, or a description of its pod or StatefulSet.
func (s *Status) look(id regions.ReplicaID, hangs bool) string {
	c, _ := s.topology.ClusterByName(id.Cluster)
	what := "describe pod " + id.Pod()
	switch {
	case hangs:
		what = "logs " + id.Pod()
	case s.pod(id) == nil:
		what = "describe statefulset " + id.Pool
	}
	return "kubectl --context " + regions.InLine(c.Context) + " -n " + c.Namespace + " " + what
}

func (s *Status) wantedIn(cluster string) int {
	c, _ := s.topology.ClusterByName(cluster)
	n := 0
	for _, p := range s.topology.Pools(c) {
		n += p.Replicas
	}
	return n
}

func (s *Status) contextOf(cluster string) string {
	c, _ := s.topology.ClusterByName(cluster)
	return regions.InLine(c.Context)
}

func (s *Status) podsIn(cluster string) int {
	for _, state := range s.states {
		if state.Cluster == cluster {
			return len(state.Pods)
		}
	}
	return 0
}

func (s *Status) pod(id regions.ReplicaID) *regions.PodState {
	for _, state := range s.states {
		if state.Cluster == id.Cluster {
			return planner.FindPod(state, id)
		}
	}
	return nil
}

func (s *Status) members(see func(ClusterStatus, PoolStatus, ReplicaStatus)) {
	for _, c := range s.Clusters {
		for _, p := range c.Pools {
			for _, m := range p.Members {
				see(c, p, m)
			}
		}
	}
}

func (s *Status) withoutSilence() regions.Exposure {
	members := regions.MembersNow(s.topology, s.states, regions.UnaskedStay).Moved(s.states, nil)
	members.Layout.Replication = s.Replication
	maps.DeleteFunc(members.Down, func(id regions.ReplicaID, _ bool) bool {
		return slices.ContainsFunc(s.Clusters, func(c ClusterStatus) bool {
			return c.Name == id.Cluster && !c.Reachable && c.Evacuation == nil
		})
	})
	return members.Exposure()
}

// Restorable returns the evacuated regions whose clusters are all reachable.
func (s *Status) Restorable() []string {
	var out, not []string
	for _, c := range s.Clusters {
		switch {
		case c.Evacuation != nil && c.Reachable && !c.NamespaceGoes:
			out = append(out, c.Region)
		default:
			not = append(not, c.Region)
		}
	}
	return slices.DeleteFunc(slices.Compact(out), func(region string) bool { return slices.Contains(not, region) })
}
