package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// MayRun returns the replicas whose database process may be running. It includes Pending pods with an IP address, because a pod is
// Pending even if only another container fails to start.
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

// MayServe explains why the database may have a quorum. It is empty only if every cluster is reachable, and every running pod reported
// that there is no quorum.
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

// AsksQuorum returns all possibly running replicas if some are missing and too few are ready. It returns nil if their responses would not
// affect the plan.
func AsksQuorum(in Input) []regions.ReplicaID {
	pic := newPicture(in)
	states, silent := pic.whole()
	if !pic.initialised || !KnowsQuorum(pic.Profile.Hooks) || len(silent) > 0 || len(pic.incompletePools()) == 0 ||
		pic.newPlanBuilder().serves() {
		return nil
	}
	return MayRun(states)
}

// whole returns the states of the reachable clusters, including evacuated ones, and the names of the unreachable clusters.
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

func (in Input) mayServe() string {
	states, silent := in.whole()
	return MayServe(in.Profile, silent, MayRun(states), in.Quorum)
}
