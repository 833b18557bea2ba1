package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// PossiblyRunningReplicas returns the members whose database process may be running.
func PossiblyRunningReplicas(states []regions.ClusterState) []regions.ReplicaID {
	return replicas.IDs(replicas.Members(states...), replicas.Replica.MayRunDatabase)
}

// PossibleQuorumReason explains why the database may have a quorum. It is empty only if every cluster is reachable, and every running pod
// reported that there is no quorum.
func PossibleQuorumReason(p profiles.Profile, unreachable []string, running []regions.ReplicaID, statuses []dboutput.QuorumStatus) string {
	switch {
	case len(unreachable) > 0:
		return "replicas may be serving in " + strings.Join(unreachable, ", ") + ", which cannot be reached"
	case len(running) > 0 && !dboutput.SupportsQuorumQuery(p.Hooks):
		return fmt.Sprintf("replicas are running, and profile \"%s\" has no quorum check", p.Name)
	}
	var reasons []string
	for _, id := range running {
		at := slices.IndexFunc(statuses, func(a dboutput.QuorumStatus) bool { return a.Replica == id })
		switch {
		case at < 0:
			reasons = append(reasons, id.String()+" is running and was not queried")
		case statuses[at].HasQuorumRead:
			return id.String() + " reports that the database has quorum"
		case statuses[at].Problem != "":
			reasons = append(reasons, fmt.Sprintf("%s is running but did not respond (%s)", id, statuses[at].Problem))
		}
	}
	const shown = 3
	if len(reasons) > shown {
		reasons = append(reasons[:shown], fmt.Sprintf("and %d more", len(reasons)-shown))
	}
	return strings.Join(reasons, "; ")
}

// ReplicasToQueryForQuorum returns all possibly running replicas if some are missing and too few are ready, or if an installation would
// restart them. It returns nil if their responses would not affect the plan.
func ReplicasToQueryForQuorum(in Input) []regions.ReplicaID {
	ps := newPlanState(in)
	states, unreachable := ps.splitByReachability()
	if !ps.stage.IsInstalled() && dboutput.SupportsQuorumQuery(ps.Profile.Hooks) && len(ps.outdatedReplicaIDs()) > 0 &&
		ps.isMajorityRunning() {
		return PossiblyRunningReplicas(states) // for refuseServingDatabase
	}
	if !ps.stage.IsInstalled() || !dboutput.SupportsQuorumQuery(ps.Profile.Hooks) || len(unreachable) > 0 ||
		len(ps.poolsWithMissingMembers()) == 0 ||
		ps.newPlanBuilder().hasQuorum() {
		return nil
	}
	return PossiblyRunningReplicas(states)
}

// splitByReachability returns the states of the reachable clusters, including evacuated ones, and the unreachable ones with members.
func (in Input) splitByReachability() (states []regions.ClusterState, unreachable []string) {
	for _, c := range in.Topology.OrderedClusters() {
		if o := in.observationOf(c.Name); o.Unreachable == "" {
			states = append(states, o.State)
		} else if !c.HasOnlyReadReplicas() {
			unreachable = append(unreachable, c.Name)
		}
	}
	return states, unreachable
}

func (in Input) possibleQuorumReason() string {
	states, unreachable := in.splitByReachability()
	return PossibleQuorumReason(in.Profile, unreachable, PossiblyRunningReplicas(states), in.Quorum)
}
