package regions

import (
	"slices"
	"strconv"
	"strings"
)

// ClaimReplica returns the pool and ordinal that a PVC belongs to. A StatefulSet names its PVCs <template>-<pool>-<ordinal>
// (getPersistentVolumeClaimName in stateful_set_utils.go). If several pools match, such as bank and big-bank, the longest name wins. If
// none matches, ok is false.
func ClaimReplica(claim string, pools []string) (pool string, ordinal int, ok bool) {
	dash := strings.LastIndexByte(claim, '-')
	if dash < 0 {
		return "", 0, false
	}
	n, err := strconv.Atoi(claim[dash+1:])
	if err != nil || strconv.Itoa(n) != claim[dash+1:] {
		return "", 0, false
	}
	for _, name := range pools {
		template, found := strings.CutSuffix(claim[:dash], "-"+name)
		if found && template != "" && len(name) > len(pool) {
			pool, ordinal, ok = name, n, true
		}
	}
	return pool, ordinal, ok
}

// Claimed returns the replicas of a cluster that have a PVC, sorted, even if no StatefulSet includes them any more. It considers the
// given pools and those of the observed StatefulSets and pods.
func Claimed(state ClusterState, pools []string) []ReplicaID {
	pools = slices.Concat(pools, state.poolNames())
	var out []ReplicaID
	for _, c := range state.Claims {
		if pool, ordinal, ok := ClaimReplica(c.Name, pools); ok {
			out = append(out, ReplicaID{Cluster: state.Cluster, Pool: pool, Ordinal: ordinal})
		}
	}
	slices.SortFunc(out, ReplicaID.Compare)
	return slices.Compact(out)
}

// ClaimOf reports whether a PVC in the cluster belongs to the replica.
func ClaimOf(state ClusterState, claim ClaimState, id ReplicaID) bool {
	pool, ordinal, ok := ClaimReplica(claim.Name, append(state.poolNames(), id.Pool))
	return ok && pool == id.Pool && ordinal == id.Ordinal
}

func (s ClusterState) poolNames() []string {
	var out []string
	for _, set := range s.StatefulSets {
		out = append(out, set.Name)
	}
	for _, pod := range s.Pods {
		if !slices.Contains(out, pod.ID.Pool) {
			out = append(out, pod.ID.Pool)
		}
	}
	return out
}
