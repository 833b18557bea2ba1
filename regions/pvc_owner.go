package regions

import (
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/lists"
)

// ParsePVCName returns the pool and ordinal that a PVC belongs to. A StatefulSet names its PVCs <template>-<pool>-<ordinal>
// (getPersistentVolumeClaimName in stateful_set_utils.go). If several pools match, such as bank and big-bank, the longest name wins. If
// none matches, ok is false.
func ParsePVCName(pvcName string, pools []string) (pool string, ordinal int, ok bool) {
	dash := strings.LastIndexByte(pvcName, '-')
	if dash < 0 {
		return "", 0, false
	}
	n, err := strconv.Atoi(pvcName[dash+1:])
	if err != nil || strconv.Itoa(n) != pvcName[dash+1:] {
		return "", 0, false
	}
	for _, name := range pools {
		template, found := strings.CutSuffix(pvcName[:dash], "-"+name)
		if found && template != "" && len(name) > len(pool) {
			pool, ordinal, ok = name, n, true
		}
	}
	return pool, ordinal, ok
}

// ReplicasWithPVCs returns the replicas of a cluster that have a PVC, sorted, even if no StatefulSet includes them any more. It considers
// the given pools and those of the observed StatefulSets and pods.
func ReplicasWithPVCs(state ClusterState, pools []string) []ReplicaID {
	pools = slices.Concat(pools, state.observedPoolNames())
	var out []ReplicaID
	for _, c := range state.PVCs {
		if pool, ordinal, ok := ParsePVCName(c.Name, pools); ok {
			out = append(out, ReplicaID{Cluster: state.Cluster, Pool: pool, Ordinal: ordinal})
		}
	}
	slices.SortFunc(out, ReplicaID.Compare)
	return slices.Compact(out)
}

// IsPVCOfReplica reports whether a PVC in the cluster belongs to the replica.
func IsPVCOfReplica(state ClusterState, pvc PVCState, id ReplicaID) bool {
	if _, ordinal, ok := ParsePVCName(pvc.Name, []string{id.Pool}); !ok || ordinal != id.Ordinal {
		return false // listing the other pools takes time for each pod
	}
	pool, _, _ := ParsePVCName(pvc.Name, append(state.observedPoolNames(), id.Pool))
	return pool == id.Pool
}

func (s ClusterState) observedPoolNames() []string {
	out := lists.Map(s.StatefulSets, func(set StatefulSetState) string { return set.Name })
	for _, pod := range s.Pods {
		if !slices.Contains(out, pod.ID.Pool) {
			out = append(out, pod.ID.Pool)
		}
	}
	return out
}
