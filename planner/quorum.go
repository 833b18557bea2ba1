package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// MayRun returns the replicas in whose pods the database may be running. A pod counts as pending or waiting even if only
// another of its containers does not start, so pending pods with an address are included.
func MayRun(states []regions.ClusterState) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, state := range states {
		for _, pod := range state.Pods {
			if pod.Phase == "Running" || pod.Phase == "Pending" && len(pod.IPs) > 0 {
				out = append(out, pod.ID)
			}
		}
	}
	return out
}

// MayServe says why the database may have a quorum. It is empty only if every cluster answered, and either no pod runs or the
// database was asked in every running pod and always said that it has no quorum.
func MayServe(profile kustomize.Profile, silent []string, running []regions.ReplicaID, answers []QuorumAnswer) string {
	switch {
	case len(silent) > 0:
		return "replicas may be serving in " + strings.Join(silent, ", ") + ", which cannot be reached"
	case len(running) > 0 && !KnowsQuorum(profile.Hooks):
		return fmt.Sprintf("replicas are running, and profile \"%s\" has no quorum check", profile.Name)
	}
	var doubts []string
	for _, id := range running {
		at := slices.IndexFunc(answers, func(a QuorumAnswer) bool { return a.Replica == id })
		switch {
		case at < 0:
			doubts = append(doubts, id.String()+" is running and was not queried")
		case answers[at].Serves:
			return id.String() + " reports that the database has quorum"
		case answers[at].Problem != "":
			doubts = append(doubts, fmt.Sprintf("%s is running but did not respond (%s)", id, answers[at].Problem))
		}
	}
	const shown = 3
	if len(doubts) > shown {
		doubts = append(doubts[:shown], fmt.Sprintf("and %d more", len(doubts)-shown))
	}
	return strings.Join(doubts, "; ")
}

// AsksQuorum returns the replicas that have to be asked whether the database has a quorum: all that may run, if replicas are
// missing and too few of the others are ready. It returns none if the answer would change nothing.
func AsksQuorum(in Input) []regions.ReplicaID {
	pic := newPicture(in)
	states, silent := pic.whole()
	if !pic.initialised || !KnowsQuorum(pic.Profile.Hooks) || len(silent) > 0 || len(pic.incompletePools()) == 0 ||
		pic.newPlanBuilder().serves() {
		return nil
	}
	return MayRun(states)
}

// whole returns the states of all clusters that answered, including evacuated ones, and the names of those that did not answer.
func (in Input) whole() (states []regions.ClusterState, silent []string) {
	for _, c := range in.Topology.OrderedClusters() {
		if o := in.seen(c.Name); o.Unreachable == "" {
			states = append(states, o.State)
		} else {
			silent = append(silent, c.Name)
		}
	}
	return states, silent
}

// mayServe says why the database may have a quorum. It is empty if it certainly has none.
func (in Input) mayServe() string {
	states, silent := in.whole()
	return MayServe(in.Profile, silent, MayRun(states), in.Quorum)
}
